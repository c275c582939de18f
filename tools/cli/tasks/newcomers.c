#include "tools/cli/tasks/newcomers.h"

#include "lib/cluster/database_url.h"
#include "lib/cluster/service_url.h"
#include "lib/protocol/sql/candidate.h"
#include "lib/protocol/sql/room.h"
#include "tools/cli/cluster/history.h"

int target_parse(const struct change *c, const char *word, bool needs_address, struct target *out)
{
    const size_t len = strcspn(word, "=");
    uint16_t other;
    *out = (struct target){0};
    snprintf(out->name, sizeof out->name, "%.*s", (int)len, word);
    if (len > NAME_BYTES_MAX || !cluster_name_valid(out->name))
        return task_fail(c, EX_USAGE,
                         "'%.*s' is not a valid name: use 1 to %d characters from a-z, 0-9, \"_\", "
                         "\".\" and \"-\", beginning with a letter or digit",
                         len > 80 ? 80 : (int)len, word, NAME_BYTES_MAX);
    if (word[len] == '\0' && !needs_address)
        return 0;
    if (word[len] == '\0' ||
        !cluster_address_parse(word + len + 1, CLUSTER_PORT_DEFAULT, out->host, &out->port))
        return task_fail(c, EX_USAGE,
                         "'%.300s' lacks a valid address: write %s=HOST, %s=HOST:PORT or "
                         "%s=[IPv6 address]:PORT",
                         word, out->name, out->name, out->name);
    if (strcmp(out->host, "0.0.0.0") == 0 || strcmp(out->host, "::") == 0)
        return task_fail(c, EX_USAGE,
                         "other machines cannot connect to %s: give the machine's own address",
                         out->host);
    if (!cluster_address_parse(word + len + 1, 0, (char[256]){0}, &other))
        out->port = 0;
    return 0;
}

int newcomers_parse_url(const char *url, bool service, struct cluster_database *out)
{
    const char *why = (service ? service_url_refusal : database_url_refusal)(url);
    if (why != NULL)
        return command_fail(EX_USAGE, "%s: it %s", service ? "--service" : "--database", why);
    *out = (struct cluster_database){.dialect = service ? SQL_SERVICE : sql_dialect_of(url),
                                     .url = url};
    return 0;
}

/* ---- ids, names and ports ---- */

/* Returns whether a present or former node has the id. `map` may be NULL. */
static bool is_id_taken(const struct cluster *cluster, const struct map *map, node_id id)
{
    return cluster_node(cluster, id) != NULL ||
           (map != NULL && (map->closed_at[id] != 0 || map_born(map, id) != NULL));
}

static bool is_id_used(const struct planning *p, node_id id)
{
    bool used = is_id_taken(p->change->before, p->map, id);
    for (int i = 0; i < p->intake->newcomers; i++)
        used |= p->intake->newcomer[i].node.id == id;
    return used;
}

/* Prefers an id above all that were ever used. */
static int choose_id(const struct planning *p, node_id *out)
{
    node_id id = NODES_MAX;
    while (id > 0 && !is_id_used(p, id))
        id--;
    if (id == NODES_MAX)
        for (id = 0; id < NODES_MAX && is_id_used(p, (node_id)(id + 1));)
            id++;
    *out = (node_id)(id + 1);
    return id < NODES_MAX
               ? 0
               : task_fail(p->change, EX_USAGE, "all %d node ids have been used", NODES_MAX);
}

int newcomers_renumber(const struct planning *p)
{
    const struct intake *in = p->intake;
    int rc = 0;
    for (struct newcomer *n = in->newcomer; rc == 0 && n < in->newcomer + in->newcomers; n++)
        if (n->replaces != n->node.id && is_id_taken(p->change->before, p->map, n->node.id))
            rc = choose_id(p, &n->node.id);
    return rc;
}

static bool is_name_used(const struct planning *p, const char *name)
{
    bool used = cluster_has_place(p->change->before, name);
    for (int i = 0; i < p->intake->newcomers; i++)
        used |= strcmp(p->intake->newcomer[i].node.name, name) == 0;
    return used;
}

/* "dc1-p" becomes "dc1-p2", and "dc1-p2" becomes "dc1-p3". */
static void choose_name(const struct planning *p, const char *old, char out[NAME_BYTES_MAX + 1])
{
    char digits[16];
    size_t stem = strlen(old);
    while (stem > 1 && strlen(old) - stem < 6 && old[stem - 1] >= '0' && old[stem - 1] <= '9')
        stem--;
    unsigned number = old[stem] == '\0' ? 1 : (unsigned)strtoul(old + stem, NULL, 10);
    do {
        const size_t room =
            NAME_BYTES_MAX - (size_t)snprintf(digits, sizeof digits, "%u", ++number);
        const size_t len = stem < room ? stem : room;
        memcpy(out, old, len);
        memcpy(out + len, digits, strlen(digits) + 1);
    } while (is_name_used(p, out));
}

