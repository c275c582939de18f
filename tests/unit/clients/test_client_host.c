/* libassent inside other people's programs: what they do to it, and what it must not do to them. */
#include "client_fixture.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/wait.h>

#if defined __SANITIZE_ADDRESS__ || defined __SANITIZE_THREAD__
#define SMALL_STACK (size_t)524288 /* their frames are many times as large */
#else
#define SMALL_STACK (size_t)PTHREAD_STACK_MIN
#endif

/* ---- a program that was away ---- */

struct away {
    uv_loop_t loop;
    assent *db;
    assent_status status;
    int ended;
};

static void away_commit_came(assent_txn *t, assent_status status, const assent_commit_info *info,
                             const char *why, void *arg)
{
    struct away *a = arg;
    (void)info;
    (void)why;
    a->status = status;
    a->ended++;
    assent_txn_free(t);
}

static void away_list_came(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct away *a = arg;
    (void)why;
    a->status = status;
    a->ended++;
    assent_list_free(list);
}

/* Goes round the loop until the call that was begun has reached the fakes, then leaves it alone
 * for longer than the call may take; the answer comes meanwhile. */
static assent_status be_away(struct away *a, const int *arrived, uint64_t began_us)
{
    while (counted(arrived) == 0)
        uv_run(&a->loop, UV_RUN_NOWAIT);
    assert_int_equal(a->ended, 0);
    while (clock_now_us() < began_us + 1500000)
        uv_sleep(10);
    while (a->ended == 0)
        uv_run(&a->loop, UV_RUN_ONCE);
    a->ended = 0;
    return a->status;
}

static void answers_that_came_while_the_loop_was_away_are_told(void **state)
{
    (void)state;
    struct away a = {0};
    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(uv_loop_init(&a.loop), 0);
    assent_options options = {
        .cluster_file = fakes->cluster_file, .client = "app", .timeout_ms = 1000};
    assert_status(assent_open_uv(&a.db, &a.loop, &options), ASSENT_OK);
    uint64_t began_us = clock_now_us();
    assert_status(assent_commit_uv(put_txn(a.db), 0, away_commit_came, &a), ASSENT_OK);
    assert_status(be_away(&a, &fakes->commits, began_us), ASSENT_OK);
    began_us = clock_now_us();
    assert_status(assent_get_uv(a.db, NULL, K("r/k"), away_list_came, &a), ASSENT_OK);
    assert_status(be_away(&a, &fakes->reads, began_us), ASSENT_OK);
    assent_close_uv(a.db, NULL, NULL);
    uv_run(&a.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&a.loop), 0);
}

/* ---- a program that forks ---- */

static bool says(const char *what)
{
    return strstr(assent_error(), what) != NULL;
}

/* In the child; 0, or the line of what is not so. */
static int use_inherited(assent *db, assent_txn *t, const assent_txid *id)
{
    assent_list *list;
    assent_node *nodes;
    size_t n;
    alarm(20); /* the old fault: no call ever ended */
    if (assent_commit(t, NULL) != ASSENT_INVALID || !says("fork"))
        return __LINE__;
    assent_txn_free(t);
    if (assent_get(db, K("r/k"), &list) != ASSENT_INVALID || !says("fork"))
        return __LINE__;
    if (assent_outcome(db, id, 0, NULL) != ASSENT_INVALID || !says("fork"))
        return __LINE__;
    if (assent_nodes(db, 0, &nodes, &n) != ASSENT_INVALID || !says("fork"))
        return __LINE__;
    assent_close(db);
#ifndef __SANITIZE_THREAD__ /* which allows no threads after a fork */
    assent *own = open_app();
    if (commit_one(own, 0, NULL) != ASSENT_OK)
        return __LINE__;
    assent_close(own);
#endif
    return 0;
}

static void a_forked_child_is_refused_at_once_and_opens_a_handle_of_its_own(void **state)
{
    (void)state;
    assent *db = open_app();
    connect_near(db);
    assent_txn *t = put_txn(db);
    assent_txid id;
    int status;
    assert_status(assent_txn_id(t, &id), ASSENT_OK);
    pid_t child = fork();
    if (child == 0)
        _exit(use_inherited(db, t, &id) % 256);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_status(assent_commit(t, NULL), ASSENT_OK); /* the parent's is as it was */
    assent_txn_free(t);
    assent_close(db);
}

