#include "lib/service/secret.h"

#include <ctype.h>
#include <stdio.h>

#include <sodium/randombytes.h>
#include <sodium/utils.h>

#include "lib/system/file.h"
#include "lib/system/text_file.h"

#define PREFIX         "whsec_"
#define NEW_KEY_BYTES  32u
#define FILE_BYTES_MAX 4096u

bool service_secret_create(const char *path)
{
    uint8_t key[NEW_KEY_BYTES];
    char base64[sodium_base64_ENCODED_LEN(NEW_KEY_BYTES, sodium_base64_VARIANT_ORIGINAL)];
    char line[sizeof PREFIX + sizeof base64];
    randombytes_buf(key, sizeof key);
    sodium_bin2base64(base64, sizeof base64, key, sizeof key, sodium_base64_VARIANT_ORIGINAL);
    snprintf(line, sizeof line, PREFIX "%s\n", base64);
    return file_create(path, 0600, bytes_of_text(line));
}

#define FORM "each line must be " PREFIX " followed by the base64 of 24 to 64 bytes"

/* Returns NULL, or a message that shows nothing of the word. */
static const char *parse_key(struct bytes word, struct service_key *out)
{
    if (bytes_has_prefix(word, bytes_of_text("d2hzZWNf")))
        return "it is still encoded in base64, as a secret store keeps it: decode it with 'base64 "
               "-d'";
    if (!bytes_has_prefix(word, bytes_of_text(PREFIX)))
        return "a line begins with something else, such as a name or the rest of a wrapped "
               "secret; " FORM;
    while (word.data[word.len - 1] == '=')
        word.len--;
    const bool good =
        sodium_base642bin(out->data, sizeof out->data, (const char *)word.data + strlen(PREFIX),
                          word.len - strlen(PREFIX), NULL, &out->len, NULL,
                          sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0 &&
        out->len >= SERVICE_KEY_BYTES_MIN;
    return good ? NULL : "a secret has the wrong length or a wrong character; " FORM;
}

static bool separates(uint8_t c)
{
    return isspace(c) || c == '"' || c == '\'' || c == '#';
}

const char *service_secrets_parse(struct bytes text, struct service_secrets *out)
{
    out->n = 0;
    for (size_t at = 0; at < text.len; at++) {
        const size_t start = at;
        while (at < text.len && !separates(text.data[at]))
            at++;
        if (at > start && out->n == SERVICE_SECRETS_MAX)
            return "it has more than four secrets";
        const char *problem =
            at == start ? NULL
                        : parse_key(bytes_of(text.data + start, at - start), &out->key[out->n++]);
        if (problem != NULL)
            return problem;
        if (at < text.len && text.data[at] == '#')
            while (at < text.len && text.data[at] != '\n' && text.data[at] != '\r')
                at++;
    }
    return out->n == 0 ? "it has no secret" : NULL;
}

bool service_secrets_load(const char *path, struct service_secrets *out, char *why, size_t why_size)
{
    struct writer text = {};
    const bool read = text_file_read(path, FILE_BYTES_MAX, "the secret file", &text, why, why_size);
    const char *problem = read ? service_secrets_parse(writer_view(&text), out) : NULL;
    if (problem != NULL)
        snprintf(why, why_size, "%s: the secret file is not usable: %s", path, problem);
    writer_free(&text);
    return read && problem == NULL;
}
