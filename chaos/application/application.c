#include "chaos/application/application.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "chaos/application/bystanders.h"
#include "chaos/application/monitor.h"
#include "chaos/cluster/descendants.h"
#include "chaos/cluster/interrupt.h"
#include "lib/base/text.h"
#include "lib/system/file.h"
#include "tools/status/cluster_state.h"

#define COMMAND_US      UINT64_C(1800000000)
#define FIRST_COMMIT_US UINT64_C(90000000)
#define STOP_US         UINT64_C(15000000)
#define AGAIN_US        150000
#define LOOK_MS         3000
#define QUOTED_BYTES    600

struct application {
    struct site *site;
    struct deployment *deployment;
    const struct scenario *scenario;
    struct monitor *monitor;
    struct bystanders *bystanders;
    struct program run[SCENARIO_DATACENTERS_MAX];
};

#define EACH_DATACENTER(dc, a)                                                                     \
    for (int(dc) = 0; (dc) < (a)->scenario->datacenters; (dc)++)                                   \
        if (((a)->scenario->application.in >> (dc) & 1) != 0)

static struct process *instance(const struct application *a, int datacenter)
{
    return &a->site->process[MEMBER_APP(datacenter)];
}

struct application *application_new(struct site *site)
{
    struct application *a = xcalloc(1, sizeof *a);
    *a = (struct application){site, site->deployment, .scenario = site->scenario};
    return a;
}

/* ---- commands ---- */

static void set_unlinked(const struct application *a, const char *command, const char *log,
                         struct program *out)
{
    int dc = 0;
    while (dc < a->scenario->datacenters - 1 && (a->site->lost >> dc & 1) != 0)
        dc++;
    deployment_command(a->deployment, command, dc, false, log, out);
}

static void set_linked(const struct application *a, const char *command, int datacenter,
                       struct program *out)
{
    char *log = format_text("application.%s.log", a->scenario->datacenter[datacenter]);
    deployment_command(a->deployment, command, datacenter, true, log, out);
    out->output = monitor_output(a->monitor, datacenter);
    free(log);
}

/* Runs a command to its end. Returns false unless it has exited with at most that status. */
static bool run_command(const char *key, const struct program *program, int most, int *status)
{
    struct process p = {.program = program};
    const bool has_ended = process_start(&p) && chaos_await(&p, COMMAND_US);
    process_kill(&p);
    *status = has_ended && WIFEXITED(p.status) ? WEXITSTATUS(p.status) : -1;
    if (*status >= 0 && *status <= most)
        return true;
    if (chaos_is_interrupted())
        return false;
    fprintf(stderr, "assent-chaos: the application's command `%s` %s%s:\n", key,
            has_ended ? "exited with " : "did not end within half an hour",
            has_ended ? process_end_text(&p) : "");
    process_show_log(program->log);
    return false;
}

/* ---- the start ---- */

static char *read_ids(const struct application *a, int database, const char *suffix)
{
    struct server *server = &a->deployment->server[database];
    char *select = monitor_ids_query(server->config), *query = format_text("%s%s", select, suffix);
    char *rows = sql_session_run(&server->admin, query, SERVER_QUERY_MS);
    if (rows == NULL) /* A fault may have ended the session. */
        rows = sql_session_run(&server->admin, query, 10 * SERVER_QUERY_MS);
    if (rows == NULL)
        fprintf(stderr, "assent-chaos: cannot read the ids in %s of %s: %s\n", server->config->ids,
                server->config->name, sql_session_error(&server->admin));
    free(select);
    free(query);
    return rows;
}

static bool set_up(const struct application *a)
{
    const struct scenario *s = a->scenario;
    struct program setup;
    int status;
    set_unlinked(a, s->application.setup, "setup.log", &setup);
    bool good = s->application.setup[0] == '\0' || run_command("setup", &setup, 0, &status);
    program_free(&setup);
    for (int i = 0; i < s->servers && good; i++) {
        const char *rows = s->server[i].ids[0] == '\0' ? "" : read_ids(a, i, " LIMIT 1");
        if (rows != NULL && rows[0] != '\0')
            fprintf(stderr,
                    "assent-chaos: %s of %s already has rows, which no attempt would explain; "
                    "delete them in the command `setup`\n",
                    s->server[i].ids, s->server[i].name);
        good = rows != NULL && rows[0] == '\0';
    }
    return good;
}

static bool commit_separately(struct application *a)
{
    bool good = true;
    int status;
    monitor_set_separate(a->monitor, true);
    EACH_DATACENTER (dc, a) {
        struct program separately;
        set_linked(a, a->scenario->application.separately, dc, &separately);
        good = good && run_command("separately", &separately, 0, &status);
        program_free(&separately);
    }
    monitor_set_separate(a->monitor, false);
    return good;
}

