/* The pool's policy, without a server. Each rule returns the line of its first failed expectation,
 * or 0, so that the same rules can be run against the mutants. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mutant.h"
#include "participant/database/policy.h"

#define STATEMENTS 20u
#define ALL        (STATEMENTS + SQL_CONNECTIONS_SPARE)
#define SECOND_US  UINT64_C(1000000)
#define JOBS_MAX   256

#define EXPECT(condition)                                                                          \
    if (!(condition))                                                                              \
    return __LINE__

enum mutant mutant_active;

static struct policy *p;
static struct assignment last, assigned[ALL];
static struct job *owned[JOBS_MAX];
static uint32_t jobs;

static struct job *own(struct job *job)
{
    assert_true(jobs < JOBS_MAX);
    return owned[jobs++] = job;
}

static struct job *make(enum job_kind kind)
{
    struct job *job = own(job_new(kind, (struct sql_name){""}));
    if (kind == JOB_SCAN)
        job_scan(job)->mark = xcalloc(1, sizeof(struct mark_work));
    return job;
}

static struct job *submit(enum job_kind kind)
{
    struct job *job = make(kind);
    policy_submit(p, job);
    return job;
}

static void submit_many(enum job_kind kind, uint32_t n)
{
    while (n-- > 0)
        submit(kind);
}

static struct job *submit_branch(enum job_kind kind)
{
    struct job *job = make(kind);
    job->branch = true;
    policy_submit(p, job);
    return job;
}

static struct job *begin_opening(uint32_t index)
{
    return own(policy_opening(p, index, (struct sql_name){""}));
}

static void open_range(uint32_t from, uint32_t end)
{
    for (uint32_t i = from; i < end; i++) {
        policy_opened(p, i, begin_opening(i), NULL, i + 1);
        policy_release(p, i);
    }
}

static void refuse(uint32_t index)
{
    struct job *opening = begin_opening(index);
    job_fail(opening, ASSENT_UNREACHABLE, "too many connections");
    policy_closed(p, index, false);
    policy_opening_failed(p, opening);
}

/* Begins to open all connections that the policy wants, and returns their number. */
static uint32_t open_wanted(void)
{
    uint32_t n = 0;
    for (uint32_t index; policy_wants_connection(p, &index); n++)
        begin_opening(index);
    return n;
}

/* Returns the number of connections that have become busy. */
static uint32_t assign(void)
{
    uint32_t n = 0;
    for (struct assignment next; policy_assign(p, &next); n++)
        last = assigned[next.index] = next;
    return n;
}

/* Ends the jobs of a connection, and returns whether it stays open. */
static bool end(uint32_t index)
{
    const struct assignment *a = &assigned[index];
    if (a->finish != NULL)
        policy_job_ended(p, index, a->finish);
    if (a->job != NULL)
        policy_job_ended(p, index, a->job);
    for (uint32_t i = 0; i < a->batch.n; i++)
        policy_job_ended(p, index, a->batch.job[i]);
    return policy_release(p, index);
}

static struct connection_room room_of(uint32_t limit, uint32_t taken)
{
    return (struct connection_room){ROOM_SERVER_LIMIT, .limit = limit, .taken = taken};
}

/* Returns a scan that has found these numbers, on a server that so many participants share. */
static const struct scan_job *count(uint32_t limit, uint32_t taken, uint32_t sharers)
{
    struct job *scan = make(JOB_SCAN);
    job_scan(scan)->room = (struct server_room){.wanted = true, .connections.sharers = sharers};
    policy_submit(p, scan);
    policy_cancel(p, scan);
    job_rewind(scan);
    job_scan(scan)->room =
        (struct server_room){.wanted = true, .connections = room_of(limit, taken)};
    policy_scanned(p, scan, NULL);
    return job_scan(scan);
}

/* Returns how many statements the pool then offers. */
static uint32_t limit_with(uint32_t limit, uint32_t taken)
{
    return count(limit, taken, 1)->room.statements;
}

static int the_first_connection_opens_alone(void)
{
    EXPECT(open_wanted() == 0);
    submit_many(JOB_RUN, 5);
    EXPECT(open_wanted() == 1 && policy_connected(p, 0));
    policy_opened(p, 0, make(JOB_SCAN), NULL, 1);
    EXPECT(policy_release(p, 0) && assign() == 1);
    EXPECT(open_wanted() == 4 && !policy_connected(p, 1));
    return 0;
}

