/* From one cluster file to the next: the map with which a change begins, and why some cannot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"
#include "lib/base/prng.h"

#define KEY(digits) "00000000000000000000000000000000000000000000000000000000000000" digits
/* Participant pN has id 10 + N, and its address and key by that. */
#define P(n)                                                                                       \
    "  - {id: 1" #n ", name: p" #n ", role: participant, datacenter: ams, address: \"h:1" #n       \
    "\", keys: [" KEY("1" #n) "]}\n"

#define COORDINATOR(n)                                                                             \
    "  - {id: " n ", name: c" n ", role: coordinator, datacenter: ams, address: \"h:" n            \
    "\", keys: [" KEY("0" n) "]}\n"

static const char head[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 3}\n"
    "times: {retention: 2h, lease: 1200ms}\n"
    "datacenters: [ams, fra]\n"
    "clients:\n"
    "  - {name: app, keys: [" KEY("41") "], grants: [{prefix: a/, rights: [read, write]}]}\n"
                                        "  - {name: ops, keys: [" KEY(
                                            "42") "], admin: yes}\n"
                                                  "nodes:\n"
                                                  "  - {id: 1, name: c1, role: coordinator, "
                                                  "datacenter: ams, address: \"h:1\", "
                                                  "keys: [" KEY("01") "]}\n" P(1) P(2) P(3) P(4)
                                                      P(5);

static void add_text(struct writer *w, const char *text)
{
    writer_raw(w, text, strlen(text));
}

/* One of "a/ p1 p2", "a/ p1 p2 min 2", "a/ p1 p2 merge", "a/ p1 then p2 p3", where the last two
 * follow; "-" is the prefix of all keys. */
static void add_placement(struct writer *w, char *entry)
{
    char line[512];
    char *names = strchr(entry, ' '), *least = strstr(entry, " min ");
    char *followers = strstr(entry, " then "), *merge = strstr(entry, " merge");
    *names++ = '\0';
    if (least != NULL)
        *least = '\0';
    if (merge != NULL)
        *merge = '\0';
    if (followers != NULL)
        *followers = '\0';
    for (char *c = names; *c != '\0'; c++)
        *c = *c == ' ' ? ',' : *c;
    for (char *c = followers == NULL ? names : followers + 6; *c != '\0'; c++)
        *c = *c == ' ' ? ',' : *c;
    snprintf(line, sizeof line, "  - {prefix: '%s', participants: [%s]%s%s%s%s%s%s}\n",
             strcmp(entry, "-") == 0 ? "" : entry, names,
             least == NULL ? "" : ", min-replicas: ", least == NULL ? "" : least + 5,
             merge == NULL ? "" : ", merge: last-write", followers == NULL ? "" : ", followers: [",
             followers == NULL ? "" : followers + 6, followers == NULL ? "" : "]");
    add_text(w, line);
}

/* The head with `from` replaced, and these placements, separated by ", ". */
static struct cluster *file(const char *from, const char *to, const char *placement)
{
    struct writer w = {0};
    char why[512], copy[2048], *rest = copy;
    const char *at = strstr(head, from);
    if (at == NULL)
        fail_msg("the head has no \"%s\"", from);
    writer_raw(&w, head, (size_t)(at - head));
    add_text(&w, to);
    add_text(&w, at + strlen(from));
    add_text(&w, "placement:\n");
    snprintf(copy, sizeof copy, "%s", placement);
    for (char *entry; (entry = strsep(&rest, ",")) != NULL;)
        add_placement(&w, entry + strspn(entry, " "));
    struct cluster *c = cluster_parse((char *)w.data, w.len, "c.yaml", why, sizeof why);
    writer_free(&w);
    if (c == NULL)
        fail_msg("%s", why);
    return c;
}

/* ---- maps as text: "a/ p1 full, p2 leaving going since 4 from 50 | b/ p1 full" ---- */

static enum replica_state state_named(const char *name)
{
    for (int s = REPLICA_OUT; s <= REPLICA_FOLLOWING; s++)
        if (strcmp(replica_state_name((enum replica_state)s), name) == 0)
            return (enum replica_state)s;
    fail_msg("\"%s\" is no state", name);
    return REPLICA_OUT;
}

static void read_replica(char *text, struct map_replica *r)
{
    char *word = strsep(&text, " ");
    r->node = (node_id)(10 + atoi(word + 1));
    r->state = state_named(strsep(&text, " "));
    while ((word = strsep(&text, " ")) != NULL) {
        if (strcmp(word, "going") == 0)
            r->going = true;
        else if (strcmp(word, "follows") == 0)
            r->follows = true;
        else if (strcmp(word, "since") == 0)
            r->since = (uint32_t)atoi(strsep(&text, " "));
        else
            r->ts = (hlc_ts)atoi(strsep(&text, " "));
    }
}

/* Empty: the first map. */
static struct map *map_of(const struct cluster *c, const char *text)
{
    char copy[512], *rest = copy;
    struct map *m = cluster_map(c);
    snprintf(copy, sizeof copy, "%s", text);
    for (int i = 0; *text != '\0' && i < m->placements; i++) {
        struct map_placement *p = &m->placement[i];
        char *entry = strsep(&rest, "|");
        entry = strchr(entry + strspn(entry, " "), ' ');
        p->replicas = 0;
        for (char *r; (r = strsep(&entry, ",")) != NULL;) {
            r[strlen(r) - (r[strlen(r) - 1] == ' ')] = '\0';
            read_replica(r + strspn(r, " "), &p->replica[p->replicas++]);
        }
    }
    return m;
}

static void print_map(const struct cluster *c, const struct map *m, char *out, size_t size)
{
    size_t n = 0;
    out[0] = '\0';
    for (int i = 0; i < m->placements; i++) {
        struct bytes prefix = c->placement[i].prefix;
        n += (size_t)snprintf(out + n, size - n, "%s%.*s", i == 0 ? "" : " | ",
                              prefix.len == 0 ? 1 : (int)prefix.len,
                              prefix.len == 0 ? "-" : (const char *)prefix.data);
        for (int k = 0; k < m->placement[i].replicas; k++) {
            const struct map_replica *r = &m->placement[i].replica[k];
            n += (size_t)snprintf(out + n, size - n, "%s p%d %s%s%s", k == 0 ? "" : ",",
                                  r->node - 10, replica_state_name(r->state),
                                  r->going ? " going" : "", r->follows ? " follows" : "");
            if (r->since != 0)
                n += (size_t)snprintf(out + n, size - n, " since %u", r->since);
            if (r->ts != 0)
                n += (size_t)snprintf(out + n, size - n, " from %u", (unsigned)r->ts);
        }
    }
}

/* ---- plans ---- */

static void assert_same_map(const struct map *a, const struct map *b)
{
    struct blob *x = map_encode(a, true), *y = map_encode(b, true);
    assert_true(bytes_equal(blob_bytes(x), blob_bytes(y)));
    blob_unref(x);
    blob_unref(y);
}

static const struct {
    const char *now, *map, *next, *made;
} plans[] = {
    /* nothing changes */
    {"- p1 p2", "", "- p1 p2", "- p1 full, p2 full"},
    /* one more, one less, one for another */
    {"- p1 p2", "", "- p1 p2 p3", "- p1 full, p2 full, p3 out"},
    {"- p1 p2 p3", "", "- p1 p3", "- p1 full, p2 full going, p3 full"},
    {"- p2", "", "- p1", "- p1 out, p2 full going"},
    /* where a change is under way, or a replica was lost */
    {"- p1 p2 p3", "- p1 full, p2 out since 2 from 40, p3 joining since 5", "- p1 p2 p3",
     "- p1 full, p2 out since 2 from 40, p3 joining since 5"},
    {"- p1 p2", "- p1 full, p2 out from 40", "- p1", "- p1 full"},
    {"- p1", "- p1 full, p2 full going, p3 leaving going, p4 out going from 7", "- p1 p2 p3 p4",
     "- p1 full, p2 full, p3 leaving, p4 out from 7"},
    {"- p1", "- p1 full, p2 leaving going, p3 out going", "- p1", "- p1 full, p2 leaving going"},
    /* a new prefix: of keys that others hold, or nobody */
    {"- p1 p2", "- p1 full since 3 from 30, p2 copying", "- p1 p2, a/ p1 p3",
     "- p1 full since 3 from 30, p2 copying | a/ p1 full since 3 from 30, p2 copying going, p3 "
     "out"},
    {"b/ p1", "", "a/ p2 p3, b/ p1", "a/ p2 full, p3 full | b/ p1 full"},
    /* a prefix less */
    {"- p1 p2, a/ p1 p2",
     "- p1 full since 3 from 30, p2 full | a/ p1 full, p2 full since 4 from 40", "- p2 p3",
     "- p1 full going since 3 from 30, p2 full since 4 from 40, p3 out"},
    {"- p1, a/ p1", "- p1 full, p2 out going from 7 | a/ p1 full, p3 out going from 9", "- p1",
     "- p1 full"},
    /* masters stay what they are, and keys that nobody had may have some */
    {"a/ p1 p2 merge", "", "a/ p2 p1 merge, b/ p1 p3 merge",
     "a/ p1 full, p2 full | b/ p1 full, p3 full"},
    {"a/ p1 p2 p3 merge", "", "a/ p1 p2 merge", "a/ p1 full, p2 full, p3 full going"},
    /* a master more, or in the place of another one; who has left is remembered */
    {"a/ p1 p2 merge", "", "a/ p1 p2 p3 merge", "a/ p1 full, p2 full, p3 out"},
    {"a/ p1 p2 merge, b/ p1 p2 merge", "", "a/ p1 p3 merge, b/ p1 p3 merge",
     "a/ p1 full, p2 full going, p3 out | b/ p1 full, p2 full going, p3 out"},
    {"a/ p1 merge", "a/ p1 full, p2 out going", "a/ p1 p3 merge",
     "a/ p1 full, p2 out going, p3 out"},
    {"a/ p1 merge, b/ p1 p2 merge", "a/ p1 full, p2 out going | b/ p1 full, p2 full",
     "a/ p1 merge, b/ p1 p2 merge", "a/ p1 full | b/ p1 full, p2 full"},
    {"a/ p2 merge, a/b p2 merge", "a/ p2 full | a/b p1 out going, p2 full", "a/ p2 merge",
     "a/ p1 out going, p2 full"},
    {"a/b p1 p2", "a/b p1 full from 9, p2 full", "a/ p1 p2", "a/ p1 full from 9, p2 full"},
    /* followers: one more, one less, one that becomes a participant, and the other way */
    {"- p2 then p1", "", "- p2 then p1", "- p1 out follows, p2 full"},
    {"- p1 then p2", "- p1 full, p2 following follows from 7", "- p1 then p3",
     "- p1 full, p2 following going from 7, p3 out follows"},
    {"- p1 then p2", "- p1 full, p2 following follows from 7", "- p2 then p1",
     "- p1 full follows, p2 following from 7"},
};

static void a_plan_begins_with_what_is_there(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof plans / sizeof *plans; i++) {
        char why[DETAIL_BYTES_MAX] = "", made[512];
        struct cluster *now = file("", "", plans[i].now);
        struct cluster *next = file("", "", plans[i].next);
        struct map *map = map_of(now, plans[i].map);
        struct map *m = cluster_plan(now, map, next, why, sizeof why);
        if (m == NULL)
            fail_msg("%s -> %s: %s", plans[i].now, plans[i].next, why);
        print_map(next, m, made, sizeof made);
        assert_string_equal(made, plans[i].made);
        map_free(m);
        map_free(map);
        cluster_free(now);
        cluster_free(next);
    }
}

