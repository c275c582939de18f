#include "tools/gateway/api/inquiry.h"

#include <sys/param.h>

#include "clients/c/admin.h"
#include "lib/base/number.h"
#include "lib/system/clock.h"
#include "lib/wire/hash.h"
#include "tools/gateway/api/losses.h"

#define CLOCKS_MS   1000u /* The clocks of a caller and of the cluster may differ by this much. */
#define REPEAT_MS   1000u /* No failover and no restore is over this soon after a lost commit. */
#define TIME_DIGITS 12u

static const struct cluster *cluster_of(const struct inquiry *q)
{
    return admin_view(q->gateway->db)->cluster;
}

/* ---- the request ---- */

/* The gateway and the client packages generate ids that end with the time and random digits. */
static uint64_t time_in(struct bytes id, uint64_t now_ms, uint32_t keep_ms)
{
    for (size_t len = TIME_DIGITS + 16; len <= TIME_DIGITS + 24 && len <= id.len; len += 8) {
        const char *end = (const char *)id.data + id.len - len;
        char digits[TIME_DIGITS + 1] = "";
        memcpy(digits, end, TIME_DIGITS);
        const uint64_t ms = strtoull(digits, NULL, 16);
        if (strspn(end, "0123456789abcdef") == len && ms <= now_ms + CLOCKS_MS &&
            ms + keep_ms >= now_ms)
            return ms;
    }
    return UINT64_MAX;
}

static bool branch_of(const struct inquiry *q, const struct step *s, node_id *node, struct txid *id)
{
    return s->kind == STEP_BRANCH &&
           sql_name_read(cluster_of(q)->id, bytes_of_text(s->branch), node, id);
}

void inquiry_init(struct inquiry *q, const struct request *r, const struct plan *plan,
                  struct bytes key)
{
    const char *age = request_header(r, "Idempotency-Age");
    const uint64_t now_ms = clock_wall_ms();
    const struct hash hash = hash_sha256(key);
    int64_t age_ms;
    q->gateway = r->gateway;
    q->plan = plan;
    q->key = key;
    bytes_hex(bytes_of(hash.b, SQL_ID_HASH_DIGITS / 2), q->id.hash);
    snprintf(q->id.body, sizeof q->id.body, "%.16s", plan->steps > 0 ? plan->fingerprint : "0");
    q->id.keep_ms = r->gateway->options.keep_ids_ms;
    q->seen_ms = q->made_ms = time_in(r->rest, now_ms, q->id.keep_ms);
    if (age != NULL) { /* An age that cannot be read still shows that this is a repeat. */
        const bool good = number_parse(bytes_of_text(age), &age_ms) && (uint64_t)age_ms < now_ms;
        q->seen_ms = MIN(q->seen_ms, good ? now_ms - (uint64_t)age_ms : 0);
    }
    for (size_t i = 0; i < plan->steps; i++) {
        node_id node;
        struct txid id;
        if (branch_of(q, &plan->step[i], &node, &id))
            q->seen_ms = MIN(q->seen_ms, txid_ms(&id));
    }
    q->may_be_repeat = age != NULL || q->seen_ms < now_ms - REPEAT_MS;
}

static bool plan_includes(const struct inquiry *q, const struct cluster_node *node)
{
    for (size_t i = 0; i < q->plan->steps; i++) {
        const struct step *s = &q->plan->step[i];
        const char *name = s->kind == STEP_CALL ? s->service : s->statement.database;
        node_id at;
        struct txid id;
        if (branch_of(q, s, &at, &id))
            name = view_database_name(admin_view(q->gateway->db), at);
        if (name != NULL && strcmp(name, node->name) == 0)
            return true;
    }
    return false;
}

/* The name may be that of an earlier cluster, so only its end is compared. */
static bool plan_has_branch(const struct plan *plan, const struct txid *id)
{
    char hex[2 * TXID_BYTES + 1];
    bytes_hex(bytes_of(id->b, TXID_BYTES), hex);
    for (size_t i = 0; i < plan->steps; i++)
        if (plan->step[i].kind == STEP_BRANCH && strstr(plan->step[i].branch, hex) != NULL)
            return true;
    return false;
}

/* ---- losses ---- */

static struct bytes key_of(const struct step *s)
{
    return s->kind == STEP_EVENT ? bytes_of_text(s->topic) : s->key;
}

static bool discards(const struct inquiry *q, const struct loss *loss, const struct step *s)
{
    return loss_covers(loss, cluster_of(q), key_of(s));
}