static int scans_go_first_and_statements_follow_a_decision(void)
{
    const struct job *run = submit(JOB_RUN), *branch = submit_branch(JOB_ROLLBACK);
    const struct job *commit = submit(JOB_COMMIT), *lookup = submit(JOB_LOOKUP);
    const struct job *scan = submit(JOB_SCAN);
    open_range(0, 1);
    EXPECT(assign() == 1 && last.job == scan && last.finish == NULL && end(0));
    EXPECT(assign() == 1 && last.batch.job[0] == lookup && end(0));
    EXPECT(assign() == 1 && last.finish == branch && last.job == NULL && end(0));
    EXPECT(assign() == 1 && last.finish == commit && last.job == run);
    return 0;
}

static int statements_leave_connections_for_decisions(void)
{
    open_range(0, ALL);
    submit_many(JOB_RUN, 2 * ALL);
    EXPECT(assign() == STATEMENTS && end(last.index) && assign() == 1);
    submit(JOB_COMMIT);
    EXPECT(assign() == 1 && last.finish != NULL && last.job == NULL);
    return 0;
}

static int decisions_and_statements_use_different_connections_to_mysql(void)
{
    policy_scanned(p, make(JOB_SCAN), &(struct facts){.needs_rest = true});
    open_range(0, 3);
    submit_many(JOB_RUN, 3);
    EXPECT(assign() == 2 && policy_state(p, 0) == STATE_IDLE && end(1) && end(2));
    submit_many(JOB_COMMIT, 2);
    EXPECT(assign() == 2 && assigned[0].finish != NULL && assigned[0].job == NULL);
    EXPECT(last.index == 2 && last.finish == NULL && open_wanted() == 1);
    policy_begin_turn(p, SECOND_US);
    EXPECT(assign() == 1 && last.index == 1 && last.finish != NULL);
    EXPECT(end(2) && end(0));
    submit(JOB_RUN);
    EXPECT(assign() == 1 && last.index == 2);
    return 0;
}

static int a_single_connection_to_mysql_rests_before_a_decision(void)
{
    policy_scanned(p, make(JOB_SCAN), &(struct facts){.needs_rest = true});
    open_range(0, 1);
    submit_many(JOB_RUN, 2);
    EXPECT(assign() == 1 && end(0));
    const struct job *commit = submit(JOB_COMMIT);
    policy_begin_turn(p, SECOND_US - 1);
    EXPECT(assign() == 0);
    policy_begin_turn(p, SECOND_US);
    EXPECT(assign() == 1 && last.finish == commit && last.job == NULL);
    EXPECT(end(0) && assign() == 1 && last.job != NULL);
    return 0;
}

static int at_most_sixteen_groups_run(void)
{
    open_range(0, ALL);
    for (uint32_t i = 0; i < ALL; i++) {
        struct job *job = submit(JOB_RUN);
        job_run(job)->group = true;
    }
    EXPECT(assign() == 16 && end(last.index) && assign() == 1);
    return 0;
}

static int lookups_wait_for_a_running_batch_unless_it_is_slow(void)
{
    open_range(0, 3);
    submit_many(JOB_LOOKUP, LOOKUP_BATCH_MAX + 2);
    EXPECT(assign() == 1 && last.batch.n == LOOKUP_BATCH_MAX && open_wanted() == 0);
    policy_begin_turn(p, 20000);
    EXPECT(assign() == 1 && last.batch.n == 2);
    return 0;
}

static int a_newer_connection_records_a_branch_again(void)
{
    open_range(0, 1);
    submit_branch(JOB_COMMIT);
    submit_branch(JOB_COMMIT);
    EXPECT(assign() == 1 && last.batch.n == 2);
    for (int i = 0; i < 2; i++) {
        job_finish(last.batch.job[i])->records = false;
        last.batch.job[i]->again = true;
    }
    EXPECT(end(0) && assign() == 1 && last.finish != NULL && !job_records(last.finish));
    open_range(1, 2);
    EXPECT(assign() == 1 && last.finish != NULL && job_records(last.finish));
    return 0;
}

static int cleanups_spare_three_connections_while_the_pool_can_grow(void)
{
    open_range(0, 5);
    for (int i = 0; i < 18; i++) {
        struct job *job = make(JOB_ROLLBACK);
        job_finish(job)->cleans_up = true;
        policy_submit(p, job);
    }
    EXPECT(assign() == 2 && open_wanted() == 2);
    policy_closed(p, 5, false);
    policy_closed(p, 6, false);
    refuse(5);
    EXPECT(assign() == 3);
    return 0;
}