/* A node that is being replaced gives up its port if it is not running. */
static bool is_port_used(const struct planning *p, const char *host, uint16_t port,
                         const struct node_set *leaving)
{
    const struct cluster_node *there = draft_node_at(p->change->before, host, port);
    bool used = there != NULL &&
                (!node_set_has(leaving, there->id) || change_heard(p->change, there->name));
    for (const struct newcomer *n = p->intake->newcomer;
         n < p->intake->newcomer + p->intake->newcomers; n++)
        used |= n->node.port == port && strcmp(n->node.host, host) == 0;
    return used;
}

static int choose_port(const struct planning *p, const struct target *at,
                       const struct node_set *leaving, uint16_t *out)
{
    const struct intake *in = p->intake;
    const bool first =
        in->newcomers == 0 || in->newcomer[in->newcomers - 1].machine < in->machines - 1;
    unsigned port = at->port != 0 ? at->port : CLUSTER_PORT_DEFAULT;
    while (port <= UINT16_MAX && is_port_used(p, at->host, (uint16_t)port, leaving))
        port++;
    *out = (uint16_t)port;
    if (port > UINT16_MAX || (first && at->port != 0 && port != at->port))
        return task_fail(p->change, EX_USAGE,
                         "%s: another node has port %u of %s, or no port above it is left: give "
                         "another port",
                         at->name, at->port, at->host);
    return 0;
}

int newcomers_add(const struct planning *p, const struct target *at, const char *name,
                  enum role role, const char *datacenter, const struct cluster_database *database)
{
    struct cluster_node node = {.role = role};
    if (!cluster_name_valid(name) || !cluster_name_valid(datacenter))
        return task_fail(p->change, EX_USAGE,
                         "'%.80s' is too long for a name, or has characters other than a-z, 0-9, "
                         "\"_\", \".\" and \"-\"",
                         cluster_name_valid(name) ? datacenter : name);
    if (is_name_used(p, name))
        return task_fail(p->change, EX_USAGE, "the name %s is already in use: choose another one",
                         name);
    int rc = choose_id(p, &node.id);
    if (rc == 0)
        rc = choose_port(p, at, &(struct node_set){0}, &node.port);
    if (rc != 0)
        return rc;
    snprintf(node.name, sizeof node.name, "%s", name);
    memcpy(node.host, at->host, sizeof node.host);
    if (database != NULL)
        node.database = *database;
    struct newcomer *n = intake_add_newcomer(p->intake);
    n->node = node;
    snprintf(n->datacenter, sizeof n->datacenter, "%s", datacenter);
    return 0;
}

/* ---- databases ---- */

static uint32_t newcomers_on_server(const struct intake *in, int before, const char *url)
{
    uint32_t n = 0;
    for (const struct newcomer *each = in->newcomer; each < in->newcomer + before; each++)
        n += cluster_has_database(&each->node) &&
             database_urls_share_server(each->node.database.url, url);
    return n;
}

/* The CLI cannot reach the server, but the owner of another database on it has counted. */
static void warn_of_full_server(const struct change *c, const char *url, uint32_t added)
{
    char advice[DETAIL_BYTES_MAX + 1];
    EACH_NODE (node, c->state) {
        const struct cluster_node *entry = cluster_node(c->before, node->id);
        if (node->server_connections == 0 || entry == NULL || !cluster_has_database(entry) ||
            !database_urls_share_server(entry->database.url, url))
            continue;
        const struct connection_room room = {
            .setting = ROOM_SERVER_LIMIT,
            .limit = (uint32_t)node->server_connections,
            .withheld = (uint32_t)node->server_connections_withheld,
            .taken = (uint32_t)node->server_connections_taken + added,
            .sharers = cluster_count_on_server(c->before, url) + added};
        if (room_is_short(&room, 1, advice))
            fprintf(stderr, "warning: after this change, %s\n", advice);
        return;
    }
}

void newcomers_check_databases(const struct planning *p)
{
    const struct intake *in = p->intake;
    for (int i = 0; i < in->newcomers; i++) {
        const struct cluster_node *node = &in->newcomer[i].node;
        if (cluster_has_database(node) && newcomers_on_server(in, i, node->database.url) == 0)
            warn_of_full_server(p->change, node->database.url,
                                newcomers_on_server(in, in->newcomers, node->database.url));
    }
}

/* ---- successors ---- */

