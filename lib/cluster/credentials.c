#include "lib/cluster/credentials.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/system/file.h"
#include "lib/system/secret_mode.h"
#include "lib/wire/armor.h"

#define PREFIX           "assent-credentials-1."
#define PREFIX_IN_BASE64 "YXNzZW50LWNyZWRlbnRpYWxzLTEu"
/* The base64 text of any credentials is longer than this. */
#define LINE_BYTES_MIN 128u

static bool lists_datacenter(const struct credentials *c, int datacenter)
{
    for (int i = 0; i < c->nodes; i++)
        if (c->node[i].role == ROLE_PARTICIPANT && c->node[i].datacenter == datacenter)
            return true;
    return false;
}

void credentials_make(const struct cluster *cluster, const char *client,
                      const struct noise_keypair *keys, const char *datacenter,
                      struct credentials *out)
{
    int participants = 0;
    *out = (struct credentials){.epoch = cluster->epoch, .keys = *keys};
    memcpy(out->cluster_id, cluster->id, sizeof out->cluster_id);
    snprintf(out->client, sizeof out->client, "%s", client);
    snprintf(out->datacenter, sizeof out->datacenter, "%s", datacenter == NULL ? "" : datacenter);
    for (const struct cluster_node *n = cluster->node; n < cluster->node + cluster->nodes; n++) {
        if (n->role == ROLE_PARTICIPANT &&
            (lists_datacenter(out, n->datacenter) || participants++ >= CREDENTIALS_PARTICIPANTS))
            continue;
        struct cluster_node *to = &out->node[out->nodes++];
        *to = (struct cluster_node){
            .id = n->id, .role = n->role, .datacenter = n->datacenter, .keys = n->keys};
        memcpy(to->name, n->name, sizeof to->name);
        memcpy(to->key, n->key, sizeof to->key);
        snprintf(to->host, sizeof to->host, "%s", cluster_reach(n, NULL, datacenter, &to->port));
    }
}

static void write_text(struct writer *w, const char *text)
{
    writer_u8(w, (uint8_t)strlen(text));
    writer_raw(w, text, strlen(text));
}

void credentials_write(const struct credentials *c, struct writer *out)
{
    struct writer w = {0};
    writer_reserve(&w, sizeof *c); /* Growing would leave a copy of the secret behind. */
    writer_raw(&w, c->cluster_id, sizeof c->cluster_id);
    writer_u32(&w, c->epoch);
    write_text(&w, c->client);
    writer_raw(&w, c->keys.secret, sizeof c->keys.secret);
    write_text(&w, c->datacenter);
    writer_u8(&w, (uint8_t)c->nodes);
    for (const struct cluster_node *n = c->node; n < c->node + c->nodes; n++) {
        writer_u16(&w, n->id);
        writer_u8(&w, (uint8_t)n->role);
        write_text(&w, n->name);
        write_text(&w, n->host);
        writer_u16(&w, n->port);
        writer_u8(&w, (uint8_t)n->keys);
        writer_raw(&w, n->key, (size_t)n->keys * NOISE_KEY_BYTES);
    }
    armor_write(PREFIX, writer_view(&w), out);
    writer_u8(out, '\n');
    armor_wipe(&w);
}

bool credentials_recognize(struct bytes text)
{
    return armor_begins(PREFIX, text);
}

const char *credentials_wrapping(struct bytes text)
{
    struct writer utf8 = {0};
    const char *problem = NULL;
    writer_raw(&utf8, text.data, text.len);
    writer_u8(&utf8, 0);
    const char *all = (const char *)utf8.data, *line = strstr(all, PREFIX);
    if (strstr(all, PREFIX_IN_BASE64) != NULL)
        problem = "the credentials are still encoded in base64, as a secret store keeps them: "
                  "decode them with 'base64 -d'";
    else if (line != NULL && (!armor_begins(PREFIX, writer_view(&utf8)) ||
                              strpbrk(line + strlen(PREFIX), "#.\\") != NULL))
        problem = "there is other text around the credentials, such as a name, a comment or JSON: "
                  "keep only the word that begins with assent-credentials";
    armor_wipe(&utf8);
    return problem;
}