static int a_refusal_stops_growth_for_five_seconds(void)
{
    open_range(0, 2);
    submit_many(JOB_RUN, 5);
    refuse(2);
    EXPECT(assign() == 2 && open_wanted() == 0 && limit_with(1000, 2) == 2);
    policy_begin_turn(p, 5 * SECOND_US);
    EXPECT(limit_with(1000, 2) == 4 && open_wanted() == 3);
    return 0;
}

static int waiting_jobs_fail_if_no_connection_is_left(void)
{
    const struct job *run = submit(JOB_RUN), *scan = submit(JOB_SCAN);
    refuse(0);
    EXPECT(run->status == ASSENT_UNREACHABLE && scan->status == ASSENT_UNREACHABLE);
    submit_many(JOB_RUN, 3);
    open_range(0, 1);
    EXPECT(assign() == 1 && open_wanted() == 2);
    return 0;
}

static int the_pool_shrinks_when_the_server_fills(void)
{
    open_range(0, 12);
    EXPECT(limit_with(80, 62) == 16 - SQL_CONNECTIONS_SPARE);
    EXPECT(limit_with(80, 80) == 3);
    submit_many(JOB_COMMIT, 20);
    EXPECT(assign() == 12 && open_wanted() == 0 && !end(0));
    return 0;
}

static int participants_that_grow_together_leave_the_reserve(void)
{
    open_range(0, 1);
    EXPECT(!count(97, 26, 26)->lacks_connections);
    submit_many(JOB_COMMIT, 100);
    EXPECT(assign() == 1 && open_wanted() == 2);
    return 0;
}

static int an_old_count_allows_one_connection_which_counts_again(void)
{
    open_range(0, 1);
    count(100, 2, 2);
    policy_begin_turn(p, 60 * SECOND_US);
    submit_many(JOB_COMMIT, 100);
    EXPECT(assign() == 1 && open_wanted() == 1);
    struct job *opening = make(JOB_SCAN);
    job_scan(opening)->room.connections = room_of(100, 89);
    policy_opened(p, 1, opening, NULL, 1);
    EXPECT(!policy_release(p, 1));
    policy_closed(p, 1, false);
    EXPECT(open_wanted() == 0);
    return 0;
}

static int a_decision_gets_a_connection_on_a_full_server(void)
{
    open_range(0, 1);
    const struct scan_job *scan = count(97, 90, 30);
    EXPECT(scan->lacks_connections &&
           strstr(scan->connection_advice, "max_connections to at least 174") != NULL);
    submit_many(JOB_RUN, 5);
    EXPECT(assign() == 1 && open_wanted() == 0);
    submit(JOB_COMMIT);
    EXPECT(open_wanted() == 1);
    policy_opened(p, 1, make(JOB_SCAN), NULL, 1);
    EXPECT(policy_release(p, 1) && assign() == 1 && last.finish != NULL && last.job == NULL);
    EXPECT(end(1) && !end(0));
    return 0;
}

static int only_scans_reach_a_restored_server(void)
{
    struct job *scan = make(JOB_SCAN), *commit = submit(JOB_COMMIT);
    job_scan(scan)->mark->known = 7;
    policy_submit(p, scan);
    struct job *opening = begin_opening(0);
    EXPECT(job_scan(opening)->mark->known == 7);
    job_scan(opening)->mark->behind = true;
    policy_opened(p, 0, opening, NULL, 1);
    EXPECT(policy_release(p, 0) && assign() == 1 && commit->status == ASSENT_UNREACHABLE);
    policy_scanned(p, scan, NULL);
    submit(JOB_COMMIT);
    EXPECT(end(0) && assign() == 1);
    return 0;
}

static int scans_keep_four_connections_of_a_candidate_warm(void)
{
    uint32_t used = 0;
    open_range(0, 5);
    for (int i = 0; i < 8; i++) {
        struct job *scan = make(JOB_SCAN);
        job_scan(scan)->warm = 4;
        policy_scanned(p, scan, NULL);
        policy_submit(p, scan);
        EXPECT(assign() == 1 && end(last.index));
        used |= 1U << last.index;
    }
    for (uint32_t i = 0; i < 4; i++)
        policy_closed(p, i, false);
    EXPECT(__builtin_popcount(used) == 4 && open_wanted() == 3);
    return 0;
}

