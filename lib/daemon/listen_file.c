#include "lib/daemon/listen_file.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/cluster/keys.h"
#include "lib/daemon/daemon.h"
#include "lib/network/dialer.h"
#include "lib/system/file.h"

#define LISTEN_FILE "listen"
#define LINE_BYTES  300

bool listen_file_write(const char *dir, const char *host, uint16_t port)
{
    char path[PATH_MAX], line[LINE_BYTES], why[512], old_host[256] = "";
    uint16_t old_port = 0;
    /* A restart must not need free disk space. */
    if (listen_file_read(dir, old_host, &old_port, why, sizeof why) && old_port == port &&
        strcmp(old_host, host) == 0)
        return true;
    snprintf(path, sizeof path, "%s/" LISTEN_FILE, dir);
    snprintf(line, sizeof line, strchr(host, ':') != NULL ? "[%s]:%u\n" : "%s:%u\n", host, port);
    return file_put(path, 0644, bytes_of_text(line));
}

bool listen_file_read(const char *dir, char host[256], uint16_t *port, char *why, size_t why_size)
{
    char path[PATH_MAX];
    struct writer text = {0};
    snprintf(path, sizeof path, "%s/" LISTEN_FILE, dir);
    if (access(path, F_OK) != 0)
        return true;
    bool good = file_read(path, 1u << 20, "the listen address", &text, why, why_size);
    while (text.len > 0 && isspace(text.data[text.len - 1]))
        text.len--;
    writer_u8(&text, 0);
    if (good && !cluster_address_parse((const char *)text.data, 0, host, port)) {
        snprintf(why, why_size, "%.400s does not contain HOST:PORT: correct or delete it", path);
        good = false;
    }
    writer_free(&text);
    return good;
}

bool listen_file_of_neighbor(const char *dir, const struct cluster_node *node,
                             struct sockaddr_storage *out)
{
    char path[PATH_MAX - 16], host[256] = "", why[512];
    uint16_t port = 0;
    struct noise_keypair pair;
    snprintf(path, sizeof path, "%s/../%s", dir, node->name);
    if (!listen_file_read(path, host, &port, why, sizeof why) || !dialer_numeric(host, port, out))
        return false;
    /* A replaced node of the same name may have left the directory behind. */
    snprintf(path, sizeof path, "%s/../%s/" NODE_KEY_FILE, dir, node->name);
    const bool same = key_file_load(path, &pair, why, sizeof why) == ASSENT_OK &&
                      cluster_node_has_key(node, pair.public);
    keypair_wipe(&pair);
    return same;
}