bool credentials_resemble(const char *name)
{
    if (name == NULL || access(name, F_OK) == 0)
        return false;
    const char *slash = strrchr(name, '/');
    return strstr(name, PREFIX) != NULL || strlen(slash == NULL ? name : slash) >= LINE_BYTES_MIN;
}

void credentials_mask(char *message)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    for (char *at = message; (at = strstr(at, PREFIX)) != NULL;) {
        at += strlen(PREFIX);
        const size_t len = strspn(at, base64);
        if (len >= 3) {
            memmove(at + 3, at + len, strlen(at + len) + 1);
            memset(at, '.', 3);
        }
    }
}

/* `out` is zeroed memory. */
static void read_text(struct reader *r, char *out, size_t size)
{
    const size_t len = reader_u8(r);
    if (len < size)
        reader_raw(r, out, len);
    r->bad |= len >= size || !text_printable(bytes_of(out, len), false);
}

static void read_node(struct reader *r, node_id previous, struct cluster_node *n)
{
    n->id = reader_u16(r);
    const uint8_t role = reader_u8(r);
    n->role = role == ROLE_COORDINATOR ? ROLE_COORDINATOR : ROLE_PARTICIPANT;
    read_text(r, n->name, sizeof n->name);
    read_text(r, n->host, sizeof n->host);
    n->port = reader_u16(r);
    n->keys = reader_u8(r);
    r->bad |= n->id <= previous || n->id > NODES_MAX || role != n->role || n->keys < 1 ||
              n->keys > 2 || n->host[0] == '\0' || n->port == 0;
    if (!r->bad)
        reader_raw(r, n->key, (size_t)n->keys * NOISE_KEY_BYTES);
}

static bool decode(struct bytes data, struct credentials *out)
{
    uint8_t secret[NOISE_KEY_BYTES] = {0};
    struct reader r = reader_of(data);
    reader_raw(&r, out->cluster_id, sizeof out->cluster_id);
    out->epoch = reader_u32(&r);
    read_text(&r, out->client, sizeof out->client);
    reader_raw(&r, secret, sizeof secret);
    read_text(&r, out->datacenter, sizeof out->datacenter);
    out->nodes = reader_u8(&r);
    r.bad |= out->nodes < 1 || out->nodes > CREDENTIALS_NODES_MAX;
    for (int i = 0; !r.bad && i < out->nodes; i++)
        read_node(&r, i == 0 ? 0 : out->node[i - 1].id, &out->node[i]);
    const bool good = reader_done(&r) && noise_keypair_from(&out->keys, secret);
    explicit_bzero(secret, sizeof secret);
    return good;
}

bool credentials_read(struct bytes text, struct credentials *out)
{
    struct writer data = {};
    *out = (struct credentials){0};
    const bool good = armor_read(PREFIX, text, &data) && decode(writer_view(&data), out);
    armor_wipe(&data);
    return good;
}

bool credentials_save(const struct credentials *c, const char *path)
{
    struct stat st;
    struct writer text = {0};
    if (stat(path, &st) == 0 && (secret_mode(st.st_mode) & CREDENTIALS_MODE_REFUSED) != 0 &&
        chmod(path, 0600) != 0)
        return false;
    credentials_write(c, &text);
    const bool good = file_put(path, 0600, writer_view(&text));
    armor_wipe(&text);
    return good;
}

const char *credentials_from_environment(void)
{
    const char *value = secure_getenv(CREDENTIALS_VARIABLE);
    if (value == NULL || *value == '\0')
        return NULL;
    return credentials_resemble(value) ? CREDENTIALS_IN_VARIABLE : value;
}
