#include "tools/gateway/blocks/rollback.h"

#include <sys/param.h>

#include "clients/c/admin.h"
#include "lib/protocol/sql/sql.h"

#define TIMEOUT_MS   1000u /* A package that waits for longer could as well roll back by itself. */
#define PAUSE_MS_MAX 50u

struct rollback {
    struct request *request;
    node_id node;
    assent_txid id;
    uint64_t began_ms, deadline_ms; /* By uv_now(). */
    bool is_started;
    uv_timer_t pause;
};

static void on_aborted(assent_txn *t, assent_status status, const assent_commit_info *info,
                       const char *why, void *arg)
{
    (void)status;
    (void)info;
    (void)why;
    (void)arg;
    assent_txn_free(t);
}

/* A transaction that cannot commit rolls a branch back at once. Each branch has its own, because a
 * coordinator leads nothing that includes an unreachable participant. */
void rollback_start(struct gateway *g, const char *branch)
{
    struct writer key = {0};
    writer_format(&key, "%s%s", g->options.receipts, branch);
    assent_txn *t = assent_txn_new(g->db);
    if (t == NULL || assent_branch_add(t, branch) != ASSENT_OK ||
        assent_txn_combine(t, false) != ASSENT_OK ||
        assent_check_exists(t, key.data, key.len) != ASSENT_OK ||
        assent_check_absent(t, key.data, key.len) != ASSENT_OK ||
        assent_commit_uv(t, 0, on_aborted, NULL) != ASSENT_OK)
        assent_txn_free(t);
    writer_free(&key);
}

static void on_closed(uv_handle_t *pause)
{
    free(pause->data);
}

static void end(struct rollback *b, assent_status status, const char *why)
{
    struct refusal no;
    if (status == ASSENT_ROLLED_BACK) {
        request_answer_json(b->request, 200, json_pack("{s:s}", "status", "rolled_back"));
    } else {
        refuse_status(&no, status, why);
        request_refuse(b->request, &no);
    }
    uv_close((uv_handle_t *)&b->pause, on_closed);
}

static void ask(uv_timer_t *pause);

/* The question comes first, because after an abort the participant has usually done its work, and
 * would look for the missing branch for a second. */
static void on_answered(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct rollback *b = arg;
    struct gateway *g = b->request->gateway;
    const uint64_t now_ms = uv_now(g->loop);
    const uint64_t pause_ms = MIN((now_ms - b->began_ms) / 4 + 1, PAUSE_MS_MAX);
    assent_list_free(list);
    if (status == ASSENT_ROLLED_BACK || status == ASSENT_DENIED) {
        end(b, status, why);
        return;
    }
    if (status != ASSENT_PENDING && !b->is_started) {
        b->is_started = true;
        rollback_start(g, (const char *)b->request->rest.data);
    }
    if (now_ms + pause_ms < b->deadline_ms && !g->stopping)
        uv_timer_start(&b->pause, ask, pause_ms, 0);
    else
        end(b, ASSENT_NOT_FOUND,
            "the participant has not confirmed a rollback of this branch, which may have committed "
            "or may never have been prepared; if it is still prepared and no commit request has "
            "named it, leave it to its timeout, or roll it back a second after its prepare");
}

static void ask(uv_timer_t *pause)
{
    struct rollback *b = pause->data;
    struct gateway *g = b->request->gateway;
    const char *database = view_database_name(admin_view(g->db), b->node);
    const uint64_t left_ms = b->deadline_ms - MIN(uv_now(g->loop), b->deadline_ms - 1);
    if (database == NULL || admin_finished_uv(g->db, database, &b->id, NULL, (uint32_t)left_ms,
                                              on_answered, b) != ASSENT_OK)
        on_answered(ASSENT_NOT_SENT, NULL, "", b);
}

static bool read_request(const struct request *r, struct rollback *out, struct refusal *no)
{
    uint32_t timeout_ms = 0;
    struct txid id;
    if (!target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, no))
        return false;
    if (!sql_name_read(admin_view(r->gateway->db)->cluster->id, r->rest, &out->node, &id) ||
        !sql_is_branch(&id))
        return refuse_invalid(no, "the path must end with the name of a branch of this cluster");
    memcpy(out->id.bytes, id.b, TXID_BYTES);
    out->began_ms = uv_now(r->gateway->loop);
    out->deadline_ms = out->began_ms + (timeout_ms != 0 ? timeout_ms : TIMEOUT_MS);
    return true;
}

void rollback_delete(struct request *r)
{
    struct rollback *b = xcalloc(1, sizeof *b);
    struct refusal no;
    if (!read_request(r, b, &no)) {
        request_refuse(r, &no);
        free(b);
        return;
    }
    b->request = r;
    uv_timer_init(r->gateway->loop, &b->pause);
    b->pause.data = b;
    ask(&b->pause);
}
