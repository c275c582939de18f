/* `assent top`: waiting transactions, contended keys and slow participants. */
#include "tools/status/activity/top.h"

#include <sys/param.h>
#include <unistd.h>

#include "lib/system/clock.h"
#include "lib/system/utc.h"
#include "tools/cli/activity/query.h"
#include "tools/cli/activity/screen.h"
#include "tools/cli/subcommands.h"
#include "tools/common/output.h"
#include "tools/status/activity/bottlenecks.h"

#define LIMIT        10
#define LIMIT_MAX    100
#define WIDE_COLUMNS 100
#define STATUS_MS    500 /* The first query has already waited for silent nodes. */
#define CLEAR_SCREEN "\033[H\033[J"

enum { OPTION_LIMIT = 'n', OPTION_ONCE = 0x100 };

struct top_call {
    bool once;
    int64_t limit;
};

static const struct argp_option options[] = {
    {"limit", OPTION_LIMIT, "N", 0, "Show N rows of each list (default: 10; at most 100)", 0},
    {"once", OPTION_ONCE, NULL, 0, "Print one report, even on a terminal", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct top_call *own = call->own;
    own->once |= key == OPTION_ONCE;
    return key == OPTION_LIMIT ? command_number("--limit", arg, 1, LIMIT_MAX, &own->limit) : 0;
}

static void print_waiting(struct screen *s, const json_t *row)
{
    const int indent = s->columns < WIDE_COLUMNS ? 2 : 10;
    const char *label = field_text(row, "label", "");
    screen_line(s, indent, "%8s  %s  %s%s%s", field_duration(row, "age_us").text,
                field_text(row, "txid", "-"), field_text(row, "client", "-"),
                *label == '\0' ? "" : ": ", label);
    screen_line(s, indent, "%*swaits for %s", indent, "", field_text(row, "waits_for", ""));
}

static void print_key(struct screen *s, const json_t *row)
{
    const json_t *blocker = json_object_get(row, "blocker");
    const bool wide = s->columns >= WIDE_COLUMNS;
    screen_line(s, wide ? 27 : 2, "%8lld %7lld %8s  %s at %s%s%s", field_number(row, "conflicts"),
                field_number(row, "aborts"), field_duration(row, "wait_us").text,
                field_text(blocker, "subject", ""), field_text(row, "node", ""),
                wide ? ", last blocked by " : "", wide ? field_text(blocker, "holder", "") : "");
}

static void print_participant(struct screen *s, const json_t *row)
{
    screen_line(s, 2, "%8s %7s %8lld  %s", field_duration(row, "mean_us").text,
                field_duration(row, "max_us").text, field_number(row, "votes"),
                field_text(row, "node", ""));
}

static void print_silent(struct screen *s, const json_t *row)
{
    screen_line(s, 2, "%s: %s", field_text(row, "node", ""), field_text(row, "why", ""));
}

static void print_bottleneck(struct screen *s, const json_t *row)
{
    screen_line(s, 2, "%s", field_text(row, "text", ""));
}

static const struct section {
    const char *name, *title;
    const char *head; /* If it is NULL, an empty section is left out. */
    int rows_after;   /* A full screen keeps this many rows for the sections below. */
    void (*print)(struct screen *s, const json_t *row);
} sections[] = {
    {"silent", "Nodes without an answer", NULL, 18, print_silent},
    {"overloaded", "Overloaded", NULL, 15, print_bottleneck},
    {"waiting", "Waiting now", "     AGE  TRANSACTION", 11, print_waiting},
    {"keys", "Contended keys, last minute", " BLOCKED ABORTED   WAITED  KEY", 6, print_key},
    {"participants", "Slowest participants, last minute", "    MEAN     MAX    VOTES  NODE", 0,
     print_participant},
};

static void print_section(struct screen *s, const struct section *section, const json_t *rows)
{
    const size_t n = json_array_size(rows);
    if (n == 0 && section->head == NULL)
        return;
    screen_line(s, 0, "%s", "");
    screen_line(s, 0, "%s%s", section->title, n == 0 ? ": none" : "");
    if (n > 0 && section->head != NULL)
        screen_line(s, 0, "%s", section->head);
    for (size_t i = 0; i < n; i++) {
        if (i > 0 && s->rows <= section->rows_after + 1) {
            screen_line(s, 0, "(%zu more: use --once)", n - i);
            break;
        }
        section->print(s, json_array_get(rows, i));
    }
}

static void show(const struct command_call *call, assent *db, struct records *records, bool live)
{
    const struct top_call *own = call->own;
    char time[UTC_TEXT];
    json_t *json = top_json(records, own->limit == 0 ? LIMIT : (size_t)own->limit);
    struct cluster_state *state = cluster_state_ask(db, STATUS_MS);
    json_object_set_new(json, "overloaded", bottlenecks_json(state));
    cluster_state_free(state);
    if (call->output == OUTPUT_JSON) {
        command_json_print(json);
        return;
    }
    struct screen s = screen_open(live);
    fputs(live ? CLEAR_SCREEN : "", stdout);
    screen_line(&s, 0, "%.19sZ%s", utc_text(clock_wall_ms(), time),
                live ? "  (Ctrl-C to quit)" : "");
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++)
        print_section(&s, &sections[i], json_object_get(json, sections[i].name));
    json_decref(json);
}

static int run(struct command_call *call)
{
    const struct top_call *own = call->own;
    const char *terminal = getenv("TERM");
    const bool live = !own->once && call->output != OUTPUT_JSON && isatty(STDOUT_FILENO) &&
                      terminal != NULL && strcmp(terminal, "dumb") != 0;
    struct records records = {0};
    assent *db;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    command_learn_map(db);
    for (;; sleep(1)) {
        query_nodes(call, db, (struct activity_query){.topic = ACTIVITY_TOP}, &records);
        rc = live ? 0 : query_check_answered(call, &records);
        if (rc == 0)
            show(call, db, &records, live);
        if (!live || !command_output_flush())
            break;
    }
    records_free(&records);
    assent_close(db);
    return rc;
}

const struct command command_top = {
    .name = "top",
    .words = "",
    .summary = "Show waiting transactions, contended keys and slow participants",
    .detail = "On a terminal, the report is refreshed every second until you press Ctrl-C. It "
              "lists transactions once they are 50 ms old. A client without admin rights sees only "
              "the keys that it may read.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct top_call),
    .run = run,
};
