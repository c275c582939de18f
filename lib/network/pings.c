#include "lib/network/pings.h"

#include "lib/base/mutant.h"

#define FIRST_PINGS 4u    /* always sent: the first round trips are those of a busy start */
#define REST_TICKS  120u  /* the first rest is shorter, by chance: that spreads the pings */
#define VOUCHED_MS  2000u /* outlasts a round that fails, after which leases go directly */
#define STEP_MS     500

/* Unsigned, as a peer may say any time. */
static bool stepped(int64_t from_ms, int64_t to_ms)
{
    return (uint64_t)to_ms - (uint64_t)from_ms + STEP_MS > 2 * STEP_MS;
}

uint64_t pings_send(struct pings *p, uint64_t now_ns)
{
    p->sent_ns[++p->sent % PINGS_WAITING] = now_ns;
    return p->sent;
}

int64_t pings_ahead_ms(const struct peer *peer, uint64_t now_ns, uint64_t wall_ms)
{
    const uint64_t step_ms = wall_ms - now_ns / 1000000 - (uint64_t)peer->own_over_ms;
    if (MUTANT(PEER_CLOCKS_STEP_ALONG))
        return peer->clock_ahead_ms;
    return (int64_t)((uint64_t)peer->clock_ahead_ms - step_ms);
}

/* The round trip follows every faster sample at once and slower ones slowly, so that a queue or a
 * busy moment does not count as distance. A sample's clock reading is no better than its round
 * trip, so a slow one counts only if it contradicts the estimate, and then as a lower bound. */
void pings_hear(struct pings *p, const struct msg_ping *pong, uint64_t now_ns, uint64_t wall_ms,
                struct peer *peer)
{
    uint64_t *sent_ns = &p->sent_ns[pong->token % PINGS_WAITING];
    if (pong->token == 0 || pong->token > p->sent || p->sent - pong->token >= PINGS_WAITING ||
        *sent_ns == 0)
        return;
    uint64_t us = (now_ns - *sent_ns) / 1000;
    *sent_ns = 0;
    p->answered = pong->token;
    uint32_t sample = us == 0 ? 1 : us > UINT32_MAX ? UINT32_MAX : (uint32_t)us;
    uint32_t rtt = peer->rtt_us;
    bool first = rtt == 0;
    peer->rtt_us = first || sample < rtt ? sample : rtt + (sample - rtt) / 8;
    int64_t ahead_ms = (int64_t)(pong->wall_ms - (wall_ms - (uint64_t)sample / 2000));
    if (!first && sample / 2 > peer->rtt_us) {
        const int64_t estimate_ms = pings_ahead_ms(peer, now_ns, wall_ms);
        const uint64_t error_ms = sample / 2000 + STEP_MS;
        if (stepped(estimate_ms, ahead_ms))
            p->rests = 0;
        if ((uint64_t)ahead_ms - (uint64_t)estimate_ms + error_ms <= 2 * error_ms)
            return;
        if (MUTANT(SLOW_PING_IGNORED))
            return;
        ahead_ms = (int64_t)(pong->wall_ms - wall_ms);
    }
    peer->clock_ahead_ms = ahead_ms;
    peer->own_over_ms = (int64_t)(wall_ms - now_ns / 1000000);
}

bool pings_vouch(struct pings *p, uint64_t at_ms)
{
    if (p->sent - p->answered > 1)
        return false;
    p->vouched_ms = at_ms;
    return true;
}

bool pings_due(struct pings *p, uint64_t now_ms, uint64_t wall_ms, uint64_t chance)
{
    int64_t over_ms = (int64_t)(wall_ms - now_ms);
    bool vouched = p->vouched_ms != 0 && now_ms < p->vouched_ms + VOUCHED_MS;
    if (vouched && p->rests > 0 && p->answered == p->sent && p->sent >= FIRST_PINGS &&
        !stepped(p->wall_over_ms, over_ms)) {
        p->rests--;
        p->rested = true;
        return false;
    }
    p->rests = p->rested && p->rests == 0 ? REST_TICKS : 1 + (uint32_t)(chance % REST_TICKS);
    p->rested = false;
    p->wall_over_ms = over_ms;
    return true;
}

void pings_compare(struct pings *p, const struct msg_ping *ping, uint64_t wall_ms,
                   const struct peer *peer)
{
    if (stepped(peer->clock_ahead_ms, (int64_t)(ping->wall_ms + peer->rtt_us / 2000 - wall_ms)))
        p->rests = 0;
}
