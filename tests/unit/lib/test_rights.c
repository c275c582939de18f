/* Sends every request as each kind of client through the driver of each kind of node. The requests
 * come from the catalogs and the decoders, so a new one fails until it has an expectation below. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/daemon/driver.h"
#include "lib/daemon/recorder/recorder.h"
#include "lib/daemon/rights.h"
#include "lib/protocol/doubt.h"
#include "lib/protocol/sql/point.h"
#include "lib/wire/ops_codec.h"
#include "participant/kv/resource.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define REQUEST      77

/* Each client has a letter. "@" is the recovery client, and "x" has been removed from the file. */
#define EVERYONE "a@fbrwdsnox"
static const char *const grants[] = {
    "a, admin: true",
    "f, grants: [{prefix: '', rights: [read, write]}]",
    "b, grants: [{prefix: k/, rights: [read, write]}]",
    "r, grants: [{prefix: '', rights: [read]}]",
    "w, grants: [{prefix: k/, rights: [write]}]",
    "d, grants: [{prefix: 'database:db/', rights: [write]}]",
    "s, grants: [{prefix: 'service:svc/', rights: [call]}]",
    "n, grants: [{prefix: '', rights: [write, no-call]}]",
    "o, grants: [{prefix: other/, rights: [read, write]}]",
};

static const struct cluster_node coordinator = {.name = "c", .role = ROLE_COORDINATOR};
static const struct cluster_node store = {.name = "p", .role = ROLE_PARTICIPANT};
static const struct cluster_node database = {
    .name = "db", .role = ROLE_PARTICIPANT, .database.dialect = SQL_POSTGRESQL};
static const struct cluster_node service = {
    .name = "svc", .role = ROLE_PARTICIPANT, .database.dialect = SQL_SERVICE};

/* The details are those that nodes send to client o. */
#define NO_GRANT(keys, verb)                                                                       \
    keys ": client o may not " verb                                                                \
         " it; an admin can give it a grant with 'assent client grant o --" verb " PREFIX'"
#define NO_CHANGE " may not change the cluster: use a client with 'admin: true' in the cluster file"

static const struct expectation {
    const char *requests;          /* Each name has a space on both sides. */
    const struct cluster_node *at; /* NULL stands for every node. */
    const char *allowed, *detail;
} expectations[] = {
    {" COMMIT CONTEXT OUTCOME NAME_ASK STATUS RELAY MAP_ORDER/history ", NULL, EVERYONE, ""},
    {" DOUBT_ASK DOUBT_ASK/0 DOUBT_ASK/1 DOUBT_ASK/2 DOUBT_ASK/3 DOUBT_ASK/4 DOUBT_ASK/5 "
     "DOUBT_ASK/6 DOUBT_ASK/7 ACTIVITY ACTIVITY/0 ACTIVITY/1 ACTIVITY/2 ",
     NULL, EVERYONE, ""},
    {" MAP_ORDER ", NULL, "a@", "client o" NO_CHANGE},
    {" FAILOVER ", NULL, "a@", "this client" NO_CHANGE},
    {" FORCE RESCUE ACCEPT_LOSS ", NULL, "a@", "only a client with 'admin: true' may do this"},
    {" CHECK_EXISTS CHECK_ABSENT CHECK_VALUE CHECK_VERSION CHECK_AT_LEAST READ_KEY ", NULL, "afbr",
     NO_GRANT("key 'k/a'", "read")},
    {" CHECK_RANGE READ_RANGE READ_CHANGED READ_CONFLICTS READ_LEFT ", NULL, "afbr",
     NO_GRANT("range 'k/a' to 'k/z'", "read")},
    {" READ_RANGE/open ", NULL, "afr", NO_GRANT("range 'k/a' to the end", "read")},
    {" READ_LEFT/forget ", NULL, "af", NO_GRANT("range 'k/a' to 'k/z'", "read")},
    {" READ_KEY/two ", NULL, "afr", NO_GRANT("key 'k/a'", "read")},
    {" PUT DELETE ADD MERGE ", NULL, "afbwn", NO_GRANT("key 'k/a'", "write")},
    {" ADD/returning ADD/testing ", NULL, "afb", NO_GRANT("key 'k/a'", "read")},
    {" SQL BRANCH GUARD CALL WAITS ", &database, "afdn", NO_GRANT("key 'database:db/'", "write")},
    {" SQL BRANCH GUARD CALL WAITS ", &service, "afs",
     "client o may not call this service; an admin can give it the right 'call' for the prefix "
     "service:svc/"},
    {" FINISHED/txid ", &database, EVERYONE, ""},
    {" FINISHED ", &database, "afdn", ""},
    {" FINISHED ", &service, "afs", ""},
    {" UNCONFIRMED ", &database, "a@fdn", ""},
    {" UNCONFIRMED ", &service, "a@fs", ""},
    {" MENDED ABANDON HAND_OVER ", NULL, "a@", "this requires an admin client"},
    {" POINT POINT/1 POINT/2 POINT/3 POINT/4 ", &database, "a@fdn",
     "a point requires the right to write this database"},
    {" POINT ", &service, "a@fs", "a point requires the right to write this database"},
    {" POINT/5 POINT/6 POINT/7 POINT/8 POINT/9 ", NULL, "a@",
     "restore points require an admin client"},
};

