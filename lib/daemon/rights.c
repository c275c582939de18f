#include "lib/daemon/rights.h"

#include <stdio.h>

#include "lib/protocol/activity/activity.h"
#include "lib/protocol/doubt.h"
#include "lib/protocol/sql/point.h"
#include "lib/wire/ops_codec.h"
#include "lib/wire/quote.h"

/* A client needs all the rights of a rule. */
enum right {
    CONNECT = 1 << 0, /* Every authenticated client has it. */
    ADMIN = 1 << 1,
    READ = 1 << 2,  /* It applies to the operation's key or range. */
    WRITE = 1 << 3, /* It applies to the operation's key. */
    WRITE_ALL = 1 << 4,
    DATABASE = 1 << 5,   /* The client may write the node's database, or call its service. */
    OPERATIONS = 1 << 6, /* The rule of each operation in the request applies. */
    /* ADMIN replaces the other rights. This matters for the recovery client, which is the only
     * admin without access to data. */
    OR_ADMIN = 1 << 7,
    UNLISTED = 1 << 8, /* A request without a rule needs it, and no client has it. */
};

struct rule {
    unsigned rights;
    const char *denial; /* If it is NULL, explain() describes the missing right. */
};

/* The table's first index is a message, an operation or a part of an answer. */
#define MESSAGES        128
#define OPERATION_KINDS 64
#define OPERATION(kind) (MESSAGES + (kind))
#define ANSWER(part)    (MESSAGES + OPERATION_KINDS + (part))

/* The second index is a topic, a step of a point, or one of these actions. */
enum action {
    PLAIN = 0,
    ORDER_HISTORY,
    ADD_READING,
    LEFT_FORGET,
    FINISHED_TXID,
    UNREADABLE = 15, /* The handler uses the same decoder, and answers MALFORMED. */
    ACTIONS,
};

/* Clients print these texts, and scripts may match them. */
static const char only_admin[] = "only a client with 'admin: true' may do this";
static const char needs_admin[] = "this requires an admin client";
static const char no_failover[] =
    "this client may not change the cluster: use a client with 'admin: true' in the cluster file";
static const char no_point[] = "a point requires the right to write this database";
static const char no_restore_point[] = "restore points require an admin client";

