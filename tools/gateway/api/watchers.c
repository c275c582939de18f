/* A watcher is its keys and a position. It reads from there with a feed of its own, which never
 * waits, until it has caught up with a shared one (fanout.h). One that reads slowly falls back to
 * that, so what it has yet to get stays at the participants and not in this process.
 *
 *     QUEUED --> ASKING --> LIVE
 *       ^  ^-----/  |        |
 *       |           v        |     its reader is behind, or no replica answers
 *       +------- RESTING <---+ */
#include "tools/gateway/api/watchers.h"

#include <inttypes.h>

#include "clients/c/admin.h"
#include "lib/base/number.h"
#include "tools/gateway/http/access.h"
#include "tools/gateway/api/fanout.h"
#include "tools/gateway/http/json_text.h"
#include "tools/gateway/api/render.h"

#define LANES      64
#define ASKING_MAX 24 /* in one lane; their answers fit a participant's send queue */
#define TICK_MS    500u
#define BEAT_MS    10000u
#define CURRENT_MS 1000u

/* Watchers take turns by placement, so that a lost participant holds up only its own. */
struct lane {
    TAILQ_HEAD(, watcher) queue;
    int asking;
};

struct watcher {
    struct subscriber subscriber; /* first: it leads back here */
    struct watchers *all;
    struct request *request;
    struct lane *lane;
    enum { RESTING, QUEUED, ASKING, LIVE, ENDED } state;
    struct tap *tap;   /* while ASKING */
    assent_ts asked;   /* its position then */
    bool streaming;    /* the answer has begun */
    bool reconnects;   /* it came with Last-Event-ID */
    bool skipped;      /* while ASKING: it had no room for a commit, and must ask for it again */
    bool backlogged;   /* it rests until its reader has taken all */
    uint64_t quiet_ms; /* since when it was told no position */
    LIST_ENTRY(watcher) link;
    TAILQ_ENTRY(watcher) queued;
};

struct watchers {
    struct gateway *gateway;
    struct fanout fanout;
    struct lane lane[LANES];
    LIST_HEAD(, watcher) list;
    uv_timer_t tick;
    uv_idle_t turn; /* active when a lane may have room for one that is queued */
};

static void on_turn(uv_idle_t *turn);

/* Leaves whatever state it is in. */
static void rest(struct watcher *w)
{
    if (w->state == QUEUED)
        TAILQ_REMOVE(&w->lane->queue, w, queued);
    if (w->state == ASKING) {
        tap_close(w->tap);
        w->lane->asking--;
        uv_idle_start(&w->all->turn, on_turn);
    }
    fanout_leave(&w->subscriber);
    w->state = RESTING;
}

/* Of one that rests. */
static void enqueue(struct watcher *w)
{
    w->backlogged = request_backlogged(w->request);
    if (w->backlogged)
        return;
    w->state = QUEUED;
    TAILQ_INSERT_TAIL(&w->lane->queue, w, queued);
    uv_idle_start(&w->all->turn, on_turn);
}

static void watcher_free(void *arg)
{
    struct watcher *w = arg;
    rest(w);
    LIST_REMOVE(w, link);
    w->all->gateway->counts.watchers--;
    span_free(&w->subscriber.keys);
    free(w);
}

/* ---- the stream ---- */

static void say(struct watcher *w, const char *text)
{
    request_write(w->request, bytes_of_text(text));
}

/* Leaves the data's object open. */
static void say_head(struct watcher *w, assent_ts ts)
{
    char text[96];
    snprintf(text, sizeof text, "id: %" PRIu64 "\ndata: {\"timestamp\":\"%" PRIu64 "\"", ts, ts);
    say(w, text);
}

static void say_position(struct watcher *w)
{
    say(w, "event: position\n");
    say_head(w, fanout_position(&w->subscriber));
    say(w, "}\n\n");
    w->quiet_ms = uv_now(w->all->gateway->loop);
}

static void on_drained(void *arg)
{
    struct watcher *w = arg;
    if (w->state == RESTING && w->backlogged)
        enqueue(w);
}

static void on_probe(void *arg)
{
    say_position(arg);
}

static void begin_stream(struct watcher *w)
{
    if (w->streaming)
        return;
    w->streaming = true;
    request_set_header(w->request, "Connection", "close");
    request_set_header(w->request, "X-Accel-Buffering", "no");
    request_stream(w->request, "text/event-stream; charset=utf-8",
                   (struct request_stream){on_drained, on_probe, watcher_free, w});
    say(w, "retry: 1000\n");
    say_position(w);
}