static void a_cluster_as_it_began_is_as_its_file_says(void **state)
{
    (void)state;
    char why[DETAIL_BYTES_MAX];
    struct cluster *c = file("", "", "- p1, a/ p1 p2 p3 min 2");
    struct map *first = cluster_map(c), *m = cluster_plan(c, first, c, why, sizeof why);
    assert_non_null(m);
    assert_int_equal(m->placement[1].least, 2);
    m->number = first->number;
    assert_same_map(first, m);
    map_free(m);
    map_free(first);
    cluster_free(c);
}

static void followers_are_written_into_a_file(void **state)
{
    (void)state;
    char why[512];
    struct writer text = {0};
    struct cluster *c = file("", "", "- p3 p1, a/ p1 then p4 p2");
    cluster_text(c, &text);
    struct cluster *back = cluster_parse((char *)text.data, text.len, "c.yaml", why, sizeof why);
    if (back == NULL)
        fail_msg("%s", why);
    assert_int_equal(back->placement[1].followers, 2);
    assert_int_equal(back->placement[1].follower[0], 12);
    assert_int_equal(back->placement[1].follower[1], 14);
    assert_true(back->placement_hash == c->placement_hash);
    cluster_free(back);
    cluster_free(c);
    writer_free(&text);
}

/* ---- refusals ---- */

