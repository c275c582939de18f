/* libFuzzer target: any bytes as a pasted URL, and as the percent-encoded password of one. */
#include "lib/cluster/database_url.h"
#include "tools/common/pasted_url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_url(const char *beginning, struct bytes rest)
{
    struct writer text = {0};
    struct pasted_url pasted;
    writer_raw(&text, beginning, strlen(beginning));
    writer_raw(&text, rest.data, rest.len);
    writer_u8(&text, 0);
    char *exact = xstrdup((char *)text.data); /* The sanitizer then notices any overrun. */
    if (pasted_url_take(exact, &pasted) == NULL && database_url_refusal(pasted.url) != NULL)
        abort();
    pasted_url_free(&pasted);
    writer_free(&text);
    free(exact);
}

static void try_password(const char *before, struct bytes password, const char *after)
{
    struct writer text = {0};
    struct pasted_url pasted;
    writer_format(&text, "%s", before);
    for (size_t i = 0; i < password.len; i++)
        writer_format(&text, strchr("%=& \t\r\n", password.data[i]) != NULL ? "%%%02x" : "%c",
                      password.data[i]);
    writer_raw(&text, after, strlen(after) + 1);
    if (pasted_url_take((char *)text.data, &pasted) != NULL ||
        strcmp(pasted.url, "mysql://app@h:1/d?ssl=1") != 0 ||
        !bytes_equal(bytes_of_text(pasted.password), password))
        abort();
    pasted_url_free(&pasted);
    writer_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes all = bytes_of(data, size);
    try_url("", all);
    try_url("a=postgres://", all);
    try_url("jdbc:mariadb://", all);
    if (size > 0 && memchr(data, 0, size) == NULL) {
        try_password("mysql://app:", all, "@h:1/d?ssl=1");
        try_password("mysql://app@h:1/d?password=", all, "&ssl=1");
    }
    return 0;
}