static int warm_connections_outlast_a_lull_but_not_a_rest(void)
{
    struct job *scan = make(JOB_SCAN);
    open_range(0, 4);
    job_scan(scan)->warm = 10;
    policy_scanned(p, scan, NULL);
    job_scan(scan)->warm = 4;
    policy_scanned(p, scan, NULL);
    EXPECT(open_wanted() == 5);
    for (uint32_t i = 1; i < 9; i++)
        policy_closed(p, i, false);
    job_scan(scan)->warm = 0;
    policy_scanned(p, scan, NULL);
    EXPECT(open_wanted() == 0);
    return 0;
}

static int a_scan_inspects_every_ten_seconds_and_all_report_the_notices(void)
{
    open_range(0, 1);
    for (uint64_t i = 0; i <= 35; i++) {
        struct job *scan = submit(JOB_SCAN);
        job_scan(scan)->light = i > 20;
        policy_begin_turn(p, i * SECOND_US);
        EXPECT(assign() == 1 && last.inspects == (i % 10 == 0 && i <= 20));
        if (last.inspects)
            job_notice(scan, "a risk");
        policy_scanned(p, scan, last.inspects ? &(struct facts){0} : NULL);
        EXPECT(job_scan(scan)->notices.len > 0 && end(0));
    }
    policy_moved(p);
    submit(JOB_SCAN);
    EXPECT(assign() == 1 && last.inspects);
    return 0;
}

static int an_urgent_scan_inspects_only_a_server_that_lacks_something(void)
{
    open_range(0, 1);
    for (int i = 0; i <= 21; i++) {
        struct job *scan = submit(JOB_SCAN);
        job_scan(scan)->urgent = true;
        policy_begin_turn(p, (uint64_t)i * SECOND_US);
        EXPECT(assign() == 1 && last.inspects == (i <= 1));
        if (i == 0)
            job_problem(scan, "a missing privilege");
        policy_scanned(p, scan, last.inspects ? &(struct facts){0} : NULL);
        EXPECT(end(0));
    }
    return 0;
}

static int an_abandoned_scan_changes_nothing(void)
{
    struct job *scan = make(JOB_SCAN);
    job_scan(scan)->abandoned = job_scan(scan)->mark->behind = true;
    open_range(0, 1);
    policy_scanned(p, scan, NULL);
    submit(JOB_COMMIT);
    EXPECT(assign() == 1 && last.finish != NULL);
    return 0;
}

static int a_rollback_uses_only_a_connection_from_the_time_of_its_lease(void)
{
    open_range(0, 3);
    struct job *leased = submit(JOB_ROLLBACK), *unleased = submit(JOB_ROLLBACK);
    job_finish(leased)->opened_before_us = job_finish(unleased)->opened_before_us = 2;
    EXPECT(assign() == 1 && last.index == 0 && last.finish == leased);
    EXPECT(leased->status == ASSENT_OK && unleased->status == ASSENT_UNREACHABLE);
    return 0;
}

static int an_inspection_restricts_statements(void)
{
    struct facts facts = {.refuses_groups = true, .without_journal = true};
    struct job *group = submit(JOB_RUN), *unsafe = submit(JOB_RUN), *plain = submit(JOB_RUN);
    job_run(group)->group = true;
    job_run(unsafe)->statement = xcalloc(1, sizeof(struct sql_statement));
    job_run(unsafe)->statement->text = bytes_of_text("DELETE FROM archive");
    job_run(unsafe)->statements = 1;
    plain->proof = proof_by_row("a");
    writer_bytes(&facts.unsafe, bytes_of_text("archive"));
    policy_scanned(p, make(JOB_SCAN), &facts);
    open_range(0, 3);
    EXPECT(assign() == 1 && plain->proof.kind == PROOF_NONE && !plain->journaled);
    EXPECT(group->cause.kind == ABORT_UNCOMBINABLE && unsafe->status == ASSENT_SQL_FAILED);
    return 0;
}

static int chores_reopen_close_and_cut_connections(void)
{
    open_range(0, 2);
    begin_opening(2);
    policy_closed(p, 0, true);
    EXPECT(policy_chore(p, 0) == CHORE_OPEN && policy_chore(p, 1) == CHORE_NONE);
    policy_begin_turn(p, 10 * SECOND_US);
    EXPECT(policy_chore(p, 1) == CHORE_CLOSE && policy_chore(p, 2) == CHORE_NONE);
    policy_begin_turn(p, 20 * SECOND_US);
    EXPECT(policy_chore(p, 2) == CHORE_CUT && policy_chore(p, 3) == CHORE_NONE);
    return 0;
}