static const struct {
    const char *now, *map;
    const char *from, *to; /* in the head of the next file */
    const char *next, *why;
} refusals[] = {
    {"- p1", "", "id: 0001", "id: ff01", "- p1",
     "this file is of another cluster, as its id says: make your changes in a copy of the active "
     "file, which 'assent map --save FILE' writes"},
    {"- p1", "", "epoch: 3", "epoch: 4", "- p1",
     "epoch is 4 in this file and 3 in the cluster: write 3, because an online change never "
     "changes the epoch"},
    {"- p1", "", "admin: yes", "grants: [{prefix: a/, rights: [read]}]", "- p1",
     "no client is admin in it, so nobody could change the cluster any more: leave one with "
     "'admin: true'"},
    /* coordinators */
    {"- p1", "", "name: c1", "name: c2", "- p1",
     "id 1 belongs to coordinator c1: give c2 a new one"},
    {"- p1", "", "{id: 1,", "{id: 2,", "- p1",
     "c1 is a new coordinator: write keys: [added, new] and run: assent node init --cluster THIS "
     "FILE c1"},
    {"- p1", "", KEY("01"), KEY("02"), "- p1",
     "the entry of coordinator c1 must keep the first key that it ever had: to replace it, write "
     "keys: [\"lost:" KEY("01") "\", \"" KEY("02") "\"]"},
    {"- p1", "", "keys: [" KEY("01"), "keys: [\"lost:" KEY("01") "\", " KEY("02"), "- p1",
     "c1 is the only coordinator, and what it has decided is lost with it: it cannot be replaced "
     "by 'assent apply'. Use 'assent cluster recover c1'"},
    {"- p1", "", "nodes:\n", "nodes:\n" COORDINATOR("2") COORDINATOR("3"), "- p1",
     "c2 is a new coordinator: write keys: [added, new] and run: assent node init --cluster THIS "
     "FILE c2"},
    /* participants */
    {"- p1", "", "name: p5", "name: p6", "- p1",
     "id 15 belongs to participant p5: give p6 a new one"},
    {"- p1", "", KEY("15"), KEY("16"), "- p1",
     "p5 has another key, so it is another node: add that one under a new id and name"},
    {"- p1 p5", "", P(5), "", "- p1",
     "p5 still holds keys of '': take it out of the prefixes first, wait until it has left, then "
     "take it out of nodes"},
    /* prefixes */
    {"a/ p1, b/ p1", "", "", "", "a/ p1",
     "no prefix covers the keys of 'b/' any more: leave it in, its keys are kept"},
    {"- p1 p2, a/ p1 p3", "", "", "", "- p1 p2",
     "the keys of 'a/' would join those of '', but not all participants have both: "
     "keep 'a/', with the same participants as '', until all of these are full"},
    {"- p1, a/ p1 p3", "", "", "", "- p1 p3",
     "the keys of 'a/' would join those of '', but not all participants have both: "
     "keep 'a/', with the same participants as '', until all of these are full"},
    {"- p1 p2, a/ p1 p2", "- p1 full, p2 full | a/ p1 full, p2 joining", "", "", "- p1 p2",
     "the keys of 'a/' would join those of '', but not all participants have both: "
     "keep 'a/', with the same participants as '', until all of these are full"},
    {"- p1 p2, a/ p1", "- p1 full, p2 full | a/ p1 full, p2 full going", "", "", "- p1 p2",
     "the keys of 'a/' would join those of '', but not all participants have both: keep 'a/', with "
     "the same participants as '', until all of these are full"},
    {"- p1, a/ p1", "- p1 full, p2 out going from 7 | a/ p1 full", "", "", "- p1 p2",
     "the keys of 'a/' would join those of '', but not all participants have both: keep 'a/', with "
     "the same participants as '', until all of these are full"},
    {"- p1, a/b p2", "", "", "", "- p1, a/ p2",
     "the keys of 'a/b' would join those of 'a/', but not all participants have both: "
     "keep 'a/b', with the same participants as 'a/', until all of these are full"},
    {"- p1 p2", "- p1 leaving, p2 joining", "", "", "- p1 p2",
     "'' has no full replica at present: wait until it has one"},
    /* several masters */
    {"- p1 p2", "", "", "", "- p1 p2 merge",
     "'' would be written at several masters: merge cannot be put in while the cluster works; "
     "leave it as it is, and restore a backup into a cluster that begins so"},
    {"- p1 p2 merge", "", "", "", "- p1 p2",
     "'' would be written at all replicas together: merge cannot be taken out while the cluster "
     "works; leave it as it is, and restore a backup into a cluster that begins so"},
    {"- p1 p2", "", "", "", "- p1 p2, a/ p1 p2 merge",
     "'a/' would be written at several masters: merge cannot be put in while the cluster works; "
     "leave it as it is, and restore a backup into a cluster that begins so"},
    {"a/ p1 p2 merge, b/ p1 p3 merge", "", "", "", "a/ p1 p2 p3 merge, b/ p1 p3 merge",
     "p3 cannot become a master of 'a/', as it is one of 'b/': add a new node for that"},
    {"a/ p1 merge", "a/ p1 full, p2 out going", "", "", "a/ p1 p2 merge",
     "p2 cannot become a master of 'a/', as it has been one of 'a/': add a new node for that"},
    {"a/ p1 merge", "", "", "", "a/ p2 merge",
     "p2 is a new master of 'a/', and needs a full one that stays and has all its prefixes with "
     "merge: keep one until p2 is full, or add a node for each prefix"},
    {"a/ p1 merge, b/ p2 merge", "", "", "", "a/ p1 p3 merge, b/ p2 p3 merge",
     "p3 is a new master of 'a/', and needs a full one that stays and has all its prefixes with "
     "merge: keep one until p3 is full, or add a node for each prefix"},
    {"- p1 p2, a/ p1 p2 merge", "", "", "", "- p1 p2",
     "the keys of 'a/' would join those of '', and only one of the two has merge: leave it in"},
};

