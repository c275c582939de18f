#include "chaos/config/scenario_check.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "chaos/config/application.h"
#include "chaos/config/members.h"
#include "chaos/config/nemesis_plan.h"
#include "chaos/history/reservation.h"
#include "lib/protocol/msg.h"
#include "lib/protocol/record.h"

#define DURATION_MS_MAX (24u * 3600000u)
#define RTT_MS_MAX      5000u
#define JITTER_US_MAX   1000000u
#define KEYS_MAX        10000
#define TIMEOUT_MS_MIN  100u
#define FAULT_MS_MIN    100u
#define CATCH_UP_MS     10000u

bool complain(struct complaint *c, enum scenario_key key, int index, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(c->what, sizeof c->what, format, args);
    va_end(args);
    c->key = key;
    c->index = index;
    return false;
}

static uint32_t all_datacenters(const struct scenario *s)
{
    return (UINT32_C(1) << s->datacenters) - 1;
}

/* ---- the cluster ---- */

static bool name_fits(const char *name, size_t most)
{
    size_t len = strlen(name);
    return len > 0 && len <= most && name[0] >= 'a' && name[0] <= 'z' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_.-") == len;
}

static bool check_names(const struct scenario *s, struct complaint *c)
{
    if (!name_fits(s->name, NAME_BYTES_MAX))
        return complain(c, KEY_NAME, -1,
                        "name \"%s\" is not valid: use 1 to %d of a-z, 0-9, \"_\", \".\" and "
                        "\"-\", beginning with a letter",
                        s->name, NAME_BYTES_MAX);
    if (s->datacenters < 1 || s->datacenters > SCENARIO_DATACENTERS_MAX)
        return complain(c, KEY_DATACENTERS, -1, "there are %d datacenters: name 1 to %d",
                        s->datacenters, SCENARIO_DATACENTERS_MAX);
    for (int i = 0; i < s->datacenters; i++) {
        if (!name_fits(s->datacenter[i], DATACENTER_BYTES_MAX))
            return complain(c, KEY_DATACENTERS, i,
                            "datacenter name \"%s\" is not valid: use 1 to %d of a-z, 0-9, \"_\", "
                            "\".\" and \"-\", beginning with a letter",
                            s->datacenter[i], DATACENTER_BYTES_MAX);
        for (int j = 0; j < i; j++)
            if (strcmp(s->datacenter[i], s->datacenter[j]) == 0)
                return complain(c, KEY_DATACENTERS, i,
                                "datacenter \"%s\" is there twice: give each its own name",
                                s->datacenter[i]);
    }
    return true;
}

bool scenario_nodes_sound(const struct scenario *s, struct complaint *c)
{
    if (!check_names(s, c))
        return false;
    if (s->coordinators != 1 && s->coordinators != 3 && s->coordinators != 5)
        return complain(c, KEY_COORDINATORS, -1,
                        "%d coordinators: there may be 1 (two-phase commit), 3 or 5",
                        s->coordinators);
    if (s->participants < 1)
        return complain(c, KEY_PARTICIPANTS, -1,
                        "%d participants in each datacenter: there must be at least 1",
                        s->participants);
    if (s->participants > SITE_NODES_MAX || scenario_first_nodes(s) > SITE_NODES_MAX)
        return complain(c, KEY_PARTICIPANTS, -1,
                        "%d coordinators and %d participants in each of %d datacenters are too "
                        "many: a run has at most %d nodes",
                        s->coordinators, s->participants, s->datacenters, SITE_NODES_MAX);
    return true;
}

static bool check_links(const struct scenario *s, struct complaint *c)
{
    for (int i = 0; i < s->datacenters * s->datacenters; i++)
        if (s->rtt_ms[i] > RTT_MS_MAX)
            return complain(c, KEY_RTT, -1,
                            "a round trip of %u ms from %s to %s is too long: the maximum is %u ms",
                            s->rtt_ms[i], s->datacenter[i / s->datacenters],
                            s->datacenter[i % s->datacenters], RTT_MS_MAX);
    if (s->jitter_us > JITTER_US_MAX)
        return complain(c, KEY_JITTER, -1, "a jitter of %u ms is too large: the maximum is %u ms",
                        s->jitter_us / 1000, JITTER_US_MAX / 1000);
    return true;
}

