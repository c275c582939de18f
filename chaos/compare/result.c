#include "chaos/compare/result.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/reads_fresh.h"
#include "chaos/check/register.h"
#include "chaos/check/set.h"
#include "chaos/report/json.h"

/* ---- latencies ---- */

struct weighed {
    uint32_t took_us;
    double weight;
};

static int by_time(const void *a, const void *b)
{
    uint32_t x = ((const struct weighed *)a)->took_us, y = ((const struct weighed *)b)->took_us;
    return (x > y) - (x < y);
}

/* The time within which this part of the weight is. */
static uint32_t within(const struct weighed *w, size_t n, double part)
{
    double all = 0, so_far = 0;
    for (size_t i = 0; i < n; i++)
        all += w[i].weight;
    for (size_t i = 0; i < n; i++) {
        so_far += w[i].weight;
        if (so_far >= all * part)
            return w[i].took_us;
    }
    return n == 0 ? 0 : w[n - 1].took_us;
}

/* Requests of one kind before the loss, sorted; of one datacenter, or of all (-1). For free(). */
static struct weighed *requests_of(const struct trial *t, enum request_kind kind, int datacenter,
                                   size_t *n)
{
    const struct technique_load *l = t->load;
    uint32_t in[SCENARIO_DATACENTERS_MAX] = {0};
    struct weighed *w = xcalloc(l->requests + 1, sizeof *w);
    *n = 0;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < l->requests; i++) {
            const struct request *r = &l->request[i];
            if (r->kind != kind || !r->good || r->end_us > t->lost_us ||
                (datacenter >= 0 && r->datacenter != datacenter))
                continue;
            if (pass == 0)
                in[r->datacenter]++;
            else
                w[(*n)++] =
                    (struct weighed){(uint32_t)(r->end_us - r->begin_us), 1.0 / in[r->datacenter]};
        }
    }
    qsort(w, *n, sizeof *w, by_time);
    return w;
}

static void measure_requests(const struct trial *t, enum request_kind kind,
                             struct technique_result *out)
{
    size_t n;
    struct weighed *w = requests_of(t, kind, -1, &n);
    out->latency[kind].p50 = within(w, n, 0.5);
    out->latency[kind].p99 = within(w, n, 0.99);
    out->per_s[kind] = (double)n * 1e6 / (double)(t->lost_us - t->begin_us);
    free(w);
    for (int dc = 0; dc < t->terms->datacenters; dc++) {
        w = requests_of(t, kind, dc, &n);
        out->latency[kind].p50_in[dc] = within(w, n, 0.5);
        free(w);
    }
    if (kind != REQUEST_WRITE)
        technique_measure_age(t, kind, &out->age[kind]);
}

/* ---- what is gone ---- */