static void a_refusal_says_what_stands_against_it_and_what_to_do(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        char why[DETAIL_BYTES_MAX] = "";
        struct cluster *now = file("", "", refusals[i].now);
        struct cluster *next = file(refusals[i].from, refusals[i].to, refusals[i].next);
        struct map *map = map_of(now, refusals[i].map);
        assert_null(cluster_plan(now, map, next, why, sizeof why));
        assert_string_equal(why, refusals[i].why);
        map_free(map);
        cluster_free(now);
        cluster_free(next);
    }
}

static void a_prefix_that_takes_in_another_is_not_the_one_that_it_was(void **state)
{
    (void)state;
    int from[3];
    struct cluster *split = file("", "", "a/ p1, a/b/ p1, c/ p2");
    struct cluster *joined = file("", "", "a/ p1, c/ p2");
    cluster_origins(split, joined, from);
    assert_true(from[0] == -1 && from[1] == 2);
    cluster_origins(joined, split, from);
    assert_true(from[0] == 0 && from[1] == -1 && from[2] == 1);
    cluster_free(split);
    cluster_free(joined);
}

/* p5 was in the file once: the map has closed it. */
static void an_id_is_never_given_again(void **state)
{
    (void)state;
    char why[DETAIL_BYTES_MAX] = "";
    struct cluster *now = file(P(5), "", "- p1"), *next = file("", "", "- p1");
    struct map *map = cluster_map(now);
    struct map *m = cluster_plan(now, map, next, why, sizeof why);
    assert_non_null(m);
    map_free(m);
    map->closed_at[15] = 4;
    assert_null(cluster_plan(now, map, next, why, sizeof why));
    assert_string_equal(why, "id 15 belonged to a node that is gone: give p5 a new one");
    /* who is in the file may have been closed, and may go */
    m = cluster_plan(next, map, now, why, sizeof why);
    assert_non_null(m);
    assert_int_equal(m->closed_at[15], 4);
    map_free(m);
    map_free(map);
    cluster_free(now);
    cluster_free(next);
}