static void answer_stale(struct fake *at, const struct peer *peer, struct msg *m)
{
    if (m->type == MSG_COMMIT)
        answer_result(at, peer, m, ASSENT_STALE_TXID);
}

/* ---- a program on a host whose clock is wrong ---- */

/* Commits until the txid is of the cluster's time, give or take half a minute, as it must be once
 * the clocks of two coordinators are known; the COMMIT. */
static struct seen_commit commit_by_the_clusters_time(assent *db)
{
    for (;;) {
        uv_mutex_lock(&fakes->mutex);
        fakes->commits = 0;
        uv_mutex_unlock(&fakes->mutex);
        assert_status(commit_one(db, 0, NULL), ASSENT_OK);
        look();
        struct seen_commit seen = fakes->commit[0];
        int64_t off_ms = (int64_t)(txid_ms(&seen.txid) - fake_wall_ms());
        if (off_ms > -30000 && off_ms < 30000)
            return seen;
        uv_sleep(2);
    }
}

static void a_wrong_clock_gets_into_neither_ids_nor_timestamps(void **state)
{
    (void)state;
    fakes_ahead_ms = -3600000;
    assent *db = open_app();
    while (hlc_to_ms(assent_now(db)) > fake_wall_ms() + 30000) {
        assent_list *list;
        assert_status(assent_get(db, K("r/k"), &list), ASSENT_OK);
        assent_list_free(list);
    }
    struct seen_commit seen = commit_by_the_clusters_time(db);
    assert_in_range(seen.priority_ms, fake_wall_ms() - 30000, fake_wall_ms() + 30000);
    assert_true(hlc_to_ms(seen.ts) < fake_wall_ms() + 30000);
    /* set right while the program runs */
    fakes_ahead_ms = 0;
    commit_by_the_clusters_time(db);
    assent_close(db);
}

static void what_assent_now_gave_is_before_all_later_commits(void **state)
{
    (void)state;
    fakes_ahead_ms = -100000;
    assent *db = open_app();
    assent_ts then = assent_now(db); /* by this host's clock: no other is known yet */
    assert_true(commit_by_the_clusters_time(db).ts >= then);
    assent_close(db);
}

static void a_refused_id_names_the_clock_that_is_wrong(void **state)
{
    (void)state;
    fakes_ahead_ms = 3600000;
    assent *db = open_app();
    commit_by_the_clusters_time(db);
    answer_with(answer_stale, ASSENT_OK);
    assert_status(commit_one(db, 0, NULL), ASSENT_STALE_TXID);
    if (strstr(assent_error(), "ms behind the coordinators'") == NULL)
        fail_msg("%s", assent_error());
    assent_close(db);
}

static assent_status build_put(assent_txn *t, void *arg)
{
    (void)arg;
    return assent_put(t, K("a/x"), K("v"));
}

/* ---- a program whose threads have little room ---- */

static void *use_everything(void *arg)
{
    assent *db = arg;
    assent_list *list;
    assent_node *nodes;
    size_t n;
    assent_txn *t = put_txn(db);
    assert_status(assent_txn_get(t, K("r/k"), &list), ASSENT_OK);
    assent_list_free(list);
    assert_status(assent_txn_scan(t, K("r/a"), K("r/z"), 5, false, &list), ASSENT_OK);
    assent_list_free(list);
    assert_status(assent_commit(t, NULL), ASSENT_OK);
    assent_txn_free(t);
    assert_status(assent_get(db, K("nowhere"), &list), ASSENT_WRONG_PLACEMENT);
    assert_status(assent_nodes(db, 0, &nodes, &n), ASSENT_OK);
    assent_nodes_free(nodes);
    assert_status(assent_run(db, build_put, NULL, 0, NULL), ASSENT_OK);
    assent *own = open_app();
    assert_status(commit_one(own, 0, NULL), ASSENT_OK);
    assent_close(own);
    return NULL;
}