static bool check_times(const struct scenario *s, struct complaint *c)
{
    if (s->in_doubt_ms == 0 || s->txid_skew_ms == 0 || s->retention_ms == 0)
        return complain(c, KEY_TIMES, -1, "a time is 0: each time must be positive");
    if (s->in_doubt_ms > DURATION_MS_MAX || s->retention_ms > DURATION_MS_MAX)
        return complain(c, KEY_TIMES, -1, "a time is more than 24h: shorten it");
    if (s->lease_ms < LEASE_MS_MIN || s->lease_ms > LEASE_MS_MAX)
        return complain(c, KEY_TIMES, -1, "lease (%u ms) is not from %u ms to %u ms", s->lease_ms,
                        LEASE_MS_MIN, LEASE_MS_MAX);
    if (s->retention_ms / 4 < s->txid_skew_ms)
        return complain(c, KEY_TIMES, -1,
                        "retention (%u ms) is less than four times txid-skew (%u ms): raise "
                        "retention or lower txid-skew",
                        s->retention_ms, s->txid_skew_ms);
    if (s->duration_ms == 0 || s->duration_ms > DURATION_MS_MAX)
        return complain(c, KEY_DURATION, -1, "the duration must be more than 0, and at most 24h");
    if (s->calm_ms >= s->duration_ms)
        return complain(c, KEY_CALM, -1,
                        "the calm phase (%u ms) is at least as long as the run (%u ms): shorten "
                        "calm, or lengthen duration",
                        s->calm_ms, s->duration_ms);
    if (s->settle_ms == 0 || s->settle_ms > DURATION_MS_MAX)
        return complain(c, KEY_SETTLE, -1, "settle must be more than 0, and at most 24h");
    return true;
}

/* ---- loads ---- */

static int count_bits(uint64_t mask)
{
    return __builtin_popcountll(mask);
}

/* Transfers need two accounts: somewhere, or in each datacenter. */
static int least_keys(const struct scenario_load *l)
{
    return l->kind == LOAD_BANK || l->kind == LOAD_SQL ? 2
           : l->kind == LOAD_LOCAL                     ? 2 * count_bits(l->in)
                                                       : 1;
}

static bool check_load(const struct scenario *s, int i, struct complaint *c)
{
    const struct scenario_load *l = &s->load[i];
    const char *kind = load_text(l->kind);
    if (l->kind == LOAD_SERVICES && (s->beside >> BESIDE_FEED & 1) != 0)
        return complain(c, KEY_LOADS, i,
                        "%s: change feeds do not cover services: remove feed from beside", kind);
    if (l->clients < 1 || l->clients > SCENARIO_CLIENTS_MAX)
        return complain(c, KEY_LOADS, i, "%s: %d clients: give it 1 to %d", kind, l->clients,
                        SCENARIO_CLIENTS_MAX);
    if (l->in == 0 || l->from == 0 || ((l->in | l->from) & ~all_datacenters(s)) != 0)
        return complain(
            c, KEY_LOADS, i,
            "%s: name at least one datacenter for its keys (in) and one for its clients (from)",
            kind);
    if (l->keys < least_keys(l) || l->keys > KEYS_MAX)
        return complain(c, KEY_LOADS, i, "%s: %d keys: give it %d to %d", kind, l->keys,
                        least_keys(l), KEYS_MAX);
    if (l->timeout_ms < TIMEOUT_MS_MIN || l->timeout_ms > TXN_TIMEOUT_MS_MAX)
        return complain(c, KEY_LOADS, i,
                        "%s: a timeout of %u ms is out of range: it must be from %u to %u ms", kind,
                        l->timeout_ms, TIMEOUT_MS_MIN, TXN_TIMEOUT_MS_MAX);
    return true;
}

static bool check_loads(const struct scenario *s, struct complaint *c)
{
    int clients = 0;
    if ((s->loads < 1 && !scenario_has_application(s)) || s->loads > SCENARIO_LOADS_MAX)
        return complain(c, KEY_LOADS, -1, "there are %d loads: add at least one workload",
                        s->loads);
    for (int i = 0; i < s->loads; i++) {
        if (!check_load(s, i, c))
            return false;
        clients += s->load[i].clients;
    }
    if (clients > SCENARIO_CLIENTS_MAX)
        return complain(c, KEY_LOADS, -1, "%d clients in all are too many: the maximum is %d",
                        clients, SCENARIO_CLIENTS_MAX);
    return true;
}

