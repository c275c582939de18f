/* A scenario as the file that gives it. */
#include <inttypes.h>

#include "chaos/config/application.h"

void scenario_write_datacenters(const struct scenario *s, uint32_t datacenters, FILE *out)
{
    const char *between = "[";
    for (int dc = 0; dc < s->datacenters; dc++) {
        if ((datacenters >> dc & 1) == 0)
            continue;
        fprintf(out, "%s%s", between, s->datacenter[dc]);
        between = ", ";
    }
    fputs("]", out);
}

static void write_cluster(const struct scenario *s, FILE *out)
{
    fputs("\ndatacenters: ", out);
    scenario_write_datacenters(s, UINT32_MAX, out);
    fputs("\nrtt:\n", out);
    for (int from = 0; from < s->datacenters; from++) {
        fputs("  -", out);
        for (int to = 0; to < s->datacenters; to++)
            fprintf(out, " %" PRIu32, s->rtt_ms[from * s->datacenters + to]);
        fputs("\n", out);
    }
    fprintf(out, "jitter: %" PRIu32 "ms\ncoordinators: %d\nparticipants: %d\n", s->jitter_us / 1000,
            s->coordinators, s->participants);
    fprintf(out,
            "\ntimes:\n  retention: %" PRIu32 "ms\n  in-doubt-timeout: %" PRIu32
            "ms\n  txid-skew: %" PRIu32 "ms\n",
            s->retention_ms, s->in_doubt_ms, s->txid_skew_ms);
    fprintf(out, "  lease: %" PRIu32 "ms\n", s->lease_ms);
    fputs(s->placements > 0 ? "\nplacement:\n" : "", out);
    for (int i = 0; i < s->placements; i++)
        fprintf(out, "  - {prefix: %s, writes: %s}\n", s->placement[i].prefix,
                s->placement[i].majority ? "majority" : "all");
}

static void write_load(const struct scenario *s, const struct scenario_load *l, FILE *out)
{
    fprintf(out,
            "  - {kind: %s, clients: %d, keys: %d, think: %" PRIu32 "ms, timeout: %" PRIu32
            "ms, in: ",
            load_text(l->kind), l->clients, l->keys, l->think_ms, l->timeout_ms);
    scenario_write_datacenters(s, l->in, out);
    fputs(", from: ", out);
    scenario_write_datacenters(s, l->from, out);
    fprintf(out, ", dies: %s}\n", l->dies ? "true" : "false");
}

static void write_beside(const struct scenario *s, FILE *out)
{
    const char *between = "\nbeside: [";
    for (int kind = 0; kind < BESIDE_KINDS; kind++) {
        if ((s->beside >> kind & 1) == 0)
            continue;
        fprintf(out, "%s%s", between, beside_text((enum beside)kind));
        between = ", ";
    }
    fputs(s->beside == 0 ? "" : "]\n", out);
}

static void write_fault(const struct scenario *s, const struct scenario_fault *f, FILE *out)
{
    fprintf(out, "  - {kind: %s, at: %" PRIu32 "ms", fault_text(f->kind), f->at_ms);
    if (f->for_ms > 0)
        fprintf(out, ", for: %" PRIu32 "ms", f->for_ms);
    if (f->target[0] != '\0')
        fprintf(out, ", target: %s", f->target);
    if (f->peer[0] != '\0')
        fprintf(out, ", peer: %s", f->peer);
    if (f->step[0] != '\0')
        fprintf(out, ", step: \"%s\"", f->step);
    if (scenario_has_application(s))
        application_write_fault(f, out);
    fputs("}\n", out);
}

static void write_mix(const struct scenario *s, FILE *out)
{
    const char *between = "\nmix:\n  kinds: [";
    for (int kind = 0; kind < FAULT_KINDS; kind++) {
        if ((s->mix >> kind & 1) == 0)
            continue;
        fprintf(out, "%s%s", between, fault_text((enum fault_kind)kind));
        between = ", ";
    }
    fprintf(out, "]\n  every: %" PRIu32 "ms\n  for: %" PRIu32 "ms\n", s->every_ms, s->for_ms);
}

void scenario_write(const struct scenario *s, FILE *out)
{
    fprintf(out, "name: %s\n", s->name);
    if (s->seed != 0)
        fprintf(out, "seed: %" PRIu64 "\n", s->seed);
    fprintf(out, "duration: %" PRIu32 "ms\ncalm: %" PRIu32 "ms\nsettle: %" PRIu32 "ms\n",
            s->duration_ms, s->calm_ms, s->settle_ms);
    if (s->progress_ms != 0)
        fprintf(out, "progress: %" PRIu32 "ms\n", s->progress_ms);
    write_cluster(s, out);
    application_write(s, out);
    fputs(s->loads > 0 ? "\nloads:\n" : "", out);
    for (int i = 0; i < s->loads; i++)
        write_load(s, &s->load[i], out);
    write_beside(s, out);
    fputs(s->faults > 0 ? "\nfaults:\n" : "", out);
    for (int i = 0; i < s->faults; i++)
        write_fault(s, &s->fault[i], out);
    if (s->mix != 0)
        write_mix(s, out);
}
