/* Every claim asks in the same order: can the operations be read, may the client do this, are the
 * keys placed here and their replicas taken along, are the locks free. The last question is the
 * only one whose answer changes by itself. */
#include "participant/kv/resource.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/mutant.h"
#include "participant/kv/replication/kv_fill.h"
#include "participant/kv/replication/merge.h"
#include "participant/kv/kv_say.h"
#include "participant/kv/locks.h"
#include "lib/wire/ops_codec.h"

struct claim {
    struct lock_request request;
    struct blob *ops; /* the wants point into it */
    void *owner;
    bool shared;   /* others write some of its keys, too */
    bool merges;   /* it is new, and writes keys that have several masters */
    hlc_ts begins; /* since when all versions are here */
    bool dated;    /* a read that may be of an earlier state */
    bool follows;  /* of keys that are only followed here */
    bool former;   /* It reads the history of keys that have moved away. */
    bool has_standbys;
    struct followed followed;
    struct lock_want want[];
};

struct kv_resource {
    struct kv_policy policy;
    struct locks *locks;
    uint64_t newest_ms; /* of the clocks of those who came; the age of a reader */
};

/* One claim's way through the questions. */
struct asking {
    struct kv_resource *resource;
    const char *client;
    const struct participants *participants; /* NULL: a read */
    uint32_t map;                            /* by which it was placed */
    bool own;                                /* brings what another master has committed */
    bool newest;                             /* a read of what nobody has written since */
    bool dated;                              /* a read that may be of an earlier state */
    bool eventual;                           /* a read that may be arbitrarily stale */
    bool has_standbys;                       /* as in PREPARE */
    struct kv_say say;
    bool paused; /* A majority prefix is not being served. */
    bool shared; /* what they have found */
    hlc_ts begins;
    bool follows;
    struct followed followed; /* the least */
    uint32_t op;              /* The refused operation, counting from 1, or 0. */
};

/* The driver has already checked the rights of a read. Those of a transaction are checked here,
 * because a denial is a vote, which only the core may cast. */
static assent_status ask_rights(struct asking *a, const struct ops *ops)
{
    const struct kv_policy *policy = &a->resource->policy;
    for (uint32_t i = 0; a->participants != NULL && !a->own && i < ops->n; i++) {
        if (!policy->allows(policy->arg, a->client, &ops->op[i], a->say.text)) {
            a->op = i + 1;
            return ASSENT_DENIED;
        }
    }
    return ASSENT_OK;
}

/* What the map says of the keys of one operation. */
struct placed {
    int n;
    struct map_replica replica[REPLICAS_MAX];
    const struct map_replica *own; /* NULL: not here */
    int written;                   /* replicas */
    bool followed;                 /* another one may take the place of all of these */
    bool changed;                  /* some replica is not full */
};

static struct placed placed_of(const struct kv_resource *r, const struct op *op)
{
    const struct kv_policy *policy = &r->policy;
    struct placed p;
    p.written = 0;
    p.changed = p.followed = false;
    p.n = op_is_range(op->kind) ? policy->replicas_range(policy->arg, op->key, op->end, p.replica)
                                : policy->replicas(policy->arg, op->key, p.replica);
    for (int i = 0; i < p.n; i++) {
        p.written += replica_written(p.replica[i].state);
        p.followed |= p.replica[i].state == REPLICA_FOLLOWING;
        p.changed |= p.replica[i].state != REPLICA_FULL;
    }
    return p;
}

static const struct map_replica *own_of(const struct kv_resource *r, const struct placed *p)
{
    for (int i = 0; i < p->n; i++)
        if (p->replica[i].node == r->policy.self)
            return &p->replica[i];
    return NULL;
}

/* Where a client's idea of the placement differs from this node's. */
static assent_status misplaced(const struct kv_resource *r)
{
    const struct kv_policy *policy = &r->policy;
    bool described = policy->described != NULL && policy->described(policy->arg);
    return described ? ASSENT_MAP_CHANGED : ASSENT_WRONG_PLACEMENT;
}