/* ---- faults ---- */

/* As `assent init` names them: "<datacenter>-c", "-p", with a number where there are several. */
static bool find_node(const struct scenario *s, const char *name, enum role *role)
{
    char made[NAME_BYTES_MAX + 32];
    *role = ROLE_PARTICIPANT;
    if (participant_database(s, name) >= 0)
        return true;
    for (int i = 0; i < scenario_services(s); i++)
        if (strcmp(reservation_service_name(i), name) == 0)
            return true;
    for (int dc = 0; dc < s->datacenters; dc++) {
        for (int i = 0; i < s->coordinators + s->participants; i++) {
            bool coordinator = i < s->coordinators;
            int number = coordinator ? i / s->datacenters + 1 : i - s->coordinators + 1;
            bool several =
                coordinator ? dc + s->datacenters < s->coordinators : s->participants > 1;
            if (coordinator && i % s->datacenters != dc)
                continue;
            int len =
                snprintf(made, sizeof made, "%s-%c", s->datacenter[dc], coordinator ? 'c' : 'p');
            if (several)
                snprintf(made + len, sizeof made - (size_t)len, "%d", number);
            *role = coordinator ? ROLE_COORDINATOR : ROLE_PARTICIPANT;
            if (strcmp(made, name) == 0)
                return true;
        }
    }
    return false;
}

static bool is_datacenter(const struct scenario *s, const char *name)
{
    for (int i = 0; i < s->datacenters; i++)
        if (strcmp(s->datacenter[i], name) == 0)
            return true;
    return false;
}

/* The role of a member that is not a node is ROLE_NONE. */
static bool find_member(const struct scenario *s, const char *name, enum role *role)
{
    if (find_node(s, name, role))
        return true;
    *role = ROLE_NONE;
    return member_find(s, name) >= 0;
}

static bool check_target(const struct scenario *s, int i, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[i];
    const char *kind = fault_text(f->kind), *target = f->target;
    enum fault_target wants = fault_target(f->kind);
    enum role role;
    if (target[0] == '\0' || wants == TARGET_DATABASE)
        return true;
    if (wants == TARGET_ALL)
        return complain(c, KEY_FAULTS, i, "%s: this fault affects all nodes: leave the target out",
                        kind);
    if (is_datacenter(s, target))
        return f->kind != FAULT_STEP || complain(c, KEY_FAULTS, i, "%s: name one node", kind);
    if (!find_member(s, target, &role))
        return complain(c, KEY_FAULTS, i,
                        "%s: target \"%s\" matches no datacenter and no node; nodes are \"%s-c\", "
                        "\"%s-p\" and so on, with a number if a datacenter has several%s",
                        kind, target, s->datacenter[0], s->datacenter[0],
                        s->servers == 0 ? ""
                                        : "; other targets are DATACENTER-app, DATACENTER-gateway, "
                                          "DATABASE-server and DATABASE-owner");
    if (wants == TARGET_DATACENTER && f->peer[0] == '\0')
        return complain(c, KEY_FAULTS, i, "%s: target \"%s\": name a datacenter", kind, target);
    if (fault_of_coordinators(f->kind) && role != ROLE_COORDINATOR)
        return complain(c, KEY_FAULTS, i, "%s: target \"%s\": name a coordinator", kind, target);
    return true;
}

static bool check_peer(const struct scenario *s, int i, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[i];
    const char *kind = fault_text(f->kind);
    if (f->peer[0] == '\0')
        return true;
    if (!fault_has_peer(f->kind))
        return complain(
            c, KEY_FAULTS, i,
            "%s: only cut-link, flap, reset, refuse and kill-at-commit have a peer: remove it",
            kind);
    if (f->target[0] == '\0')
        return complain(c, KEY_FAULTS, i,
                        "%s: a link has two ends: name the other one as the target", kind);
    enum role role;
    if ((!is_datacenter(s, f->peer) && !find_member(s, f->peer, &role)) ||
        strcmp(f->peer, f->target) == 0)
        return complain(c, KEY_FAULTS, i,
                        "%s: peer \"%s\": name a datacenter other than the target, or a process",
                        kind, f->peer);
    return application_has_link(s, f->target, f->peer) ||
           complain(c, KEY_FAULTS, i, "%s: %s and %s never connect to each other", kind, f->target,
                    f->peer);
}