static struct cluster *cluster;
static struct observation {
    int handled, denied;
    char detail[DETAIL_BYTES_MAX + 1];
} seen;

static int setup(void **state)
{
    struct writer w = {0};
    char why[DETAIL_BYTES_MAX];
    (void)state;
    writer_format(
        &w,
        "cluster: {id: %032x, name: demo, epoch: 1}\ndatacenters: [d]\n"
        "placement: [{prefix: '', participants: [p]}]\nnodes:\n"
        "- {id: 1, name: c, role: coordinator, datacenter: d, address: 'h:1', keys: [%064x]}\n"
        "- {id: 2, name: p, role: participant, datacenter: d, address: 'h:2', keys: [%064x]}\n"
        "clients:\n",
        1, 1, 2);
    for (size_t i = 0; i < COUNT(grants); i++)
        writer_format(&w, "- {keys: [%064zx], name: %s}\n", i + 16, grants[i]);
    cluster = cluster_parse((const char *)w.data, w.len, "c.yaml", why, sizeof why);
    writer_free(&w);
    if (cluster == NULL)
        print_error("%s\n", why);
    return cluster == NULL;
}

static int teardown(void **state)
{
    (void)state;
    cluster_free(cluster);
    return 0;
}

/* ---- a node that only records what happens ---- */

static void observe(assent_status status, struct bytes detail)
{
    seen.denied += status == ASSENT_DENIED;
    seen.handled += status != ASSENT_DENIED;
    if (detail.len > 0)
        memcpy(seen.detail, detail.data, detail.len);
}

static void on_send(void *arg, struct addr to, struct msg *m)
{
    const struct msg *request = arg;
    assert_int_equal(to.conn, 5);
    assert_int_equal(m->type == MSG_READ_RESULT, request->type == MSG_READ);
    if (m->type == MSG_READ_RESULT && m->read_result.request == REQUEST)
        observe(m->read_result.status, blob_bytes(m->read_result.detail));
    if (m->type == MSG_WATCH_RESULT && m->watch_result.request == REQUEST)
        observe(m->watch_result.status, blob_bytes(m->watch_result.detail));
    if (m->type == MSG_DOUBTS)
        observe(m->doubts.status, blob_bytes(m->doubts.detail));
}

static void on_step(void *arg, const struct event *e, struct effects *effects)
{
    (void)arg, (void)e, (void)effects;
    seen.handled++;
}