/* Whether the read may be answered by a follower. */
static assent_status ask_follower(struct asking *a, const struct op *op)
{
    const struct kv_policy *policy = &a->resource->policy;
    struct followed f = {0};
    struct quoted_keys s;
    if (policy->followed != NULL)
        policy->followed(policy->arg, op->key, &f);
    if (f.upto == 0) {
        kv_say(&a->say,
               "%s: the initial copy is not complete yet at this follower; ask another replica",
               quote_keys(op, &s));
        return ASSENT_TOO_STALE;
    }
    if (!a->follows || f.upto < a->followed.upto)
        a->followed.upto = f.upto;
    if (!a->follows || f.fresh_us < a->followed.fresh_us)
        a->followed.fresh_us = f.fresh_us;
    a->follows = true;
    return ASSENT_OK;
}

static assent_status ask_trust(struct asking *a, const struct map_replica *own)
{
    const struct kv_policy *policy = &a->resource->policy;
    const char *why =
        policy->distrusts == NULL ? NULL : policy->distrusts(policy->arg, own, a->eventual);
    if (why != NULL)
        kv_say(&a->say, "%s", why);
    return why == NULL ? ASSENT_OK : ASSENT_NO_LEASE;
}

/* Whether this replica may do what is asked of it. */
static assent_status ask_state(struct asking *a, const struct op *op, const struct map_replica *own)
{
    const struct kv_policy *policy = &a->resource->policy;
    struct quoted_keys s;
    bool write = op_is_write(op->kind);
    if (a->own && op->merge.number != 0) /* a master takes these before it is full, and after */
        return ASSENT_OK;
    if (own->state == REPLICA_JOINING && write)
        return policy->whole(policy->arg, op->key) ? ASSENT_OK : ASSENT_PENDING;
    if (own->state == REPLICA_FULL || (own->state == REPLICA_LEAVING && write))
        return ASSENT_OK;
    if (own->state == REPLICA_FOLLOWING && a->dated && op->kind != OP_READ_CHANGED)
        return ask_follower(a, op);
    kv_say(&a->say, "%s: the replica here is %s; %s", quote_keys(op, &s),
           replica_state_name(own->state),
           own->member
               ? "it is a standby, and only the primary can serve this request: run 'assent "
                 "status' if the primary does not answer"
               : "ask another one");
    return ASSENT_MAP_CHANGED;
}

/* Whether the transaction writes that replica, too. One that takes part may do so for other keys,
 * if the map by which it was placed had no replica there. */
static assent_status ask_written(struct asking *a, const struct op *op, const struct placed *p,
                                 const struct map_replica *r)
{
    struct quoted_keys s;
    if (MUTANT(REPLICA_MISSES_WRITE))
        return ASSENT_OK;
    if (MUTANT(PLACED_BEFORE_IS_GOOD) && r->since > a->map)
        return ASSENT_OK;
    if (r->since > a->map) {
        kv_say(&a->say, "%s: replicated at node %u since map %u, but the transaction uses map %u",
               quote_keys(op, &s), (unsigned)r->node, (unsigned)r->since, (unsigned)a->map);
        return ASSENT_MAP_CHANGED;
    }
    if (participants_index(a->participants, r->node) >= 0)
        return ASSENT_OK;
    kv_say(&a->say,
           "%s: replicated at node %u, which is not in the transaction; write all replicas",
           quote_keys(op, &s), (unsigned)r->node);
    /* The client's newer map may have dropped that replica. */
    const struct kv_policy *policy = &a->resource->policy;
    const bool behind = policy->lacks_map != NULL && policy->lacks_map(policy->arg, a->map);
    return p->changed || behind ? ASSENT_MAP_CHANGED : misplaced(a->resource);
}

/* Of a key with several masters. Each commits by itself, so none can say what holds for all. */
static assent_status ask_merge(struct asking *a, const struct op *op)
{
    const struct merge_stamp *merge = &op->merge;
    struct quoted_keys s;
    if (a->newest || !op_is_write(op->kind)) {
        bool may = a->participants == NULL && !a->newest && op->kind != OP_READ_CHANGED;
        if (may)
            return ASSENT_OK;
        kv_say(&a->say,
               "%s has several masters, and writes at the others may not have arrived here yet: "
               "read it outside a transaction, at level eventual, session or snapshot",
               quote_keys(op, &s));
        return op->kind == OP_READ_CHANGED ? ASSENT_PRUNED : ASSENT_MALFORMED;
    }
    if (merge->number != 0 ? a->own : merge->node == a->resource->policy.self)
        return ASSENT_OK;
    kv_say(&a->say, "%s: written for node %u, which is another master", quote_keys(op, &s),
           merge->node);
    return merge->node == 0 ? misplaced(a->resource) : ASSENT_MALFORMED;
}