static bool names_have(const char *const *names, const char *name, size_t len)
{
    for (; *names != NULL; names++)
        if (strlen(*names) == len && strncmp(*names, name, len) == 0)
            return true;
    return false;
}

/* <step>:<NAME>[:<n>], where the step is there (lib/daemon/crashpoint.h). */
static bool step_exists(const char *step)
{
#define STEP_RECORD(name, number)            #name,
#define STEP_MESSAGE(name, number, from, to) #name,
    static const char *const records[] = {RECORD_MAP(STEP_RECORD) NULL};
    static const char *const messages[] = {MSG_MAP(STEP_MESSAGE) NULL};
#undef STEP_MESSAGE
#undef STEP_RECORD
    static const struct {
        const char *place;
        const char *const *names;
    } steps[] = {{"before-store:", records},
                 {"after-store:", records},
                 {"before-send:", messages},
                 {"after-send:", messages}};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        size_t n = strlen(steps[i].place), len = 0;
        if (strncmp(step, steps[i].place, n) != 0)
            continue;
        len = strcspn(step + n, ":");
        const char *count = step + n + len;
        return names_have(steps[i].names, step + n, len) &&
               (*count == '\0' || (count[1] >= '1' && count[1] <= '9' &&
                                   strspn(count + 1, "0123456789") == strlen(count + 1)));
    }
    return false;
}

/* How many datacenters a fault needs to mean anything. */
static int least_datacenters(enum fault_kind kind)
{
    switch (kind) {
    case FAULT_RING:
    case FAULT_REPLACE:
        return 3;
    case FAULT_ISOLATE:
    case FAULT_ONE_WAY:
    case FAULT_CUT_LINK:
    case FAULT_NO_INBOUND:
    case FAULT_FLAP:
    case FAULT_ADD:
    case FAULT_MOVE:
    case FAULT_FOLLOW:
    case FAULT_LOST:
        return 2;
    default:
        return 1;
    }
}

/* The last participants are those that can be lost. */
static bool can_change(const struct scenario *s)
{
    return s->participants > 1;
}

static const char change_needs[] =
    "changes the cluster: that needs at least 2 participants in each datacenter";

/* Whether a fault of the application's path can strike at random. */
static bool suits_application(const struct scenario *s, enum fault_kind kind)
{
    bool has_standbys = true;
    for (int i = 0; i < s->servers; i++)
        has_standbys &= s->server[i].standbys > 0;
    return !fault_needs_application(kind) ||
           (scenario_has_application(s) &&
            (kind == FAULT_NO_QUORUM || (kind == FAULT_DRAIN && !can_change(s)) ||
             (kind == FAULT_HANDOVER && has_standbys)));
}

uint64_t scenario_mixable(const struct scenario *s)
{
    uint64_t mask = 0;
    for (int i = 0; i < FAULT_KINDS; i++) {
        enum fault_kind kind = (enum fault_kind)i;
        if (kind != FAULT_LOST && kind != FAULT_SNAPSHOT_RESTORE && suits_application(s, kind) &&
            s->datacenters >= least_datacenters(kind) && (!fault_changes(kind) || can_change(s)))
            mask |= FAULT_BIT(kind);
    }
    return mask;
}

/* In which faults may happen; 0: there is no time for any. */
static uint32_t window_of(const struct scenario *s)
{
    uint32_t taken_ms = s->calm_ms + PLAN_RECOVERY_MS;
    return s->duration_ms > taken_ms ? s->duration_ms - taken_ms : 0;
}

static uint64_t duration_ms(const struct scenario *s, const struct scenario_fault *f)
{
    const uint32_t least_ms = plan_least_ms(s, f->kind);
    return least_ms > f->for_ms ? least_ms : f->for_ms;
}

static bool ends_well_before(const struct scenario *s, const struct scenario_fault *first,
                             const struct scenario_fault *second)
{
    return first->kind != FAULT_LOST &&
           first->at_ms + duration_ms(s, first) + CATCH_UP_MS <= second->at_ms;
}

static bool prefix_exists(const struct scenario *s, const char *prefix);

