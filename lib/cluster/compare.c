/* Two cluster files, and what people would say that the second changes. Prefixes with the same
 * change share a sentence. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"

struct compare {
    const struct cluster *now, *next;
    struct cluster_difference *list;
    size_t n;
    /* changes of prefixes that wait for others like them */
    struct part *part;
    size_t parts;
};

/* "adds prefix", "es" if others join, 'acct/', " at p1, p2" */
struct part {
    char head[96];
    const char *many;
    struct bytes prefix;
    char tail[320];
    bool warns;
    bool said;
};

__attribute__((format(printf, 3, 4))) static void say(struct compare *c, bool warns,
                                                      const char *format, ...)
{
    va_list args;
    c->list = xrealloc(c->list, (c->n + 2) * sizeof *c->list);
    memset(&c->list[c->n], 0, 2 * sizeof *c->list);
    va_start(args, format);
    vsnprintf(c->list[c->n].text, sizeof c->list->text, format, args);
    va_end(args);
    c->list[c->n++].warns = warns;
}

/* Names with commas between them; those for which there is no room are counted. */
struct names {
    char text[112];
    size_t room, len;
    int n, shown;
};

static void names_add(struct names *n, const char *name)
{
    size_t len = strlen(name) + (n->n == 0 ? 0 : 2);
    if (n->shown == n->n && (n->n == 0 || n->len + len <= n->room)) {
        snprintf(n->text + n->len, sizeof n->text - n->len, "%s%s", n->n == 0 ? "" : ", ", name);
        n->len += len;
        n->shown++;
    }
    n->n++;
}

static const char *names_end(struct names *n)
{
    if (n->n > n->shown)
        snprintf(n->text + n->len, sizeof n->text - n->len, " and %d more", n->n - n->shown);
    return n->text;
}

/* ---- sentences about prefixes ---- */

static struct part *part_add(struct compare *c, struct bytes prefix)
{
    c->part = xrealloc(c->part, (c->parts + 1) * sizeof *c->part);
    c->part[c->parts] = (struct part){.many = "", .prefix = prefix};
    return &c->part[c->parts++];
}

static bool same_change(const struct part *a, const struct part *b)
{
    return a->warns == b->warns && strcmp(a->head, b->head) == 0 && strcmp(a->tail, b->tail) == 0;
}

static void parts_say(struct compare *c)
{
    for (size_t i = 0; i < c->parts; i++) {
        const struct part *first = &c->part[i];
        struct names names = {.room = 56};
        if (first->said)
            continue;
        for (size_t k = i; k < c->parts; k++) {
            if (c->part[k].said || !same_change(&c->part[k], first))
                continue;
            names_add(&names, cluster_word_prefix(c->part[k].prefix).text);
            c->part[k].said = true;
        }
        say(c, first->warns, "%s%s%s%s%s", first->head, names.n > 1 ? first->many : "",
            *first->head == '\0' ? "" : " ", names_end(&names), first->tail);
    }
    free(c->part);
    c->part = NULL;
    c->parts = 0;
}

/* ---- nodes ---- */

static void compare_datacenters(struct compare *c, const struct cluster *of,
                                const struct cluster *other, const char *verb)
{
    for (int i = 0; i < of->datacenters; i++) {
        bool both = false;
        for (int k = 0; k < other->datacenters; k++)
            both |= strcmp(of->datacenter[i], other->datacenter[k]) == 0;
        if (!both)
            say(c, false, "%s datacenter %s", verb, of->datacenter[i]);
    }
}

/* The same node in the other file, or NULL: an id with another name is another node. */
static const struct cluster_node *same_node(const struct cluster *other,
                                            const struct cluster_node *node)
{
    const struct cluster_node *same = cluster_node(other, node->id);
    return same != NULL && same->role == node->role && strcmp(same->name, node->name) == 0 ? same
                                                                                           : NULL;
}