/* Of a key of a majority prefix. A transaction waits while the replica does not serve, because that
 * ends soon; a read is refused, because another replica may be able to answer it. */
static assent_status ask_majority(struct asking *a, const struct op *op,
                                  const struct map_replica *own)
{
    const struct kv_policy *policy = &a->resource->policy;
    struct quoted_keys s;
    bool serves;
    const struct map_majority *m =
        policy->majority == NULL ? NULL : policy->majority(policy->arg, op->key, &serves);
    if (m == NULL || own->state != REPLICA_FULL)
        return ASSENT_OK;
    a->shared = true;
    if (!serves) {
        a->paused = true;
        kv_say(&a->say, "%s: the prefix is changing its primary or its mode; try again",
               quote_keys(op, &s));
        return a->participants != NULL ? ASSENT_PENDING : ASSENT_MAP_CHANGED;
    }
    if (!op_is_write(op->kind))
        return ASSENT_OK;
    bool outdated = a->map < m->changed;
    if (MUTANT(PLACED_BEFORE_STANDBY))
        outdated = a->map < m->term;
    if (outdated) {
        kv_say(&a->say, "%s: its standbys changed with map %u, but the transaction uses map %u",
               quote_keys(op, &s), (unsigned)m->changed, (unsigned)a->map);
        return ASSENT_MAP_CHANGED;
    }
    if (a->has_standbys)
        return ASSENT_OK;
    kv_say(&a->say,
           "%s: its prefix has 'writes: majority', which this version of the client library "
           "cannot write; upgrade the library",
           quote_keys(op, &s));
    return ASSENT_MALFORMED;
}

static assent_status ask_replicas(struct asking *a, const struct op *op)
{
    const struct placed p = placed_of(a->resource, op);
    const struct map_replica *own = own_of(a->resource, &p);
    struct quoted_keys s;
    if (p.n == 0) {
        kv_say(&a->say,
               op_is_range(op->kind)
                   ? "%s: its keys are not all placed alike; request each part separately"
                   : "%s: no prefix of the cluster file's placement covers it; add one with "
                     "'assent prefix set'",
               quote_keys(op, &s));
        return misplaced(a->resource);
    }
    if (own == NULL) {
        kv_say(&a->say, "%s: not placed at this node but at node %u; send it there",
               quote_keys(op, &s), (unsigned)p.replica[0].node);
        return misplaced(a->resource);
    }
    assent_status status = ask_trust(a, own);
    if (status == ASSENT_OK)
        status = ask_state(a, op, own);
    if (status == ASSENT_OK)
        status = ask_majority(a, op, own);
    /* A copy of all keys does not tell of those that were made and deleted meanwhile. */
    if (status == ASSENT_OK && op->kind == OP_READ_CHANGED && op->version.ts != 0 &&
        op->version.ts < own->ts) {
        kv_say(&a->say, "%s: this replica's history begins after that timestamp",
               quote_keys(op, &s));
        return ASSENT_PRUNED;
    }
    if ((own->state == REPLICA_FULL || own->state == REPLICA_FOLLOWING) && own->ts > a->begins)
        a->begins = own->ts;
    const struct kv_policy *policy = &a->resource->policy;
    if (status == ASSENT_OK && policy->merges != NULL && policy->merges(policy->arg, op->key))
        return ask_merge(a, op);
    if (status == ASSENT_OK && op->merge.node != 0) {
        kv_say(&a->say, "%s: the prefix is replicated synchronously, not multi-master",
               quote_keys(op, &s));
        return misplaced(a->resource);
    }
    for (int i = 0; status == ASSENT_OK && op_is_write(op->kind) && i < p.n; i++)
        if (replica_written(p.replica[i].state))
            status = ask_written(a, op, &p, &p.replica[i]);
    a->shared |= p.written > 1 || p.followed;
    return status;
}

