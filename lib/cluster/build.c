/* From the strings of a cluster file to a struct cluster, checking everything on the way.
 *
 * Each part reads one section; the first thing that is wrong ends it, with "path:line: entry: what
 * is wrong: what to do". What must be unique across the file goes through unique(), which knows who
 * came first. */
#include "lib/cluster/cluster.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define uthash_malloc(size) xmalloc(size) /* its own way is exit() */
#include <uthash.h>

#include "lib/cluster/database_url.h"
#include "lib/cluster/service_url.h"
#include "lib/cluster/schema.h"
#include "lib/wire/hash.h"
#include "lib/base/text.h"
#include "lib/cluster/standbys.h"

/* What entries may not share. Datacenters and nodes share their names: a read takes either. */
enum unique_kind {
    UNIQUE_NODE_ID,
    UNIQUE_PLACE_NAME,
    UNIQUE_CLIENT_NAME,
    UNIQUE_ADDRESS,
    UNIQUE_KEY,
    UNIQUE_PREFIX,
};

struct unique {
    UT_hash_handle hh;
    char owner[NAME_BYTES_MAX + 16]; /* "node ams-c" */
    size_t len;
    uint8_t key[];
};

struct build {
    struct cluster *c;
    struct document *schema;
    struct cluster_document *doc;
    struct unique *unique;
    const char *path;
    char *why;
    size_t why_size;
    bool keyless; /* entries may have no key yet */
    /* the entry that is being read */
    enum cluster_section section;
    int index;       /* -1: the section itself */
    char entry[128]; /* "node \"ams-c\"" */
};

static void entry_begin(struct build *b, enum cluster_section section, int index, const char *what,
                        const char *name)
{
    b->section = section;
    b->index = index;
    if (name == NULL)
        snprintf(b->entry, sizeof b->entry, "%s", what);
    else
        snprintf(b->entry, sizeof b->entry, "%s \"%.80s\"", what, name);
}

__attribute__((format(printf, 2, 3))) static bool refuse(struct build *b, const char *format, ...)
{
    char what[384];
    va_list args;
    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    unsigned line = document_line(b->schema, b->section, b->index);
    snprintf(b->why, b->why_size, "%s:%u: %s: %s", b->path, line, b->entry, what);
    return false;
}

/* ---- words ---- */

/* Decimal, no sign, no leading zeros; the rest of the text is left in *rest. */
static bool number_read(const char *text, uint64_t max, uint64_t *out, const char **rest)
{
    uint64_t v = 0;
    const char *at = text;
    for (; *at >= '0' && *at <= '9'; at++) {
        v = v * 10 + (uint64_t)(*at - '0');
        if (v > max)
            return false;
    }
    *out = v;
    *rest = at;
    return at != text && (*text != '0' || at == text + 1);
}

static bool number_parse(const char *text, uint64_t max, uint64_t *out)
{
    const char *rest;
    return number_read(text, max, out, &rest) && *rest == '\0';
}

bool duration_parse(const char *text, uint32_t *ms)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}};
    uint64_t v;
    const char *unit;
    if (!number_read(text, UINT32_MAX, &v, &unit))
        return false;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (strcmp(unit, units[i].name) == 0 && v * units[i].ms <= UINT32_MAX) {
            *ms = (uint32_t)(v * units[i].ms);
            return true;
        }
    return false;
}

/* [a-z0-9][a-z0-9_.-]*, at most NAME_BYTES_MAX bytes. */
bool cluster_name_valid(const char *name)
{
    static const char first[] = "abcdefghijklmnopqrstuvwxyz0123456789";
    static const char rest[] = "abcdefghijklmnopqrstuvwxyz0123456789_.-";
    size_t len = strlen(name);
    return len > 0 && len <= NAME_BYTES_MAX && strspn(name, rest) == len &&
           strchr(first, *name) != NULL;
}

static bool name_read(struct build *b, const char *name, char out[NAME_BYTES_MAX + 1])
{
    if (!cluster_name_valid(name))
        return refuse(b,
                      "this name does not do: use 1 to %d characters from a-z, 0-9, \"_\", \".\" "
                      "and \"-\", beginning with a letter or digit",
                      NAME_BYTES_MAX);
    memcpy(out, name, strlen(name) + 1);
    return true;
}

/* False, and refused, if another entry has the same: `what` says the same of what. */
static bool unique(struct build *b, enum unique_kind kind, struct bytes key, const char *what,
                   const char *owner_kind, const char *owner)
{
    struct unique *u = xcalloc(1, sizeof *u + 1 + key.len), *before = NULL;
    u->len = 1 + key.len;
    u->key[0] = (uint8_t)kind;
    memcpy(u->key + 1, key.data, key.len);
    snprintf(u->owner, sizeof u->owner, "%s %s", owner_kind, owner);
    HASH_FIND(hh, b->unique, u->key, u->len, before);
    if (before != NULL) {
        free(u);
        return refuse(b, "its %s is that of %s already: give each its own", what, before->owner);
    }
    HASH_ADD_KEYPTR(hh, b->unique, u->key, u->len, u);
    return true;
}