/* A restored node waits for an operator unless other nodes have everything that it has lost. */
static bool check_restore(const struct scenario *s, int i, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[i];
    const char *kind = fault_text(f->kind);
    char prefix[sizeof f->target + sizeof "p//"];
    enum role role;
    snprintf(prefix, sizeof prefix, "p/%s/", f->target);
    if (!find_node(s, f->target, &role))
        return complain(c, KEY_FAULTS, i, "%s: name one node as the target", kind);
    if (role == ROLE_COORDINATOR && s->coordinators < 3)
        return complain(c, KEY_FAULTS, i,
                        "%s: it needs at least 3 coordinators to restore one of them", kind);
    if (role == ROLE_PARTICIPANT && !(prefix_exists(s, prefix) && scenario_is_majority(s, prefix)))
        return complain(c, KEY_FAULTS, i,
                        "%s: %s holds data that no other node has: name a participant whose prefix "
                        "p/NODE/ has 'writes: majority'",
                        kind, f->target);
    if (s->mix != 0)
        return complain(c, KEY_FAULTS, i, "%s: random faults could overlap it: remove the mix",
                        kind);
    for (const struct scenario_fault *other = s->fault; other < s->fault + s->faults; other++)
        if (other != f && !ends_well_before(s, f, other) && !ends_well_before(s, other, f))
            return complain(
                c, KEY_FAULTS, i,
                "%s: the other nodes must be in sync: keep it %u ms away from every other fault",
                kind, CATCH_UP_MS);
    return true;
}

static bool check_fault(const struct scenario *s, int i, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[i];
    const char *kind = fault_text(f->kind);
    uint64_t lasts_ms = duration_ms(s, f);
    if (!application_check_fault(s, i, c))
        return false;
    if (s->datacenters < least_datacenters(f->kind) && member_find(s, f->target) < 0 &&
        member_find(s, f->peer) < 0)
        return complain(c, KEY_FAULTS, i, "%s: it needs %d datacenters", kind,
                        least_datacenters(f->kind));
    if (fault_changes(f->kind) && !can_change(s))
        return complain(c, KEY_FAULTS, i, "%s %s", kind, change_needs);
    if (f->kind == FAULT_LOST && f->for_ms != 0)
        return complain(c, KEY_FAULTS, i, "%s: it does not end: remove \"for\"", kind);
    if (f->kind != FAULT_LOST && !fault_is_planned(f->kind) && f->for_ms < FAULT_MS_MIN)
        return complain(c, KEY_FAULTS, i, "%s: say how long it lasts, as in for: 5s", kind);
    if (f->step[0] != '\0' && f->kind != FAULT_STEP)
        return complain(c, KEY_FAULTS, i, "%s: only the kind \"step\" has a step", kind);
    if (f->step[0] != '\0' && f->target[0] == '\0')
        return complain(c, KEY_FAULTS, i, "%s: a step belongs to a node: name it as the target",
                        kind);
    if (f->step[0] != '\0' && !step_exists(f->step))
        return complain(c, KEY_FAULTS, i,
                        "%s: there is no step \"%s\": write before-store or after-store and a "
                        "record, or before-send or after-send and a message, as in "
                        "after-store:PREPARED:3",
                        kind, f->step);
    if (f->at_ms + lasts_ms > window_of(s))
        return complain(c, KEY_FAULTS, i,
                        "%s: at %u ms, for %llu ms, does not fit: between the calm phase and the "
                        "final %u ms for recovery, there are %u ms",
                        kind, f->at_ms, (unsigned long long)lasts_ms, PLAN_RECOVERY_MS,
                        window_of(s));
    return check_target(s, i, c) && check_peer(s, i, c) &&
           (f->kind != FAULT_SNAPSHOT_RESTORE || check_restore(s, i, c));
}