static int add_successor(const struct planning *p, const struct target *target,
                         const struct cluster_node *old, const struct node_set *leaving)
{
    struct cluster_node node = {.id = old->id, .role = old->role, .port = old->port};
    int rc = old->role == ROLE_COORDINATOR ? 0 : choose_id(p, &node.id);
    if (rc == 0 && target->host[0] != '\0')
        rc = choose_port(p, target, leaving, &node.port);
    if (rc != 0)
        return rc;
    memcpy(node.host, target->host[0] != '\0' ? target->host : old->host, sizeof node.host);
    /* Applications refer to databases and services by name. */
    if (cluster_holds_keys(old))
        choose_name(p, old->name, node.name);
    else
        memcpy(node.name, old->name, sizeof node.name);
    struct newcomer *n = intake_add_newcomer(p->intake);
    n->node = node;
    n->replaces = old->id;
    memcpy(n->old_key, old->key[0], sizeof n->old_key);
    memcpy(n->datacenter, p->change->before->datacenter[old->datacenter], sizeof n->datacenter);
    return 0;
}

static bool is_named(const struct cluster *c, const struct cluster_node *node, const char *name)
{
    return strcmp(node->name, name) == 0 || strcmp(c->datacenter[node->datacenter], name) == 0;
}

static bool runs_at(const struct change *c, const struct cluster_node *node, const struct target *t)
{
    const bool alone = strcmp(node->name, t->name) == 0;
    return change_heard(c, node->name) &&
           (t->host[0] == '\0' || (strcmp(node->host, t->host) == 0 &&
                                   (!alone || t->port == 0 || t->port == node->port)));
}

/* Returns whether the node holds keys only until other nodes have copied them. The map does not
 * show that before the first step of its removal, or just before the last. */
static bool is_leaving(const struct planning *p, node_id id)
{
    bool leaves = false, listed = false;
    if (cluster_node(change_base(p->change), id) == NULL)
        return cluster_holds_keys(cluster_node(p->change->before, id));
    for (int i = 0; i < p->map->placements; i++) {
        const struct map_replica *r = map_replica(p->map, i, id);
        leaves |= r != NULL && r->going && !replica_has_left(r);
        listed |= r != NULL && !r->going;
    }
    return leaves && !listed;
}

static int check_replaceable(const struct planning *p, const struct cluster_node *node)
{
    for (int i = 0; i < p->intake->newcomers; i++)
        if (p->intake->newcomer[i].replaces == node->id)
            return task_fail(p->change, EX_USAGE, "%s is named twice", node->name);
    if (node->database.dialect == SQL_NONE || !change_heard(p->change, node->name))
        return 0;
    if (map_candidate(p->map, node->id) != NULL)
        return task_fail(p->change, EX_USAGE,
                         "%s is running: stop it, so that it hands its database over if it is the "
                         "owner, and run this command again",
                         node->name);
    return task_fail(
        p->change, EX_USAGE,
        "%s is running, and would go on preparing transactions in its database or service. Stop "
        "the "
        "applications that use it, wait until 'assent indoubt' lists nothing, stop the node, and "
        "run this command again",
        node->name);
}

int newcomers_replace(const struct planning *p, const struct target *target, bool only_failed)
{
    const struct cluster *c = p->change->before;
    struct node_set leaving = {0};
    const char *host = NULL;
    const struct cluster_node *named = cluster_node_named(c, target->name);
    int rc = 0;
    if (named != NULL && !only_failed && is_leaving(p, named->id))
        return task_fail(p->change, EX_USAGE,
                         "%s is already handing its keys to other nodes, so a successor would get "
                         "none. If one of those has failed, replace that node. To finish, run "
                         "'assent node remove %s'",
                         named->name, named->name);
    for (const struct cluster_node *n = c->node; rc == 0 && n < c->node + c->nodes; n++) {
        if (!is_named(c, n, target->name) || runs_at(p->change, n, target) ||
            (only_failed && change_heard(p->change, n->name)))
            continue;
        node_set_add(&leaving, n->id);
        rc = check_replaceable(p, n);
    }
    for (const struct cluster_node *n = c->node; rc == 0 && n < c->node + c->nodes; n++) {
        if (!node_set_has(&leaving, n->id))
            continue;
        /* Without an address, every node is replaced on the machine that it had. */
        if (host == NULL || (target->host[0] == '\0' && strcmp(host, n->host) != 0))
            intake_add_machine(p->intake, host == NULL ? target->name : n->name);
        host = n->host;
        rc = add_successor(p, target, n, &leaving);
    }
    return rc;
}

/* ---- the draft ---- */

static int fail_overtaken(const struct change *c, const struct newcomer *n)
{
    return task_fail(c, EXIT_ABORTED,
                     "the cluster has changed since this command planned %s at %s: run it again "
                     "with --restart. If that node has joined and 'assent status' does not list it "
                     "there, first stop it and move its data directory away",
                     n->node.name, n->node.host);
}