static void unique_free(struct build *b)
{
    struct unique *u, *next;
    HASH_ITER (hh, b->unique, u, next) {
        HASH_DEL(b->unique, u);
        free(u);
    }
}

const char *cluster_prefix_parse(char *text, struct bytes *prefix)
{
    uint8_t *out = (uint8_t *)text;
    for (const char *at = text; *at != '\0'; at++) {
        if ((unsigned char)*at < 0x20 || (unsigned char)*at > 0x7e)
            return "has a byte that is not printable ASCII: write every such byte as \\xNN, in "
                   "single quotes: '\\x00\\xff'";
        if (*at != '\\') {
            *out++ = (uint8_t)*at;
        } else if (at[1] == '\\') {
            *out++ = (uint8_t)*at++;
        } else if (at[1] == 'x' && at[2] != '\0' &&
                   bytes_from_hex((char[]){at[2], at[3], 0}, out, 1)) {
            out++;
            at += 3;
        } else {
            return "has a \"\\\" that begins neither \\xNN nor \\\\";
        }
    }
    *prefix = bytes_of(text, (size_t)(out - (uint8_t *)text));
    return NULL;
}

static bool prefix_read(struct build *b, char *text, struct bytes *prefix)
{
    const char *why = cluster_prefix_parse(text, prefix);
    if (why != NULL)
        return refuse(b, "its prefix %s", why);
    if (prefix->len > KEY_BYTES_MAX)
        return refuse(b, "its prefix has %zu bytes: no key is longer than %u", prefix->len,
                      KEY_BYTES_MAX);
    return true;
}

/* One or two public keys that nobody else has. Those that are yet to be made are left out, or
 * refused. */
static bool keys_read(struct build *b, const struct cluster_strings *texts, const char *owner_kind,
                      const char *owner, uint8_t key[2][NOISE_KEY_BYTES], int *keys, bool *lacks)
{
    static const uint8_t zero[NOISE_KEY_BYTES];
    *lacks = texts->n == 0;
    for (unsigned i = 0; i < texts->n; i++) {
        uint8_t *to = key[*keys];
        if (strcmp(texts->text[i], CLUSTER_KEY_NEW) == 0) {
            *lacks = true;
            continue;
        }
        if (!bytes_from_hex(texts->text[i], to, NOISE_KEY_BYTES) ||
            memcmp(to, zero, sizeof zero) == 0)
            return refuse(b, "key %u is not a public key: write its %d hex digits", i + 1,
                          2 * NOISE_KEY_BYTES);
        if (!unique(b, UNIQUE_KEY, bytes_of(to, NOISE_KEY_BYTES), "key", owner_kind, owner))
            return false;
        ++*keys;
    }
    return !*lacks || b->keyless ||
           refuse(b, "its key is yet to be made: run: assent %s init --cluster %s %s", owner_kind,
                  b->path, owner);
}

/* What stands before the keys of a coordinator that came later: the key of a lost one whose place
 * it has, or a word. */
static bool lost_key_read(struct build *b, struct cluster_strings *texts, struct cluster_node *node)
{
    const char *first = texts->n == 0 ? "" : texts->text[0];
    if (strcmp(first, CLUSTER_KEY_ADDED) == 0 && node->role == ROLE_COORDINATOR) {
        node->added = true;
        texts->text++;
        texts->n--;
        return true;
    }
    if (strncmp(first, CLUSTER_KEY_LOST, strlen(CLUSTER_KEY_LOST)) != 0)
        return true;
    if (node->role != ROLE_COORDINATOR)
        return refuse(b, "only a coordinator can have a lost key: replace a participant with one "
                         "that has a new id and name, or with 'assent node replace'");
    if (!bytes_from_hex(first + strlen(CLUSTER_KEY_LOST), node->set_key, NOISE_KEY_BYTES))
        return refuse(b,
                      "its lost key is not a public key: write \"" CLUSTER_KEY_LOST
                      "\" followed by the %d hex digits of the previous key",
                      2 * NOISE_KEY_BYTES);
    if (!unique(b, UNIQUE_KEY, bytes_of(node->set_key, NOISE_KEY_BYTES), "key", "node", node->name))
        return false;
    node->replaced = true;
    texts->text++;
    texts->n--;
    return true;
}

/* ---- addresses ---- */

