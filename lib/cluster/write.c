#include "lib/cluster/write.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/system/file.h"

__attribute__((format(printf, 2, 3))) static void print(struct writer *out, const char *format, ...)
{
    char text[512]; /* every piece is a name, an address or a key, and a few words */
    va_list args;
    va_start(args, format);
    int len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    writer_raw(out, text, (size_t)len);
}

/* One byte of a prefix; returns the length. */
static size_t prefix_byte(uint8_t byte, char out[5])
{
    if (byte == '\\')
        return (size_t)snprintf(out, 5, "\\\\");
    return (size_t)snprintf(out, 5, byte < 0x20 || byte > 0x7e || byte == '\'' ? "\\x%02x" : "%c",
                            byte);
}

/* In single quotes, where YAML itself has no escapes; "" for no bytes, as it is easier to see. */
static void print_prefix(struct writer *out, struct bytes prefix)
{
    char byte[5];
    print(out, prefix.len == 0 ? "\"" : "'");
    for (size_t i = 0; i < prefix.len; i++)
        writer_raw(out, byte, prefix_byte(prefix.data[i], byte));
    print(out, prefix.len == 0 ? "\"" : "'");
}

struct cluster_word cluster_word_prefix(struct bytes prefix)
{
    struct cluster_word word = {"'"};
    size_t n = 1, i = 0;
    while (i < prefix.len && n < sizeof word.text - 8)
        n += prefix_byte(prefix.data[i++], word.text + n);
    snprintf(word.text + n, sizeof word.text - n, i < prefix.len ? "...'" : "'");
    return word;
}

