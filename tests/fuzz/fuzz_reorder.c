/* libFuzzer target: any bytes as the text of a binary log. A small byte stands for a keyword. */
#include "lib/base/bytes.h"
#include "tools/backup/reorder.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const words[] = {"/*!*/;\n",    "XA START ",      "XA END ",
                                        "XA PREPARE ", "XA COMMIT ",     "XA ROLLBACK ",
                                        "BINLOG ",     "SET @@session.", "DELIMITER ;\n"};
    struct writer text = {0};
    char *result;
    size_t len;
    writer_u8(&text, '\n');
    for (size_t i = 0; i < size; i++)
        if (data[i] > 0 && data[i] <= sizeof words / sizeof words[0])
            writer_format(&text, "%s", words[data[i] - 1]);
        else
            writer_u8(&text, data[i]);
    FILE *in = fmemopen(text.data, text.len, "r"), *out = open_memstream(&result, &len);
    if (reorder_binary_log(in, out) && memmem(text.data, text.len, "DELIMITER", 9) == NULL)
        abort();
    fclose(in);
    fclose(out);
    free(result);
    writer_free(&text);
    return 0;
}