/* The time of a disk's snapshot is not known exactly. */
static bool may_discard(const struct inquiry *q, const struct loss *loss, const struct step *s)
{
    return loss->cause == LOSS_RESTORE ? loss_may_cover(loss, key_of(s)) : discards(q, loss, s);
}

static bool writes_keys(const struct step *s)
{
    return step_writes(s) || s->kind == STEP_EVENT;
}

const struct loss *inquiry_discarded(const struct inquiry *q, const assent_version *commit)
{
    struct txid txid;
    memcpy(txid.b, commit->txid.bytes, TXID_BYTES);
    const struct losses_recorded *all = &q->gateway->losses;
    for (size_t k = 0; k < all->n; k++) {
        const struct loss *loss = &all->loss[k];
        if (!loss_spans(loss, &txid, commit->ts))
            continue;
        if (q->plan->steps == 0)
            return loss;
        for (size_t i = 0; i < q->plan->steps; i++)
            if (writes_keys(&q->plan->step[i]) && may_discard(q, loss, &q->plan->step[i]))
                return loss;
    }
    return NULL;
}

static bool may_have_taken_receipt(const struct inquiry *q, const struct loss *loss)
{
    return loss_may_cover(loss, q->key) && loss->to_ms + q->id.keep_ms >= clock_wall_ms() &&
           (q->made_ms == UINT64_MAX || q->made_ms <= loss->to_ms);
}

/* Returns whether a write of the plan could have outlived its receipt. */
static bool may_have_survived(const struct inquiry *q)
{
    const struct losses_recorded *all = &q->gateway->losses;
    for (size_t i = 0; i < q->plan->steps; i++) {
        for (size_t k = 0; k < all->n && writes_keys(&q->plan->step[i]); k++) {
            bool survives = may_have_taken_receipt(q, &all->loss[k]);
            for (size_t same = 0; same < all->n && survives; same++)
                survives = all->loss[same].to_ms != all->loss[k].to_ms ||
                           !discards(q, &all->loss[same], &q->plan->step[i]);
            if (survives)
                return true;
        }
    }
    return false;
}

/* ---- the finding ---- */

static bool is_forgotten(const struct inquiry *q)
{
    const bool repeat = q->seen_ms <= q->loss.to_ms;
    if (q->purpose == INQUIRY_TO_CANCEL) /* The request may have had only keys. */
        return true;
    if (q->plan->has_sql)
        return repeat && !q->disproved;
    return (repeat ||
            (q->purpose == INQUIRY_TO_ABORT && loss_covers(&q->loss, cluster_of(q), q->key))) &&
           may_have_survived(q);
}

static enum inquiry_finding finding_of(struct inquiry *q)
{
    if (q->evidence.same_body && q->silent != 0) {
        snprintf(q->why, sizeof q->why,
                 "the transaction has committed, but %s cannot tell yet whether it has its part; "
                 "send the request again",
                 view_node_name(admin_view(q->gateway->db), q->silent));
        q->evidence = (struct sql_evidence){0};
        q->has_committed = true;
        return INQUIRY_LATER;
    }
    if (q->evidence.state != SQL_ID_COMMITTED && q->has_committed)
        return INQUIRY_LATER;
    if (q->evidence.state == SQL_ID_COMMITTED)
        return INQUIRY_COMMITTED;
    if (q->loss.to_ms == 0 || q->purpose == INQUIRY_TO_LOOK)
        return INQUIRY_UNUSED;
    if (q->silent != 0) {
        snprintf(
            q->why, sizeof q->why,
            "%s, and %s cannot tell yet whether this id was among them; send the request again",
            loss_describe(&q->loss).text, view_node_name(admin_view(q->gateway->db), q->silent));
        return INQUIRY_LATER;
    }
    if (q->purpose == INQUIRY_TO_COMMIT && q->disproved) {
        snprintf(q->why, sizeof q->why,
                 "the transaction had not committed when %s; repeat it under a new id",
                 loss_describe(&q->loss).text);
        return INQUIRY_OUTDATED;
    }
    if (!is_forgotten(q))
        return INQUIRY_UNUSED;
    snprintf(q->why, sizeof q->why, "%s, so this id may have committed and lost its receipt. %s",
             loss_describe(&q->loss).text,
             q->purpose == INQUIRY_TO_CANCEL
                 ? "No database or service has evidence of it. If the transaction includes a "
                   "database, repeat it under the same id; otherwise inspect the data"
                 : "This request has changed nothing. Inspect the data before you use a new id");
    return INQUIRY_FORGOTTEN;
}