static int only_a_waiting_job_is_cancelled(void)
{
    struct job *running = submit(JOB_RUN), *waiting = submit(JOB_RUN);
    open_range(0, 1);
    EXPECT(assign() == 1);
    policy_cancel(p, running);
    policy_cancel(p, waiting);
    EXPECT(running->status == ASSENT_OK && waiting->status == ASSENT_TIMED_OUT);
    EXPECT(policy_deliver(p) == 0 && policy_done(p) == waiting && policy_done(p) == NULL);
    return 0;
}

static int a_busy_pool_gathers_jobs_for_at_most_eight_turns(void)
{
    open_range(0, ALL);
    submit_many(JOB_COMMIT, ALL);
    EXPECT(assign() == ALL && policy_deliver(p) == 50);
    for (uint32_t turn = 1; turn <= 9; turn++) {
        policy_begin_turn(p, SECOND_US);
        EXPECT(end(turn) && policy_deliver(p) == 1000);
        EXPECT(policy_load(p).done == (turn < 8 ? 0 : 8));
    }
    policy_begin_turn(p, SECOND_US);
    EXPECT(policy_deliver(p) > 0 && policy_load(p).done == 9);
    return 0;
}

static struct rule {
    const char *name;
    int (*check)(void);
} rules[] = {
#define RULE(check) {#check, check}
    RULE(the_first_connection_opens_alone),
    RULE(scans_go_first_and_statements_follow_a_decision),
    RULE(statements_leave_connections_for_decisions),
    RULE(decisions_and_statements_use_different_connections_to_mysql),
    RULE(a_single_connection_to_mysql_rests_before_a_decision),
    RULE(at_most_sixteen_groups_run),
    RULE(lookups_wait_for_a_running_batch_unless_it_is_slow),
    RULE(a_newer_connection_records_a_branch_again),
    RULE(cleanups_spare_three_connections_while_the_pool_can_grow),
    RULE(a_refusal_stops_growth_for_five_seconds),
    RULE(waiting_jobs_fail_if_no_connection_is_left),
    RULE(the_pool_shrinks_when_the_server_fills),
    RULE(participants_that_grow_together_leave_the_reserve),
    RULE(an_old_count_allows_one_connection_which_counts_again),
    RULE(a_decision_gets_a_connection_on_a_full_server),
    RULE(only_scans_reach_a_restored_server),
    RULE(scans_keep_four_connections_of_a_candidate_warm),
    RULE(warm_connections_outlast_a_lull_but_not_a_rest),
    RULE(a_scan_inspects_every_ten_seconds_and_all_report_the_notices),
    RULE(an_urgent_scan_inspects_only_a_server_that_lacks_something),
    RULE(an_abandoned_scan_changes_nothing),
    RULE(a_rollback_uses_only_a_connection_from_the_time_of_its_lease),
    RULE(an_inspection_restricts_statements),
    RULE(chores_reopen_close_and_cut_connections),
    RULE(only_a_waiting_job_is_cancelled),
    RULE(a_busy_pool_gathers_jobs_for_at_most_eight_turns),
};
enum { RULES = sizeof rules / sizeof rules[0] };

static int failed_line(const struct rule *rule)
{
    p = policy_new(SQL_POSTGRESQL, STATEMENTS);
    const int line = rule->check();
    policy_free(p);
    while (jobs > 0)
        job_free(owned[--jobs]);
    return line;
}

static void rule_holds(void **state)
{
    const int line = failed_line(*state);
    if (line != 0)
        fail_msg("the expectation in line %d has failed", line);
}

static bool is_found(enum mutant mutant)
{
    bool found = false;
    mutant_active = mutant;
    for (int i = 0; i < RULES; i++)
        found |= failed_line(&rules[i]) != 0;
    mutant_active = 0;
    return found;
}

static void each_mutant_is_found(void **state)
{
    (void)state;
#define FIND(name, what) assert_true(is_found(MUTANT_##name));
    POOL_MUTANT_MAP(FIND)
}

int main(void)
{
    struct CMUnitTest tests[RULES + 1] = {[RULES] = cmocka_unit_test(each_mutant_is_found)};
    for (int i = 0; i < RULES; i++)
        tests[i] = (struct CMUnitTest){
            .name = rules[i].name, .test_func = rule_holds, .initial_state = &rules[i]};
    return cmocka_run_group_tests_name("pool_policy", tests, NULL, NULL);
}