/* The adapter in ../database/ checks the contents of these operations. */
static assent_status ask_database(struct asking *a)
{
    const char *key = a->resource->policy.database_key;
    if (ask_trust(a, NULL) != ASSENT_OK)
        return ASSENT_NO_LEASE;
    if (key != NULL && a->participants != NULL)
        return ASSENT_OK;
    kv_say(&a->say, "this participant has no database");
    return ASSENT_MALFORMED;
}

/* The other masters get a transaction in one message, in which each write takes more room than it
 * does here. One that did not fit would hold up all later ones forever. */
static assent_status ask_merge_size(struct asking *a, const struct ops *ops)
{
    size_t bytes = 0;
    if (a->own || ops->source->len + (size_t)ops->n * MERGE_OP_BYTES <= OPS_BYTES_MAX)
        return ASSENT_OK;
    for (uint32_t i = 0; i < ops->n; i++)
        bytes += ops->op[i].merge.node != 0 ? kv_merge_bytes(&ops->op[i]) : 0;
    if (bytes <= OPS_BYTES_MAX)
        return ASSENT_OK;
    kv_say(&a->say,
           "the writes to multi-master prefixes take %zu bytes to replicate, and the limit is %u; "
           "split the transaction",
           bytes, OPS_BYTES_MAX);
    return ASSENT_TOO_LARGE;
}

static assent_status ask_ops(struct asking *a, const struct ops *ops)
{
    assent_status status = ask_rights(a, ops);
    struct quoted_keys s;
    for (uint32_t i = 0; i < ops->n && status == ASSENT_OK; i++) {
        const struct op *op = &ops->op[i];
        if (op_is_for_database(op->kind)) {
            status = ask_database(a);
            continue;
        }
        bool reads = op->kind == OP_READ_KEY || op->kind == OP_READ_RANGE;
        bool told = op->kind == OP_READ_CHANGED || op->kind == OP_READ_CONFLICTS ||
                    op->kind == OP_READ_LEFT;
        if (a->participants == NULL && !reads && !told) {
            kv_say(
                &a->say,
                "%s: a read request may contain only reads; checks and writes need a transaction",
                quote_keys(op, &s));
            return ASSENT_MALFORMED;
        }
        if (a->participants != NULL && told) {
            kv_say(&a->say, "%s: a transaction cannot query changes", quote_keys(op, &s));
            return ASSENT_MALFORMED;
        }
        if (op->kind != OP_READ_LEFT) /* whoever holds these keys */
            status = ask_replicas(a, op);
        if (status != ASSENT_OK)
            a->op = i + 1;
    }
    return status == ASSENT_OK ? ask_merge_size(a, ops) : status;
}

/* ---- claims ---- */

static struct claim *claim_new(const struct ops *ops, void *owner)
{
    struct claim *claim = xcalloc(1, sizeof *claim + ops->n * sizeof claim->want[0]);
    claim->owner = owner;
    claim->ops = blob_ref(ops->source);
    claim->request.owner = claim;
    claim->request.want = claim->want;
    claim->request.n = locks_of_ops(ops, claim->want);
    for (uint32_t i = 0; i < ops->n; i++)
        claim->merges |= ops->op[i].merge.node != 0 && ops->op[i].merge.number == 0;
    return claim;
}

static void claim_free(struct claim *claim)
{
    blob_unref(claim->request.conflict);
    blob_unref(claim->ops);
    free(claim);
}

static enum claim_state refuse(struct refusal *refusal, assent_status status,
                               const struct kv_say *say)
{
    *refusal = (struct refusal){.status = status, .detail = kv_said(say)};
    return CLAIM_REFUSED;
}

/* The questions before the locks; the claim, or NULL with a refusal. */
static struct claim *claim_ask(struct asking *a, struct blob *source, void *owner,
                               struct refusal *refusal)
{
    struct claim *claim = NULL;
    struct ops ops;
    char why[DETAIL_BYTES_MAX / 2];
    assent_status status = ops_decode(source, &ops, why, sizeof why);
    if (status == ASSENT_OK)
        status = ask_ops(a, &ops);
    else
        kv_say(&a->say, "the operations are invalid: %s", why);
    if (status == ASSENT_OK) {
        claim = claim_new(&ops, owner);
        claim->shared = a->shared;
        claim->begins = a->begins;
        claim->dated = a->dated;
        claim->follows = a->follows;
        claim->followed = a->followed;
        claim->has_standbys = a->has_standbys;
    } else {
        refuse(refusal, status, &a->say);
        refusal->op = a->op;
    }
    ops_free(&ops);
    return claim;
}