/* From a place that both files have. */
static void compare_reach(struct compare *c, const struct cluster_node *was,
                          const struct cluster_node *is, const char *from)
{
    uint16_t before, port;
    const char *host = cluster_reach(is, from, NULL, &port);
    if (!cluster_has_place(c->now, from) || !cluster_has_place(c->next, from))
        return;
    if (strcmp(cluster_reach(was, from, NULL, &before), host) != 0 || before != port)
        say(c, false, "%s %s at %.80s port %u from %s", role_name(is->role), is->name, host, port,
            from);
}

static bool has_route(const struct cluster_node *node, const char *from)
{
    bool has = false;
    for (int i = 0; i < node->routes; i++)
        has |= strcmp(node->route[i].from, from) == 0;
    return has;
}

static void compare_database(struct compare *c, const struct cluster_database *was,
                             const struct cluster_node *node)
{
    const struct cluster_database *is = &node->database;
    if (was->dialect == SQL_NONE || is->dialect == SQL_NONE)
        return;
    const bool service = is->dialect == SQL_SERVICE;
    if (strcmp(was->url, is->url) != 0)
        say(c, false, "%s uses the %s at %.120s %s", node->name, service ? "service" : "database",
            is->url,
            service ? "after its next restart, or now if it has not reached the old one"
                    : "once its transactions at the old URL have ended");
    if (was->drained != is->drained && !cluster_is_standby(node))
        say(c, false, "%s %s", node->name,
            is->drained ? "is drained, and refuses transactions" : "takes transactions again");
    const struct sql_journal journal = sql_journal_of(is->dialect, is->journal);
    if (strcmp(sql_journal_of(was->dialect, was->journal).text, journal.text) != 0)
        say(c, false, "%s uses %s%s after its next restart", node->name,
            *journal.text == '\0' ? "no journal" : "the journal ", journal.text);
    if (strcmp(was->standby_of, is->standby_of) != 0)
        say(c, false, "%s serves the database %s", node->name, cluster_database_name(node));
    if (was->combine != is->combine)
        say(c, false, "%s has combine: %s", node->name, combine_name(is->combine));
    if (was->connections != is->connections || was->branch_timeout_ms != is->branch_timeout_ms ||
        was->call_timeout_ms != is->call_timeout_ms)
        say(c, false, "%s has %u connections and a %s-timeout of %s after its next restart",
            node->name, is->connections, service ? "call" : "branch",
            cluster_word_time(service ? is->call_timeout_ms : is->branch_timeout_ms).text);
}

static void compare_node(struct compare *c, const struct cluster_node *was,
                         const struct cluster_node *is)
{
    const char *role = role_name(is->role), *from = c->now->datacenter[was->datacenter],
               *to = c->next->datacenter[is->datacenter];
    if (strcmp(from, to) != 0)
        say(c, false, "%s %s in %s instead of %s", role, is->name, to, from);
    if (strcmp(was->host, is->host) != 0)
        say(c, false, "%s %s at %.80s port %u instead of %.80s port %u", role, is->name, is->host,
            is->port, was->host, was->port);
    else if (was->port != is->port)
        say(c, false, "%s %s at port %u instead of %u", role, is->name, is->port, was->port);
    compare_database(c, &was->database, is);
    for (int i = 0; i < is->routes; i++)
        compare_reach(c, was, is, is->route[i].from);
    for (int i = 0; i < was->routes; i++)
        if (!has_route(is, was->route[i].from))
            compare_reach(c, was, is, was->route[i].from);
}

/* How many may be lost is why there are several. */
static void compare_majorities(struct compare *c)
{
    int now = (c->now->coordinators - 1) / 2, next = (c->next->coordinators - 1) / 2;
    if (now != next && next == 0)
        say(c, true,
            "only 1 coordinator is left: nothing commits without it, and its disk is the "
            "only copy of its decisions");
    else if (now != next)
        say(c, next < now, "any %d of %d coordinators may be lost, instead of %d of %d", next,
            c->next->coordinators, now, c->now->coordinators);
}