static void threads_with_small_stacks_can_call(void **state)
{
    (void)state;
    assent *db = open_app();
    pthread_attr_t attr;
    pthread_t thread;
    connect_near(db);
    pthread_attr_init(&attr);
    assert_int_equal(pthread_attr_setstacksize(&attr, SMALL_STACK), 0);
    assert_int_equal(pthread_create(&thread, &attr, use_everything, db), 0);
    pthread_join(thread, NULL);
    pthread_attr_destroy(&attr);
    assent_close(db);
}

/* ---- a program at its limits ---- */

#ifndef __SANITIZE_THREAD__ /* the children start threads */
/* Runs `act` in a child that may have so much of a resource; fails if it does not end with 0. */
static void in_child_with(int resource, rlim_t limit, int (*act)(void))
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        struct rlimit most = {limit, limit};
        alarm(120);
        _exit(setrlimit((__rlimit_resource_t)resource, &most) == 0 ? act() % 256 : 255);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    if (status != 0)
        fail_msg("with a limit of %llu: %s %d", (unsigned long long)limit,
                 WIFSIGNALED(status) ? "killed by signal" : "not so: line",
                 WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
}

/* Any status will do, but for one that says more than is known. */
static int open_and_use(void)
{
    assent *db;
    assent_list *list = NULL;
    assent_options options = {
        .cluster_file = fakes->cluster_file, .client = "app", .datacenter = "a", .timeout_ms = 300};
    if (assent_open(&db, &options) != ASSENT_OK)
        return db == NULL && assent_error()[0] != '\0' ? 0 : __LINE__;
    assent_txn *t = assent_txn_new(db);
    if (t == NULL)
        return __LINE__;
    if (assent_put(t, K("a/x"), K("v")) == ASSENT_OK && assent_commit(t, NULL) != ASSENT_OK &&
        assent_error()[0] == '\0')
        return __LINE__;
    assent_txn_free(t);
    assent_get(db, K("r/k"), &list);
    assent_list_free(list);
    assent_close(db);
    return 0;
}

static void without_descriptors_there_is_a_status(void **state)
{
    (void)state;
    int used = open("/dev/null", O_RDONLY | O_CLOEXEC);
    close(used);
    for (int more = 0; more < 16; more++)
        in_child_with(RLIMIT_NOFILE, (rlim_t)(used + more), open_and_use);
}

static int open_the_cluster_file(void)
{
    assent *db;
    assent_options options = {.cluster_file = fakes->cluster_file, .client = "app"};
    return assent_open(&db, &options) == ASSENT_SYSTEM && says("raise the limit") ? 0 : __LINE__;
}

static void without_descriptors_no_file_is_blamed(void **state)
{
    (void)state;
    in_child_with(RLIMIT_NOFILE, 3, open_the_cluster_file);
}

/* As a program that makes itself a daemon does it. */
static int use_without_standard_descriptors(void)
{
    for (int fd = 0; fd <= 2; fd++)
        close(fd);
    assent *db = open_app();
    if (commit_one(db, 0, NULL) != ASSENT_OK)
        return __LINE__;
    if (write(STDOUT_FILENO, "said to nobody", 14) != 14 || commit_one(db, 0, NULL) != ASSENT_OK)
        return __LINE__;
    assent_close(db);
    return 0;
}

static void no_connection_is_where_a_program_prints(void **state)
{
    (void)state;
    in_child_with(RLIMIT_NOFILE, 256, use_without_standard_descriptors);
}

#ifndef __SANITIZE_ADDRESS__ /* which needs it all */
/* The limit is that of the first thread, and the system's default for all others. */
static void a_small_limit_for_stacks_is_not_the_handles(void **state)
{
    (void)state;
    in_child_with(RLIMIT_STACK, SMALL_STACK, open_and_use);
}

static rlim_t address_space(void)
{
    unsigned long pages = 0;
    FILE *file = fopen("/proc/self/statm", "re");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%lu", &pages), 1);
    fclose(file);
    return pages * (rlim_t)sysconf(_SC_PAGESIZE);
}