/* clang-format off */
static const struct rule rules[ANSWER(DISCLOSURES)][ACTIONS] = {
    /* Each participant applies the rules of a transaction's operations before it votes. */
    [MSG_COMMIT][PLAIN]                        = {CONNECT, NULL},
    [MSG_CONTEXT][PLAIN]                       = {CONNECT, NULL},
    [MSG_OUTCOME][PLAIN]                       = {CONNECT, NULL},
    [MSG_NAME_ASK][PLAIN]                      = {CONNECT, NULL},
    [MSG_STATUS][PLAIN]                        = {CONNECT, NULL},
    /* The participant applies the rule of the enclosed request. */
    [MSG_RELAY][PLAIN]                         = {CONNECT, NULL},
    [MSG_READ][PLAIN]                          = {OPERATIONS, NULL},
    [MSG_WATCH][PLAIN]                         = {OPERATIONS, NULL},
    [MSG_FEED][PLAIN]                          = {OPERATIONS, NULL},
    [MSG_FEED_OLD][PLAIN]                      = {OPERATIONS, NULL},
    [MSG_MAP_ORDER][ORDER_HISTORY]             = {CONNECT, NULL},
    [MSG_MAP_ORDER][PLAIN]                     = {ADMIN, NULL},
    [MSG_FAILOVER][PLAIN]                      = {ADMIN, no_failover},
    [MSG_FORCE][PLAIN]                         = {ADMIN, only_admin},
    [MSG_RESCUE][PLAIN]                        = {ADMIN, only_admin},
    [MSG_ACCEPT_LOSS][PLAIN]                   = {ADMIN, only_admin},
    [MSG_DOUBT_ASK][DOUBT_NAMED]               = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_MAP]                 = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_IN_DOUBT]            = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_FORCED]              = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_MIXED]               = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_OPEN]                = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_LOCKS]               = {CONNECT, NULL},
    [MSG_DOUBT_ASK][DOUBT_MANIFEST]            = {CONNECT, NULL},
    [MSG_DOUBT_ASK][UNREADABLE]                = {CONNECT, NULL},
    [MSG_ACTIVITY][ACTIVITY_BY_TXID]           = {CONNECT, NULL},
    [MSG_ACTIVITY][ACTIVITY_BY_ID]             = {CONNECT, NULL},
    [MSG_ACTIVITY][ACTIVITY_TOP]               = {CONNECT, NULL},
    [MSG_ACTIVITY][UNREADABLE]                 = {CONNECT, NULL},

    [OPERATION(OP_CHECK_EXISTS)][PLAIN]        = {READ, NULL},
    [OPERATION(OP_CHECK_ABSENT)][PLAIN]        = {READ, NULL},
    [OPERATION(OP_CHECK_VALUE)][PLAIN]         = {READ, NULL},
    [OPERATION(OP_CHECK_VERSION)][PLAIN]       = {READ, NULL},
    [OPERATION(OP_CHECK_AT_LEAST)][PLAIN]      = {READ, NULL},
    [OPERATION(OP_CHECK_RANGE)][PLAIN]         = {READ, NULL},
    [OPERATION(OP_READ_KEY)][PLAIN]            = {READ, NULL},
    [OPERATION(OP_READ_RANGE)][PLAIN]          = {READ, NULL},
    [OPERATION(OP_READ_CHANGED)][PLAIN]        = {READ, NULL},
    [OPERATION(OP_READ_CONFLICTS)][PLAIN]      = {READ, NULL},
    [OPERATION(OP_READ_LEFT)][PLAIN]           = {READ, NULL},
    [OPERATION(OP_READ_LEFT)][LEFT_FORGET]     = {READ | WRITE_ALL, NULL},
    /* The decoder turns a MERGE into one of these writes. */
    [OPERATION(OP_PUT)][PLAIN]                 = {WRITE, NULL},
    [OPERATION(OP_DELETE)][PLAIN]              = {WRITE, NULL},
    [OPERATION(OP_ADD)][PLAIN]                 = {WRITE, NULL},
    [OPERATION(OP_ADD)][ADD_READING]           = {READ | WRITE, NULL},

    [OPERATION(OP_SQL)][PLAIN]                 = {DATABASE, NULL},
    [OPERATION(OP_BRANCH)][PLAIN]              = {DATABASE, NULL},
    [OPERATION(OP_GUARD)][PLAIN]               = {DATABASE, NULL},
    [OPERATION(OP_CALL)][PLAIN]                = {DATABASE, NULL},
    [OPERATION(OP_FINISHED)][PLAIN]            = {DATABASE, ""},
    [OPERATION(OP_FINISHED)][FINISHED_TXID]    = {CONNECT, NULL},
    [OPERATION(OP_UNCONFIRMED)][PLAIN]         = {DATABASE | OR_ADMIN, ""},
    [OPERATION(OP_MENDED)][PLAIN]              = {ADMIN, needs_admin},
    [OPERATION(OP_ABANDON)][PLAIN]             = {ADMIN, needs_admin},
    [OPERATION(OP_HAND_OVER)][PLAIN]           = {ADMIN, needs_admin},
    [OPERATION(OP_WAITS)][PLAIN]               = {DATABASE, NULL},
    [OPERATION(OP_POINT)][POINT_PROBE]         = {DATABASE | OR_ADMIN, no_point},
    [OPERATION(OP_POINT)][POINT_HOLD]          = {DATABASE | OR_ADMIN, no_point},
    [OPERATION(OP_POINT)][POINT_POLL]          = {DATABASE | OR_ADMIN, no_point},
    [OPERATION(OP_POINT)][POINT_RELEASE]       = {DATABASE | OR_ADMIN, no_point},
    [OPERATION(OP_POINT)][UNREADABLE]          = {DATABASE | OR_ADMIN, no_point},
    [OPERATION(OP_POINT)][POINT_MARK]          = {ADMIN, no_restore_point},
    [OPERATION(OP_POINT)][POINT_POSITION]      = {ADMIN, no_restore_point},
    [OPERATION(OP_POINT)][POINT_PASS]          = {ADMIN, no_restore_point},
    [OPERATION(OP_POINT)][POINT_INSPECT]       = {ADMIN, no_restore_point},
    [OPERATION(OP_POINT)][POINT_RESUME]        = {ADMIN, no_restore_point},

    [ANSWER(DISCLOSE_LOCKED_KEYS)][PLAIN]      = {ADMIN, NULL},
    [ANSWER(DISCLOSE_FOREIGN_CONTEXT)][PLAIN]  = {ADMIN, NULL},
    [ANSWER(DISCLOSE_KEY_BLOCKER)][PLAIN]      = {READ | OR_ADMIN, NULL},
    [ANSWER(DISCLOSE_DATABASE_BLOCKER)][PLAIN] = {DATABASE | OR_ADMIN, NULL},
};
/* clang-format on */

