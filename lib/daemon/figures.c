#include "lib/daemon/figures.h"

#include <inttypes.h>

#include "lib/protocol/hlc.h"

#define FITS(name, number, retry, maybe, text)                                                     \
    _Static_assert((number) < FIGURES_STATUSES, "every status has a counter");
ASSENT_STATUS_MAP(FITS)

static void add(struct figures_histogram *h, uint32_t us)
{
    int i = 0;
    while (i < FIGURES_BOUNDS && us > figures_bound_us[i])
        i++;
    h->bucket[i]++;
    h->sum_us += us;
}

static uint64_t span_of(uint64_t us)
{
    return us / FIGURES_SPAN_US;
}

/* Gives the index of the participant that took longest. */
static int count_votes(struct figures *f, const struct msg_result *r)
{
    int last = 0;
    uint64_t longest_us = 0;
    for (int i = 0; i < r->participants.n; i++) {
        const struct breakdown *b = &r->breakdown[i];
        struct figures_votes *votes = &f->votes[r->participants.id[i]];
        uint64_t us = (uint64_t)b->network_us + b->lock_wait_us + b->sync_us;
        votes->n++;
        votes->network_us += b->network_us;
        votes->locks_us += b->lock_wait_us;
        votes->disk_us += b->sync_us;
        if (us > longest_us) {
            longest_us = us;
            last = i;
        }
    }
    return last;
}

static void count_commit(struct figures *f, const struct msg *m, uint32_t floor_us, uint64_t now_us)
{
    const struct msg_result *r = &m->result;
    int last = count_votes(f, r);
    const struct figures_commit commit = {
        .txid = m->head.txid,
        .at_us = now_us,
        .last = r->participants.id[last],
        .took_us = {[TOOK_ALL] = r->total_us,
                    [TOOK_EXCESS] = r->total_us > floor_us ? r->total_us - floor_us : 0,
                    [TOOK_NETWORK] = r->breakdown[last].network_us,
                    [TOOK_LOCKS] = r->breakdown[last].lock_wait_us,
                    [TOOK_DISK] = r->breakdown[last].sync_us,
                    /* one that others decided may have had no vote here to count from */
                    [TOOK_DECISION] = r->quorum_us < r->total_us ? r->quorum_us : r->total_us}};
    const enum figures_work work = f->work[commit.last];
    for (int i = 0; i < TOOK_KINDS; i++)
        add(i == TOOK_DISK && work != WORK_DISK ? &f->took_in[work] : &f->took[i],
            commit.took_us[i]);
    struct figures_commit *kept = &f->slowest[span_of(now_us) % FIGURES_SPANS];
    if (span_of(kept->at_us) != span_of(now_us) ||
        commit.took_us[TOOK_EXCESS] >= kept->took_us[TOOK_EXCESS])
        *kept = commit;
}

/* A transaction counts once, however often its outcome is asked for: only the leader's answer names
 * participants, and of the others only a refusal has a sentence, and ABORT_NEVER_SEEN. */
void figures_result(struct figures *f, const struct msg *m, uint32_t floor_us, uint64_t now_us)
{
    const struct msg_result *r = &m->result;
    bool led = r->participants.n > 0;
    if (led && r->status == ASSENT_OK)
        count_commit(f, m, floor_us, now_us);
    if (assent_maybe_committed(r->status))
        f->unknown++;
    else if (r->status < FIGURES_STATUSES &&
             (led || (r->detail != NULL && r->status != ASSENT_RECOVERED)))
        f->ended[r->status]++;
}

void figures_vote(struct figures *f, const struct msg *m, node_id to, uint64_t now_us)
{
    if (to == m->head.home.node && m->vote.sync_us > 0)
        recent_add(&f->syncs, now_us, m->vote.sync_us);
}

void figures_feed(struct figures *f, hlc_ts since, uint64_t wall_ms, uint64_t now_us)
{
    struct figures_feed *kept = &f->feed[span_of(now_us) % FIGURES_FEED_SPANS];
    uint64_t lag_ms = since != 0 && wall_ms > hlc_to_ms(since) ? wall_ms - hlc_to_ms(since) : 0;
    if (span_of(kept->at_us) != span_of(now_us) || lag_ms >= kept->lag_ms)
        *kept = (struct figures_feed){now_us, lag_ms};
}

/* ---- lines ---- */

static void say_feeds(const struct figures *f, uint64_t now_us, struct writer *text)
{
    const struct figures_feed *worst = NULL;
    for (const struct figures_feed *feed = f->feed; feed < f->feed + FIGURES_FEED_SPANS; feed++)
        if (feed->at_us != 0 && span_of(now_us) - span_of(feed->at_us) < FIGURES_FEED_SPANS &&
            (worst == NULL || feed->lag_ms > worst->lag_ms))
            worst = feed;
    if (worst != NULL)
        writer_format(text, "feed_lag_ms %" PRIu64 "\n", worst->lag_ms);
}

static void say_histogram(const char *name, const struct figures_histogram *h, struct writer *text)
{
    writer_format(text, "took.%s %" PRIu64, name, h->sum_us);
    for (int k = 0; k <= FIGURES_BOUNDS; k++)
        writer_format(text, " %" PRIu64, h->bucket[k]);
    writer_u8(text, '\n');
}

static void say_histograms(const struct figures *f, struct writer *text)
{
    static const char *const name[TOOK_KINDS] = {"all",   "excess", "network",
                                                 "locks", "disk",   "decision"};
    for (int i = 0; i < TOOK_KINDS; i++)
        say_histogram(name[i], &f->took[i], text);
    for (int i = WORK_SERVICE; i < WORK_KINDS; i++)
        if (f->took_in[i].sum_us > 0)
            say_histogram(figures_work_name[i], &f->took_in[i], text);
}

static void say_slowest(const struct figures *f, uint64_t now_us, struct writer *text)
{
    char txid[TXID_TEXT_BYTES];
    for (const struct figures_commit *c = f->slowest; c < f->slowest + FIGURES_SPANS; c++) {
        if (c->last == 0 || span_of(now_us) - span_of(c->at_us) >= FIGURES_SPANS)
            continue;
        writer_format(text, "slow.%s %" PRIu64 " %u", txid_text(&c->txid, txid),
                      (now_us - c->at_us) / 1000, (unsigned)c->last);
        for (int i = 0; i < TOOK_KINDS; i++)
            writer_format(text, " %u", c->took_us[i]);
        writer_u8(text, '\n');
    }
}

void figures_say(const struct figures *f, enum role role, uint64_t now_us, struct writer *text)
{
    if (role == ROLE_PARTICIPANT) {
        const struct recent_sum syncs = recent_total(&f->syncs, now_us);
        writer_format(text, "recent_votes %" PRIu64 "\nrecent_votes_sync_us %" PRIu64 "\n", syncs.n,
                      syncs.us);
        say_feeds(f, now_us, text);
        return;
    }
    writer_format(text, "unknown %" PRIu64 "\n", f->unknown);
    for (assent_status status = ASSENT_OK; status < FIGURES_STATUSES; status++)
        if (f->ended[status] > 0 || status == ASSENT_OK)
            writer_format(text, "ended.%s %" PRIu64 "\n", assent_status_name(status),
                          f->ended[status]);
    say_histograms(f, text);
    say_slowest(f, now_us, text);
    for (int id = 1; id <= NODES_MAX; id++) {
        const struct figures_votes *v = &f->votes[id];
        if (v->n > 0)
            writer_format(text, "votes.%d %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", id,
                          v->n, v->network_us, v->locks_us, v->disk_us);
    }
}
