/* libFuzzer target: any bytes as credentials or a join token, and as the fields inside their armor.
 * The second form gets past the checksum. Accepted input must stay the same when written and read
 * again. */
#include <stdio.h>
#include <stdlib.h>

#include "lib/cluster/credentials.h"
#include "lib/wire/armor.h"
#include "tools/cli/join/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_credentials: %s\n", what);
        abort();
    }
}

static void fuzz_token(struct bytes text)
{
    char once[JOIN_TOKEN_TEXT_BYTES], twice[JOIN_TOKEN_TEXT_BYTES];
    struct join_token token;
    if (!join_token_parse(text, &token))
        return;
    require(join_token_parse(bytes_of_text(join_token_text(&token, once)), &token),
            "a written token is refused");
    require(strcmp(once, join_token_text(&token, twice)) == 0, "a token changes");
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
    armored.len = 0;
    fuzz_token(bytes_of(data, size));
    armor_write("join.", bytes_of(data, size), &armored);
    fuzz_token(writer_view(&armored));
    armor_wipe(&armored);
    return 0;
}