/* Returns the first operation on the key that could not be locked, counting from 1, or 0. */
static uint32_t conflicting_op(const struct claim *claim)
{
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    uint32_t found = 0;
    if (ops_decode(claim->ops, &ops, why, sizeof why) != ASSENT_OK)
        return 0;
    for (uint32_t i = 0; i < ops.n && found == 0; i++)
        if (!op_is_for_database(ops.op[i].kind) &&
            bytes_equal(ops.op[i].key, blob_bytes(claim->request.conflict)))
            found = i + 1;
    ops_free(&ops);
    return found;
}

static enum claim_state claim_locks(struct kv_resource *r, struct claim *claim, struct claim **out,
                                    struct refusal *refusal)
{
    enum lock_state state = locks_request(r->locks, &claim->request);
    if (state == LOCKS_NONE) {
        char key[QUOTED_BYTES];
        struct kv_say say;
        kv_say(&say,
               "%s %s: an older transaction holds it or waits for it; try again under a new id"
               " and the same priority",
               r->policy.database_key != NULL ? "guard" : "key",
               quote_bytes(blob_bytes(claim->request.conflict), key));
        refuse(refusal, ASSENT_CONFLICT, &say);
        refusal->op = conflicting_op(claim);
        claim_free(claim);
        return CLAIM_REFUSED;
    }
    *out = claim;
    return state == LOCKS_HELD ? CLAIM_HELD : CLAIM_WAITING;
}

static void see_clock(struct kv_resource *r, hlc_ts ts)
{
    if (hlc_to_ms(ts) > r->newest_ms)
        r->newest_ms = hlc_to_ms(ts);
}

static enum claim_state kv_claim(void *arg, const struct tx_head *head, const struct msg_prepare *m,
                                 void *owner, struct claim **out, struct refusal *refusal)
{
    struct kv_resource *r = arg;
    struct asking a = {.resource = r,
                       .client = m->client.text,
                       .participants = &m->participants,
                       .map = head->epoch,
                       .own = head->home.node == r->policy.self,
                       .has_standbys = m->has_standbys};
    *out = NULL;
    if (!a.own && m->placement_hash != r->policy.placement_hash &&
        misplaced(r) == ASSENT_WRONG_PLACEMENT) {
        kv_say(&a.say,
               "the client's cluster file has placement %016" PRIx64 ", this node's has %016" PRIx64
               "; run 'assent doctor' with the client's file",
               m->placement_hash, r->policy.placement_hash);
        return refuse(refusal, ASSENT_WRONG_PLACEMENT, &a.say);
    }
    struct claim *claim = claim_ask(&a, m->ops, owner, refusal);
    if (a.paused && r->policy.paused != NULL)
        r->policy.paused(r->policy.arg, &head->txid);
    if (claim == NULL)
        return CLAIM_REFUSED;
    see_clock(r, m->ts);
    claim->request.priority_ms = m->priority_ms;
    claim->request.txid = head->txid;
    return claim_locks(r, claim, out, refusal);
}

/* A reader is as old as its arrival, on the latest clock heard of: with the client's own it could
 * claim any age, and hold up writers. */
static enum claim_state kv_claim_read(void *arg, const struct msg_read *m, void *owner,
                                      struct claim **out, struct refusal *refusal)
{
    struct kv_resource *r = arg;
    struct asking a = {.resource = r,
                       .newest = m->level == READ_STRONG || m->level == READ_BOUNDED,
                       .dated = m->level != READ_STRONG,
                       .eventual = m->level == READ_EVENTUAL};
    *out = NULL;
    struct claim *claim = claim_ask(&a, m->ops, owner, refusal);
    if (claim == NULL)
        return CLAIM_REFUSED;
    if (m->level != READ_STRONG) {
        *out = claim;
        return CLAIM_HELD;
    }
    see_clock(r, m->ts);
    claim->request.reader = true;
    claim->request.priority_ms = r->newest_ms;
    return claim_locks(r, claim, out, refusal);
}

