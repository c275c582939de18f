/* The readers of the texts in stored maps. */
#include <stdlib.h>

#include "lib/protocol/causes/stored_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_all(struct bytes text)
{
    struct stored_suspension s;
    struct stored_loss loss;
    struct bytes subject;
    stored_mentions(text, "p1");
    stored_review(text, &(uint32_t){0});
    stored_history_line(text, &subject);
    if (subject.len > text.len)
        abort();
    if (stored_loss(text, &loss) && loss.prefix_len > sizeof loss.prefix)
        abort();
    if (stored_suspension(text, &s) &&
        (s.prefix_len > sizeof s.prefix || s.members > REPLICAS_MAX || s.followers > REPLICAS_MAX))
        abort();
}

/* The input continues each valid text from the point that its first byte selects. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const valid[] = {
        STORED_LOSS_EXACT "2027-01-15T08:00:00.123Z" STORED_LOSS_TO "a%27",
        STORED_SUSPENSION "612f" STORED_MEMBERS "1,2," STORED_FOLLOWERS "3,",
        STORED_REVIEW "17.",
    };
    for (size_t i = 0; size > 0 && i < sizeof valid / sizeof valid[0]; i++) {
        struct blob *text = blob_join(bytes_of(valid[i], data[0] % (strlen(valid[i]) + 1)),
                                      bytes_of(data + 1, size - 1));
        read_all(blob_bytes(text));
        blob_unref(text);
    }
    return 0;
}