/* Whoever connects anew goes by the file in force, and so does the command that could mend it. */
static void compare_addresses(struct compare *c)
{
    int moved = 0;
    for (int i = 0; i < c->next->coordinators; i++) {
        const struct cluster_node *is = cluster_node(c->next, c->next->coordinator[i]);
        const struct cluster_node *was = same_node(c->now, is);
        moved += was != NULL && (was->port != is->port || strcmp(was->host, is->host) != 0);
    }
    if (moved > c->next->coordinators / 2)
        say(c, true,
            "%d of %d coordinators get another address: if these are wrong, no majority is found, "
            "and nothing commits: check them, or change fewer at a time",
            moved, c->next->coordinators);
}

static void compare_nodes(struct compare *c)
{
    compare_datacenters(c, c->next, c->now, "adds");
    for (int i = 0; i < c->next->nodes; i++) {
        const struct cluster_node *is = &c->next->node[i], *was = same_node(c->now, is);
        if (was == NULL)
            say(c, false, "adds %s %s in %s%s%s", role_name(is->role), is->name,
                c->next->datacenter[is->datacenter],
                cluster_is_standby(is) ? " as a standby of " : "", is->database.standby_of);
        else
            compare_node(c, was, is);
    }
    for (int i = 0; i < c->now->nodes; i++)
        if (same_node(c->next, &c->now->node[i]) == NULL)
            say(c, false, "removes %s %s", role_name(c->now->node[i].role), c->now->node[i].name);
    compare_datacenters(c, c->now, c->next, "removes");
    compare_majorities(c);
    compare_addresses(c);
}

/* ---- prefixes ---- */

/* Participants of the file that are in a list, and not in another one. */
static struct names names_but(const struct cluster *c, const node_id *list, int n,
                              const node_id *but, int but_n)
{
    struct names names = {.room = 40};
    for (int i = 0; i < n; i++) {
        bool both = false;
        for (int k = 0; k < but_n; k++)
            both |= but[k] == list[i];
        if (!both)
            names_add(&names, cluster_node(c, list[i])->name);
    }
    names_end(&names);
    return names;
}

/* Those of the file's participants who hold `p`, and not `but`. */
static struct names holders(const struct cluster *c, const struct placement *p,
                            const struct placement *but)
{
    return names_but(c, p->replica, p->replicas, but == NULL ? NULL : but->replica,
                     but == NULL ? 0 : but->replicas);
}

static struct names followers(const struct cluster *c, const struct placement *p,
                              const struct placement *but)
{
    return names_but(c, p->follower, p->followers, but == NULL ? NULL : but->follower,
                     but == NULL ? 0 : but->followers);
}

__attribute__((format(printf, 2, 3))) static void tail(struct part *p, const char *format, ...)
{
    size_t len = strlen(p->tail);
    va_list args;
    va_start(args, format);
    vsnprintf(p->tail + len, sizeof p->tail - len, format, args);
    va_end(args);
}

static void tail_copies(struct part *p, const struct placement *was, const struct placement *is)
{
    if (was == NULL || is->replicas >= was->replicas)
        return;
    tail(p, ": %d replica%s instead of %d", is->replicas, is->replicas == 1 ? "" : "s",
         was->replicas);
    p->warns = true;
}

/* Whether `writes` changes, or the order in which replicas are chosen as the primary. */
static bool changes_mode(const struct placement *was, const struct placement *is)
{
    if (was == NULL || !was->majority || !is->majority)
        return is->majority != (was != NULL && was->majority);
    return memcmp(was->ranked, is->ranked, sizeof is->ranked) != 0;
}

/* `continues` says that the sentence already names a change of the replicas. */
static void tail_mode(const struct compare *c, struct part *p, const struct placement *was,
                      const struct placement *is, bool continues)
{
    const char *comma = continues ? "," : "";
    if (!changes_mode(was, is))
        return;
    if (!is->majority) {
        tail(p, "%s written at all replicas", comma);
        return;
    }
    const char *first = cluster_node(c->next, is->ranked[0])->name;
    if (was == NULL || !was->majority)
        tail(p, "%s written at a majority, with %s as the preferred primary", comma, first);
    else if (was->ranked[0] != is->ranked[0])
        tail(p, "%s with %s as the preferred primary", comma, first);
    else if (!continues)
        tail(p, " with another order of preference among its standbys");
}