/* ---- finding the rule ---- */

static unsigned action_of_request(const struct msg *m)
{
    struct doubt_ask ask;
    struct activity_query query;
    switch (m->type) {
    case MSG_MAP_ORDER:
        return m->map_order.text == NULL ? ORDER_HISTORY : PLAIN;
    case MSG_DOUBT_ASK:
        return doubt_ask_decode(blob_bytes(m->doubt_ask.body), &ask) ? (unsigned)ask.topic
                                                                     : UNREADABLE;
    case MSG_ACTIVITY:
        return activity_query_decode(blob_bytes(m->doubt_ask.body), &query) ? (unsigned)query.topic
                                                                            : UNREADABLE;
    default:
        return PLAIN;
    }
}

/* An add reads its key if it returns the sum, or if it adds nothing and only tests its bounds. */
static bool add_reads(const struct op *op)
{
    return op->returns_value || (op->number == 0 && (op->has_lower || op->has_upper));
}

static unsigned action_of_operation(const struct op *op)
{
    struct point_request point;
    switch (op->kind) {
    case OP_ADD:
        return add_reads(op) ? ADD_READING : PLAIN;
    case OP_READ_LEFT: /* With a limit of 0, it deletes the divergent writes of all prefixes. */
        return op->limit == 0 ? LEFT_FORGET : PLAIN;
    case OP_FINISHED: /* Without a txid, it asks for the evidence of an id. */
        return op->value.len == TXID_BYTES && txid_valid((const struct txid *)op->value.data)
                   ? FINISHED_TXID
                   : PLAIN;
    case OP_POINT:
        return point_request_read(op->value, &point) ? (unsigned)point.step : UNREADABLE;
    default:
        return PLAIN;
    }
}

/* `end` is the first index after the subject's section of the table. */
static struct rule rule_of(unsigned subject, unsigned end, unsigned action)
{
    const bool listed = subject < end && action < ACTIONS && rules[subject][action].rights != 0;
    return listed ? rules[subject][action] : (struct rule){UNLISTED, NULL};
}

/* ---- applying it ---- */

static const struct op all_keys = {.kind = OP_READ_RANGE};

static struct sql_key database_key(const struct requester *by)
{
    return sql_key_for(by->node->database.dialect, cluster_database_name(by->node));
}

static bool may_use_database(const struct requester *by)
{
    const struct sql_key key = database_key(by);
    return by->node->database.dialect == SQL_SERVICE
               ? cluster_may_call(by->cluster, by->client, bytes_of_text(key.text))
               : cluster_granted(by->cluster, by->client, bytes_of_text(key.text), GRANT_WRITE);
}

static bool may_read(const struct requester *by, const struct op *op)
{
    return op_is_range(op->kind) ? cluster_granted_range(by->cluster, by->client, op->key, op->end)
                                 : cluster_granted(by->cluster, by->client, op->key, GRANT_READ);
}