/* Empty if it is not told. The text is ASCII, because common line readers guess the charset and
 * also end lines at U+0085 and U+2028. */
static struct bytes change_json(struct change *change)
{
    json_t *json = change->json.len == 0 ? render_change(change->entry) : NULL;
    if (json != NULL)
        json_text_write(json, JSON_ENSURE_ASCII, &change->json);
    json_decref(json);
    return writer_view(&change->json);
}

static void say_commit(struct watcher *w, struct commit *c)
{
    size_t told = 0;
    begin_stream(w);
    for (struct change *change = c->change; change < c->change + c->changes; change++) {
        const struct bytes key = bytes_of(change->entry->key, change->entry->key_len);
        if (!span_has(&w->subscriber.keys, key) || change_json(change).len == 0)
            continue;
        if (told == 0)
            say_head(w, c->ts);
        say(w, told++ == 0 ? ",\"changes\":[" : ",");
        request_write(w->request, change_json(change));
    }
    if (told > 0)
        say(w, "]}\n\n");
    w->subscriber.position = c->ts;
}

/* May free it. A browser never reconnects after a status other than 200, so one that comes back
 * while the cluster cannot answer gets its stream, and waits in it. */
static void fail(struct watcher *w, const struct refusal *no)
{
    bool passing = no->code >= 500;
    rest(w);
    if (passing && w->reconnects)
        begin_stream(w);
    if (!w->streaming) {
        request_refuse(w->request, no);
        watcher_free(w);
        return;
    }
    if (!passing) {
        struct writer text = {0};
        json_t *json = refusal_json(no);
        json_text_write(json, JSON_ENSURE_ASCII, &text);
        say(w, "event: refused\ndata: ");
        request_write(w->request, writer_view(&text));
        say(w, "\n\n");
        json_decref(json);
        writer_free(&text);
    }
    if (!passing || w->all->gateway->stopping) {
        w->state = ENDED;
        request_end(w->request);
    }
}

/* ---- catching up ---- */

static void on_past_commit(struct commit *c, void *arg)
{
    struct watcher *w = arg;
    w->skipped = w->skipped || request_overfull(w->request);
    if (w->skipped)
        tap_interrupt(w->tap);
    else
        say_commit(w, c);
}

static void on_answered(const struct refusal *no, void *arg)
{
    struct watcher *w = arg;
    if (no != NULL) {
        fail(w, no);
        return;
    }
    if (w->skipped) {
        rest(w);
        begin_stream(w);
        enqueue(w);
        return;
    }
    const assent_ts position = w->subscriber.position = tap_position(w->tap);
    bool moved = position != w->asked;
    bool current =
        !moved || hlc_to_ms(position) + CURRENT_MS > hlc_to_ms(assent_now(w->all->gateway->db));
    rest(w);
    begin_stream(w);
    if (fanout_join(&w->all->fanout, &w->subscriber, current))
        w->state = LIVE;
    else if (moved)
        enqueue(w);
}

static void ask(struct watcher *w)
{
    const struct tap_calls calls = {on_past_commit, on_answered, w};
    struct refusal no;
    rest(w);
    if ((w->backlogged = request_backlogged(w->request)))
        return;
    w->asked = w->subscriber.position;
    w->skipped = false;
    w->tap = tap_open(w->all->gateway->db, &w->subscriber.keys, w->asked, calls, &no);
    if (w->tap != NULL) {
        w->state = ASKING;
        w->lane->asking++;
    }
    if (w->tap == NULL || !tap_ask(w->tap, 0, &no))
        fail(w, &no);
}

static void on_turn(uv_idle_t *turn)
{
    struct watchers *all = turn->data;
    uv_idle_stop(turn);
    for (struct lane *lane = all->lane; lane < all->lane + LANES; lane++)
        while (lane->asking < ASKING_MAX && !TAILQ_EMPTY(&lane->queue))
            ask(TAILQ_FIRST(&lane->queue));
}

/* ---- live ---- */

static bool on_live_commit(struct subscriber *s, struct commit *c)
{
    struct watcher *w = (struct watcher *)s;
    w->backlogged = request_backlogged(w->request);
    if (!w->backlogged)
        say_commit(w, c);
    return !w->backlogged;
}