/* `was`: where its keys are; NULL: nowhere. */
static void compare_placement(struct compare *c, const struct placement *was,
                              const struct placement *is)
{
    bool is_new = was == NULL || !bytes_equal(was->prefix, is->prefix);
    int least = was == NULL ? 1 : was->least;
    struct names more = holders(c->next, is, is_new ? NULL : was);
    struct names less = {0}, follow = followers(c->next, is, is_new ? NULL : was), stop = {0};
    if (!is_new)
        less = holders(c->now, was, is);
    if (!is_new)
        stop = followers(c->now, was, is);
    bool merge = was != NULL && was->merge;
    if (more.n + less.n + follow.n + stop.n == 0 && is->least == least && is->merge == merge &&
        !changes_mode(was, is))
        return;
    struct part *p = part_add(c, is->prefix);
    if (is_new) {
        snprintf(p->head, sizeof p->head, "adds prefix");
        p->many = "es";
    }
    if (more.n > 0)
        tail(p, " %sat %s", is_new || less.n > 0 ? "" : "also ", more.text);
    if (less.n > 0)
        tail(p, " %s %s", more.n > 0 ? "instead of" : "no longer at", less.text);
    if (!is_new && more.n + less.n > 0 && follow.n + stop.n > 0)
        tail(p, ";");
    if (follow.n > 0)
        tail(p, " followed by %s", follow.text);
    if (stop.n > 0)
        tail(p, " %s %s", follow.n > 0 ? "instead of" : "no longer followed by", stop.text);
    if (is->merge != merge)
        tail(p, "%s", is->merge ? " with several masters" : " without merge");
    else if (!merge && is->least != least) /* of masters it is their number */
        tail(p, " with min-replicas %d instead of %d", is->least, least);
    tail_mode(c, p, was, is, more.n + less.n + follow.n + stop.n > 0);
    tail_copies(p, was, is);
}

static void compare_placements(struct compare *c)
{
    for (int i = 0; i < c->next->placements; i++) {
        const struct placement *is = &c->next->placement[i];
        compare_placement(c, cluster_place(c->now, is->prefix), is);
    }
    for (int i = 0; i < c->now->placements; i++) {
        const struct placement *was = &c->now->placement[i];
        const struct placement *is = cluster_place(c->next, was->prefix);
        if (is != NULL && bytes_equal(is->prefix, was->prefix))
            continue;
        struct part *p = part_add(c, was->prefix);
        snprintf(p->head, sizeof p->head, "removes prefix");
        p->many = "es";
        if (is == NULL) {
            tail(p, ": nobody holds the keys any more");
            p->warns = true;
        } else {
            tail(p, " in favour of %s", cluster_word_prefix(is->prefix).text);
            tail_copies(p, was, is);
        }
    }
    parts_say(c);
}

/* ---- clients ---- */

static void compare_clients(struct compare *c)
{
    for (int i = 0; i < c->next->clients; i++) {
        const struct cluster_client *is = &c->next->client[i];
        const struct cluster_client *was = cluster_client_named(c->now, is->name);
        if (was == NULL)
            say(c, false, "adds %sclient %s", is->admin ? "admin " : "", is->name);
        else if (was->admin != is->admin)
            say(c, was->admin, "client %s %s", is->name,
                is->admin ? "becomes admin" : "is no longer admin");
    }
    for (int i = 0; i < c->now->clients; i++)
        if (cluster_client_named(c->next, c->now->client[i].name) == NULL)
            say(c, true, "removes client %s", c->now->client[i].name);
}