/* In the largest unit that divides it. */
struct cluster_word cluster_word_time(uint32_t ms)
{
    static const struct {
        const char *name;
        uint32_t ms;
    } units[] = {{"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};
    struct cluster_word word;
    size_t i = 0;
    while (ms % units[i].ms != 0)
        i++;
    snprintf(word.text, sizeof word.text, "%u%s", ms / units[i].ms, units[i].name);
    return word;
}

static void print_time(struct writer *out, const char *name, uint32_t ms)
{
    print(out, "  %s: %s\n", name, cluster_word_time(ms).text);
}

/* lost: may be NULL. */
static void print_keys(struct writer *out, const uint8_t *lost, bool added,
                       const uint8_t key[2][NOISE_KEY_BYTES], int keys, bool lacks_key)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    print(out, "    keys:\n");
    if (lost != NULL) {
        bytes_hex(bytes_of(lost, NOISE_KEY_BYTES), hex);
        print(out, "      - \"" CLUSTER_KEY_LOST "%s\"\n", hex);
    }
    if (added)
        print(out, "      - " CLUSTER_KEY_ADDED "\n");
    for (int i = 0; i < keys; i++) {
        bytes_hex(bytes_of(key[i], NOISE_KEY_BYTES), hex);
        print(out, "      - \"%s\"\n", hex);
    }
    if (lacks_key)
        print(out, "      - " CLUSTER_KEY_NEW "\n");
}

static void print_header(struct writer *out, const struct cluster *c)
{
    char id[2 * CLUSTER_ID_BYTES + 1];
    bytes_hex(bytes_of(c->id, CLUSTER_ID_BYTES), id);
    print(out, "# An Assent cluster file. To change a running cluster, edit a copy from\n"
               "# 'assent map --save FILE' and run 'assent apply FILE'.\n"
               "# docs/reference/cluster-file.md explains every setting.\n\n");
    print(out, "cluster:\n  id: \"%s\"\n  name: \"%s\"\n", id, c->name);
    print(
        out,
        "  # Leave this unchanged, even when you add or replace coordinators online. Increment it\n"
        "  # only if you change the coordinators of a stopped cluster that has no lease.\n"
        "  epoch: %u\n\n",
        c->epoch);
    print(out, "times:\n");
    print_time(out, "in-doubt-timeout", c->in_doubt_timeout_ms);
    print_time(out, "retention", c->retention_ms);
    print_time(out, "clock-ahead", c->clock_ahead_ms);
    print_time(out, "txid-skew", c->txid_skew_ms);
    print(out, "  # An unresponsive replica is dropped so that writes continue, and taken back "
               "when it\n"
               "  # returns.\n");
    print_time(out, "lease", c->lease_ms);
    if (c->slow_replica_ms == SLOW_REPLICA_OFF)
        print(out, "  slow-replica: off\n");
    else if (c->slow_replica_ms != 0)
        print_time(out, "slow-replica", c->slow_replica_ms);
    print(out, "\ndatacenters:\n");
    for (int i = 0; i < c->datacenters; i++)
        print(out, "  - \"%s\"\n", c->datacenter[i]);
}

static void print_address(struct writer *out, const char *host, uint16_t port)
{
    bool v6 = strchr(host, ':') != NULL;
    print(out, "address: \"%s%s%s:%u\"", v6 ? "[" : "", host, v6 ? "]" : "", port);
}

static void print_routes(struct writer *out, const struct cluster_node *node)
{
    print(out, "\n%s", node->routes > 0 ? "    elsewhere:\n" : "");
    for (int i = 0; i < node->routes; i++) {
        print(out, "      - {from: \"%s\", ", node->route[i].from);
        print_address(out, node->route[i].host, node->route[i].port);
        print(out, "}\n");
    }
}

static void print_database(struct writer *out, const struct cluster_database *database)
{
    if (database->dialect == SQL_NONE)
        return;
    const bool service = database->dialect == SQL_SERVICE;
    print(out, "    %s: \"", service ? "service" : "database");
    writer_raw(out, database->url, strlen(database->url));
    print(out, "\"\n    connections: %u\n", database->connections);
    if (*database->standby_of != '\0') {
        print(out, "    standby-of: \"%s\"\n", database->standby_of);
        return;
    }
    if (service)
        print(out, "    call-timeout: %s\n", cluster_word_time(database->call_timeout_ms).text);
    else if (database->dialect == SQL_POSTGRESQL ||
             database->branch_timeout_ms != SQL_BRANCH_MS_DEFAULT)
        print(out, "    branch-timeout: %s\n", cluster_word_time(database->branch_timeout_ms).text);
    if (database->combine != COMBINE_ON_REQUEST)
        print(out, "    combine: %s\n", combine_name(database->combine));
    if (database->drained)
        print(out, "    drained: true\n");
    if (database->journal != NULL)
        print(out, "    journal: \"%s\"\n", database->journal);
}

static void print_nodes(struct writer *out, const struct cluster *c)
{
    print(out, "\n"
               "# Use an odd number of coordinators: 2F+1 of them survive the loss of any F.\n"
               "nodes:\n");
    for (int i = 0; i < c->nodes; i++) {
        const struct cluster_node *node = &c->node[i];
        print(out, "  - id: %u\n    name: \"%s\"\n    role: %s\n", node->id, node->name,
              role_name(node->role));
        print(out, "    datacenter: \"%s\"\n    ", c->datacenter[node->datacenter]);
        print_address(out, node->host, node->port);
        print_routes(out, node);
        print_database(out, &node->database);
        print_keys(out, node->replaced ? node->set_key : NULL, node->added, node->key, node->keys,
                   node->lacks_key);
    }
}

static void print_clients(struct writer *out, const struct cluster *c)
{
    print(out,
          "\n"
          "# A client with admin: true has all rights. Grants give rights by key prefix.\n"
          "clients:%s\n",
          c->clients == 0 ? " []" : "");
    for (int i = 0; i < c->clients; i++) {
        const struct cluster_client *client = &c->client[i];
        print(out, "  - name: \"%s\"\n", client->name);
        print_keys(out, NULL, false, client->key, client->keys, client->lacks_key);
        print(out, "    admin: %s\n", client->admin ? "true" : "false");
        if (client->grants > 0)
            print(out, "    grants:\n");
        for (int j = 0; j < client->grants; j++) {
            print(out, "      - prefix: ");
            print_prefix(out, client->grant[j].prefix);
            print(out, "\n        rights:\n");
            for (int right = GRANT_READ; right <= GRANT_NO_CALL; right <<= 1)
                if ((client->grant[j].rights & right) != 0)
                    print(out, "          - %s\n", grant_right_name(right));
        }
    }
}

static void print_participants(struct writer *out, const struct cluster *c, const node_id *list,
                               int n)
{
    for (int i = 0; i < n; i++)
        for (int k = 0; k < c->nodes; k++)
            if (c->node[k].id == list[i])
                print(out, "      - \"%s\"\n", c->node[k].name);
}

static void print_placements(struct writer *out, const struct cluster *c)
{
    print(
        out,
        "\n"
        "# Assigns keys to participants by prefix; the longest matching prefix wins. If a prefix\n"
        "# lists several participants, each of them holds a replica of all its keys.\n"
        "placement:\n");
    for (int i = 0; i < c->placements; i++) {
        const struct placement *p = &c->placement[i];
        print(out, "  - prefix: ");
        print_prefix(out, p->prefix);
        print(out, "\n    participants:\n");
        print_participants(out, c, p->majority ? p->ranked : p->replica, p->replicas);
        if (p->followers > 0)
            print(out, "    followers:\n");
        print_participants(out, c, p->follower, p->followers);
        if (p->merge)
            print(out, "    merge: last-write\n");
        else if (p->majority)
            print(out, "    writes: majority\n");
        else if (p->least > 1)
            print(out, "    min-replicas: %d\n", p->least);
    }
}

void cluster_text(const struct cluster *c, struct writer *out)
{
    print_header(out, c);
    print_nodes(out, c);
    print_clients(out, c);
    print_placements(out, c);
}

assent_status cluster_write(const struct cluster *c, const char *path, char *why, size_t why_size)
{
    struct writer text = {0};
    cluster_text(c, &text);
    assent_status status = ASSENT_OK;
    struct cluster *check = cluster_parse((const char *)text.data, text.len, path, why, why_size);
    if (check == NULL) {
        status = ASSENT_CONFIG;
    } else if (!file_create(path, 0644, writer_view(&text))) {
        status = errno == EEXIST ? ASSENT_CONFIG : ASSENT_SYSTEM;
        snprintf(why, why_size, "%s: %s: %s", path, strerror(errno),
                 errno == EEXIST ? "remove it first, or write to another path"
                                 : "no cluster file was written");
    }
    cluster_free(check);
    writer_free(&text);
    return status;
}