static bool await_commit(struct application *a, int datacenter)
{
    const uint32_t mask = UINT32_C(1) << datacenter;
    const uint64_t end_us = chaos_now_us() + FIRST_COMMIT_US;
    while (monitor_count(a->monitor, mask, ATTEMPT_COMMITTED) == 0) {
        if (!application_is_sound(a, true) || chaos_is_interrupted())
            return false;
        if (chaos_now_us() > end_us) {
            fprintf(stderr,
                    "assent-chaos: the application in %s has printed no line \"attempt ID "
                    "committed\" in 90 s, and %llu for failed attempts; if it prints none, remove "
                    "`ids` from the databases\n",
                    a->scenario->datacenter[datacenter],
                    (unsigned long long)monitor_count(a->monitor, mask, ATTEMPT_FAILED));
            process_show_log(a->run[datacenter].log);
            return false;
        }
        chaos_sleep_us(AGAIN_US);
    }
    return true;
}

bool application_start(struct application *a)
{
    const struct scenario *s = a->scenario;
    if (!set_up(a))
        return false;
    a->bystanders = bystanders_start(s, a->deployment->server);
    a->monitor = monitor_start(s, a->deployment->server, a->deployment->dir);
    bool good =
        a->monitor != NULL && (s->application.separately[0] == '\0' || commit_separately(a));
    EACH_DATACENTER (dc, a) {
        if (!good)
            break;
        set_linked(a, s->application.run, dc, &a->run[dc]);
        instance(a, dc)->program = &a->run[dc];
        good = process_start(instance(a, dc));
    }
    EACH_DATACENTER (dc, a)
        good = good && (!scenario_has_ids(s) || await_commit(a, dc));
    return good;
}

/* ---- the load ---- */

bool application_is_sound(struct application *a, bool owns_processes)
{
    EACH_DATACENTER (dc, a)
        if (owns_processes && site_has(a->site, MEMBER_APP(dc)) && !process_alive(instance(a, dc)))
            a->site->exited_app = MEMBER_APP(dc);
    const int exited = a->site->exited_app;
    const char *error = monitor_error(a->monitor);
    if (error != NULL) {
        fprintf(stderr, "assent-chaos: %s\n", error);
    } else if (exited != 0) {
        const struct process *p = &a->site->process[exited];
        chaos_sleep_us(AGAIN_US); /* The monitor copies its last lines into the log. */
        fprintf(stderr,
                "assent-chaos: %s exited with %s, but the command `run` must continue until it is "
                "stopped, also after errors:\n",
                p->name, process_end_text(p));
        process_show_log(p->program->log);
    }
    return error == NULL && exited == 0;
}

uint64_t application_count(struct application *a, enum attempt_answer answer)
{
    return monitor_count(a->monitor, UINT32_MAX, answer);
}

bool application_is_local(struct application *a, int datacenter, struct bytes transaction)
{
    return monitor_is_local(a->monitor, datacenter, transaction);
}

/* ---- the end ---- */

static size_t count_rows(const char *rows)
{
    size_t n = 0;
    for (; *rows != '\0'; rows++)
        n += *rows == '\n';
    return n;
}

/* Returns the verdict on this moment, and describes it. */
static enum verdict look_at_server(struct server *server, char *text, size_t size)
{
    const char *rows =
        sql_session_run(&server->admin, server_prepared_query(server), SERVER_QUERY_MS);
    const size_t prepared = rows == NULL ? 0 : count_rows(rows);
    if (rows != NULL)
        rows = sql_session_run(&server->admin, server_locks_query(server), SERVER_QUERY_MS);
    if (rows == NULL) {
        snprintf(text, size, "cannot look at %s: %s", server->config->name,
                 sql_session_error(&server->admin));
        return VERDICT_UNJUDGED;
    }
    snprintf(text, size, "%s still has %zu prepared transactions, and %zu that hold locks",
             server->config->name, prepared, count_rows(rows));
    return prepared + count_rows(rows) == 0 ? VERDICT_HELD : VERDICT_FAILED;
}

static void judge_locks(const struct application *a, struct judgement *j)
{
    const uint64_t begin_us = chaos_now_us(), bound_us = (uint64_t)a->scenario->settle_ms * 1000;
    do {
        chaos_sleep_us(AGAIN_US);
        j->verdict = VERDICT_HELD;
        for (int i = 0; i < a->scenario->servers && j->verdict == VERDICT_HELD; i++)
            if (server_has_own_locks(&a->deployment->server[i]))
                j->verdict = look_at_server(&a->deployment->server[i], j->text, sizeof j->text);
    } while (j->verdict != VERDICT_HELD && chaos_now_us() < begin_us + bound_us &&
             !chaos_is_interrupted());
    if (j->verdict == VERDICT_HELD)
        snprintf(j->text, sizeof j->text,
                 "nothing was prepared or locked %.1f s after the application had stopped",
                 (double)(chaos_now_us() - begin_us) / 1e6);
}