/* The ranges ascend and do not touch each other. */
static bool is_within(const struct op *op, const struct ops *ranges)
{
    for (uint32_t i = 0; i < ranges->n; i++) {
        const struct op *range = &ranges->op[i];
        if (bytes_compare(op->key, range->key) < 0)
            return false;
        if (range->end.len == 0)
            return true;
        if (bytes_compare(op->key, range->end) < 0)
            return op->kind == OP_READ_KEY ||
                   (op->end.len > 0 && bytes_compare(op->end, range->end) <= 0);
    }
    return false;
}

static struct claim *kv_claim_within(void *arg, struct blob *source, struct blob *keys, void *owner)
{
    (void)arg;
    struct ops ops = {0}, ranges = {0};
    char why[DETAIL_BYTES_MAX];
    bool good = keys != NULL && ops_decode(source, &ops, why, sizeof why) == ASSENT_OK &&
                ops_decode(keys, &ranges, why, sizeof why) == ASSENT_OK;
    for (uint32_t i = 0; good && i < ops.n; i++) {
        const struct op *op = &ops.op[i];
        good = (op->kind == OP_READ_KEY || op->kind == OP_READ_RANGE) && is_within(op, &ranges);
    }
    struct claim *claim = good ? claim_new(&ops, owner) : NULL;
    if (claim != NULL)
        claim->former = true;
    ops_free(&ops);
    ops_free(&ranges);
    return claim;
}

struct writers {
    void (*each)(void *arg, void *owner);
    void *arg;
};

static void each_writer(void *arg, const struct lock_request *writer)
{
    const struct writers *writers = arg;
    writers->each(writers->arg, ((const struct claim *)writer->owner)->owner);
}

static void kv_claim_writers(void *arg, const struct claim *read,
                             void (*each)(void *each_arg, void *owner), void *each_arg)
{
    struct kv_resource *r = arg;
    struct writers writers = {each, each_arg};
    locks_writers(r->locks, read->request.want, read->request.n, each_writer, &writers);
}

static void kv_written(void *arg, const struct claim *claim,
                       void (*each)(void *each_arg, struct bytes key), void *each_arg)
{
    (void)arg;
    for (uint32_t i = 0; i < claim->request.n; i++)
        if (claim->request.want[i].mode != LOCK_SHARED)
            each(each_arg, claim->request.want[i].key);
}

static void kv_locked(void *arg, const struct claim *claim,
                      void (*each)(void *each_arg, struct bytes key, bool range, bool writes),
                      void *each_arg)
{
    (void)arg;
    for (uint32_t i = 0; i < claim->request.n; i++) {
        const struct lock_want *want = &claim->request.want[i];
        each(each_arg, want->key, want->range, want->mode != LOCK_SHARED);
    }
}

/* Returns a description without values for the ways in which an add fails, otherwise NULL. */
static const char *add_failure(assent_status status)
{
    return status == ASSENT_NOT_INTEGER     ? "the value is not an integer"
           : status == ASSENT_OUT_OF_BOUNDS ? "the add could exceed a bound"
           : status == ASSENT_OVERFLOW      ? "the add could overflow 64 bits"
                                            : NULL;
}

static struct blob *kv_revoked(void *arg, const struct client_name *client, struct blob *encoded)
{
    const struct kv_policy *policy = &((const struct kv_resource *)arg)->policy;
    char why[DETAIL_BYTES_MAX];
    bool allowed = true;
    struct ops ops;
    if (ops_decode(encoded, &ops, why, sizeof why) != ASSENT_OK)
        return NULL;
    for (uint32_t i = 0; allowed && i < ops.n; i++)
        allowed = policy->allows(policy->arg, client->text, &ops.op[i], why);
    ops_free(&ops);
    return allowed ? NULL : blob_new(bytes_of_text(why));
}

/* An add is the only operation that looks at a value without the right to read it. The storage
 * thread does not know the grants, so its message is replaced here. If the operation is not known,
 * any unreadable key hides the values. */