/* A prefix with 16 replicas gets another one only when one of them is out. */
static void replicas_that_leave_count(void **state)
{
    (void)state;
    char why[DETAIL_BYTES_MAX] = "", names[256] = "";
    struct writer nodes = {0};
    add_text(&nodes, "nodes:\n");
    for (int n = 1; n <= 17; n++) {
        char line[256];
        snprintf(line, sizeof line,
                 "  - {id: %d, name: p%d, role: participant, datacenter: ams, address: \"h:%d\", "
                 "keys: [" KEY("%d") "]}\n",
                 10 + n, n, 10 + n, 10 + n);
        if (n > 5)
            add_text(&nodes, line);
        if (n < 17)
            snprintf(names + strlen(names), sizeof names - strlen(names), " p%d", n);
    }
    writer_u8(&nodes, 0);
    char placement[300];
    snprintf(placement, sizeof placement, "-%s", names);
    struct cluster *now = file("nodes:\n", (char *)nodes.data, placement);
    snprintf(placement, sizeof placement, "-%s p17", names + strlen(" p1"));
    struct cluster *next = file("nodes:\n", (char *)nodes.data, placement);
    struct map *map = cluster_map(now);
    assert_null(cluster_plan(now, map, next, why, sizeof why));
    assert_string_equal(why, "'' would have 17 replicas, with those that leave, and 16 is the "
                             "most: add fewer, and the others when these have left");
    map->placement[0].replica[0].state = REPLICA_OUT;
    struct map *m = cluster_plan(now, map, next, why, sizeof why);
    assert_non_null(m);
    assert_int_equal(m->placement[0].replicas, 16);
    map_free(m);
    map_free(map);
    cluster_free(now);
    cluster_free(next);
    writer_free(&nodes);
}

/* ---- what changes, in sentences ---- */

static const struct {
    const char *now, *from, *to, *next;
    const char *says; /* a line for each; "! " begins those that warn */
} changes[] = {
    {"- p1", "", "", "- p1", ""},
    /* nodes */
    {"- p1", "datacenters: [ams, fra]", "datacenters: [dub, fra, ams]", "- p1",
     "adds datacenter dub\n"},
    {"- p1", "datacenters: [ams, fra]", "datacenters: [ams]", "- p1", "removes datacenter fra\n"},
    {"- p1", "nodes:\n", "nodes:\n" P(6), "- p1", "adds participant p6 in ams\n"},
    {"- p1", P(5), "", "- p1", "removes participant p5\n"},
    {"- p1", "name: p5", "name: p6", "- p1",
     "adds participant p6 in ams\nremoves participant p5\n"},
    {"- p1", "datacenter: ams, address: \"h:15\"", "datacenter: fra, address: \"h:16\"", "- p1",
     "participant p5 in fra instead of ams\nparticipant p5 at port 16 instead of 15\n"},
    {"- p1", "h:15", "[::1]:16", "- p1", "participant p5 at ::1 port 16 instead of h port 15\n"},
    {"- p1", "\"h:15\"", "\"h:15\", elsewhere: [{from: fra, address: 'g:15'}]", "- p1",
     "participant p5 at g port 15 from fra\n"},
    {"- p1", "\"h:1\"", "\"h:2\"", "- p1",
     "coordinator c1 at port 2 instead of 1\n! 1 of 1 coordinators get another address: if these "
     "are wrong, no majority is found, and nothing commits: check them, or change fewer at a "
     "time\n"},
    /* prefixes */
    {"- p1, a/ p1, b/ p1 p2", "", "", "- p1 p3, a/ p1 p3, b/ p2 p3",
     "'', 'a/' also at p3\n'b/' at p3 instead of p1\n"},
    {"- p1 p2 p3, a/ p1 p2, b/ p1 p2", "", "", "- p1 p2, a/ p1, b/ p2",
     "! '' no longer at p3: 2 replicas instead of 3\n! 'a/' no longer at p2: 1 replica instead of "
     "2\n! 'b/' no longer at p1: 1 replica instead of 2\n"},
    {"a/ p1 p2", "", "", "a/ p1 p2, a/b p1 p3, a/c p1 p3, b/ p1",
     "adds prefixes 'a/b', 'a/c' at p1, p3\nadds prefix 'b/' at p1\n"},
    {"- p1 p2 p3", "", "", "- p1 p2 p3, a/ p1",
     "! adds prefix 'a/' at p1: 1 replica instead of 3\n"},
    {"- p1, a/ p1, b/ p1 p2", "", "", "- p1",
     "removes prefix 'a/' in favour of ''\n"
     "! removes prefix 'b/' in favour of '': 1 replica instead of 2\n"},
    {"a/ p1, b/ p1", "", "", "a/ p1", "! removes prefix 'b/': nobody holds the keys any more\n"},
    {"a p1, b p1, c p1, d p1, e p1, f p1, g p1, h p1, i p1, j p1, k p1, l p1, m p1, n p1", "", "",
     "a p2, b p2, c p2, d p2, e p2, f p2, g p2, h p2, i p2, j p2, k p2, l p2, m p2, n p2",
     "'a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j', 'k' and 3 more at p2 instead of p1\n"},
    {"- p1, a/ p1 then p2", "", "", "- p1 then p2 p3, a/ p1",
     "'' followed by p2, p3\n'a/' no longer followed by p2\n"},
    {"- p1 then p2", "", "", "- p1 then p3, a/ p1 then p2",
     "'' followed by p3 instead of p2\nadds prefix 'a/' at p1 followed by p2\n"},
    {"- p1 p2, a/ p1 p2 min 2", "", "", "- p1 p2 min 2, a/ p1 p2 p3",
     "'' with min-replicas 2 instead of 1\n'a/' also at p3 with min-replicas 1 instead of 2\n"},
    {"a/ p1 p2", "", "", "a/ p1 p2 merge, b/ p1 p2 merge",
     "'a/' with several masters\nadds prefix 'b/' at p1, p2 with several masters\n"},
    {"a/ p1 p2 p3 merge", "", "", "a/ p1 p2 merge",
     "! 'a/' no longer at p3: 2 replicas instead of 3\n"},
    {"a/ p1 p2 merge", "", "", "a/ p1 p2 p3 merge", "'a/' also at p3\n"},
    /* clients and grants */
    {"- p1", "clients:\n",
     "clients:\n"
     "  - {name: web, keys: [" KEY("43") "], grants: [{prefix: a/, rights: [read]}, {prefix: b/, "
                                         "rights: [read]}]}\n"
                                         "  - {name: dba, admin: yes, keys: [" KEY("44") "]}\n",
     "- p1", "adds admin client dba\nadds client web\nclient web may read 'a/', 'b/'\n"},
    {"- p1", "  - {name: ops, keys: [" KEY("42") "], admin: yes}\n", "", "- p1",
     "! removes client ops\n"},
    {"- p1", ", admin: yes", ", grants: [{prefix: b/, rights: [read]}]", "- p1",
     "! client ops is no longer admin\nclient ops may still read 'b/'\n"},
    {"- p1", "grants: [{prefix: a/, rights: [read, write]}]", "admin: yes", "- p1",
     "client app becomes admin\n"},
    {"- p1", "[read, write]", "[read]", "- p1", "! client app may no longer write 'a/'\n"},
    {"- p1", "{prefix: a/, rights: [read, write]}", "{prefix: a/b/, rights: [read, write]}", "- p1",
     "! client app may no longer read or write 'a/'\nclient app may still read and write 'a/b/'\n"},
    {"- p1", "{prefix: a/, rights: [read, write]}", "{prefix: '', rights: [read, write]}", "- p1",
     "client app may also read and write ''\n"},
    {"- p1", "rights: [read, write]}", "rights: [read, write]}, {prefix: a/b, rights: [read]}",
     "- p1", ""},
    /* keys, times, the rest */
    {"- p1", KEY("41"), KEY("41") ", 7" KEY("5"), "- p1", "adds key 70000000... of client app\n"},
    {"- p1", KEY("15"), "7" KEY("5"), "- p1",
     "adds key 70000000... of participant p5\n! removes key 00000000... of participant p5\n"},
    {"- p1", "{retention: 2h, lease: 1200ms}", "{clock-ahead: 6s}", "- p1",
     "retention 1h instead of 2h\nclock-ahead 6s instead of 5s\n"},
    {"- p1", "retention: 2h", "retention: 8ms, txid-skew: 2ms", "- p1",
     "! retention 8ms instead of 2h: outcomes and snapshots may be gone before programs ask for "
     "them\n! txid-skew 2ms instead of 5m: commits that are longer on their way are refused\n"},
    {"- p1", "name: demo, epoch: 3", "name: live, epoch: 4", "- p1",
     "cluster name live instead of demo\nepoch 4 instead of 3\n"},
    {"- p1", "id: 0001", "id: ff01", "- p1", "another cluster id\n"},
};

