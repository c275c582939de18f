#include "tools/gateway/api/sweeper.h"

#include <sys/param.h>

#include "clients/c/admin.h"
#include "tools/common/range.h"
#include "tools/common/receipt.h"
#include "tools/gateway/api/span.h"
#include "lib/system/log.h"
#include "lib/wire/random.h"

#define PAGE_KEYS     512
#define FIRST_PASS_MS 60000u /* at the latest: gateways that never run for long must sweep, too */

struct sweeper {
    struct gateway *gateway;
    uv_timer_t timer; /* active between passes; in a pass a call is under way */
    struct span rest; /* of this pass */
    struct writer part_end;
    bool more, stopped;
};

static void go_on(struct sweeper *s);

static void on_closed(uv_handle_t *timer)
{
    struct sweeper *s = timer->data;
    span_free(&s->rest);
    writer_free(&s->part_end);
    free(s);
}

static void on_due(uv_timer_t *timer)
{
    struct sweeper *s = timer->data;
    span_free(&s->rest);
    s->rest = span_of_prefix(bytes_of_text(s->gateway->options.receipts));
    s->more = true;
    go_on(s);
}

/* At random, so that gateways do not sweep the same page at the same time. */
static void rest_for(struct sweeper *s, uint32_t ms_max)
{
    uint32_t ms = s->gateway->options.keep_ids_ms / 4;
    ms = ms < ms_max ? ms : ms_max;
    uv_timer_start(&s->timer, on_due, 100 + ms / 2 + random_bits() % (ms / 2 + 1), 0);
}

static void leave_part(struct sweeper *s)
{
    s->more = s->part_end.len > 0 && span_has(&s->rest, writer_view(&s->part_end));
    s->rest.start.len = 0;
    writer_raw(&s->rest.start, s->part_end.data, s->part_end.len);
}

static void complain(const struct sweeper *s, const char *why)
{
    if (!s->stopped)
        LOG(LOGGER_WARN, "gateway.not_swept",
            "could not delete expired receipts; the next pass will try again",
            LOG_TEXT("why", why));
}

static void on_deleted(assent_txn *t, assent_status status, const assent_commit_info *info,
                       const char *why, void *arg)
{
    bool raced = status == ASSENT_CHECK_FAILED || status == ASSENT_CONFLICT;
    (void)info;
    if (status != ASSENT_OK && !raced) {
        complain(arg, why);
        leave_part(arg);
    }
    assent_txn_free(t);
    go_on(arg);
}

/* The version is checked, as the id may have been swept and used again since it was read. Both the
 * replica's timestamps and the clocks must have passed the expiry, as either may be ahead. */
static bool delete_old(struct sweeper *s, const assent_list *page)
{
    const uint64_t now_ms =
        MIN(hlc_to_ms(assent_list_info(page)->ts), admin_cluster_ms(s->gateway->db));
    assent_txn *t = assent_txn_new(s->gateway->db);
    bool any = false;
    for (size_t i = 0; i < assent_list_size(page); i++) {
        const assent_entry *e = assent_list_entry(page, i);
        struct receipt receipt;
        if (receipt_parse(bytes_of(e->value, e->value_len), NULL, &receipt) &&
            hlc_to_ms(e->version.ts) + receipt.keep_ms < now_ms &&
            assent_check_version(t, e->key, e->key_len, &e->version) == ASSENT_OK)
            any |= assent_del(t, e->key, e->key_len) == ASSENT_OK;
    }
    if (any && assent_commit_uv(t, 0, on_deleted, s) == ASSENT_OK)
        return true;
    assent_txn_free(t);
    return false;
}

static void on_page(assent_status status, assent_list *page, const char *why, void *arg)
{
    struct sweeper *s = arg;
    const size_t n = assent_list_size(page);
    const assent_entry *last = n > 0 ? assent_list_entry(page, n - 1) : NULL;
    if (status != ASSENT_OK)
        complain(s, why);
    if (last != NULL && last->truncated)
        s->more = span_pass(&s->rest, bytes_of(last->key, last->key_len), false);
    else
        leave_part(s);
    if (n == 0 || s->stopped || !delete_old(s, page))
        go_on(s);
    assent_list_free(page);
}

static void go_on(struct sweeper *s)
{
    const assent_read_options options = {.level = ASSENT_EVENTUAL, .limit = PAGE_KEYS};
    assent *db = s->gateway->db;
    if (s->stopped) {
        uv_close((uv_handle_t *)&s->timer, on_closed);
        return;
    }
    for (; s->more; leave_part(s)) { /* past parts that no placement covers */
        const struct bytes start = writer_view(&s->rest.start);
        command_range_placed(admin_view(db)->cluster, start, writer_view(&s->rest.end),
                             &s->part_end);
        if (assent_scan_with_uv(db, start.data, start.len, s->part_end.data, s->part_end.len,
                                &options, on_page, s) == ASSENT_OK)
            return;
    }
    rest_for(s, UINT32_MAX);
}

struct sweeper *sweeper_start(struct gateway *g)
{
    struct sweeper *s = xcalloc(1, sizeof *s);
    s->gateway = g;
    uv_timer_init(g->loop, &s->timer);
    s->timer.data = s;
    rest_for(s, FIRST_PASS_MS);
    return s;
}

void sweeper_stop(struct sweeper *s)
{
    s->stopped = true;
    if (uv_is_active((uv_handle_t *)&s->timer))
        go_on(s);
}