static void on_denied_order(void *arg, const struct event *e, const char *why,
                            struct effects *effects)
{
    (void)arg, (void)e, (void)effects;
    observe(ASSENT_DENIED, bytes_of_text(why));
}

static const struct cluster *active_file(void *arg)
{
    (void)arg;
    return cluster;
}

static uint64_t now(void *arg)
{
    (void)arg;
    return 1;
}

static void stepped(void *arg)
{
    (void)arg;
}

static bool send_request(const struct cluster_node *at, const struct client_name *client,
                         struct msg *m)
{
    const struct node_role role = {
        .role = at->role, .step = on_step, .deny_order = on_denied_order, .cluster = active_file};
    struct driver d = {
        .role = &role,
        .self = at,
        .host = {.arg = m, .now_us = now, .wall_ms = now, .send = on_send, .stepped = stepped}};
    d.recorder = recorder_new(&d, 1, 0);
    const bool allowed = driver_step(
        &d, &(struct event){.kind = EVENT_MESSAGE, .from.conn = 5, .client = client, .msg = m});
    driver_free(&d);
    return allowed;
}

static bool allows(void *arg, const char *client, const struct op *op, char *why)
{
    const struct cluster_node **at = arg;
    return rights_allow_operation(&(struct requester){cluster, *at, client}, op, why);
}

static int unplaced(void *arg, struct bytes key, struct map_replica *out)
{
    (void)arg, (void)key, (void)out;
    return 0;
}

static int unplaced_range(void *arg, struct bytes key, struct bytes end, struct map_replica *out)
{
    (void)end;
    return unplaced(arg, key, out);
}

/* The resource holds no keys, so it refuses an allowed transaction for another reason. */
static bool prepare(const struct cluster_node *at, const struct client_name *client, struct msg *m)
{
    struct kv_resource *kv = kv_resource_new(&(struct kv_policy){.arg = &at,
                                                                 .self = 2,
                                                                 .allows = allows,
                                                                 .replicas = unplaced,
                                                                 .replicas_range = unplaced_range});
    struct refusal refusal = {0};
    struct claim *claim;
    m->prepare.client = *client;
    assert_int_equal(kv_resource_ops(kv).claim(kv, &m->head, &m->prepare, NULL, &claim, &refusal),
                     CLAIM_REFUSED);
    observe(refusal.status, blob_bytes(refusal.detail));
    blob_unref(refusal.detail);
    kv_resource_free(kv);
    return refusal.status != ASSENT_DENIED;
}

/* ---- the requests ---- */

static struct client_name client_of(char letter)
{
    return letter == '@' ? (struct client_name){CLUSTER_RECOVERY_CLIENT}
                         : (struct client_name){{letter}};
}

static const struct expectation *expectation_of(const char *name, const struct cluster_node *at)
{
    char word[64];
    snprintf(word, sizeof word, " %s ", name);
    for (const struct expectation *x = expectations; x < expectations + COUNT(expectations); x++)
        if (strstr(x->requests, word) != NULL && (x->at == NULL || x->at == at))
            return x;
    fail_msg("%s at %s has no expectation", name, at->name);
    return expectations;
}

/* It takes over the message. */
static void check(const char *name, const struct cluster_node *at, struct msg *m)
{
    const struct expectation *x = expectation_of(name, at);
    const bool is_silent = m->type == MSG_CONTEXT || m->type == MSG_RELAY ||
                           (m->type == MSG_STATUS && at != &coordinator);
    for (const char *letter = EVERYONE; *letter != '\0'; letter++) {
        const struct client_name client = client_of(*letter);
        seen = (struct observation){0};
        const bool allowed = (m->type == MSG_PREPARE ? prepare : send_request)(at, &client, m);
        if (allowed != (strchr(x->allowed, *letter) != NULL) || seen.denied != !allowed ||
            seen.handled != (allowed && !is_silent))
            fail_msg("%s in %s from %s at %s: handled %d times, denied %d times", name,
                     msg_name(m->type), client.text, at->name, seen.handled, seen.denied);
        if (!allowed && *letter == 'o')
            assert_string_equal(seen.detail, x->detail);
    }
    msg_unref(m);
}