/* The map records a former node's id only if transactions have written to that node. */
int newcomers_check_removed(const struct change *c, const struct intake *in, uint32_t planned)
{
    for (const struct newcomer *n = in->newcomer; n < in->newcomer + in->newcomers; n++)
        if (!intake_is_member(c->before, n) && history_has_removal(c, n->node.name, planned))
            return fail_overtaken(c, n);
    return 0;
}

static void take_address(struct cluster_node *entry, const struct newcomer *n)
{
    if (entry->port != n->node.port || strcmp(entry->host, n->node.host) != 0)
        entry->routes = 0; /* They lead to the old address. */
    memcpy(entry->host, n->node.host, sizeof entry->host);
    entry->port = n->node.port;
}

static void take_key(struct cluster_node *entry, const struct newcomer *n)
{
    entry->keys = 1;
    memcpy(entry->key[0], n->node.key[0], NOISE_KEY_BYTES);
    if (n->node.keys == 0) {
        memset(entry->key[0], 0x55, NOISE_KEY_BYTES);
        memcpy(entry->key[0], &n->node.id, sizeof n->node.id);
    }
}

static int replace_coordinator(const struct change *c, struct cluster *draft,
                               const struct newcomer *n)
{
    struct cluster_node *entry = draft_node(draft, n->node.name);
    /* After another replacement, this newcomer may itself be a coordinator that was replaced. */
    if (entry == NULL || entry->id != n->replaces || !cluster_node_has_key(entry, n->old_key))
        return fail_overtaken(c, n);
    take_address(entry, n);
    entry->datacenter = draft_datacenter(draft, n->datacenter);
    if (n->node.keys > 0) {
        take_key(entry, n);
        entry->replaced = true;
        entry->added = false;
    }
    return 0;
}

static int add_entry(const struct change *c, struct cluster *draft, const struct newcomer *n)
{
    const struct cluster_node *old = cluster_node(c->before, n->replaces);
    struct cluster_node entry = old != NULL ? *old : n->node;
    const struct map *map = c->db == NULL ? NULL : admin_view(c->db)->map;
    const bool has_new_name = old == NULL || cluster_holds_keys(old);
    if (is_id_taken(draft, map, n->node.id) ||
        (has_new_name && draft_node(draft, n->node.name) != NULL) ||
        (n->replaces != 0 && old == NULL))
        return fail_overtaken(c, n);
    if (old == NULL) {
        entry.added = entry.role == ROLE_COORDINATOR && c->before->nodes > 0;
        if (entry.database.connections == 0) {
            const struct cluster_node *first = draft_node(draft, entry.database.standby_of);
            entry.database.connections =
                first != NULL ? first->database.connections : SQL_CONNECTIONS_DEFAULT;
            entry.database.branch_timeout_ms = SQL_BRANCH_MS_DEFAULT;
            entry.database.call_timeout_ms = SERVICE_CALL_MS_DEFAULT;
        }
    }
    entry.id = n->node.id;
    memcpy(entry.name, n->node.name, sizeof entry.name);
    entry.datacenter = draft_datacenter(draft, n->datacenter);
    take_address(&entry, n);
    take_key(&entry, n);
    draft_add_node(draft, &entry);
    return 0;
}

int newcomers_enter(const struct change *c, struct cluster *draft, const struct newcomer *n)
{
    const bool member = intake_is_member(draft, n);
    if (n->replaces == n->node.id)
        return member ? 0 : replace_coordinator(c, draft, n);
    const int rc = member ? 0 : add_entry(c, draft, n);
    if (rc == 0 && cluster_node(draft, n->replaces) != NULL) {
        draft_substitute(draft, n->replaces, n->node.id);
        draft_remove_node(draft, n->replaces);
    }
    return rc;
}

void newcomers_note(struct change *c, const struct intake *in)
{
    for (const struct newcomer *n = in->newcomer; n < in->newcomer + in->newcomers; n++) {
        if (n->replaces == 0 || intake_is_member(c->before, n))
            continue;
        if (n->replaces == n->node.id)
            change_note(c, false, "replaces coordinator %s; the old one can never rejoin",
                        n->node.name);
        else if (cluster_node(c->before, n->replaces)->database.dialect == SQL_SERVICE)
            change_note(c, true,
                        "the new %s does not finish transactions that the old one left prepared: "
                        "check 'assent status' afterward",
                        n->node.name);
        else if (!cluster_holds_keys(cluster_node(c->before, n->replaces)) &&
                 (c->db == NULL || !map_is_standby(admin_view(c->db)->map, n->replaces)))
            change_note(c, false,
                        "the new %s finishes the transactions that the old one left prepared",
                        n->node.name);
    }
}