static void changes_are_said_in_few_words(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct cluster *now = file("", "", changes[i].now);
        struct cluster *next = file(changes[i].from, changes[i].to, changes[i].next);
        struct cluster_difference *list = cluster_compare(now, next);
        struct writer w = {0};
        for (const struct cluster_difference *d = list; *d->text != '\0'; d++) {
            add_text(&w, d->warns ? "! " : "");
            add_text(&w, d->text);
            add_text(&w, "\n");
        }
        writer_u8(&w, 0);
        assert_string_equal((char *)w.data, changes[i].says);
        writer_free(&w);
        free(list);
        cluster_free(now);
        cluster_free(next);
    }
}

/* ---- any file after any other ---- */

#define STRINGS 40 /* of a, b and c, up to three of them; the first is empty */

static struct bytes string(int i, char *out)
{
    size_t n = 0;
    for (; i > 0; i = (i - 1) / 3)
        out[n++] = (char)('a' + (i - 1) % 3);
    return bytes_of(out, n);
}

static bool chance(struct prng *prng, unsigned percent)
{
    return prng_below(prng, 100) < percent;
}

/* A cluster file as a test changes it: for each string whether it is a prefix, and who holds it. */
struct draft {
    unsigned holders[STRINGS]; /* mask of participants; 0: not a prefix */
    int least[STRINGS];
    bool without_p5;
};

/* A few sets of holders, so that prefixes often have the same. */
static unsigned random_holders(struct prng *prng, bool without_p5)
{
    static const unsigned sets[] = {1, 3, 3, 7, 6, 14, 19, 17, 16};
    unsigned set = sets[prng_below(prng, sizeof sets / sizeof *sets)];
    return without_p5 && set > 16 ? set - 16 : without_p5 && set == 16 ? 2 : set;
}

/* `more` percent of the prefixes are drawn anew. */
static void redraw(struct prng *prng, struct draft *d, unsigned more)
{
    if (chance(prng, more))
        d->without_p5 = !d->without_p5;
    for (int i = 0; i < STRINGS; i++) {
        if (chance(prng, more)) {
            bool prefix = chance(prng, i == 0 ? 80 : 15);
            d->holders[i] = prefix ? random_holders(prng, d->without_p5) : 0;
            d->least[i] = 1 + (int)prng_below(prng, (unsigned)__builtin_popcount(d->holders[i]));
        }
        if (d->without_p5 && (d->holders[i] & 16) != 0) {
            d->holders[i] = 1;
            d->least[i] = 1;
        }
    }
    if (d->holders[0] == 0 && d->holders[1] == 0) {
        d->holders[1] = 1;
        d->least[1] = 1;
    }
}