/* Those of the rights that it has for all keys under the prefix. */
static int rights_for(const struct cluster *c, const char *client, struct bytes prefix, int rights)
{
    int has = 0;
    for (int right = GRANT_READ; right <= GRANT_WRITE; right <<= 1)
        if ((rights & right) != 0 && cluster_granted(c, client, prefix, (enum grant_right)right))
            has |= right;
    return has;
}

static void grant_part(struct compare *c, const char *client, struct bytes prefix, const char *may,
                       int rights)
{
    rights &= ~GRANTS_OF_CALLS;
    if (rights == 0)
        return;
    struct part *p = part_add(c, prefix);
    bool loses = strcmp(may, "may no longer") == 0;
    snprintf(p->head, sizeof p->head, "client %s %s %s", client, may,
             rights == GRANT_READ    ? "read"
             : rights == GRANT_WRITE ? "write"
             : loses                 ? "read or write"
                                     : "read and write");
    p->warns = loses;
}

/* What a grant of the next file leaves of a wider one that it has no more. */
static int rights_left(const struct compare *c, const struct cluster_client *was,
                       const struct grant *is)
{
    int left = 0;
    if (was->admin)
        return is->rights;
    for (int i = 0; i < was->grants; i++) {
        const struct grant *g = &was->grant[i];
        if (bytes_has_prefix(is->prefix, g->prefix))
            left |= g->rights & is->rights & ~rights_for(c->next, was->name, g->prefix, g->rights);
    }
    return left;
}

/* Reports each `call` and `no-call` that `a` has and `b` lacks. Either can be NULL. */
static void say_call_rights(struct compare *c, const struct cluster_client *a,
                            const struct cluster_client *b, bool gets)
{
    for (int i = 0; a != NULL && i < a->grants; i++) {
        int right = a->grant[i].rights & GRANTS_OF_CALLS;
        for (int k = 0; b != NULL && right != 0 && k < b->grants; k++)
            if (bytes_equal(a->grant[i].prefix, b->grant[k].prefix))
                right &= ~b->grant[k].rights;
        if (right != 0)
            say(c, gets == (right == GRANT_NO_CALL), "client %s %s '%s' for %s", a->name,
                gets ? "gets" : "loses", grant_right_name(right),
                cluster_word_prefix(a->grant[i].prefix).text);
    }
}

/* An admin needs no grants: they are not compared. */
static void compare_grants(struct compare *c, const struct cluster_client *is)
{
    const struct cluster_client *was = cluster_client_named(c->now, is->name);
    for (int i = 0; was != NULL && !was->admin && i < was->grants; i++) {
        const struct grant *g = &was->grant[i];
        grant_part(c, is->name, g->prefix, "may no longer",
                   g->rights & ~rights_for(c->next, is->name, g->prefix, g->rights));
    }
    for (int i = 0; !is->admin && i < is->grants; i++) {
        const struct grant *g = &is->grant[i];
        int had = rights_for(c->now, is->name, g->prefix, g->rights);
        grant_part(c, is->name, g->prefix, was == NULL ? "may" : "may also", g->rights & ~had);
        if (was != NULL)
            grant_part(c, is->name, g->prefix, "may still", rights_left(c, was, g));
    }
    parts_say(c);
    say_call_rights(c, was, is, false);
    say_call_rights(c, is, was, true);
}

/* ---- keys ---- */

struct owner {
    const char *kind, *name;
    const uint8_t (*key)[NOISE_KEY_BYTES];
    int keys;
};

/* Keys of `a` that `b` has not. */
static void say_keys(struct compare *c, bool removed, const struct owner *a, const struct owner *b)
{
    for (int i = 0; i < a->keys; i++) {
        char hex[2 * 4 + 1];
        bool both = false;
        for (int k = 0; k < b->keys; k++)
            both |= memcmp(a->key[i], b->key[k], NOISE_KEY_BYTES) == 0;
        bytes_hex(bytes_of(a->key[i], 4), hex);
        if (!both)
            say(c, removed, "%s key %s... of %s %s", removed ? "removes" : "adds", hex, a->kind,
                a->name);
    }
}