static bool check_mix(const struct scenario *s, struct complaint *c)
{
    uint64_t kinds = (uint64_t)count_bits(s->mix), needed_ms = 0;
    uint64_t strange = s->mix & ~scenario_mixable(s);
    if (s->mix == 0)
        return true;
    for (int kind = 0; kind < FAULT_KINDS; kind++) {
        if ((strange >> kind & 1) != 0)
            return complain(
                c, KEY_MIX, -1, "\"%s\" %s", fault_text((enum fault_kind)kind),
                kind == FAULT_LOST ? "never ends, so it can be used only under \"faults\""
                : kind == FAULT_SNAPSHOT_RESTORE
                    ? "must not overlap other faults, so it can be used only under \"faults\""
                : !suits_application(s, (enum fault_kind)kind)
                    ? "cannot strike this scenario at random: put it under \"faults\""
                : s->datacenters < least_datacenters((enum fault_kind)kind)
                    ? "needs more datacenters than the scenario has: remove it"
                    : change_needs);
        uint64_t least_ms = plan_least_ms(s, (enum fault_kind)kind);
        if ((s->mix >> kind & 1) != 0 && least_ms > 0 &&
            least_ms + 2 * (uint64_t)s->every_ms > needed_ms)
            needed_ms = least_ms + 2 * (uint64_t)s->every_ms;
    }
    if (s->every_ms < FAULT_MS_MIN || s->for_ms < FAULT_MS_MIN || s->every_ms > DURATION_MS_MAX ||
        s->for_ms > DURATION_MS_MAX)
        return complain(c, KEY_MIX, -1,
                        "\"every\" and \"for\" must be at least %u ms, and at most 24h",
                        FAULT_MS_MIN);
    if (kinds * s->every_ms > needed_ms)
        needed_ms = kinds * s->every_ms;
    if (needed_ms > window_of(s))
        return complain(c, KEY_MIX, -1,
                        "%d kinds of faults, one every %u ms, need %llu ms; between the calm phase "
                        "and the final %u ms for recovery, there are only %u ms: lengthen "
                        "duration, or shorten \"every\"",
                        (int)kinds, s->every_ms, (unsigned long long)needed_ms, PLAN_RECOVERY_MS,
                        window_of(s));
    return true;
}

/* ---- prefixes ---- */

static bool prefix_exists(const struct scenario *s, const char *prefix)
{
    char name[SCENARIO_PREFIX_BYTES];
    size_t len = strlen(prefix);
    enum role role;
    if (strcmp(prefix, "all/") == 0 || strcmp(prefix, "p/") == 0)
        return true;
    if (strncmp(prefix, "p/", 2) != 0 || prefix[len - 1] != '/')
        return false;
    snprintf(name, sizeof name, "%.*s", (int)len - 3, prefix + 2);
    for (int i = 0; i < scenario_services(s); i++)
        if (strcmp(reservation_service_name(i), name) == 0)
            return false;
    return participant_database(s, name) < 0 && find_node(s, name, &role) &&
           role == ROLE_PARTICIPANT;
}

static bool check_placements(const struct scenario *s, struct complaint *c)
{
    for (int i = 0; i < s->placements; i++) {
        const struct scenario_placement *p = &s->placement[i];
        if (!prefix_exists(s, p->prefix))
            return complain(c, KEY_PLACEMENT, i,
                            "the workloads have no prefix \"%s\": write all/, p/, or p/NODE/ with "
                            "the name of a participant",
                            p->prefix);
        for (int k = 0; k < i; k++)
            if (strcmp(s->placement[k].prefix, p->prefix) == 0)
                return complain(c, KEY_PLACEMENT, i, "prefix \"%s\" is listed twice: remove one",
                                p->prefix);
        if (p->majority && s->datacenters < MAJORITY_MIN)
            return complain(c, KEY_PLACEMENT, i, "'writes: majority' needs at least %d datacenters",
                            MAJORITY_MIN);
    }
    return true;
}

bool scenario_sound(const struct scenario *s, struct complaint *c)
{
    int newcomers = 0;
    if (!scenario_nodes_sound(s, c) || !check_links(s, c) || !check_times(s, c) ||
        !check_placements(s, c) || !check_loads(s, c))
        return false;
    for (int i = 0; i < s->faults; i++) {
        newcomers += fault_brings_node(s->fault[i].kind);
        if (!check_fault(s, i, c))
            return false;
    }
    if (scenario_changes(s) && scenario_first_nodes(s) > SITE_NODES_MAX - PLAN_NEWCOMERS_MAX)
        return complain(c, KEY_PARTICIPANTS, -1,
                        "faults that change the cluster need room for %d more nodes, and a run has "
                        "at most %d: use fewer participants",
                        PLAN_NEWCOMERS_MAX, SITE_NODES_MAX);
    if (newcomers > PLAN_NEWCOMERS_MAX)
        return complain(c, KEY_FAULTS, -1,
                        "%d faults add a new node, but at most %d may: remove some", newcomers,
                        PLAN_NEWCOMERS_MAX);
    return check_mix(s, c);
}