/* Large values until there is no memory left; then some is given back, and all is well again. */
static int fill_memory(void)
{
    enum { TXNS = 64 };
    static char value[1 << 20];
    assent_txn *t[TXNS] = {NULL};
    assent *db = open_as("app", 60000);
    assent_status status = ASSENT_OK;
    for (int i = 0; i < TXNS && status == ASSENT_OK; i++) {
        t[i] = assent_txn_new(db);
        for (int k = 0; t[i] != NULL && k < 3 && status == ASSENT_OK; k++)
            status = assent_put(t[i], K("a/x"), value, sizeof value);
        if (t[i] == NULL)
            status = ASSENT_NO_MEMORY;
    }
    if (status != ASSENT_NO_MEMORY || !says("memory"))
        return __LINE__;
    if (t[0] != NULL && assent_commit(t[0], NULL) != ASSENT_NO_MEMORY)
        return __LINE__;
    for (int i = 1; i < TXNS; i++)
        assent_txn_free(t[i]);
    if (assent_commit(t[0], NULL) != ASSENT_OK)
        return __LINE__;
    assent_txn_free(t[0]);
    assent_close(db);
    return 0;
}

static void without_memory_there_is_a_status(void **state)
{
    (void)state;
    rlim_t used = address_space();
    in_child_with(RLIMIT_AS, used + ((rlim_t)100 << 20), fill_memory);
    for (rlim_t more = 0; more < 40; more++)
        in_child_with(RLIMIT_AS, used + (more << 20), open_and_use);
}
#endif
#endif

/* ---- a program that executes another ---- */

/* Descriptors that stay open in what this process executes. */
static int inherited_descriptors(void)
{
    int n = 0;
    DIR *fds = opendir("/proc/self/fd");
    assert_non_null(fds);
    for (struct dirent *entry; (entry = readdir(fds)) != NULL;)
        n += entry->d_name[0] != '.' && (fcntl(atoi(entry->d_name), F_GETFD) & FD_CLOEXEC) == 0;
    closedir(fds);
    return n;
}

static void no_descriptor_is_left_to_who_is_executed(void **state)
{
    (void)state;
    int before = inherited_descriptors();
    assent *db = open_app();
    connect_near(db);
    assert_int_equal(inherited_descriptors(), before);
    assent_close(db);
}

/* ---- a program that passes what it should not ---- */