static struct cluster *draft_file(const struct draft *d)
{
    char text[2048], prefix[4];
    size_t n = 0;
    for (int i = 0; i < STRINGS; i++) {
        struct bytes b = string(i, prefix);
        if (d->holders[i] == 0)
            continue;
        n += (size_t)snprintf(text + n, sizeof text - n, "%s%.*s", n == 0 ? "" : ", ",
                              i == 0 ? 1 : (int)b.len, i == 0 ? "-" : prefix);
        for (int p = 0; p < 5; p++)
            if ((d->holders[i] >> p & 1) != 0)
                n += (size_t)snprintf(text + n, sizeof text - n, " p%d", p + 1);
        n += (size_t)snprintf(text + n, sizeof text - n, " min %d", d->least[i]);
    }
    return file(d->without_p5 ? P(5) : "", "", text);
}

/* Changes under way: replicas in all states, one of them full, and some that go. */
static struct map *random_map(struct prng *prng, const struct cluster *c)
{
    struct map *m = cluster_map(c);
    m->ceiling = prng_below(prng, 9);
    for (int i = 0; i < m->placements; i++) {
        struct map_placement *p = &m->placement[i];
        bool calm = chance(prng, 60);
        for (node_id node = 11; node <= 15 && !calm; node++)
            if (map_replica(m, i, node) == NULL && cluster_node(c, node) != NULL &&
                chance(prng, 20))
                p->replica[p->replicas++] = (struct map_replica){.node = node, .going = true};
        for (int k = 0; k < p->replicas && !calm; k++) {
            p->replica[k].state = (enum replica_state)prng_below(prng, REPLICA_LEAVING + 1);
            p->replica[k].since = (uint32_t)prng_below(prng, 9);
            p->replica[k].ts = prng_below(prng, 9);
        }
        p->replica[prng_below(prng, (unsigned)p->replicas)].state = REPLICA_FULL;
    }
    return m;
}

static const struct map_placement *placed(const struct cluster *c, const struct map *m,
                                          struct bytes key)
{
    const struct placement *p = cluster_place(c, key);
    return p == NULL ? NULL : &m->placement[p - c->placement];
}

/* Nobody holds a key in full who did not before, or for longer, and one who did still does. */
static void assert_key_kept(const struct map_placement *was, const struct map_placement *is)
{
    int kept = 0;
    for (int i = 0; i < is->replicas; i++) {
        const struct map_replica *r = &is->replica[i], *before = NULL;
        for (int k = 0; k < was->replicas; k++)
            if (was->replica[k].node == r->node)
                before = &was->replica[k];
        assert_int_equal(r->state, before == NULL ? REPLICA_OUT : before->state);
        assert_true(before == NULL || (r->since >= before->since && r->ts >= before->ts));
        kept += r->state == REPLICA_FULL;
    }
    assert_true(kept > 0);
    for (int k = 0; k < was->replicas; k++) {
        bool stays = was->replica[k].state == REPLICA_OUT;
        for (int i = 0; i < is->replicas; i++)
            stays |= is->replica[i].node == was->replica[k].node;
        assert_true(stays);
    }
}

static void assert_as_ordered(const struct cluster *next, const struct map *m)
{
    assert_int_equal(m->placements, next->placements);
    for (int i = 0; i < m->placements; i++) {
        const struct placement *wanted = &next->placement[i];
        int n = 0;
        for (int k = 0; k < m->placement[i].replicas; k++) {
            const struct map_replica *r = &m->placement[i].replica[k];
            assert_true(k == 0 || r[-1].node < r->node);
            assert_non_null(cluster_node(next, r->node));
            if (!r->going)
                assert_int_equal(r->node, wanted->replica[n++]);
        }
        assert_int_equal(n, wanted->replicas);
        assert_int_equal(m->placement[i].least, wanted->least);
    }
}

static void assert_map_survives(const struct map *before, struct map *m)
{
    m->number = m->described = before->number + 1;
    m->text = blob_new(bytes_of_text("a cluster file"));
    assert_null(map_follow_fault(before, m));
    struct blob *bytes = map_encode(m, true);
    struct map *back = map_decode(blob_bytes(bytes));
    assert_non_null(back);
    assert_same_map(m, back);
    blob_unref(bytes);
    map_free(back);
}

/* Whether the change can be made. */
static bool try_change(const struct cluster *now, const struct map *map, const struct cluster *next)
{
    char why[DETAIL_BYTES_MAX] = "", key[4];
    struct map *m = cluster_plan(now, map, next, why, sizeof why);
    if (m == NULL) {
        assert_true(strlen(why) > 0 && strlen(why) < sizeof why - 1);
        return false;
    }
    for (int i = 1; i < STRINGS; i++) {
        struct bytes b = string(i, key);
        const struct map_placement *was = placed(now, map, b), *is = placed(next, m, b);
        if (was != NULL && is == NULL)
            fail_msg("nobody holds '%.*s' any more", (int)b.len, key);
        else if (was != NULL)
            assert_key_kept(was, is);
    }
    assert_as_ordered(next, m);
    assert_int_equal(m->ceiling, map->ceiling);
    struct map *again = cluster_plan(next, m, next, why, sizeof why);
    assert_non_null(again);
    assert_same_map(m, again);
    assert_map_survives(map, m);
    map_free(again);
    map_free(m);
    return true;
}