static void compare_owners(struct compare *c, struct owner was, struct owner is)
{
    say_keys(c, false, &is, &was);
    say_keys(c, true, &was, &is);
}

static struct owner node_owner(const struct cluster_node *n)
{
    return (struct owner){role_name(n->role), n->name, n->key, n->keys};
}

static struct owner client_owner(const struct cluster_client *k)
{
    return (struct owner){"client", k->name, k->key, k->keys};
}

static void compare_keys(struct compare *c)
{
    for (int i = 0; i < c->next->nodes; i++) {
        const struct cluster_node *is = &c->next->node[i], *was = same_node(c->now, is);
        if (was != NULL)
            compare_owners(c, node_owner(was), node_owner(is));
    }
    for (int i = 0; i < c->next->clients; i++) {
        const struct cluster_client *is = &c->next->client[i];
        const struct cluster_client *was = cluster_client_named(c->now, is->name);
        if (was != NULL)
            compare_owners(c, client_owner(was), client_owner(is));
    }
}

/* ---- times, and the cluster itself ---- */

static struct cluster_word time_word(uint32_t ms)
{
    if (ms == SLOW_REPLICA_OFF)
        return (struct cluster_word){"off"};
    return ms == 0 ? (struct cluster_word){"none"} : cluster_word_time(ms);
}

static uint32_t slow_replica_ms(const struct cluster *c)
{
    return c->slow_replica_ms == 0 ? SLOW_REPLICA_MS_DEFAULT : c->slow_replica_ms;
}

static void compare_times(struct compare *c)
{
    const struct cluster *now = c->now, *next = c->next;
    const struct {
        const char *name;
        uint32_t was, is;
        uint32_t short_ms; /* lowered to less than this, */
        const char *harm;  /* it does that */
    } times[] = {
        {"in-doubt-timeout", now->in_doubt_timeout_ms, next->in_doubt_timeout_ms, 0, ""},
        {"retention", now->retention_ms, next->retention_ms, 60000,
         ": outcomes and snapshots may be gone before programs ask for them"},
        {"clock-ahead", now->clock_ahead_ms, next->clock_ahead_ms, 0, ""},
        {"txid-skew", now->txid_skew_ms, next->txid_skew_ms, 1000,
         ": commits that are longer on their way are refused"},
        {"lease", now->lease_ms, next->lease_ms, 0, ""},
        {"slow-replica", slow_replica_ms(now), slow_replica_ms(next), 0, ""},
    };
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        bool warns = times[i].is < times[i].was && times[i].is < times[i].short_ms;
        if (times[i].was != times[i].is)
            say(c, warns, "%s %s instead of %s%s", times[i].name, time_word(times[i].is).text,
                time_word(times[i].was).text, warns ? times[i].harm : "");
    }
}

static void compare_identity(struct compare *c)
{
    if (memcmp(c->now->id, c->next->id, sizeof c->now->id) != 0)
        say(c, false, "another cluster id");
    if (strcmp(c->now->name, c->next->name) != 0)
        say(c, false, "cluster name %s instead of %s", c->next->name, c->now->name);
    if (c->now->epoch != c->next->epoch)
        say(c, false, "epoch %u instead of %u", c->next->epoch, c->now->epoch);
}

struct cluster_difference *cluster_compare(const struct cluster *now, const struct cluster *next)
{
    struct compare c = {.now = now, .next = next};
    c.list = xcalloc(1, sizeof *c.list);
    compare_nodes(&c);
    compare_placements(&c);
    compare_clients(&c);
    for (int i = 0; i < next->clients; i++)
        compare_grants(&c, &next->client[i]);
    compare_keys(&c);
    compare_times(&c);
    compare_identity(&c);
    return c.list;
}

bool cluster_is_same(const struct cluster *a, const struct cluster *b)
{
    struct cluster_difference *difference = cluster_compare(a, b);
    const bool same = difference[0].text[0] == '\0';
    free(difference);
    return same;
}