static struct blob *kv_redact(void *arg, const struct claim *claim,
                              const struct client_name *client, const struct refusal *refusal)
{
    const struct kv_policy *policy = &((const struct kv_resource *)arg)->policy;
    const char *failure = add_failure(refusal->status);
    struct blob *detail = refusal->detail;
    struct kv_say say = {""};
    struct quoted_keys s;
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    if (failure == NULL || detail == NULL)
        return blob_ref(detail);
    if (ops_decode(claim->ops, &ops, why, sizeof why) != ASSENT_OK)
        return NULL;
    for (uint32_t i = 0; i < ops.n && say.text[0] == '\0'; i++) {
        const struct op *op = &ops.op[i];
        const struct op read = {.kind = OP_READ_KEY, .key = op->key};
        if (op->kind == OP_ADD && !policy->allows(policy->arg, client->text, &read, why) &&
            (refusal->op == i + 1 || refusal->op == 0))
            kv_say(&say, "%s: %s; the details are withheld because client %s may not read the key",
                   quote_keys(op, &s), failure, client->text);
    }
    ops_free(&ops);
    return say.text[0] == '\0' ? blob_ref(detail) : kv_said(&say);
}

static bool kv_covers(void *arg, const struct claim *read, struct bytes key)
{
    (void)arg;
    for (uint32_t i = 0; i < read->request.n; i++) {
        const struct lock_want *want = &read->request.want[i];
        if (!want->range && bytes_equal(want->key, key))
            return true;
        if (want->range && bytes_compare(key, want->key) >= 0 &&
            (want->end.len == 0 || bytes_compare(key, want->end) < 0))
            return true;
    }
    return false;
}

static bool kv_shared(void *arg, const struct claim *claim)
{
    (void)arg;
    return claim->shared;
}

static bool kv_merges(void *arg, const struct claim *claim)
{
    (void)arg;
    return claim->merges;
}

static bool kv_is_merged(void *arg, int placement)
{
    const struct kv_resource *r = arg;
    return r->policy.is_merged(r->policy.arg, placement);
}

static struct blob *kv_merged_with(void *arg, node_id other)
{
    const struct kv_resource *r = arg;
    return r->policy.merged_with == NULL ? NULL : r->policy.merged_with(r->policy.arg, other);
}

static hlc_ts kv_oldest_merge(void *arg, struct blob *source, uint64_t after)
{
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    hlc_ts oldest = UINT64_MAX;
    (void)arg;
    if (ops_decode(source, &ops, why, sizeof why) != ASSENT_OK)
        return oldest;
    for (uint32_t i = 0; i < ops.n; i++)
        if (ops.op[i].merge.number > after && ops.op[i].merge.ts < oldest)
            oldest = ops.op[i].merge.ts;
    ops_free(&ops);
    return oldest;
}

static hlc_ts kv_begins(void *arg, const struct claim *claim)
{
    (void)arg;
    return claim->begins;
}

static const struct followed *kv_followed(void *arg, const struct claim *claim)
{
    (void)arg;
    return claim->follows ? &claim->followed : NULL;
}

/* The questions about placement once more, by the present map. */
static bool kv_placed(void *arg, struct claim *claim, const struct participants *participants,
                      uint32_t map)
{
    struct asking a = {.resource = arg,
                       .participants = participants,
                       .map = map,
                       .dated = claim->dated,
                       .has_standbys = claim->has_standbys};
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    if (claim->former)
        return true;
    assent_status status = ops_decode(claim->ops, &ops, why, sizeof why);
    for (uint32_t i = 0; i < ops.n && status == ASSENT_OK; i++)
        if (!op_is_for_database(ops.op[i].kind))
            status = ask_replicas(&a, &ops.op[i]);
    ops_free(&ops);
    claim->shared = a.shared;
    claim->begins = a.begins;
    return status == ASSENT_OK && a.follows == claim->follows;
}

static struct blob *kv_part(void *arg, int placement, struct bytes key)
{
    const struct kv_resource *r = arg;
    return r->policy.part(r->policy.arg, placement, key);
}

static int kv_placement_of(void *arg, struct bytes key)
{
    const struct kv_resource *r = arg;
    return r->policy.placement_of(r->policy.arg, key);
}

