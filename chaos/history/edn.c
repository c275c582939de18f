#include "chaos/history/edn.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Some checkers take nil for a read of unknown result, so a register that does not exist has a
 * value of its own. An account that is missing stays nil: checkers of banks look for that. */
static void write_value_or(FILE *out, int64_t v, const char *absent)
{
    if (v == HISTORY_NIL)
        fputs(absent, out);
    else
        fprintf(out, "%" PRId64, v);
}

static void write_number(FILE *out, int64_t v)
{
    write_value_or(out, v, ":absent");
}

static void write_list(FILE *out, const struct micro *m, const char *open, const char *close)
{
    fputs(open, out);
    for (uint32_t i = 0; i < m->n; i++) {
        if (i > 0)
            fputc(' ', out);
        write_number(out, m->values[i]);
    }
    fputs(close, out);
}

static int compare_values(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

/* A set literal may not name an element twice: readers of EDN refuse it. */
static void write_set(FILE *out, const struct micro *m)
{
    int64_t *sorted = xcalloc((size_t)m->n + 1, sizeof *sorted);
    if (m->n > 0)
        memcpy(sorted, m->values, m->n * sizeof *sorted);
    qsort(sorted, m->n, sizeof *sorted, compare_values);
    struct micro unique = {.values = sorted};
    for (uint32_t i = 0; i < m->n; i++)
        if (i == 0 || sorted[i] != sorted[unique.n - 1])
            sorted[unique.n++] = sorted[i];
    write_list(out, &unique, "#{", "}");
    free(sorted);
}

static void write_balances(FILE *out, const struct micro *m)
{
    fputc('{', out);
    for (uint32_t i = 0; i < m->n; i++) {
        fprintf(out, "%s%" PRIu32 " ", i > 0 ? ", " : "", i);
        write_value_or(out, m->values[i], "nil");
    }
    fputc('}', out);
}

static void write_transaction(FILE *out, const struct operation *o, bool results)
{
    fputc('[', out);
    for (uint32_t i = 0; i < o->n; i++) {
        const struct micro *m = &o->micro[i];
        if (i > 0)
            fputc(' ', out);
        if (m->kind == MICRO_APPEND) {
            fprintf(out, "[:append %" PRId64 " %" PRId64 "]", m->key, m->value);
            continue;
        }
        fprintf(out, "[:r %" PRId64 " ", m->key);
        if (results)
            write_list(out, m, "[", "]");
        else
            fputs("nil", out);
        fputc(']', out);
    }
    fputc(']', out);
}

static void write_pair(FILE *out, int64_t first, int64_t second)
{
    fputc('[', out);
    write_number(out, first);
    fputc(' ', out);
    write_number(out, second);
    fputc(']', out);
}

static void write_read(FILE *out, enum history_kind workload, const struct micro *m, bool results)
{
    bool keyed = workload == WORKLOAD_REGISTER || workload == WORKLOAD_COUNTER;
    if (keyed && results)
        write_pair(out, m->key, m->values[0]);
    else if (keyed)
        fprintf(out, "[%" PRId64 " nil]", m->key);
    else if (!results)
        fputs("nil", out);
    else if (workload == WORKLOAD_BANK)
        write_balances(out, m);
    else
        write_set(out, m);
}

static void write_value(FILE *out, enum history_kind workload, const struct operation *o,
                        bool results)
{
    const struct micro *m = &o->micro[0];
    if (workload == WORKLOAD_LIST) {
        write_transaction(out, o, results);
        return;
    }
    switch (m->kind) {
    case MICRO_READ:
        write_read(out, workload, m, results);
        break;
    case MICRO_CAS:
        fprintf(out, "[%" PRId64 " ", m->key);
        write_pair(out, m->other, m->value);
        fputc(']', out);
        break;
    case MICRO_TRANSFER:
        fprintf(out, "{:from %" PRId64 " :to %" PRId64 " :amount %" PRId64 "}", m->key, m->other,
                m->value);
        break;
    case MICRO_ADD:
        if (workload == WORKLOAD_SET)
            write_number(out, m->value);
        else
            write_pair(out, m->key, m->value);
        break;
    case MICRO_TAKE:
        fprintf(out, "[%" PRId64 " ", m->key);
        if (results)
            write_pair(out, m->value, m->values[0]);
        else
            write_number(out, m->value);
        fputc(']', out);
        break;
    case MICRO_APPEND:
    case MICRO_WRITE:
        write_pair(out, m->key, m->value);
        break;
    }
}

static const char *type_text(const struct operation *o, bool is_end)
{
    if (!is_end)
        return "invoke";
    if (o->logged_info)
        return "info";
    return o->result == RESULT_OK ? "ok" : "fail";
}

/* One event of the saved history: of an operation, of a weak read or of a token. */
struct line {
    const struct operation *op;
    const struct weak_read *weak;
    const struct token_move *move;
    bool end;
};

static struct line *lines_in_order(const struct history *h)
{
    struct line *all = xcalloc((size_t)h->events + 1, sizeof *all);
    for (uint32_t i = 0; i < h->n + h->weak_n; i++) {
        const struct weak_read *weak = i < h->n ? NULL : &h->weak[i - h->n];
        const struct operation *o = weak == NULL ? &h->op[i] : &weak->op;
        all[o->invoked_at] = (struct line){o, weak, NULL, false};
        if (o->logged_at != HISTORY_NEVER)
            all[o->logged_at] = (struct line){o, weak, NULL, true};
    }
    for (uint32_t i = 0; i < h->moves; i++)
        for (uint32_t k = 0; k < 2; k++)
            all[h->move[i].invoked_at + k] = (struct line){.move = &h->move[i], .end = k == 1};
    return all;
}

static const char *f_text(const struct history *h, const struct line *l)
{
    static const char *const text[] = {[MICRO_READ] = "read",        [MICRO_APPEND] = "append",
                                       [MICRO_WRITE] = "write",      [MICRO_CAS] = "cas",
                                       [MICRO_ADD] = "add",          [MICRO_TAKE] = "add-and-get",
                                       [MICRO_TRANSFER] = "transfer"};
    if (l->move != NULL)
        return l->move->import ? "import" : "export";
    if (l->weak == NULL && h->workload == WORKLOAD_LIST)
        return "txn";
    return text[l->op->micro[0].kind];
}

static void write_level(FILE *out, const struct line *l)
{
    static const char *const level[] = {[READ_STRONG] = "strong",
                                        [READ_SNAPSHOT] = "snapshot",
                                        [READ_SESSION] = "session",
                                        [READ_BOUNDED] = "bounded",
                                        [READ_EVENTUAL] = "eventual"};
    uint32_t session = l->move != NULL ? l->move->session : l->op->session;
    if (l->move != NULL)
        fputs(" :level :token", out);
    if (l->weak != NULL)
        fprintf(out, " :level :%s", level[l->weak->level]);
    if (l->weak != NULL && l->weak->asked != 0)
        fprintf(out, " :asked %" PRIu64, l->weak->asked);
    if (l->weak != NULL && l->end && l->op->result == RESULT_OK) {
        fprintf(out, " :ts %" PRIu64, l->op->commit_ts);
        if (l->weak->stale_ns != HISTORY_AGE_UNKNOWN)
            fprintf(out, " :stale %" PRId64, l->weak->stale_ns);
    }
    if (session != HISTORY_NO_SESSION)
        fprintf(out, " :session %" PRIu32, session);
}

/* ---- what surrounds an operation ---- */

/* Every key of a group that a read was of, with what it held. */
static void write_parts(FILE *out, const struct history_site *site, const struct operation *o)
{
    for (uint32_t i = 0; i < o->parts; i++) {
        fputs(i == 0 ? " :keys {" : ", ", out);
        if (site != NULL && site->part != NULL)
            fprintf(out, "\"%s\" ", site->part[o->first_part + i]);
        else
            fprintf(out, "%" PRIu32 " ", o->first_part + i);
        write_number(out, o->part[i]);
    }
    if (o->parts > 0)
        fputc('}', out);
}

/* Those that were active at some time during the operation: "kill ams-c" of "kill ams-c: down for
 * 2.0 s". */
static void write_faults(FILE *out, const struct history_site *site, const struct operation *o)
{
    bool any = false;
    for (int i = 0; i < site->faults; i++) {
        const struct fault *f = &site->fault[i];
        const char *more = strstr(f->text, ": ");
        if (f->begin_us > (uint64_t)o->end_ns / 1000 ||
            (f->end_us != FAULT_NEVER && f->end_us < (uint64_t)o->start_ns / 1000))
            continue;
        fprintf(out, "%s\"%.*s\"", any ? " " : " :faults [",
                (int)(more == NULL ? strlen(f->text) : (size_t)(more - f->text)), f->text);
        any = true;
    }
    if (any)
        fputc(']', out);
}

static void write_around(FILE *out, const struct history_site *site, const struct line *l)
{
    static const struct txid none;
    char text[TXID_TEXT_BYTES];
    const struct operation *o = l->op;
    if (l->end && o->result == RESULT_OK && !o->logged_info)
        write_parts(out, site, o);
    if (memcmp(&o->txid, &none, sizeof none) != 0)
        fprintf(out, " :txid \"%s\"", txid_text(&o->txid, text));
    if (site == NULL)
        return;
    fprintf(out, " :datacenter \"%s\"", site->datacenter[o->datacenter]);
    if (l->end)
        write_faults(out, site, o);
}

static void write_line(FILE *out, const struct history *h, const struct history_site *site,
                       uint32_t index, const struct line *l)
{
    const struct operation *o = l->op;
    bool move = l->move != NULL;
    const char *type = !move ? type_text(o, l->end) : l->end ? "ok" : "invoke";
    fprintf(out, "{:index %" PRIu32 " :time %" PRId64 " :process %" PRIu32 " :type :%s :f :%s",
            index,
            move     ? l->move->at_ns
            : l->end ? o->end_ns
                     : o->start_ns,
            move ? l->move->process : o->process, type, f_text(h, l));
    fputs(" :value ", out);
    if (move)
        fprintf(out, "%" PRIu32, l->move->token);
    else
        write_value(out, h->workload, o, l->end && o->result == RESULT_OK && !o->logged_info);
    write_level(out, l);
    if (!move)
        write_around(out, site, l);
    fputs("}\n", out);
}

bool history_write_edn(const struct history *h, const struct history_site *site, FILE *out)
{
    struct line *line = lines_in_order(h);
    uint32_t written = 0;
    for (uint32_t i = 0; i < h->events; i++)
        if (line[i].op != NULL || line[i].move != NULL)
            write_line(out, h, site, written++, &line[i]);
    free(line);
    return fflush(out) == 0 && !ferror(out);
}