static void bad_arguments_are_refused(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_txn *t = assent_txn_new(db);
    assent_list *list;
    assent_watch *w;
    assent_txid id;
    assent_entry entry;
    size_t n;
    char text[ASSENT_TOKEN_TEXT];
    assert_null(assent_txn_new(NULL));
    assert_true(says("no handle"));
    assert_status(assent_txid_parse("", &id), ASSENT_INVALID);
    assert_null(assent_session_new(NULL));
    assert_true(says("no handle"));
    assert_string_equal(assent_txid_text(NULL, text), "");
    assert_string_equal(assent_txid_text(&id, NULL), "");
    assert_string_equal(assent_session_token(NULL, NULL), "");
    assent_session_saw(NULL, 1);
    assent_session_free(NULL);
    assert_string_equal(assent_session_token(NULL, text), "");
    assert_status(assent_session_import(NULL, "x"), ASSENT_INVALID);
    assert_int_equal(assent_now(NULL), 0);
    assert_int_equal(assent_txn_snapshot(NULL), 0);
    assert_int_equal(assent_watch_position(NULL), 0);
    assert_int_equal(assent_list_info(NULL)->ts, 0);
    assert_null(assent_list_entry(NULL, 0));
    assent_nodes_free(NULL);
    assent_watch_close(NULL);
    assert_status(assent_commit(NULL, NULL), ASSENT_INVALID);
    assert_status(assent_put(NULL, K("a/x"), K("v")), ASSENT_INVALID);
    assert_status(assent_put(t, NULL, 3, K("v")), ASSENT_INVALID);
    assert_status(assent_put(t, K("a/x"), NULL, 3), ASSENT_INVALID);
    assert_status(assent_put(t, K("a/x"), "", SIZE_MAX), ASSENT_TOO_LARGE);
    assert_status(assent_put(t, "a/", SIZE_MAX, K("v")), ASSENT_TOO_LARGE);
    assert_status(assent_check_version(t, K("a/x"), NULL), ASSENT_INVALID);
    assert_status(assent_txn_id(t, NULL), ASSENT_INVALID);
    assert_status(assent_txn_id(NULL, &id), ASSENT_INVALID);
    assert_status(assent_txn_get(t, NULL, 0, &list), ASSENT_INVALID);
    assert_status(assent_txn_get(t, NULL, 9, &list), ASSENT_INVALID);
    assert_status(assent_txn_scan(t, K("a/x"), NULL, 9, 0, false, &list), ASSENT_INVALID);
    assert_status(assent_txn_get(t, K("a/x"), NULL), ASSENT_INVALID);
    assert_status(assent_txn_entry(t, 0, NULL), ASSENT_INVALID);
    assert_status(assent_txn_entry(NULL, 0, &entry), ASSENT_INVALID);
    assert_status(assent_savepoint(t, NULL), ASSENT_INVALID);
    assert_status(assent_rollback_to(NULL, "a"), ASSENT_INVALID);
    assert_status(assent_rollback(NULL), ASSENT_INVALID);
    assert_status(assent_get(db, NULL, 9, &list), ASSENT_INVALID);
    assert_status(assent_get(db, K("a/x"), NULL), ASSENT_INVALID);
    assert_status(assent_scan(db, NULL, K("a/x"), NULL, 9, 0, &list), ASSENT_INVALID);
    assert_status(assent_outcome(db, NULL, 0, NULL), ASSENT_INVALID);
    assert_status(assent_nodes(db, 0, NULL, &n), ASSENT_INVALID);
    assert_status(assent_run(db, NULL, NULL, 0, NULL), ASSENT_INVALID);
    assert_status(assent_run(NULL, build_put, NULL, 0, NULL), ASSENT_INVALID);
    assert_status(assent_watch_open(db, NULL, 9, NULL, 0, 0, NULL, &w), ASSENT_INVALID);
    assert_status(assent_watch_open(db, K("a/x"), NULL, 0, 0, NULL, NULL), ASSENT_INVALID);
    assert_status(assent_watch_next(NULL, 0, &list), ASSENT_INVALID);
    assert_status(assent_txid_parse(NULL, &id), ASSENT_INVALID);
    assent_txn_free(t);
    assent_close(db);
}

static void what_a_session_cannot_have_seen_is_its_own_trouble(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_session *session = assent_session_new(db);
    assert_status(commit_one(db, 0, NULL), ASSENT_OK);
    assent_session_saw(session, assent_now(db) + hlc_from_ms(3600000));
    assent_session_saw(session, UINT64_MAX);
    assert_in_range(hlc_to_ms(assent_now(db)), fake_wall_ms() - 30000, fake_wall_ms() + 30000);
    assent_session_free(session);
    assent_close(db);
}

int main(void)
{
#define WITH_FAKES(test) cmocka_unit_test_setup_teardown(test, start_fakes, stop_fakes)
    const struct CMUnitTest tests[] = {
        WITH_FAKES(answers_that_came_while_the_loop_was_away_are_told),
        WITH_FAKES(a_forked_child_is_refused_at_once_and_opens_a_handle_of_its_own),
        WITH_FAKES(a_wrong_clock_gets_into_neither_ids_nor_timestamps),
        WITH_FAKES(what_assent_now_gave_is_before_all_later_commits),
        WITH_FAKES(threads_with_small_stacks_can_call),
#ifndef __SANITIZE_THREAD__
        WITH_FAKES(without_descriptors_there_is_a_status),
        WITH_FAKES(without_descriptors_no_file_is_blamed),
        WITH_FAKES(no_connection_is_where_a_program_prints),
#endif
#if !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__
        WITH_FAKES(a_small_limit_for_stacks_is_not_the_handles),
        WITH_FAKES(without_memory_there_is_a_status),
#endif
        WITH_FAKES(no_descriptor_is_left_to_who_is_executed),
        WITH_FAKES(bad_arguments_are_refused),
        WITH_FAKES(what_a_session_cannot_have_seen_is_its_own_trouble),
        WITH_FAKES(a_refused_id_names_the_clock_that_is_wrong),
    };
    logger_open(NULL, LOGGER_ERROR); /* the nodes would report every killed connection */
    return cmocka_run_group_tests_name("client_host", tests, NULL, NULL);
}