static void a_change_is_refused_or_keeps_every_key(void **state)
{
    (void)state;
    struct prng prng;
    int made = 0, refused = 0;
    prng_seed(&prng, 1);
    for (int i = 0; i < 3000; i++) {
        struct draft d = {0};
        redraw(&prng, &d, 100);
        struct cluster *now = draft_file(&d);
        redraw(&prng, &d, (unsigned)prng_below(&prng, 40));
        struct cluster *next = draft_file(&d);
        struct map *map = random_map(&prng, now);
        struct writer a = {0}, b = {0};
        bool good = try_change(now, map, next);

        struct cluster_difference *list = cluster_compare(now, next);
        cluster_text(now, &a);
        cluster_text(next, &b);
        bool same = bytes_equal(writer_view(&a), writer_view(&b));
        assert_int_equal(*list->text == '\0', same);
        assert_true(good || !same);
        refused += !good;
        made += good && !same;
        writer_free(&a);
        writer_free(&b);
        free(list);
        map_free(map);
        cluster_free(now);
        cluster_free(next);
    }
    assert_true(made > 500 && refused > 500);
}

/* Its grants, or that it is admin, in place of those that the head gives to `app`. */
static struct cluster *grants_file(struct prng *prng)
{
    static const char *const rights[] = {"read", "write", "read, write"};
    static const char from[] = "grants: [{prefix: a/, rights: [read, write]}]";
    char text[1024], prefix[4];
    if (chance(prng, 10))
        return file(from, "admin: yes", "- p1");
    size_t n = (size_t)snprintf(text, sizeof text, "grants: [");
    for (int i = 0; i < 13; i++)
        if (chance(prng, 20))
            n += (size_t)snprintf(text + n, sizeof text - n, "{prefix: '%.*s', rights: [%s]}, ",
                                  (int)string(i, prefix).len, prefix, rights[prng_below(prng, 3)]);
    snprintf(text + n, sizeof text - n, "]");
    return file(from, text, "- p1");
}

static bool says(const struct cluster_difference *list, bool warns)
{
    for (; *list->text != '\0'; list++)
        if (list->warns == warns && strstr(list->text, "may still") == NULL)
            return true;
    return false;
}

static void who_loses_a_right_is_warned_of(void **state)
{
    (void)state;
    struct prng prng;
    prng_seed(&prng, 2);
    for (int i = 0; i < 2000; i++) {
        struct cluster *now = grants_file(&prng), *next = grants_file(&prng);
        struct cluster_difference *list = cluster_compare(now, next);
        bool was_admin = cluster_client_named(now, "app")->admin;
        bool is_admin = cluster_client_named(next, "app")->admin;
        bool loses = was_admin && !is_admin, gains = is_admin && !was_admin;
        char key[5] = "";
        for (int k = 0; k < 2 * STRINGS; k++) {
            struct bytes b = string(k / 2, key);
            key[b.len++] = 'd'; /* no grant ends so */
            enum grant_right right = k % 2 == 0 ? GRANT_READ : GRANT_WRITE;
            bool had = cluster_granted(now, "app", b, right);
            bool has = cluster_granted(next, "app", b, right);
            loses |= had && !has;
            gains |= has && !had;
        }
        assert_int_equal(says(list, true), loses);
        assert_int_equal(says(list, false), gains);
        free(list);
        cluster_free(now);
        cluster_free(next);
    }
}

static void fewer_coordinators_are_warned_about(void **state)
{
    (void)state;
    struct cluster *one = file("", "", "- p1");
    struct cluster *three = file("nodes:\n", "nodes:\n" COORDINATOR("2") COORDINATOR("3"), "- p1");
    struct cluster_difference *more = cluster_compare(one, three),
                              *less = cluster_compare(three, one);
    assert_string_equal(more[2].text, "any 1 of 3 coordinators may be lost, instead of 0 of 1");
    assert_false(more[2].warns);
    assert_non_null(strstr(less[2].text, "only 1 coordinator is left"));
    assert_true(less[2].warns);
    assert_string_equal(less[3].text, "");
    free(more);
    free(less);
    cluster_free(one);
    cluster_free(three);
}

static void a_map_remembers_the_longest_lease_and_the_shortest_retention(void **state)
{
    (void)state;
    static const char *const times[] = {"1h, lease: 9s", "3h, lease: 2s", "4h, lease: 1s"};
    char why[512];
    struct cluster *now = file("", "", "- p1");
    struct map *map = cluster_map(now);
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        struct cluster *next = file("2h, lease: 1200ms", times[i], "- p1");
        struct map *made = cluster_plan(now, map, next, why, sizeof why);
        assert_non_null(made);
        assert_int_equal(map_lease_ms_max(made, next->lease_ms), 9000);
        assert_int_equal(map_retention_ms_min(made, next->retention_ms), 3600000);
        cluster_free(now);
        map_free(map);
        now = next;
        map = made;
    }
    cluster_free(now);
    map_free(map);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_map_remembers_the_longest_lease_and_the_shortest_retention),
        cmocka_unit_test(a_plan_begins_with_what_is_there),
        cmocka_unit_test(followers_are_written_into_a_file),
        cmocka_unit_test(a_cluster_as_it_began_is_as_its_file_says),
        cmocka_unit_test(a_refusal_says_what_stands_against_it_and_what_to_do),
        cmocka_unit_test(a_prefix_that_takes_in_another_is_not_the_one_that_it_was),
        cmocka_unit_test(an_id_is_never_given_again),
        cmocka_unit_test(replicas_that_leave_count),
        cmocka_unit_test(changes_are_said_in_few_words),
        cmocka_unit_test(a_change_is_refused_or_keeps_every_key),
        cmocka_unit_test(who_loses_a_right_is_warned_of),
        cmocka_unit_test(fewer_coordinators_are_warned_about),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