static void one_less(struct inquiry *q)
{
    if (--q->waiting == 0)
        q->done(finding_of(q), q->arg);
}

/* ---- databases and services ---- */

struct question {
    struct inquiry *inquiry;
    node_id node;
};

static void take_evidence(struct inquiry *q, node_id node, struct sql_evidence e)
{
    if (e.state == SQL_ID_PENDING)
        q->silent = node;
    if (e.state == SQL_ID_ABSENT && q->plan->steps > 0)
        q->lacking = node;
    q->disproved |= e.state == SQL_ID_ABSENT && e.since_ms + CLOCKS_MS < q->seen_ms;
    if ((e.state == SQL_ID_COMMITTED || q->plan->steps > 0) && q->databases.n < PARTICIPANTS_MAX)
        q->databases.id[q->databases.n++] = node;
    if (e.state != SQL_ID_COMMITTED)
        return;
    if (e.undone)
        q->undone = node;
    e.same_body |= plan_has_branch(q->plan, &e.writer);
    if (q->evidence.state != SQL_ID_COMMITTED || txid_route(&e.writer) == 0)
        q->evidence = e;
}

static void on_evidence(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct question *asked = arg;
    struct inquiry *q = asked->inquiry;
    const assent_entry *entry = assent_list_size(list) == 1 ? assent_list_entry(list, 0) : NULL;
    struct sql_evidence e;
    (void)why;
    if (entry != NULL && sql_evidence_read(bytes_of(entry->value, entry->value_len), &e))
        take_evidence(q, asked->node, e);
    else if (status != ASSENT_OK && status != ASSENT_DENIED)
        q->silent = asked->node;
    assent_list_free(list);
    free(asked);
    one_less(q);
}

static void ask_participants(struct inquiry *q)
{
    const struct cluster *c = cluster_of(q);
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++) {
        if (node->database.dialect == SQL_NONE || cluster_is_standby(node) ||
            (q->plan->steps > 0 && !plan_includes(q, node)))
            continue;
        struct question *asked = xmalloc(sizeof *asked);
        *asked = (struct question){q, node->id};
        if (admin_finished_uv(q->gateway->db, node->name, &(assent_txid){0}, &q->id, q->timeout_ms,
                              on_evidence, asked) == ASSENT_OK) {
            q->waiting++;
        } else {
            q->silent = node->id;
            free(asked);
        }
    }
}

/* Before an abort, the participants are asked even without a recorded loss, because a forced
 * outcome or a new cluster also leaves rows without a receipt. In a commit, they check anyway. */
static void on_losses(bool known, void *arg)
{
    struct inquiry *q = arg;
    const struct losses_recorded *all = &q->gateway->losses;
    if (!known && q->purpose != INQUIRY_TO_LOOK) {
        snprintf(q->why, sizeof q->why, LOSSES_UNKNOWN "; send the request again");
        q->done(INQUIRY_LATER, q->arg);
        return;
    }
    for (size_t i = 0; i < all->n; i++)
        if (may_have_taken_receipt(q, &all->loss[i]))
            q->loss = all->loss[i];
    q->waiting = 1;
    if (q->purpose == INQUIRY_TO_COMMIT ? q->loss.to_ms != 0 && q->seen_ms <= q->loss.to_ms
                                        : q->purpose != INQUIRY_TO_LOOK || q->loss.to_ms != 0)
        ask_participants(q);
    one_less(q);
}

void inquiry_start(struct inquiry *q, enum inquiry_purpose purpose, uint32_t timeout_ms,
                   void (*done)(enum inquiry_finding finding, void *arg), void *arg)
{
    q->purpose = purpose;
    q->timeout_ms = timeout_ms;
    q->done = done;
    q->arg = arg;
    q->silent = q->lacking = q->databases.n = 0;
    q->disproved = false;
    /* An idle gateway can read a receipt without hearing of the newest map. */
    const bool fresh = purpose == INQUIRY_TO_CANCEL || q->may_be_repeat;
    if (purpose == INQUIRY_TO_COMMIT && !fresh &&
        q->seen_ms > admin_view(q->gateway->db)->map->made_ms)
        done(INQUIRY_UNUSED, arg);
    else
        losses_update(q->gateway, fresh, timeout_ms, on_losses, q);
}