static bool is_read(enum msg_type type)
{
    return type == MSG_READ || type == MSG_WATCH || type == MSG_FEED || type == MSG_FEED_OLD;
}

static void check_topic(const struct cluster_node *at, enum msg_type type, int topic,
                        struct blob *body)
{
    char name[32];
    struct msg *m = msg_new(type, NULL);
    snprintf(name, sizeof name, "%s/%d", msg_name(type), topic);
    m->doubt_ask.body = blob_ref(body);
    check(name, at, m);
}

static void check_topics(const struct cluster_node *at)
{
    const struct txid txid = {0};
    for (int topic = 0; topic <= UINT8_MAX; topic++) {
        struct doubt_ask ask = {.topic = (enum doubt_topic)topic,
                                .named = bytes_of(txid.b, TXID_BYTES)};
        struct activity_query query = {.topic = (enum activity_topic)topic};
        struct blob *doubts = doubt_ask_encode(&ask), *activity = activity_query_encode(&query);
        if (doubt_ask_decode(blob_bytes(doubts), &ask))
            check_topic(at, MSG_DOUBT_ASK, topic, doubts);
        if (activity_query_decode(blob_bytes(activity), &query))
            check_topic(at, MSG_ACTIVITY, topic, activity);
        blob_unref(doubts);
        blob_unref(activity);
    }
}

/* The transport answers pings, and the next test sends the reads. */
static void each_message_is_allowed_for_the_expected_clients(void **state)
{
    const struct cluster_node *const nodes[] = {&coordinator, &store, &database, &service, NULL};
    (void)state;
    for (const struct cluster_node *const *at = nodes; *at != NULL; at++) {
        for (enum msg_type type = MSG_COMMIT; type <= UINT8_MAX; type++) {
            if (!msg_allowed(type, ROLE_CLIENT, (*at)->role) || type == MSG_PING ||
                type == MSG_PONG || is_read(type))
                continue;
            struct msg *m = msg_new(type, NULL);
            if (type == MSG_MAP_ORDER)
                m->map_order.text = blob_new(bytes_of_text("a file"));
            check(msg_name(type), *at, m);
        }
        check_topics(*at);
    }
    check("MAP_ORDER/history", &coordinator, msg_new(MSG_MAP_ORDER, NULL));
}

static void check_operations(const char *name, const struct cluster_node *at, const struct op *op,
                             uint32_t n)
{
    for (enum msg_type type = MSG_COMMIT; type <= UINT8_MAX; type++) {
        if (type != MSG_PREPARE && !is_read(type))
            continue;
        struct msg *m = msg_new(type, NULL);
        if (type == MSG_PREPARE)
            m->prepare.ops = ops_encode(op, n);
        else if (type == MSG_READ)
            m->read = (struct msg_read){.request = REQUEST, .ops = ops_encode(op, n)};
        else
            m->watch = (struct msg_watch){.request = REQUEST, .ops = ops_encode(op, n)};
        check(name, at, m);
    }
}

static struct op op_of(enum op_kind kind)
{
    return (struct op){.kind = kind == OP_MERGE ? OP_PUT : kind,
                       .key = bytes_of_text("k/a"),
                       .end = bytes_of_text("k/z"),
                       .limit = 1,
                       .merge.node = kind == OP_MERGE};
}

static void check_kind(const char *name, enum op_kind kind)
{
    const struct op op = op_of(kind);
    if (!op_is_for_database(kind))
        check_operations(name, &store, &op, 1);
    check_operations(name, &database, &op, 1);
    check_operations(name, &service, &op, 1);
}

