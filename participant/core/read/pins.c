/* Snapshots that stay readable for longer than the retention time, as somebody reads all of one: a
 * READ at a snapshot may say for how long. Whoever goes on reading says so again, and whoever dies
 * says nothing: then the pin ends by itself. Who has done says that a millisecond is enough.
 *
 *   READ keep 30 s ... READ keep 30 s ... READ keep 30 s .......... 30 s later: not kept any more
 *
 * A pin holds back only what WATERMARK records allow the store to forget of old versions, so these
 * say how far that is. Nothing is written down for a pin. After a restart none is known, and so
 * nothing is forgotten before those who still need one have had the time to say so again. */
#include "participant/core/read/pins.h"

#include "lib/base/mutant.h"
#include "participant/core/participant.h"
#include "participant/core/replication/takeover.h"

/* Pins of the run before are given so much of the retention time. */
#define START_SHARE 4u

static void drop_over(struct participant *p)
{
    int kept = 0;
    for (int i = 0; i < p->pins.n; i++)
        if (p->pins.pin[i].until_us > p->now_us)
            p->pins.pin[kept++] = p->pins.pin[i];
    p->pins.n = kept;
}

static struct pin *find(struct participant *p, const struct client_name *client, hlc_ts ts)
{
    for (int i = 0; i < p->pins.n; i++)
        if (p->pins.pin[i].ts == ts && strcmp(p->pins.pin[i].client.text, client->text) == 0)
            return &p->pins.pin[i];
    return NULL;
}

bool pin_snapshot(struct participant *p, const struct client_name *client, hlc_ts ts, uint32_t ms)
{
    drop_over(p);
    struct pin *pin = find(p, client, ts);
    uint64_t until_us = p->now_us + (ms < PIN_MS_MAX ? ms : PIN_MS_MAX) * UINT64_C(1000);
    if (pin == NULL && p->pins.n == PINS_MAX)
        return false;
    if (pin == NULL) {
        pin = &p->pins.pin[p->pins.n++];
        *pin = (struct pin){*client, ts, 0};
    }
    pin->until_us = until_us; /* the last word counts, so that it can be given up */
    return true;
}

hlc_ts pins_first(struct participant *p)
{
    uint64_t share_ms = p->config.retention_ms / START_SHARE;
    uint64_t wait_ms = share_ms < PIN_MS_MAX ? share_ms : PIN_MS_MAX;
    hlc_ts first = UINT64_MAX;
    drop_over(p);
    if (p->now_us - p->started_us < wait_ms * 1000)
        return 0;
    if (MUTANT(BACKUP_NOT_PINNED))
        p->pins.n = 0;
    for (int i = 0; i < p->pins.n; i++)
        first = p->pins.pin[i].ts < first ? p->pins.pin[i].ts : first;
    const hlc_ts copied = sets_keep_versions(p);
    hlc_ts back = takeover_keeps(p);
    back = copied < back ? copied : back;
    return back < first ? back : first;
}

int participant_pins(const struct participant *p, const struct pin **out)
{
    *out = p->pins.pin;
    return p->pins.n;
}