/* A name of the DNS, or an IPv4 address; lower-cased. */
static bool host_name_read(char *host)
{
    size_t len = strlen(host);
    for (char *at = host; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    if (len == 0 || len > 253 || strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789.-") != len)
        return false;
    for (const char *label = host;;) {
        size_t label_len = strcspn(label, ".");
        if (label_len == 0 || label_len > 63 || *label == '-' || label[label_len - 1] == '-')
            return false;
        if (label[label_len] == '\0') { /* a last label of digits alone: meant as an IPv4 address */
            uint8_t address[4];
            return strspn(label, "0123456789") != label_len ||
                   inet_pton(AF_INET, host, address) == 1;
        }
        label += label_len + 1;
    }
}

bool cluster_address_parse(const char *text, uint16_t default_port, char host[256], uint16_t *port)
{
    const char *colon = strrchr(text, ':');
    uint64_t number = default_port;
    if (colon == NULL || strchr(colon, ']') != NULL)
        colon = text + strlen(text);
    else if (!number_parse(colon + 1, UINT16_MAX, &number))
        return false;
    const size_t len = (size_t)(colon - text);
    if (number == 0 || len == 0 || len > 255)
        return false;
    *port = (uint16_t)number;
    memcpy(host, text, len);
    host[len] = '\0';
    if (host[0] != '[' || host[len - 1] != ']')
        return host_name_read(host);
    struct in6_addr address;
    host[len - 1] = '\0';
    return inet_pton(AF_INET6, host + 1, &address) == 1 &&
           inet_ntop(AF_INET6, &address, host, 256) != NULL;
}

static bool address_read(struct build *b, const char *text, char host[256], uint16_t *at)
{
    return cluster_address_parse(text, 0, host, at) ||
           refuse(b,
                  "\"%.63s\" is not an address: write \"host:port\", or \"[v6 address]:port\", "
                  "with a port of 1 to 65535",
                  text);
}

/* `from`: the place for which it is said, "" for all. */
static bool address_unique(struct build *b, const char *from, const char *host, uint16_t port,
                           const char *node)
{
    char whole[256 + 8 + NAME_BYTES_MAX + 1];
    snprintf(whole, sizeof whole, "%s %u %s", host, port, from);
    return unique(b, UNIQUE_ADDRESS, bytes_of_text(whole), "address", "node", node);
}

/* Of a node among those that are all read. */
static bool build_routes(struct build *b, const struct cluster_document_node *from,
                         struct cluster_node *node)
{
    if (from->routes > 0)
        node->route = xcalloc(from->routes, sizeof *node->route);
    for (unsigned i = 0; i < from->routes; i++) {
        struct cluster_route *route = &node->route[node->routes++];
        const char *place = from->route[i].from;
        if (!cluster_has_place(b->c, place))
            return refuse(b,
                          "it has an address elsewhere from \"%.40s\", which is neither a "
                          "datacenter nor a node of this file: name one",
                          place);
        snprintf(route->from, sizeof route->from, "%s", place);
        for (unsigned k = 0; k < i; k++)
            if (strcmp(node->route[k].from, place) == 0)
                return refuse(b, "it has two addresses elsewhere from \"%.40s\": leave one", place);
        if (!address_read(b, from->route[i].address, route->host, &route->port) ||
            !address_unique(b, place, route->host, route->port, node->name))
            return false;
    }
    return true;
}

/* ---- sections ---- */

static bool build_identity(struct build *b)
{
    static const uint8_t zero[CLUSTER_ID_BYTES];
    const struct cluster_document_identity *identity = &b->doc->cluster;
    struct cluster *c = b->c;
    entry_begin(b, SECTION_CLUSTER, -1, "cluster", identity->name);
    uint64_t epoch;
    if (!name_read(b, identity->name, c->name))
        return false;
    if (!bytes_from_hex(identity->id, c->id, CLUSTER_ID_BYTES) ||
        memcmp(c->id, zero, sizeof zero) == 0)
        return refuse(b, "its id is not %d hex digits: use the id that \"assent init\" generated",
                      2 * CLUSTER_ID_BYTES);
    if (!number_parse(identity->epoch, UINT32_MAX, &epoch) || epoch == 0)
        return refuse(b, "its epoch \"%.20s\" is not a number from 1 to %u", identity->epoch,
                      UINT32_MAX);
    c->epoch = (uint32_t)epoch;
    return true;
}

static bool build_time(struct build *b, const char *name, const char *text, uint32_t *ms)
{
    if (text == NULL)
        return true;
    if (!duration_parse(text, ms) || *ms == 0)
        return refuse(b,
                      "%s \"%.20s\" is not a time: write a whole number and its unit, as in 500ms, "
                      "10s, 5m or 1h, more than 0 and less than 49 days",
                      name, text);
    return true;
}

static bool build_slow_replica(struct build *b, const char *text)
{
    uint32_t *ms = &b->c->slow_replica_ms;
    if (text == NULL)
        return true;
    if (strcmp(text, "off") == 0)
        *ms = SLOW_REPLICA_OFF;
    else if (!duration_parse(text, ms) || *ms < SLOW_REPLICA_MS_MIN || *ms > SLOW_REPLICA_MS_MAX)
        return refuse(b, "slow-replica \"%.20s\" must be \"off\" or a time from %ums to %us", text,
                      SLOW_REPLICA_MS_MIN, SLOW_REPLICA_MS_MAX / 1000);
    return true;
}

static bool build_times(struct build *b)
{
    const struct cluster_document_times *times = &b->doc->times;
    struct cluster *c = b->c;
    entry_begin(b, SECTION_TIMES, -1, "times", NULL);
    c->in_doubt_timeout_ms = IN_DOUBT_TIMEOUT_MS;
    c->retention_ms = RETENTION_MS_DEFAULT;
    c->clock_ahead_ms = CLOCK_AHEAD_MS_DEFAULT;
    c->txid_skew_ms = TXID_SKEW_MS_DEFAULT;
    c->lease_ms = LEASE_MS_DEFAULT;
    if (!build_time(b, "in-doubt-timeout", times->in_doubt_timeout, &c->in_doubt_timeout_ms) ||
        !build_time(b, "retention", times->retention, &c->retention_ms) ||
        !build_time(b, "clock-ahead", times->clock_ahead, &c->clock_ahead_ms) ||
        !build_time(b, "txid-skew", times->txid_skew, &c->txid_skew_ms) ||
        !build_time(b, "lease", times->lease, &c->lease_ms))
        return false;
    if (c->lease_ms < LEASE_MS_MIN || c->lease_ms > LEASE_MS_MAX)
        return refuse(b, "lease (%ums) is not from %ums to %ums", c->lease_ms, LEASE_MS_MIN,
                      LEASE_MS_MAX);
    if (c->retention_ms / 4 < c->txid_skew_ms)
        return refuse(b,
                      "retention (%ums) is less than four times txid-skew (%ums): raise the one or "
                      "lower the other",
                      c->retention_ms, c->txid_skew_ms);
    return build_slow_replica(b, times->slow_replica);
}

static bool build_datacenters(struct build *b)
{
    const struct cluster_strings *names = &b->doc->datacenters;
    struct cluster *c = b->c;
    if (names->n == 0) {
        entry_begin(b, SECTION_DATACENTERS, -1, "datacenters", NULL);
        return refuse(b, "there is none: name at least one");
    }
    c->datacenter = xcalloc(names->n, sizeof *c->datacenter);
    for (unsigned i = 0; i < names->n; i++) {
        char *name = c->datacenter[i];
        entry_begin(b, SECTION_DATACENTERS, (int)i, "datacenter", names->text[i]);
        if (!name_read(b, names->text[i], name) ||
            !unique(b, UNIQUE_PLACE_NAME, bytes_of_text(name), "name", "datacenter", name))
            return false;
        c->datacenters++;
    }
    return true;
}

static bool build_connections(struct build *b, const char *text, uint32_t *out)
{
    uint64_t connections = SQL_CONNECTIONS_DEFAULT;
    if (text != NULL &&
        (!number_parse(text, SQL_CONNECTIONS_MAX, &connections) || connections == 0))
        return refuse(b, "connections \"%.20s\" is not a number from 1 to %u", text,
                      SQL_CONNECTIONS_MAX);
    *out = (uint32_t)connections;
    return true;
}

static bool build_service(struct build *b, const struct cluster_document_node *from,
                          struct cluster_node *node)
{
    if (node->role != ROLE_PARTICIPANT)
        return refuse(b, "only a participant can have a service");
    if (from->database != NULL || from->journal != NULL || from->branch_timeout != NULL)
        return refuse(b, "a node with a service cannot have database, journal or branch-timeout");
    if (from->combine != NULL)
        return refuse(b, "combine applies only to a node with a database");
    const char *why = service_url_refusal(from->service);
    if (why != NULL)
        return refuse(b, "its service %s", why);
    node->database = (struct cluster_database){
        .dialect = SQL_SERVICE, .url = from->service, .call_timeout_ms = SERVICE_CALL_MS_DEFAULT};
    return build_connections(b, from->connections, &node->database.connections) &&
           build_time(b, "call-timeout", from->call_timeout, &node->database.call_timeout_ms);
}

static bool build_combine(struct build *b, const char *text, struct cluster_database *database)
{
    for (; database->combine <= COMBINE_NEVER; database->combine++)
        if (text == NULL || strcmp(text, combine_name(database->combine)) == 0)
            return true;
    return refuse(b, "combine must be on-request, always or never");
}

static bool build_database(struct build *b, const struct cluster_document_node *from,
                           struct cluster_node *node)
{
    uint32_t connections = 0;
    if (from->call_timeout != NULL)
        return refuse(b, "call-timeout applies only to a node with a service");
    if (from->database == NULL && from->combine != NULL)
        return refuse(b, "combine applies only to a node with a database");
    if (from->database == NULL && from->journal != NULL)
        return refuse(b, "journal applies only to a node with a database");
    if (from->database == NULL)
        return (from->connections == NULL && from->branch_timeout == NULL) ||
               refuse(b, "connections and branch-timeout apply only to a node with a database");
    if (node->role != ROLE_PARTICIPANT)
        return refuse(b, "only a participant can have a database");
    const char *why = database_url_refusal(from->database);
    if (why != NULL)
        return refuse(b, "its database %s", why);
    if (!build_connections(b, from->connections, &connections))
        return false;
    const enum sql_dialect dialect = sql_dialect_of(from->database);
    if (from->journal != NULL && !sql_journal_valid(from->journal))
        return refuse(b,
                      "journal must be TABLE or SCHEMA.TABLE, each of at most %u letters, digits, "
                      "dashes and underscores",
                      SQL_IDENTIFIER_BYTES_MAX);
    if (dialect == SQL_MARIADB && *sql_journal_of(dialect, from->journal).text == '\0')
        return refuse(b, "only PostgreSQL can confirm commits without a journal");
    node->database = (struct cluster_database){.dialect = dialect,
                                               .url = from->database,
                                               .connections = connections,
                                               .branch_timeout_ms = SQL_BRANCH_MS_DEFAULT,
                                               .journal = from->journal};
    return build_combine(b, from->combine, &node->database) &&
           build_time(b, "branch-timeout", from->branch_timeout, &node->database.branch_timeout_ms);
}

static bool build_drained(struct build *b, const struct cluster_document_node *from,
                          struct cluster_node *node)
{
    if (from->drained == NULL)
        return true;
    if (!cluster_has_database(node) || from->standby_of != NULL)
        return refuse(b, "drained applies only to the first participant of a database");
    node->database.drained = strcmp(from->drained, "true") == 0;
    return node->database.drained || strcmp(from->drained, "false") == 0 ||
           refuse(b, "drained must be true or false");
}

static bool build_node(struct build *b, const struct cluster_document_node *from,
                       struct cluster_node *node)
{
    uint64_t id;
    if (!name_read(b, from->name, node->name) ||
        !unique(b, UNIQUE_PLACE_NAME, bytes_of_text(node->name), "name", "node", node->name))
        return false;
    if (!number_parse(from->id, NODES_MAX, &id) || id == 0)
        return refuse(b, "its id \"%.20s\" is not a number from 1 to %d", from->id, NODES_MAX);
    node->id = (node_id)id;
    if (!unique(b, UNIQUE_NODE_ID, bytes_of(&node->id, sizeof node->id), "id", "node", node->name))
        return false;
    if (strcmp(from->role, role_name(ROLE_COORDINATOR)) == 0)
        node->role = ROLE_COORDINATOR;
    else if (strcmp(from->role, role_name(ROLE_PARTICIPANT)) == 0)
        node->role = ROLE_PARTICIPANT;
    else
        return refuse(b, "its role \"%.40s\" is neither \"coordinator\" nor \"participant\"",
                      from->role);
    node->datacenter = -1;
    for (int i = 0; i < b->c->datacenters; i++)
        if (strcmp(from->datacenter, b->c->datacenter[i]) == 0)
            node->datacenter = i;
    if (node->datacenter < 0)
        return refuse(b, "its datacenter \"%.40s\" is not in the list of datacenters: add it there",
                      from->datacenter);
    struct cluster_strings keys = from->keys;
    if (!address_read(b, from->address, node->host, &node->port) ||
        !address_unique(b, "", node->host, node->port, node->name) ||
        !lost_key_read(b, &keys, node) ||
        !keys_read(b, &keys, "node", node->name, node->key, &node->keys, &node->lacks_key))
        return false;
    if (!node->replaced)
        memcpy(node->set_key, node->key[0], NOISE_KEY_BYTES);
    return (from->service != NULL ? build_service : build_database)(b, from, node) &&
           build_drained(b, from, node);
}

/* The nodes are still in the order of the file. */
static bool build_standby(struct build *b, const struct cluster_document_node *from,
                          struct cluster_node *node)
{
    int i = 0;
    if (from->standby_of == NULL)
        return true;
    while (i < b->c->nodes && strcmp(b->c->node[i].name, from->standby_of) != 0)
        i++;
    const struct cluster_node *first = &b->c->node[i];
    if (i == b->c->nodes || !cluster_has_database(first) || b->doc->node[i].standby_of != NULL)
        return refuse(b,
                      "it is a standby of \"%.40s\", but no database has that name: name the "
                      "database's first participant, or remove the standby too",
                      from->standby_of);
    if (node->database.dialect != first->database.dialect)
        return refuse(b, "a standby needs 'database', with a URL of the database that %s uses",
                      first->name);
    if (from->journal != NULL || from->combine != NULL || from->branch_timeout != NULL)
        return refuse(b,
                      "a standby takes journal, combine and branch-timeout from %s: set them there",
                      first->name);
    if (cluster_standbys(b->c, first) == SQL_STANDBYS_MAX)
        return refuse(b, "a database can have at most %d standbys", SQL_STANDBYS_MAX);
    memcpy(node->database.standby_of, first->name, sizeof first->name);
    node->database.journal = first->database.journal;
    node->database.combine = first->database.combine;
    node->database.drained = first->database.drained;
    node->database.branch_timeout_ms = first->database.branch_timeout_ms;
    return true;
}

static int node_order(const void *a, const void *b)
{
    return ((const struct cluster_node *)a)->id - ((const struct cluster_node *)b)->id;
}

static bool build_coordinators(struct build *b)
{
    struct cluster *c = b->c;
    int coordinators = 0;
    entry_begin(b, SECTION_NODES, -1, "nodes", NULL);
    for (int i = 0; i < c->nodes; i++)
        if (c->node[i].role == ROLE_COORDINATOR && coordinators++ < COORDINATORS_MAX)
            c->coordinator[c->coordinators++] = c->node[i].id;
    if (coordinators > COORDINATORS_MAX)
        return refuse(b, "%d coordinators are over the limit of %d", coordinators,
                      COORDINATORS_MAX);
    if (coordinators % 2 == 0)
        return refuse(b, "%d coordinators: list an odd number, 2F+1 to survive the loss of any F",
                      coordinators);
    if (coordinators == c->nodes)
        return refuse(b, "there is no participant: list at least one");
    return true;
}

static bool build_nodes(struct build *b)
{
    struct cluster *c = b->c;
    c->node = xcalloc(b->doc->nodes, sizeof *c->node);
    for (unsigned i = 0; i < b->doc->nodes; i++) {
        const struct cluster_document_node *from = &b->doc->node[i];
        entry_begin(b, SECTION_NODES, (int)i, "node", from->name);
        if (!build_node(b, from, &c->node[c->nodes++]))
            return false;
    }
    for (unsigned i = 0; i < b->doc->nodes; i++) {
        entry_begin(b, SECTION_NODES, (int)i, "node", b->doc->node[i].name);
        if (!build_routes(b, &b->doc->node[i], &c->node[i]) ||
            !build_standby(b, &b->doc->node[i], &c->node[i]))
            return false;
    }
    qsort(c->node, (size_t)c->nodes, sizeof *c->node, node_order);
    return build_coordinators(b);
}

static bool build_grant(struct build *b, const struct cluster_document_grant *from,
                        struct cluster_client *client)
{
    struct grant *grant = &client->grant[client->grants];
    char shown[64];
    snprintf(shown, sizeof shown, "%s", from->prefix);
    if (!prefix_read(b, from->prefix, &grant->prefix))
        return false;
    for (int i = 0; i < client->grants; i++)
        if (bytes_equal(client->grant[i].prefix, grant->prefix))
            return refuse(
                b, "it has two grants of prefix \"%s\": combine their rights in one grant", shown);
    for (unsigned i = 0; i < from->rights.n; i++) {
        const char *text = from->rights.text[i];
        int right = GRANT_NO_CALL;
        while (right != 0 && strcmp(text, grant_right_name(right)) != 0)
            right >>= 1;
        if (right == 0 || (grant->rights & right) != 0)
            return refuse(b,
                          "right \"%.40s\" of prefix \"%s\": write \"read\", \"write\" or both, "
                          "once; for services, write \"call\" or \"no-call\"",
                          text, shown);
        grant->rights |= right;
    }
    if (grant->rights == 0)
        return refuse(b, "its grant of prefix \"%s\" has no rights: write [read], [write] or both",
                      shown);
    if ((grant->rights & GRANTS_OF_CALLS) == GRANTS_OF_CALLS)
        return refuse(b, "its grant of prefix \"%s\" has both call and no-call: remove one", shown);
    if ((grant->rights & GRANTS_OF_CALLS) != 0 && grant->prefix.len > 0 &&
        !bytes_has_prefix(grant->prefix, bytes_of_text("service:")))
        return refuse(b,
                      "prefix \"%s\" matches no service: write \"service:NAME/\", or \"service:\" "
                      "for all services",
                      shown);
    client->grants++;
    return true;
}

static bool build_client(struct build *b, const struct cluster_document_client *from,
                         struct cluster_client *client)
{
    if (!name_read(b, from->name, client->name) ||
        !unique(b, UNIQUE_CLIENT_NAME, bytes_of_text(client->name), "name", "client",
                client->name) ||
        !keys_read(b, &from->keys, "client", client->name, client->key, &client->keys,
                   &client->lacks_key))
        return false;
    if (from->admin != NULL && !document_boolean(from->admin, &client->admin))
        return refuse(b, "admin \"%.40s\" is neither true nor false: write one of these",
                      from->admin);
    client->grant = xcalloc(from->grants, sizeof *client->grant);
    for (unsigned i = 0; i < from->grants; i++)
        if (!build_grant(b, &from->grant[i], client))
            return false;
    return true;
}

static int client_order(const void *a, const void *b)
{
    return strcmp(((const struct cluster_client *)a)->name,
                  ((const struct cluster_client *)b)->name);
}

static bool build_clients(struct build *b)
{
    struct cluster *c = b->c;
    c->client = xcalloc(b->doc->clients, sizeof *c->client);
    for (unsigned i = 0; i < b->doc->clients; i++) {
        entry_begin(b, SECTION_CLIENTS, (int)i, "client", b->doc->client[i].name);
        if (!build_client(b, &b->doc->client[i], &c->client[c->clients++]))
            return false;
    }
    qsort(c->client, (size_t)c->clients, sizeof *c->client, client_order);
    return true;
}

/* ---- placement ---- */

static int id_order(const void *a, const void *b)
{
    return *(const node_id *)a - *(const node_id *)b;
}

/* A master that is lost is waited for: what it has committed nobody else may have. */
static bool build_merge(struct build *b, const struct cluster_document_placement *from,
                        struct placement *p)
{
    if (from->merge == NULL)
        return true;
    if (strcmp(from->merge, "last-write") != 0)
        return refuse(b, "merge \"%.20s\" is unknown: write last-write", from->merge);
    if (from->min_replicas != NULL)
        return refuse(b, "min-replicas means nothing beside merge, because no replica is ever "
                         "dropped: remove it");
    if (p->followers > 0)
        return refuse(b, "a multi-master prefix cannot have followers, because its masters share "
                         "no single history: make the followers participants, or remove merge");
    p->merge = true;
    p->least = p->replicas;
    return true;
}

static bool names_node(const node_id *list, int n, node_id node)
{
    bool named = false;
    for (int i = 0; i < n; i++)
        named |= list[i] == node;
    return named;
}

/* Ascending; none of them may be in the placement already. */
static bool build_replicas(struct build *b, const struct cluster_strings *names,
                           const struct placement *p, node_id *list, int *n)
{
    for (unsigned i = 0; i < names->n; i++) {
        const char *name = names->text[i];
        const struct cluster_node *node = cluster_node_named(b->c, name);
        if (node == NULL || node->role != ROLE_PARTICIPANT)
            return refuse(b, "\"%.40s\" is not %s: name participants of the list of nodes", name,
                          node == NULL ? "a node" : "a participant");
        if (node->database.dialect != SQL_NONE)
            return refuse(b, "\"%s\" has a %s, and holds no keys: name another participant", name,
                          node->database.dialect == SQL_SERVICE ? "service" : "database");
        if (names_node(p->replica, p->replicas, node->id) ||
            names_node(p->follower, p->followers, node->id))
            return refuse(b, "it names participant \"%s\" twice", name);
        list[(*n)++] = node->id;
    }
    qsort(list, (size_t)*n, sizeof *list, id_order);
    return true;
}

static bool build_followers(struct build *b, const struct cluster_strings *names,
                            struct placement *p)
{
    if (names->n + (unsigned)p->replicas > REPLICAS_MAX)
        return refuse(b, "it has %u participants and followers, and %d is the most",
                      names->n + (unsigned)p->replicas, REPLICAS_MAX);
    return build_replicas(b, names, p, p->follower, &p->followers);
}

static bool build_writes(struct build *b, const struct cluster_document_placement *from,
                         struct placement *p)
{
    if (from->writes == NULL)
        return true;
    p->majority = strcmp(from->writes, "majority") == 0;
    if (!p->majority && strcmp(from->writes, "all") != 0)
        return refuse(b, "writes \"%.20s\" is unknown: it must be all or majority", from->writes);
    if (from->merge != NULL)
        return refuse(b, "writes cannot be combined with merge, because each master of a "
                         "multi-master prefix commits alone: remove one of them");
    if (!p->majority)
        return true;
    if (from->min_replicas != NULL)
        return refuse(b, "min-replicas cannot be combined with 'writes: majority', which always "
                         "needs a majority of the participants: remove min-replicas");
    if (p->replicas < MAJORITY_MIN)
        return refuse(b,
                      "'writes: majority' needs at least %d participants, but the prefix has %d: "
                      "add participants, or remove writes",
                      MAJORITY_MIN, p->replicas);
    for (int i = 0; i < p->replicas; i++)
        p->ranked[i] = cluster_node_named(b->c, from->participants.text[i])->id;
    return true;
}

static bool build_placement(struct build *b, const struct cluster_document_placement *from,
                            struct placement *p)
{
    if (!prefix_read(b, from->prefix, &p->prefix) ||
        !unique(b, UNIQUE_PREFIX, p->prefix, "prefix", "another", "placement"))
        return false;
    if (from->participants.n == 0)
        return refuse(b, "it has no participants: name at least one");
    if (!build_replicas(b, &from->participants, p, p->replica, &p->replicas) ||
        !build_followers(b, &from->followers, p))
        return false;
    uint64_t least = 1;
    if (from->min_replicas != NULL &&
        (!number_parse(from->min_replicas, (uint64_t)p->replicas, &least) || least == 0))
        return refuse(b, "min-replicas \"%.20s\" is not a number from 1 to %d, its participants",
                      from->min_replicas, p->replicas);
    p->least = (int)least;
    return build_writes(b, from, p) && build_merge(b, from, p);
}

static int placement_order(const void *a, const void *b)
{
    return bytes_compare(((const struct placement *)a)->prefix,
                         ((const struct placement *)b)->prefix);
}

/* In order of prefixes, whatever a prefix begins with comes before it: its parent is the one
 * before, or that one's parent, and so on. */
static void placement_parents(struct cluster *c)
{
    for (int i = 0; i < c->placements; i++) {
        int parent = i - 1;
        while (parent >= 0 &&
               !bytes_has_prefix(c->placement[i].prefix, c->placement[parent].prefix))
            parent = c->placement[parent].parent;
        c->placement[i].parent = parent;
    }
}

static bool build_placements(struct build *b)
{
    struct cluster *c = b->c;
    unsigned n = b->doc->placements;
    entry_begin(b, SECTION_PLACEMENT, -1, "placement", NULL);
    if (n == 0)
        return refuse(b,
                      "it is empty: assign keys to participants, using prefix \"\" for all keys");
    c->placement = xcalloc(n, sizeof *c->placement);
    for (unsigned i = 0; i < n; i++) {
        struct cluster_document_placement *from = &b->doc->placement[i];
        entry_begin(b, SECTION_PLACEMENT, (int)i, "placement of prefix", from->prefix);
        if (!build_placement(b, from, &c->placement[c->placements]))
            return false;
        c->placements++;
    }
    qsort(c->placement, n, sizeof *c->placement, placement_order);
    placement_parents(c);
    return true;
}

/* ---- hashes ---- */

#define EPOCHS_NEAR 16u

static uint64_t writer_hash(struct writer *w)
{
    struct bytes all = writer_view(w);
    struct hash hash = hash_of(&all, 1);
    writer_free(w);
    return hash_u64(&hash);
}

static uint64_t set_hash_of(const struct cluster *c, uint32_t epoch)
{
    struct writer set = {0};
    writer_raw(&set, c->id, sizeof c->id);
    writer_u32(&set, epoch);
    for (int i = 0; i < c->coordinators; i++) {
        writer_u16(&set, c->coordinator[i]);
        writer_raw(&set, cluster_node(c, c->coordinator[i])->set_key, NOISE_KEY_BYTES);
    }
    return writer_hash(&set);
}

bool cluster_same_set(const struct cluster *c, uint64_t set_hash)
{
    uint32_t first = c->epoch > EPOCHS_NEAR ? c->epoch - EPOCHS_NEAR : 1;
    if (set_hash == c->set_hash)
        return true;
    for (uint32_t i = 0; i <= 2 * EPOCHS_NEAR; i++)
        if (set_hash_of(c, first + i) == set_hash)
            return true;
    return false;
}

static void build_hashes(struct cluster *c)
{
    struct writer placement = {0};
    c->set_hash = set_hash_of(c, c->epoch);
    for (int i = 0; i < c->placements; i++) {
        const struct placement *p = &c->placement[i];
        writer_bytes(&placement, p->prefix);
        writer_u16(&placement, (uint16_t)p->replicas);
        for (int j = 0; j < p->replicas; j++)
            writer_u16(&placement, p->replica[j]);
        if (p->merge)
            writer_raw(&placement, "merge", 5);
        for (int j = 0; j < p->followers; j++)
            writer_u16(&placement, (uint16_t)~p->follower[j]); /* no id is so great */
    }
    c->placement_hash = writer_hash(&placement);
}

/* Messages quote the file: nothing in them may disturb a terminal. */
static void why_clean(char *why, size_t why_size)
{
    struct writer w = {0};
    text_clean(bytes_of_text(why), why_size - 1, false, &w);
    memcpy(why, w.data, w.len);
    why[w.len] = '\0';
    writer_free(&w);
}

static struct cluster *parse(const char *text, size_t len, const char *path, bool keyless,
                             char *why, size_t why_size)
{
    struct build b = {.path = path, .why = why, .why_size = why_size, .keyless = keyless};
    b.schema = cluster_schema_load(text, len, path, why, why_size);
    if (b.schema == NULL) {
        why_clean(why, why_size);
        return NULL;
    }
    b.doc = document_root(b.schema);
    b.c = xcalloc(1, sizeof *b.c);
    b.c->document = b.schema;
    bool good = build_identity(&b) && build_times(&b) && build_datacenters(&b) && build_nodes(&b) &&
                build_clients(&b) && build_placements(&b);
    unique_free(&b);
    if (!good) {
        cluster_free(b.c);
        why_clean(why, why_size);
        return NULL;
    }
    build_hashes(b.c);
    return b.c;
}

struct cluster *cluster_parse(const char *text, size_t len, const char *path, char *why,
                              size_t why_size)
{
    return parse(text, len, path, false, why, why_size);
}

struct cluster *cluster_parse_keyless(const char *text, size_t len, const char *path, char *why,
                                      size_t why_size)
{
    return parse(text, len, path, true, why, why_size);
}