static void each_operation_is_allowed_for_the_expected_clients(void **state)
{
    (void)state;
#define CHECK_KIND(name, number) check_kind(#name, OP_##name);
    OP_MAP(CHECK_KIND)
    struct op op[] = {op_of(OP_READ_RANGE), op_of(OP_READ_LEFT), op_of(OP_ADD),
                      op_of(OP_ADD),        op_of(OP_READ_KEY),  op_of(OP_READ_KEY)};
    op[0].end.len = 0;
    check_operations("READ_RANGE/open", &store, &op[0], 1);
    op[1].limit = 0;
    check_operations("READ_LEFT/forget", &store, &op[1], 1);
    op[2].returns_value = true;
    check_operations("ADD/returning", &store, &op[2], 1);
    op[3].has_lower = true;
    check_operations("ADD/testing", &store, &op[3], 1);
    op[4].key = bytes_of_text("other/a");
    check_operations("READ_KEY/two", &store, &op[4], 2);
    const struct txid txid = txid_make(1, 0, 1);
    op[0] = op_of(OP_FINISHED);
    op[0].value = bytes_of(txid.b, TXID_BYTES);
    check_operations("FINISHED/txid", &database, &op[0], 1);
}

static void each_step_of_a_point_is_allowed_for_the_expected_clients(void **state)
{
    (void)state;
    for (int step = 0; step <= UINT8_MAX; step++) {
        struct point_request request = {.step = (enum point_step)step};
        struct op op = op_of(OP_POINT);
        struct writer value = {0};
        char name[32];
        snprintf(name, sizeof name, "POINT/%d", step);
        point_request_write(&value, &request);
        op.value = writer_view(&value);
        if (point_request_read(op.value, &request))
            check_operations(name, &database, &op, 1);
        writer_free(&value);
    }
}

static void a_request_without_a_rule_is_denied_even_to_an_admin(void **state)
{
    const struct client_name admin = {"a"};
    char why[DETAIL_BYTES_MAX];
    (void)state;
    seen = (struct observation){0};
    for (enum msg_type type = MSG_COMMIT; type <= UINT8_MAX; type++) {
        struct msg *m = msg_new(type, NULL);
        if (!msg_allowed(type, ROLE_CLIENT, ROLE_COORDINATOR | ROLE_PARTICIPANT))
            assert_false(send_request(&store, &admin, m));
        msg_unref(m);
    }
    assert_int_equal(seen.handled, 0);
    assert_false(
        rights_allow_operation(&(struct requester){cluster, &store, "a"}, &(struct op){0}, why));
}

static void answers_disclose_details_to_the_expected_clients(void **state)
{
    static const char *const allowed[] = {[DISCLOSE_LOCKED_KEYS] = "a@",
                                          [DISCLOSE_FOREIGN_CONTEXT] = "a@",
                                          [DISCLOSE_KEY_BLOCKER] = "a@fbr",
                                          [DISCLOSE_DATABASE_BLOCKER] = "a@fdn"};
    _Static_assert(COUNT(allowed) == DISCLOSURES, "each part has an expectation");
    const struct op key = op_of(OP_READ_KEY);
    (void)state;
    for (enum disclosure part = 0; part < DISCLOSURES; part++)
        for (const char *letter = EVERYONE; *letter != '\0'; letter++) {
            const struct client_name client = client_of(*letter);
            const struct requester by = {cluster, &database, client.text};
            assert_int_equal(rights_disclose(&by, part, &key),
                             strchr(allowed[part], *letter) != NULL);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_message_is_allowed_for_the_expected_clients),
        cmocka_unit_test(each_operation_is_allowed_for_the_expected_clients),
        cmocka_unit_test(each_step_of_a_point_is_allowed_for_the_expected_clients),
        cmocka_unit_test(a_request_without_a_rule_is_denied_even_to_an_admin),
        cmocka_unit_test(answers_disclose_details_to_the_expected_clients),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