static int by_value(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

/* All that some read of the journal found, sorted. The only reads are those at the end. */
static int64_t *found_in_the_end(const struct history *h, size_t *n)
{
    size_t all = 0;
    for (uint32_t i = 0; i < h->n; i++)
        all += op_read_known(&h->op[i], 0) ? h->op[i].micro[0].n : 0;
    int64_t *found = xcalloc(all + 1, sizeof *found);
    *n = 0;
    for (uint32_t i = 0; i < h->n; i++) {
        const struct micro *m = &h->op[i].micro[0];
        if (op_read_known(&h->op[i], 0) && m->n > 0) {
            memcpy(found + *n, m->values, m->n * sizeof *found);
            *n += m->n;
        }
    }
    qsort(found, *n, sizeof *found, by_value);
    return found;
}

static void count_gone(const struct trial *t, struct technique_result *out)
{
    const struct history *h = t->load->journal;
    size_t n;
    int64_t *found = found_in_the_end(h, &n);
    for (uint32_t i = 0; i < h->n; i++) {
        const struct operation *o = &h->op[i];
        if (o->micro[0].kind != MICRO_ADD || o->result != RESULT_OK)
            continue;
        out->acknowledged++;
        if (bsearch(&o->micro[0].value, found, n, sizeof *found, by_value) != NULL)
            continue;
        uint64_t at_us = (uint64_t)o->end_ns / 1000;
        out->gone++;
        if (at_us < t->lost_us && t->lost_us - at_us > out->gone_us)
            out->gone_us = t->lost_us - at_us;
    }
    free(found);
}

/* ---- the rest ---- */

static void judge(const struct tape *t, struct finding check[TECHNIQUE_CHECKS])
{
    static const char *const key[] = {"the first key", "the second key"};
    check_register(t->history, &check[TECHNIQUE_LINEARIZABLE]);
    check_reads_fresh(t->history, &check[TECHNIQUE_FRESH]);
    check_parts(t->history, t->look, t->looks, key, &check[TECHNIQUE_WHOLE]);
}

static uint64_t writes_on_us(const struct trial *t)
{
    uint64_t last_us = 0;
    for (int dc = 1; dc < t->terms->datacenters; dc++) {
        uint64_t at_us = technique_load_writes_us(t->load, dc, t->lost_us);
        if (at_us == 0)
            return FAULT_NEVER;
        last_us = at_us > last_us ? at_us : last_us;
    }
    return last_us - t->lost_us;
}

/* By those whose datacenter is not lost. Steps are counted from the loss, so that it lies between
 * two of them. */
static void count_written(const struct trial *t, struct technique_result *out)
{
    const struct technique_load *l = t->load;
    out->loss_step = (int)((t->lost_us - t->begin_us) / TECHNIQUE_STEP_US);
    uint64_t from_us = t->lost_us - (uint64_t)out->loss_step * TECHNIQUE_STEP_US;
    out->steps = (int)((t->end_us - from_us) / TECHNIQUE_STEP_US);
    out->written = xcalloc((size_t)out->steps + 1, sizeof *out->written);
    for (size_t i = 0; i < l->requests; i++) {
        const struct request *r = &l->request[i];
        if (r->kind != REQUEST_WRITE || !r->good || r->datacenter == 0 || r->end_us < from_us)
            continue;
        uint64_t step = (r->end_us - from_us) / TECHNIQUE_STEP_US;
        if (step < (uint64_t)out->steps)
            out->written[step]++;
    }
}

void technique_measure(const struct trial *t, struct technique_result *out)
{
    *out = (struct technique_result){.technique = t->technique, .terms = t->terms};
    for (int kind = 0; kind < REQUEST_KINDS; kind++)
        measure_requests(t, (enum request_kind)kind, out);
    out->late_us = t->sleeps == 0 ? 0 : (uint32_t)(t->late_us / t->sleeps);
    history_end(t->load->whole.history, (int64_t)chaos_now_us() * 1000);
    history_end(t->load->journal, (int64_t)chaos_now_us() * 1000);
    judge(&t->load->calm, out->calm);
    judge(&t->load->whole, out->whole);
    check_set(t->load->journal, &out->journal);
    out->promises = technique_judge_promise(t, &out->promise);
    count_gone(t, out);
    out->mended_us = t->mended_us == 0 ? FAULT_NEVER : t->mended_us - t->lost_us;
    out->writes_on_us = writes_on_us(t);
    count_written(t, out);
}

static const struct finding *worse(const struct finding *so_far, const struct finding *next)
{
    if (next->verdict == VERDICT_HELD || (so_far != NULL && so_far->verdict == VERDICT_FAILED))
        return so_far;
    return so_far == NULL || next->verdict == VERDICT_FAILED ? next : so_far;
}

/* A technique without a promise of its own is linearizable until the loss. If it needs no operator,
 * it also stays so and loses no write. */
const struct finding *technique_shortfall(const struct technique_result *r)
{
    if (r->promises)
        return worse(NULL, &r->promise);
    const bool survives = r->technique->mend == NULL;
    const struct finding *worst = survives ? worse(NULL, &r->journal) : NULL;
    for (int i = 0; i < TECHNIQUE_CHECKS; i++)
        worst = worse(worst, survives ? &r->whole[i] : &r->calm[i]);
    return worst;
}

/* ---- for programs ---- */

static json_t *finding_json(const struct finding *f)
{
    return json_pack("{s:s, s:o, s:o}", "verdict", report_verdict(f->verdict), "anomaly",
                     f->anomaly == ANOMALY_NONE ? json_null()
                                                : report_json_text(anomaly_name(f->anomaly)),
                     "text", report_json_text(f->text));
}

static json_t *checks_json(const struct finding check[TECHNIQUE_CHECKS])
{
    return json_pack(
        "{s:o, s:o, s:o}", "linearizable", finding_json(&check[TECHNIQUE_LINEARIZABLE]), "fresh",
        finding_json(&check[TECHNIQUE_FRESH]), "whole", finding_json(&check[TECHNIQUE_WHOLE]));
}

static json_t *requests_json(const struct technique_result *r, enum request_kind kind)
{
    const struct technique_latency *l = &r->latency[kind];
    const struct technique_age *age = &r->age[kind];
    json_t *in = json_object();
    for (int dc = 0; dc < r->terms->datacenters; dc++)
        json_object_set_new(in, r->terms->datacenter[dc], json_integer(l->p50_in[dc]));
    json_t *out = json_pack("{s:i, s:i, s:o, s:f}", "p50_us", (int)l->p50, "p99_us", (int)l->p99,
                            "p50_us_in", in, "per_s", r->per_s[kind]);
    if (kind != REQUEST_WRITE)
        json_object_set_new(out, "age",
                            json_pack("{s:i, s:i, s:i}", "reads", (int)age->reads, "old",
                                      (int)age->old, "us_max", (int)age->us_max));
    return out;
}

json_t *technique_json(const struct technique_result *r)
{
    const struct technique *t = r->technique;
    json_t *written = json_array();
    for (int i = 0; i < r->steps; i++)
        json_array_append_new(written, json_integer(r->written[i]));
    return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:i, s:i, s:o, s:o, s:o, "
                     "s:i, s:o, s:b, s:o}",
                     "id", t->id, "name", t->name, "keeps", t->keeps, "operator", t->by_hand,
                     "write", requests_json(r, REQUEST_WRITE), "read",
                     requests_json(r, REQUEST_READ), "near", requests_json(r, REQUEST_NEAR), "calm",
                     checks_json(r->calm), "over_loss", checks_json(r->whole), "complete",
                     finding_json(&r->journal), "acknowledged", (int)r->acknowledged, "gone",
                     (int)r->gone, "gone_us", report_json_us(r->gone_us), "mended_us",
                     report_json_us(r->mended_us), "writes_on_us", report_json_us(r->writes_on_us),
                     "loss_step", r->loss_step, "written", written, "machine_busy",
                     r->late_us > TECHNIQUE_LATE_US_MAX, "promise",
                     r->promises ? finding_json(&r->promise) : json_null());
}