/* Returns the first of the rights that the client lacks, or 0. */
static unsigned missing_right(const struct requester *by, unsigned rights, const struct op *op)
{
    if ((rights & OR_ADMIN) != 0 && cluster_is_admin(by->cluster, by->client))
        return 0;
    if ((rights & ADMIN) != 0 && !cluster_is_admin(by->cluster, by->client))
        return ADMIN;
    if ((rights & READ) != 0 && !may_read(by, op))
        return READ;
    if ((rights & WRITE) != 0 && !cluster_granted(by->cluster, by->client, op->key, GRANT_WRITE))
        return WRITE;
    if ((rights & WRITE_ALL) != 0 &&
        !cluster_granted(by->cluster, by->client, bytes_of_text(""), GRANT_WRITE))
        return WRITE_ALL;
    if ((rights & DATABASE) != 0 && !may_use_database(by))
        return DATABASE;
    return rights & UNLISTED;
}

static void explain_grant(const char *client, const char *verb, const struct op *op, char *why)
{
    struct quoted_keys keys;
    snprintf(why, DETAIL_BYTES_MAX,
             "%s: client %s may not %s it; an admin can give it a grant with 'assent client grant "
             "%s --%s PREFIX'",
             quote_keys(op, &keys), client, verb, client, verb);
}

static void explain(const struct requester *by, unsigned missing, const struct op *op, char *why)
{
    const struct sql_key database = database_key(by);
    if (missing == READ || missing == WRITE)
        explain_grant(by->client, missing == READ ? "read" : "write", op, why);
    else if (missing == DATABASE && by->node->database.dialect != SQL_SERVICE)
        explain_grant(by->client, "write",
                      &(struct op){.kind = OP_SQL, .key = bytes_of_text(database.text)}, why);
    else if (missing == DATABASE)
        snprintf(why, DETAIL_BYTES_MAX,
                 "client %s may not call this service; an admin can give it the right 'call' for "
                 "the prefix %s",
                 by->client, database.text);
    else if (missing == WRITE_ALL)
        snprintf(why, DETAIL_BYTES_MAX,
                 "client %s may not forget divergent writes, because it may not write all keys: "
                 "use an admin client",
                 by->client);
    else if (missing == ADMIN)
        snprintf(why, DETAIL_BYTES_MAX,
                 "client %s may not change the cluster: use a client with 'admin: true' in the "
                 "cluster file",
                 by->client);
    else
        snprintf(why, DETAIL_BYTES_MAX, "no client may send this request");
}

static bool satisfies(const struct requester *by, struct rule rule, const struct op *op, char *why)
{
    const unsigned missing = missing_right(by, rule.rights, op);
    if (missing != 0 && rule.denial != NULL)
        snprintf(why, DETAIL_BYTES_MAX, "%s", rule.denial);
    else if (missing != 0)
        explain(by, missing, op, why);
    return missing == 0;
}

bool rights_allow_operation(const struct requester *by, const struct op *op, char *why)
{
    /* No grant would help. The participant answers that it has no database. */
    if (op_is_for_database(op->kind) && by->node->database.dialect == SQL_NONE)
        return true;
    return satisfies(by, rule_of(OPERATION(op->kind), ANSWER(0), action_of_operation(op)), op, why);
}

/* Unreadable operations pass, because the handler uses the same decoder and answers MALFORMED. */
static bool allow_operations(const struct requester *by, struct blob *encoded, char *why)
{
    struct ops ops;
    bool allowed = true;
    if (ops_decode(encoded, &ops, why, DETAIL_BYTES_MAX) != ASSENT_OK)
        return true;
    for (uint32_t i = 0; allowed && i < ops.n; i++)
        allowed = rights_allow_operation(by, &ops.op[i], why);
    ops_free(&ops);
    return allowed;
}

bool rights_allow_request(const struct requester *by, const struct msg *request, char *why)
{
    const struct rule rule = rule_of(request->type, MESSAGES, action_of_request(request));
    if (!satisfies(by, rule, &all_keys, why))
        return false;
    return (rule.rights & OPERATIONS) == 0 ||
           allow_operations(by, request->type == MSG_READ ? request->read.ops : request->watch.ops,
                            why);
}

bool rights_disclose(const struct requester *by, enum disclosure part, const struct op *keys)
{
    const struct rule rule = rule_of(ANSWER(part), ANSWER(DISCLOSURES), PLAIN);
    return missing_right(by, rule.rights, keys != NULL ? keys : &all_keys) == 0;
}