static bool kv_each_write(void *arg, const struct client_name *client, struct blob *source,
                          void (*each)(void *each_arg, struct bytes key), void *each_arg)
{
    const struct kv_policy *policy = &((const struct kv_resource *)arg)->policy;
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    bool good = ops_decode(source, &ops, why, sizeof why) == ASSENT_OK;
    for (uint32_t i = 0; good && i < ops.n; i++) {
        const struct op *op = &ops.op[i];
        good = op_is_write(op->kind) && op->merge.node == 0 &&
               (client == NULL || policy->allows(policy->arg, client->text, op, why));
        if (good)
            each(each_arg, op->key);
    }
    ops_free(&ops);
    return good;
}

static bool kv_is_piece(void *arg, struct bytes rows, hlc_ts from, hlc_ts to)
{
    (void)arg;
    return kv_fill_valid(rows, from, to);
}

static struct blob *kv_reads_of(void *arg, const struct bytes *key, uint32_t n)
{
    (void)arg;
    struct op *op = xcalloc(n, sizeof *op);
    for (uint32_t i = 0; i < n; i++)
        op[i] = (struct op){.kind = OP_READ_KEY, .key = key[i]};
    struct blob *ops = ops_encode(op, n);
    free(op);
    return ops;
}

static struct claim *kv_restore(void *arg, const struct txid *txid, uint64_t priority_ms,
                                struct blob *source, void *owner)
{
    struct kv_resource *r = arg;
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    if (ops_decode(source, &ops, why, sizeof why) != ASSENT_OK)
        return NULL;
    struct claim *claim = claim_new(&ops, owner);
    ops_free(&ops);
    claim->request.priority_ms = priority_ms;
    claim->request.txid = *txid;
    if (MUTANT(RESTORES_NO_LOCKS))
        claim->request.n = 0;
    locks_restore(r->locks, &claim->request);
    return claim;
}

static void kv_decided(void *arg, struct claim *claim)
{
    (void)arg;
    if (MUTANT(RELEASES_AT_VOTE) && claim == NULL)
        return;
    locks_decided(&claim->request);
}

static void kv_release(void *arg, struct claim *claim)
{
    struct kv_resource *r = arg;
    locks_release(r->locks, &claim->request);
    claim_free(claim);
}

static void *kv_granted(void *arg)
{
    struct kv_resource *r = arg;
    struct lock_request *request = locks_granted(r->locks);
    if (request == NULL)
        return NULL;
    const struct claim *claim = request->owner;
    return claim->owner;
}

struct kv_resource *kv_resource_new(const struct kv_policy *policy)
{
    struct kv_resource *r = xcalloc(1, sizeof *r);
    r->policy = *policy;
    r->locks = locks_new();
    locks_observe(r->locks, policy->contended, policy->arg);
    return r;
}

void kv_resource_free(struct kv_resource *r)
{
    if (r == NULL)
        return;
    locks_free(r->locks);
    free(r);
}

struct resource kv_resource_ops(struct kv_resource *r)
{
    return (struct resource){.arg = r,
                             .claim = kv_claim,
                             .claim_read = kv_claim_read,
                             .claim_within = kv_claim_within,
                             .writers = kv_claim_writers,
                             .written = kv_written,
                             .locked = kv_locked,
                             .redact = kv_redact,
                             .revoked = kv_revoked,
                             .covers = kv_covers,
                             .shared = kv_shared,
                             .placed = kv_placed,
                             .begins = kv_begins,
                             .merges = kv_merges,
                             .merged_with = kv_merged_with,
                             .is_merged = kv_is_merged,
                             .oldest_merge = kv_oldest_merge,
                             .followed = kv_followed,
                             .part = kv_part,
                             .placement_of = kv_placement_of,
                             .each_write = kv_each_write,
                             .is_piece = kv_is_piece,
                             .reads_of = kv_reads_of,
                             .restore = kv_restore,
                             .decided = kv_decided,
                             .release = kv_release,
                             .granted = kv_granted};
}

uint32_t kv_resource_locks_held(const struct kv_resource *r)
{
    return locks_held(r->locks);
}

uint32_t kv_resource_locks_waiting(const struct kv_resource *r)
{
    return locks_waiting(r->locks);
}