static void on_dropped(struct subscriber *s)
{
    rest((struct watcher *)s);
}

/* The beat keeps a quiet watcher's position within the retention time, and finds those who left. */
static void look_after(struct watcher *w)
{
    const struct options *o = &w->all->gateway->options;
    const uint64_t quiet_ms = uv_now(w->all->gateway->loop) - w->quiet_ms;
    struct refusal no;
    if (w->state == RESTING)
        enqueue(w);
    if (!w->streaming && w->state != ASKING && quiet_ms > o->client.timeout_ms) {
        refuse_status(&no, ASSENT_OVERLOADED,
                      "the watch could not start because the gateway is busy with other watches; "
                      "retry later");
        fail(w, &no);
    } else if (w->streaming && (quiet_ms >= BEAT_MS || quiet_ms >= o->client_timeout_ms)) {
        say_position(w);
    }
}

/* `visit` may free its watcher. */
static void visit_all(struct watchers *all, void (*visit)(struct watcher *w))
{
    for (struct watcher *w = LIST_FIRST(&all->list), *next; w != NULL; w = next) {
        next = LIST_NEXT(w, link);
        if (w->state != ENDED)
            visit(w);
    }
}

static void on_tick(uv_timer_t *tick)
{
    visit_all(tick->data, look_after);
}

/* ---- beginning and end ---- */

/* A reconnect has the URL of the first request, so its header counts before `since`. */
static bool parse_position(struct watcher *w, struct refusal *no)
{
    const char *last = request_header(w->request, "Last-Event-ID");
    int64_t ts;
    if (!target_timestamp(&w->request->target, "since", &w->subscriber.position, no))
        return false;
    if (last == NULL || *last == '\0')
        return true;
    if (!number_parse(bytes_of_text(last), &ts) || ts < 1)
        return refuse_invalid(
            no,
            "Last-Event-ID: '%.64s' is not valid; send the id of the last event that you received",
            last);
    w->subscriber.position = (assent_ts)ts;
    w->reconnects = true;
    return true;
}

void watchers_add(struct request *r)
{
    struct gateway *g = r->gateway;
    const struct cluster *cluster = admin_view(g->db)->cluster;
    struct watcher *w = xmalloc(sizeof *w);
    struct refusal no;
    *w = (struct watcher){.all = g->watchers, .request = r, .quiet_ms = uv_now(g->loop)};
    LIST_INSERT_HEAD(&w->all->list, w, link);
    g->counts.watchers++;
    if (!span_of_target(&r->target, &w->subscriber.keys, &no) || !parse_position(w, &no)) {
        fail(w, &no);
        return;
    }
    const struct placement *p = cluster_place(cluster, writer_view(&w->subscriber.keys.start));
    w->lane = &w->all->lane[p == NULL ? 0 : (p - cluster->placement) % LANES];
    enqueue(w);
}

struct watchers *watchers_start(struct gateway *g)
{
    struct watchers *all = xcalloc(1, sizeof *all);
    all->gateway = g;
    all->fanout = (struct fanout){.db = g->db, .tell = on_live_commit, .dropped = on_dropped};
    for (int i = 0; i < LANES; i++)
        TAILQ_INIT(&all->lane[i].queue);
    uv_timer_init(g->loop, &all->tick);
    uv_idle_init(g->loop, &all->turn);
    all->tick.data = all->turn.data = all;
    uv_timer_start(&all->tick, on_tick, TICK_MS, TICK_MS);
    return all;
}

static void check_token(struct watcher *w)
{
    struct refusal no;
    if (!access_check_token(w->request, SCOPE_READ, &no))
        fail(w, &no);
}

void watchers_check_tokens(struct watchers *all)
{
    visit_all(all, check_token);
}

static void end(struct watcher *w)
{
    struct refusal no;
    refuse_stopping(&no);
    fail(w, &no);
}

void watchers_end(struct watchers *all)
{
    visit_all(all, end);
    fanout_close(&all->fanout);
}

static void on_turn_closed(uv_handle_t *turn)
{
    free(turn->data);
}

static void on_tick_closed(uv_handle_t *tick)
{
    struct watchers *all = tick->data;
    uv_close((uv_handle_t *)&all->turn, on_turn_closed);
}

void watchers_free(struct watchers *all)
{
    uv_close((uv_handle_t *)&all->tick, on_tick_closed);
}
