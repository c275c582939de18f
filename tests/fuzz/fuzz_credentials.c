/* libFuzzer target: any bytes as credentials, and as the fields inside their armor. The second form
 * gets past the checksum. Accepted credentials must stay the same when written and read again. */
#include <stdio.h>
#include <stdlib.h>

#include "lib/cluster/credentials.h"
#include "lib/wire/armor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_credentials: %s\n", what);
        abort();
    }
}

static void fuzz_text(struct bytes text)
{
    static struct credentials c;
    struct writer once = {0}, twice = {0};
    if (!credentials_read(text, &c))
        return;
    require(credentials_recognize(text), "accepted credentials are not recognized");
    credentials_write(&c, &once);
    require(credentials_read(writer_view(&once), &c), "written credentials are refused");
    credentials_write(&c, &twice);
    require(bytes_equal(writer_view(&once), writer_view(&twice)), "credentials change");
    armor_wipe(&once);
    armor_wipe(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct writer armored = {0};
    fuzz_text(bytes_of(data, size));
    armor_write("assent-credentials-1.", bytes_of(data, size), &armored);
    fuzz_text(writer_view(&armored));
    armor_wipe(&armored);
    return 0;
}