static void judge_divergence(assent *observer, struct judgement *j)
{
    struct cluster_state *state = cluster_state_ask(observer, LOOK_MS);
    EACH_NODE (n, state) {
        if (n->database_diverged == 0)
            continue;
        j->verdict = VERDICT_FAILED;
        snprintf(j->text, sizeof j->text,
                 "%s reports %llu transactions that its database has finished against the decision",
                 n->name, (unsigned long long)n->database_diverged);
    }
    cluster_state_free(state);
}

bool application_stop(struct application *a, assent *observer, const struct fault *fault,
                      int faults, struct block_history *history, struct judgements *out)
{
    const uint64_t end_us = chaos_now_us();
    if (!application_is_sound(a, true))
        return false;
    EACH_DATACENTER (dc, a)
        process_signal(instance(a, dc), SIGTERM);
    EACH_DATACENTER (dc, a) {
        struct process *p = instance(a, dc);
        /* The shell may end before the programs that it has started. */
        while (p->session != 0 && descendants_run(p->session) && !chaos_is_interrupted() &&
               chaos_now_us() < end_us + STOP_US)
            chaos_sleep_us(AGAIN_US);
        process_kill(p);
    }
    struct judgement *j = judgements_add(out, "unlocked", "no database stays locked or diverges");
    judge_locks(a, j);
    judge_divergence(observer, j);
    monitor_stop(a->monitor, history);
    bystanders_judge(a->bystanders, fault, faults, out);
    history->end_us = end_us;
    return application_is_sound(a, false) && !chaos_is_interrupted();
}

/* Puts the end of the check's output after the judgement's text. */
static void quote_output(const char *log, struct judgement *j)
{
    struct writer all = {0}, clean = {0};
    char why[512];
    if (file_read(log, SIZE_MAX / 2, "the log", &all, why, sizeof why)) {
        const size_t skipped = all.len > QUOTED_BYTES ? all.len - QUOTED_BYTES : 0;
        text_clean(bytes_of(all.data + skipped, all.len - skipped), QUOTED_BYTES, true, &clean);
    }
    while (clean.len > 0 && clean.data[clean.len - 1] == '\n')
        clean.len--;
    if (clean.len > 0)
        snprintf(j->text + strlen(j->text), sizeof j->text - strlen(j->text), ": %.*s",
                 (int)clean.len, (char *)clean.data);
    writer_free(&all);
    writer_free(&clean);
}

/* Returns whether an instance has sent anything to a gateway or a server. */
static bool has_used_links(const struct application *a)
{
    const struct site *site = a->site;
    struct link_state link;
    EACH_DATACENTER (dc, a)
        for (int to = MEMBER_GATEWAY(0); to < MEMBERS_MAX; to++)
            if (member_exists(a->scenario, to) &&
                wan_link_state(site->wan, site_end(site, MEMBER_APP(dc)), site_end(site, to),
                               &link) &&
                link.up.bytes > 0)
                return true;
    return false;
}

static bool check_invariant(struct application *a, struct judgements *out)
{
    struct program check;
    int status;
    set_unlinked(a, a->scenario->application.check, "check.log", &check);
    const bool good = run_command("check", &check, 1, &status);
    if (good) {
        struct judgement *j = judgements_add(out, "invariant", "the application's invariant holds");
        j->verdict = status == 0 ? VERDICT_HELD : VERDICT_FAILED;
        snprintf(j->text, sizeof j->text, "the command `check` exited with status %d", status);
        quote_output(check.log, j);
        const bool has_failed = application_count(a, ATTEMPT_FAILED) > 0;
        if (status == 0 && application_count(a, ATTEMPT_COMMITTED) == 0 &&
            (has_failed || !has_used_links(a))) {
            j->verdict = VERDICT_UNJUDGED;
            snprintf(j->text, sizeof j->text, "the command `run` has %s",
                     has_failed ? "reported failures, but no success; see attempts.log"
                                : "sent nothing to a database or a gateway; make it use the "
                                  "addresses in its environment");
        }
    }
    program_free(&check);
    return good;
}

bool application_check(struct application *a, struct block_history *history, struct judgements *out)
{
    const struct scenario *s = a->scenario;
    for (int i = 0; i < s->servers; i++) {
        struct stored_ids *stored = &history->stored[i];
        if (s->server[i].ids[0] == '\0')
            continue;
        char *rows = read_ids(a, i, "");
        if (rows == NULL)
            return false;
        stored->id = xcalloc(count_rows(rows) + 1, sizeof *stored->id);
        for (char *row; (row = sql_next_row(&rows)) != NULL;) {
            attempt_id_normalize(row);
            stored->id[stored->n++] = xstrdup(row);
        }
    }
    if (s->application.check[0] == '\0')
        judgements_skip(out, "invariant", "the application has no command `check`");
    return s->application.check[0] == '\0' || check_invariant(a, out);
}

void application_free(struct application *a)
{
    if (a == NULL)
        return;
    EACH_DATACENTER (dc, a) {
        process_kill(instance(a, dc));
        instance(a, dc)->program = NULL;
        program_free(&a->run[dc]);
    }
    monitor_free(a->monitor);
    bystanders_free(a->bystanders);
    free(a);
}
