/* libassent against a fake cluster: its calls, from threads and on a loop of the program's. */
#include "client_fixture.h"
#include "clients/c/admin.h"

#include <dirent.h>

/* ---- commits ---- */

static void a_commit_gives_its_times_and_its_reads(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_txn *t = assent_txn_new(db);
    assent_txid id;
    assent_commit_info info;
    assent_entry entry;
    assert_status(assent_put(t, K("r/k"), K("v")), ASSENT_OK);
    assert_status(assent_read(t, K("r/k")), ASSENT_OK);
    assert_status(assent_txn_id(t, &id), ASSENT_OK);
    assert_status(assent_commit(t, &info), ASSENT_OK);
    assert_memory_equal(info.txid.bytes, id.bytes, sizeof id.bytes);
    assert_true(info.commit_ts > 0);
    assert_non_null(info.coordinator);
    assert_int_equal(info.leader_us, 500);
    assert_int_equal(info.quorum_us, 50);
    assert_true(info.total_us > 0);
    assert_int_equal(info.parts, 2);
    assert_string_equal(info.part[1].participant, "pb");
    assert_int_equal(info.part[1].sync_us, 30);
    assert_int_equal(assent_txn_entries(t), 2);
    assert_status(assent_txn_entry(t, 1, &entry), ASSENT_OK);
    assert_memory_equal(entry.value, "as of the commit", entry.value_len);
    assert_status(assent_commit(t, NULL), ASSENT_SEALED);
    assent_txn_free(t);
    assent_close(db);
}

static void a_commit_names_the_leaders_incarnation_as_its_home(void **state)
{
    (void)state;
    assent *db = open_app();
    connect_near(db);
    assert_status(commit_one(db, 0, NULL), ASSENT_OK);
    look();
    assert_int_equal(fakes->commit[0].at, 1);
    assert_int_equal(fakes->commit[0].home.node, 1);
    assert_int_equal(fakes->commit[0].home.incarnation, 1);
    assert_true(fakes->commit[0].timeout_ms < 60000);
    assent_close(db);
}

static void answer_conflict(struct fake *at, const struct peer *peer, struct msg *m)
{
    answer_result(at, peer, m, ASSENT_CONFLICT);
}

static void an_abort_is_explained(void **state)
{
    (void)state;
    assent *db = open_app();
    answer_with(answer_conflict, ASSENT_OK);
    assent_commit_info info;
    assert_status(commit_one(db, 0, &info), ASSENT_CONFLICT);
    assert_non_null(strstr(assent_error(), "pa"));
    assert_non_null(strstr(assent_error(), "key a/x is taken"));
    assert_int_equal(info.commit_ts, 0);
    assent_close(db);
}

static void an_empty_transaction_is_invalid(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_txn *t = assent_txn_new(db);
    assent_txid id;
    assert_status(assent_commit(t, NULL), ASSENT_INVALID);
    assert_status(assent_txn_id(t, &id), ASSENT_INVALID);
    assent_txn_free(t);
    assert_status(assent_commit(NULL, NULL), ASSENT_INVALID);
    assent_close(db);
}

/* The leader dies with the COMMIT; the others answer what became of it. */
static void die_on_commit(struct fake *at, const struct peer *peer, struct msg *m)
{
    if (m->type == MSG_COMMIT)
        fake_stop(at);
    else
        answer_all(at, peer, m);
}

static void a_leader_killed_in_mid_commit_is_answered_for_by_another(void **state)
{
    (void)state;
    static const assent_status outcomes[] = {ASSENT_OK, ASSENT_RECOVERED};
    assent *db = open_app();
    for (int i = 0; i < 2; i++) {
        connect_near(db);
        answer_with(die_on_commit, outcomes[i]);
        assent_commit_info info;
        assert_status(commit_one(db, 0, &info), outcomes[i]);
        look();
        assert_int_equal(fakes->commits, 1);
        assert_int_not_equal(fakes->outcome_at, 1);
        assert_int_equal(fakes->outcome_home.node, 1);
        assert_int_equal(fakes->outcome_home.incarnation, i + 1);
        assert_memory_equal(fakes->outcome_txid.b, info.txid.bytes, TXID_BYTES);
        assert_int_equal(info.commit_ts != 0, outcomes[i] == ASSENT_OK);
        answer_with(answer_all, ASSENT_OK);
        start_node("ca");
    }
    assent_close(db);
}

static void die_on_everything(struct fake *at, const struct peer *peer, struct msg *m)
{
    (void)peer;
    (void)m;
    fake_stop(at);
}

static void without_any_answer_the_outcome_is_unknown_and_can_be_asked_later(void **state)
{
    (void)state;
    assent *db = open_app();
    connect_near(db);
    answer_with(die_on_everything, ASSENT_OK);
    assent_commit_info info;
    assent_ts ts = 0;
    assert_status(commit_one(db, 700, &info), ASSENT_UNKNOWN);
    assert_non_null(strstr(assent_error(), "may have committed"));
    assert_int_equal(counted(&fakes->commits), 1);
    on_fakes(do_stop_all, NULL);
    answer_with(answer_all, ASSENT_OK);
    on_fakes(do_start_all, NULL);
    assert_status(assent_outcome(db, &info.txid, 0, &ts), ASSENT_OK);
    assert_true(ts > 0);
    assent_close(db);
}

static void without_a_coordinator_nothing_is_sent(void **state)
{
    (void)state;
    on_fakes(do_stop_all, NULL);
    assent *db = open_app();
    assert_status(commit_one(db, 200, NULL), ASSENT_NOT_SENT);
    assert_non_null(strstr(assent_error(), "ca: "));
    assert_int_equal(counted(&fakes->commits), 0);
    assent_close(db);
}

static void start_later(void *arg)
{
    (void)arg;
    uv_sleep(100);
    start_node("cc");
}

static void a_commit_waits_for_a_coordinator(void **state)
{
    (void)state;
    on_fakes(do_stop_all, NULL);
    assent *db = open_app();
    uv_thread_t thread;
    assent_commit_info info;
    uv_thread_create(&thread, start_later, NULL);
    assert_status(commit_one(db, 0, &info), ASSENT_OK);
    assert_string_equal(info.coordinator, "cc");
    uv_thread_join(&thread);
    assent_close(db);
}

static void outcomes_are_told_apart(void **state)
{
    (void)state;
    static const assent_status all[] = {ASSENT_OK, ASSENT_EXPIRED, ASSENT_CONFLICT};
    assent *db = open_app();
    assent_txid id;
    assent_ts ts;
    char text[ASSENT_TXID_TEXT];
    assert_status(assent_txid_parse("01234567-89ab-7000-8000-0123456789ab", &id), ASSENT_OK);
    assert_string_equal(assent_txid_text(&id, text), "01234567-89ab-7000-8000-0123456789ab");
    assert_status(assent_txid_parse("01234567-89ab-4000-8000-0123456789ab", &id), ASSENT_INVALID);
    for (int i = 0; i < 3; i++) {
        answer_with(answer_all, all[i]);
        assert_status(assent_outcome(db, &id, 0, &ts), all[i]);
        look();
        assert_int_equal(fakes->outcome_home.node, 0);
    }
    answer_with(answer_all, ASSENT_PENDING);
    assert_status(assent_outcome(db, &id, 300, &ts), ASSENT_PENDING);
    memset(id.bytes, 0, sizeof id.bytes);
    assert_status(assent_outcome(db, &id, 0, &ts), ASSENT_INVALID);
    assent_close(db);
}

/* ---- assent_run ---- */

static void conflict_twice(struct fake *at, const struct peer *peer, struct msg *m)
{
    answer_result(at, peer, m, counted(&at->all->commits) <= 2 ? ASSENT_CONFLICT : ASSENT_OK);
}

static assent_status build_put(assent_txn *t, void *arg)
{
    ++*(int *)arg;
    return assent_put(t, K("a/x"), K("v"));
}

static void a_run_tries_again_under_a_new_id_with_its_priority_kept(void **state)
{
    (void)state;
    assent *db = open_app();
    int built = 0;
    assent_commit_info info;
    answer_with(conflict_twice, ASSENT_OK);
    uint64_t before_ms = clock_wall_ms();
    assert_status(assent_run(db, build_put, &built, 0, &info), ASSENT_OK);
    assert_int_equal(built, 3);
    look();
    assert_int_equal(fakes->commits, 3);
    for (int i = 0; i < 3; i++) {
        assert_true(fakes->commit[i].priority_ms >= before_ms);
        assert_int_equal(fakes->commit[i].priority_ms, fakes->commit[0].priority_ms);
        for (int k = 0; k < i; k++)
            assert_false(txid_equal(&fakes->commit[i].txid, &fakes->commit[k].txid));
    }
    assert_memory_equal(info.txid.bytes, fakes->commit[2].txid.b, TXID_BYTES);
    assent_close(db);
}

static void a_run_ends_when_its_time_is_over(void **state)
{
    (void)state;
    assent *db = open_app();
    int built = 0;
    connect_near(db);
    answer_with(answer_conflict, ASSENT_OK);
    assert_status(assent_run(db, build_put, &built, 4000, NULL), ASSENT_CONFLICT);
    assert_true(built > 1);
    look();
    /* the last attempt had time for an answer */
    assert_true(fakes->commit[fakes->commits - 1].timeout_ms > 200);
    assent_close(db);
}

static void a_run_that_may_have_committed_is_not_tried_again(void **state)
{
    (void)state;
    assent *db = open_app();
    int built = 0;
    connect_near(db);
    answer_with(die_on_everything, ASSENT_OK);
    assert_status(assent_run(db, build_put, &built, 700, NULL), ASSENT_UNKNOWN);
    assert_int_equal(built, 1);
    assert_int_equal(counted(&fakes->commits), 1);
    assent_close(db);
}

static assent_status build_rolls_back(assent_txn *t, void *arg)
{
    (void)t;
    ++*(int *)arg;
    return ASSENT_ROLLED_BACK;
}

static void the_status_of_build_ends_a_run(void **state)
{
    (void)state;
    assent *db = open_app();
    int built = 0;
    assert_status(assent_run(db, build_rolls_back, &built, 0, NULL), ASSENT_ROLLED_BACK);
    assert_int_equal(built, 1);
    look();
    assert_int_equal(fakes->commits, 0);
    assert_status(assent_run(db, NULL, NULL, 0, NULL), ASSENT_INVALID);
    assent_close(db);
}

/* ---- reads ---- */

static void assert_value(assent_list *list, const char *value)
{
    assert_int_equal(assent_list_size(list), 1);
    const assent_entry *entry = assent_list_entry(list, 0);
    assert_true(entry->found);
    assert_int_equal(entry->value_len, strlen(value));
    assert_memory_equal(entry->value, value, entry->value_len);
    assert_null(assent_list_entry(list, 1));
    assent_list_free(list);
}

static void reads_come_from_the_nearest_replica_or_the_one_named(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_list *list;
    assert_status(assent_get(db, K("r/k"), &list), ASSENT_OK);
    assert_value(list, "pa");
    assert_status(assent_get_at(db, "pb", K("r/k"), &list), ASSENT_OK);
    assert_value(list, "pb");
    assert_status(assent_get_at(db, "b", K("r/k"), &list), ASSENT_OK);
    assert_value(list, "pb");
    assert_status(assent_scan(db, "pb", K("r/"), K("s"), 0, &list), ASSENT_WRONG_PLACEMENT);
    assert_status(assent_scan(db, "pb", K("r/"), K("r/z"), 0, &list), ASSENT_OK);
    assert_value(list, "pb");
    assert_status(assent_get(db, K("r/absent"), &list), ASSENT_NOT_FOUND);
    assert_null(list);
    assert_status(assent_get(db, K("nowhere"), &list), ASSENT_WRONG_PLACEMENT);
    assert_status(assent_get_at(db, "pb", K("a/x"), &list), ASSENT_WRONG_PLACEMENT);
    assert_status(assent_get_at(db, "ca", K("a/x"), &list), ASSENT_INVALID);
    assert_status(assent_get(db, "", 0, &list), ASSENT_INVALID);
    assent_close(db);
}

static void die_at_pa(struct fake *at, const struct peer *peer, struct msg *m)
{
    if (at->id == 11)
        fake_stop(at);
    else
        answer_all(at, peer, m);
}

static void a_read_survives_the_loss_of_its_replica(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_list *list;
    answer_with(die_at_pa, ASSENT_OK);
    assert_status(assent_get(db, K("r/k"), &list), ASSENT_OK);
    assert_value(list, "pb");
    assert_status(assent_get(db, K("r/k"), &list), ASSENT_OK); /* pa is known to fail */
    assert_value(list, "pb");
    start_node("pa");
    answer_with(answer_all, ASSENT_OK);
    assert_status(assent_get(db, K("a/k"), &list), ASSENT_OK); /* only there */
    assert_value(list, "pa");
    assent_close(db);
}

static void a_read_that_nobody_answers_times_out(void **state)
{
    (void)state;
    assent *db = open_as("app", 300);
    assent_list *list;
    answer_with(answer_nothing, ASSENT_OK);
    assert_status(assent_get(db, K("r/k"), &list), ASSENT_READ_TIMED_OUT);
    assert_null(list);
    assent_close(db);
}

/* ---- looking at nodes ---- */

static void nodes_are_listed_with_what_they_say_or_why_not(void **state)
{
    (void)state;
    stop_node("pb");
    assent *db = open_app();
    assent_node *nodes;
    size_t n;
    assert_status(assent_nodes(db, 0, &nodes, &n), ASSENT_OK);
    assert_int_equal(n, FAKES);
    for (size_t i = 0; i < n; i++) {
        bool running = strcmp(nodes[i].name, "pb") != 0;
        assert_int_equal(nodes[i].reachable, running);
        assert_string_equal(nodes[i].text, running ? "led 3\n" : "");
        assert_int_equal(nodes[i].incarnation, running ? 1 : 0);
        assert_int_equal(nodes[i].why[0] == '\0', running);
    }
    assert_string_equal(nodes[0].role, "coordinator");
    assert_string_equal(nodes[4].datacenter, "b");
    assent_nodes_free(nodes);
    answer_with(answer_nothing, ASSENT_OK);
    assert_status(assent_nodes(db, 200, &nodes, &n), ASSENT_OK);
    assert_true(nodes[0].reachable);
    assert_non_null(strstr(nodes[0].why, "did not answer"));
    assent_nodes_free(nodes);
    assent_close(db);
}

/* ---- threads ---- */

#define THREADS 8
#define ROUNDS  25

struct worker {
    assent *db;
    int number;
    int failures;
};

static void work(void *arg)
{
    struct worker *w = arg;
    char key[32];
    for (int i = 0; i < ROUNDS; i++) {
        assent_list *list = NULL;
        assent_commit_info info;
        int n = snprintf(key, sizeof key, "r/%d-%d", w->number, i);
        assent_txn *t = assent_txn_new(w->db);
        w->failures += assent_put(t, key, (size_t)n, K("v")) != ASSENT_OK;
        w->failures += assent_commit(t, &info) != ASSENT_OK;
        w->failures += assent_get(w->db, key, (size_t)n, &list) != ASSENT_OK;
        w->failures += assent_list_size(list) != 1 ||
                       memcmp(assent_list_entry(list, 0)->key, key, (size_t)n) != 0;
        assent_list_free(list);
        w->failures += assent_outcome(w->db, &info.txid, 0, NULL) != ASSENT_OK;
        w->failures += assent_get(w->db, K("nowhere"), &list) != ASSENT_WRONG_PLACEMENT ||
                       strstr(assent_error(), "nowhere") == NULL;
        assent_txn_free(t);
    }
}

static void many_threads_share_a_handle(void **state)
{
    (void)state;
    assent *db = open_app();
    struct worker worker[THREADS];
    uv_thread_t thread[THREADS];
    for (int i = 0; i < THREADS; i++) {
        worker[i] = (struct worker){.db = db, .number = i};
        uv_thread_create(&thread[i], work, &worker[i]);
    }
    for (int i = 0; i < THREADS; i++) {
        uv_thread_join(&thread[i]);
        assert_int_equal(worker[i].failures, 0);
    }
    look();
    assert_int_equal(fakes->commits, THREADS * ROUNDS);
    assent_close(db);
}

struct caller {
    assent *db;
    assent_status (*call)(assent *db);
    assent_status status;
};

static void call_and_keep(void *arg)
{
    struct caller *c = arg;
    c->status = c->call(c->db);
}

static assent_status call_commit(assent *db)
{
    return commit_one(db, 0, NULL);
}

static assent_status call_get(assent *db)
{
    assent_list *list;
    return assent_get(db, K("r/k"), &list);
}

static assent_status call_outcome(assent *db)
{
    assent_txid id;
    assent_txid_parse("01234567-89ab-7000-8000-0123456789ab", &id);
    return assent_outcome(db, &id, 0, NULL);
}

static assent_status call_nodes(assent *db)
{
    assent_node *nodes;
    size_t n;
    return assent_nodes(db, 0, &nodes, &n);
}

static void closing_ends_the_calls_of_other_threads(void **state)
{
    (void)state;
    static const struct {
        assent_status (*call)(assent *db);
        assent_status status;
    } calls[] = {{call_commit, ASSENT_UNKNOWN},
                 {call_get, ASSENT_CLOSED},
                 {call_outcome, ASSENT_UNKNOWN},
                 {call_nodes, ASSENT_CLOSED}};
    assent *db = open_app();
    struct caller caller[4];
    uv_thread_t thread[4];
    connect_near(db);
    answer_with(answer_nothing, ASSENT_OK);
    uv_mutex_lock(&fakes->mutex);
    fakes->surveys = 0;
    uv_mutex_unlock(&fakes->mutex);
    for (int i = 0; i < 4; i++) {
        caller[i] = (struct caller){.db = db, .call = calls[i].call};
        uv_thread_create(&thread[i], call_and_keep, &caller[i]);
    }
    wait_for(&fakes->commits, 1);
    wait_for(&fakes->outcomes, 1);
    wait_for(&fakes->reads, 1);
    wait_for(&fakes->surveys, 1);
    assent_close(db);
    for (int i = 0; i < 4; i++) {
        uv_thread_join(&thread[i]);
        assert_string_equal(assent_status_name(caller[i].status),
                            assent_status_name(calls[i].status));
    }
}

static assent_status call_run(assent *db)
{
    int built = 0;
    return assent_run(db, build_put, &built, 0, NULL);
}

static void closing_ends_a_run_between_attempts(void **state)
{
    (void)state;
    assent *db = open_app();
    struct caller caller = {.db = db, .call = call_run};
    uv_thread_t thread;
    answer_with(answer_conflict, ASSENT_OK);
    uv_thread_create(&thread, call_and_keep, &caller);
    wait_for(&fakes->commits, 12); /* so that it backs off for long */
    assent_close(db);
    uv_thread_join(&thread);
    assert_true(caller.status == ASSENT_CLOSED || caller.status == ASSENT_UNKNOWN);
}

static void a_handle_that_was_never_used_closes(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++)
        assent_close(open_app());
    assent_close(NULL);
}

/* Threads of this process that block every signal that can be blocked. */
static int deaf_threads(void)
{
    int n = 0;
    char path[300], line[128];
    unsigned long long blocked;
    DIR *tasks = opendir("/proc/self/task");
    assert_non_null(tasks);
    for (struct dirent *task; (task = readdir(tasks)) != NULL;) {
        snprintf(path, sizeof path, "/proc/self/task/%s/status", task->d_name);
        FILE *file = fopen(path, "r");
        if (file == NULL)
            continue;
        while (fgets(line, sizeof line, file) != NULL) {
            unsigned long long usual = 1u << (SIGTERM - 1) | 1u << (SIGINT - 1) |
                                       1u << (SIGPIPE - 1) | 1u << (SIGCHLD - 1);
            if (sscanf(line, "SigBlk: %llx", &blocked) == 1)
                n += (blocked & usual) == usual;
        }
        fclose(file);
    }
    closedir(tasks);
    return n;
}

static void the_handles_thread_takes_no_signals(void **state)
{
    (void)state;
    int before = deaf_threads();
    assent *db = open_app();
    connect_near(db);
    assert_int_equal(deaf_threads(), before + 1);
    sigset_t mine;
    pthread_sigmask(SIG_SETMASK, NULL, &mine);
    assert_false(sigismember(&mine, SIGTERM));
    assent_close(db);
}

/* ---- what opening refuses ---- */

static void assert_open_fails(const assent_options *options, assent_status expected,
                              const char *sentence)
{
    assent *db = (assent *)(uintptr_t)1;
    assert_status(assent_open(&db, options), expected);
    assert_null(db);
    if (strstr(assent_error(), sentence) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", assent_error(), sentence);
}

static void a_missing_client_name_has_a_cause_until_the_next_error(void **state)
{
    (void)state;
    assent *db;
    assent_options options = {.cluster_file = fakes->cluster_file};
    assert_status(assent_open(&db, &options), ASSENT_INVALID);
    assert_int_equal(admin_error_cause(), ADMIN_CAUSE_CLIENT_UNNAMED);
    options.client = "app";
    options.datacenter = "nowhere";
    assert_status(assent_open(&db, &options), ASSENT_INVALID);
    assert_int_equal(admin_error_cause(), ADMIN_CAUSE_NONE);
}

static void answer_never_seen(struct fake *at, const struct peer *peer, struct msg *m)
{
    if (m->type != MSG_OUTCOME) {
        answer_all(at, peer, m);
        return;
    }
    struct msg *r = msg_new(MSG_RESULT, &m->head);
    r->result.status = ASSENT_RECOVERED;
    r->result.cause.kind = ABORT_NEVER_SEEN;
    reply(at, peer, r);
}

static void an_outcome_that_no_node_had_seen_has_a_cause(void **state)
{
    (void)state;
    assent *db = open_app();
    assent_commit_info info;
    assert_status(commit_one(db, 0, &info), ASSENT_OK);
    answer_with(answer_never_seen, ASSENT_RECOVERED);
    assert_status(assent_outcome(db, &info.txid, 0, NULL), ASSENT_RECOVERED);
    assert_int_equal(admin_error_cause(), ADMIN_CAUSE_NEVER_SEEN);
    answer_with(answer_all, ASSENT_RECOVERED);
    assert_status(assent_outcome(db, &info.txid, 0, NULL), ASSENT_RECOVERED);
    assert_int_equal(admin_error_cause(), ADMIN_CAUSE_NONE);
    assent_close(db);
}

static void a_node_that_refuses_differs_from_one_that_is_down(void **state)
{
    (void)state;
    assent_node *nodes;
    size_t n;
    stop_node("cb");
    assent *db = open_as("stranger", 60000);
    assert_status(assent_nodes(db, 0, &nodes, &n), ASSENT_OK);
    assert_int_equal(n, FAKES);
    for (size_t i = 0; i < n; i++)
        assert_int_equal(admin_node_cause(nodes, n, i),
                         strcmp(nodes[i].name, "cb") != 0 ? CONNECT_DISOWNED : CONNECT_OTHER);
    assent_nodes_free(nodes);
    assent_close(db);
}

static void opening_says_what_is_wrong(void **state)
{
    (void)state;
    char bad[128], other[128], missing[128], why[256];
    struct noise_keypair pair;
    const char *file = fakes->cluster_file;
    file_path(bad, "bad.yaml");
    file_path(other, "other.key");
    file_path(missing, "missing.yaml");
    write_file(bad, bytes_of_text("cluster: [\n"));
    noise_keypair_new(&pair);
    assert_int_equal(key_file_create(other, &pair, why, sizeof why), ASSENT_OK);
    assert_open_fails(&(assent_options){0}, ASSENT_INVALID, "cluster file");
    assert_open_fails(&(assent_options){.cluster_file = missing}, ASSENT_CONFIG, "missing.yaml");
    assert_open_fails(&(assent_options){.cluster_file = bad}, ASSENT_CONFIG, "bad.yaml");
    assert_open_fails(&(assent_options){.cluster_file = file}, ASSENT_INVALID, "2 clients");
    assert_open_fails(&(assent_options){.cluster_file = file, .client = "nobody"}, ASSENT_CONFIG,
                      "nobody");
    assert_open_fails(
        &(assent_options){.cluster_file = file, .client = "app", .datacenter = "mars"},
        ASSENT_INVALID, "mars");
    assert_open_fails(&(assent_options){.cluster_file = file, .client = "app", .key_file = other},
                      ASSENT_KEY_FILE, "other.key");
    assert_open_fails(&(assent_options){.cluster_file = file, .client = "app", .key_file = bad},
                      ASSENT_KEY_FILE, "bad.yaml");
    assert_int_equal(chmod(other, 0644), 0);
    assert_open_fails(&(assent_options){.cluster_file = file, .client = "app", .key_file = other},
                      ASSENT_KEY_FILE, "other.key");
    assert_status(assent_open(NULL, NULL), ASSENT_INVALID);
}

static void a_client_that_the_nodes_do_not_know_is_told_so(void **state)
{
    (void)state;
    assent *db = open_as("stranger", 1500);
    assert_status(commit_one(db, 0, NULL), ASSENT_NOT_SENT);
    assert_non_null(strstr(assent_error(), "stranger"));
    assent_close(db);
}

/* ---- the program's own loop ---- */

struct on_loop {
    uv_loop_t loop;
    assent *db;
    bool returned; /* the call that started the callbacks has */
    int callbacks;
    bool closed;
    assent_status status;
};

static void loop_closed(void *arg)
{
    struct on_loop *l = arg;
    l->closed = true;
}

static void loop_open(struct on_loop *l)
{
    signal(SIGPIPE, SIG_IGN); /* the duty of a program that has a libuv loop of its own */
    memset(l, 0, sizeof *l);
    assert_int_equal(uv_loop_init(&l->loop), 0);
    assent_options options = {
        .cluster_file = fakes->cluster_file, .client = "app", .timeout_ms = 60000};
    assert_status(assent_open_uv(&l->db, &l->loop, &options), ASSENT_OK);
}

static void loop_end(struct on_loop *l)
{
    uv_run(&l->loop, UV_RUN_DEFAULT);
    assert_true(l->closed);
    assert_int_equal(uv_loop_close(&l->loop), 0);
}

static void outcome_came(const assent_txid *id, assent_status status, assent_ts ts, const char *why,
                         void *arg)
{
    struct on_loop *l = arg;
    (void)id;
    assert_status(status, ASSENT_OK);
    assert_true(ts > 0);
    assert_string_equal(why, "");
    assert_true(l->returned);
    l->callbacks++;
    assent_close_uv(l->db, loop_closed, l);
}

static void list_came(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct on_loop *l = arg;
    assent_txid id;
    (void)why;
    assert_status(status, ASSENT_OK);
    assert_value(list, "pa");
    assert_true(l->returned);
    if (++l->callbacks == 2) {
        l->returned = false;
        assert_status(assent_scan_uv(l->db, "pa", K("a/"), K("a/z"), 0, list_came, l), ASSENT_OK);
        l->returned = true;
    } else {
        assent_txid_parse("01234567-89ab-7000-8000-0123456789ab", &id);
        assert_status(assent_outcome_uv(l->db, &id, 0, outcome_came, l), ASSENT_OK);
    }
}

static void commit_came(assent_txn *t, assent_status status, const assent_commit_info *info,
                        const char *why, void *arg)
{
    struct on_loop *l = arg;
    assert_status(status, ASSENT_OK);
    assert_true(info->commit_ts > 0);
    assert_string_equal(why, "");
    assert_true(l->returned);
    assent_txn_free(t);
    l->callbacks++;
    assert_status(assent_get_uv(l->db, NULL, K("r/k"), list_came, l), ASSENT_OK);
}

static void calls_on_the_programs_own_loop_end_in_callbacks(void **state)
{
    (void)state;
    struct on_loop l;
    assent_list *list;
    loop_open(&l);
    assent_txn *t = put_txn(l.db);
    assert_status(assent_commit(t, NULL), ASSENT_INVALID);
    assert_status(assent_get(l.db, K("r/k"), &list), ASSENT_INVALID);
    assert_status(assent_commit_uv(t, 0, commit_came, &l), ASSENT_OK);
    assert_status(assent_commit_uv(t, 0, commit_came, &l), ASSENT_SEALED);
    assert_status(assent_get_uv(l.db, NULL, K("nowhere"), list_came, &l), ASSENT_WRONG_PLACEMENT);
    l.returned = true;
    loop_end(&l);
    assert_int_equal(l.callbacks, 4);
    assent *db = open_app();
    t = put_txn(db);
    assert_status(assent_commit_uv(t, 0, commit_came, &l), ASSENT_INVALID);
    assent_txn_free(t);
    assent_close(db);
}

static void commit_ended(assent_txn *t, assent_status status, const assent_commit_info *info,
                         const char *why, void *arg)
{
    struct on_loop *l = arg;
    (void)info;
    assert_true(l->returned);
    assert_false(l->closed);
    assert_true(why[0] != '\0');
    l->status = status;
    l->callbacks++;
    assert_status(assent_commit_uv(t, 0, commit_ended, l), ASSENT_CLOSED);
    assent_txn_free(t);
}

static void closing_the_handle_of_a_loop_ends_its_calls_first(void **state)
{
    (void)state;
    struct on_loop l;
    loop_open(&l);
    assert_status(assent_commit_uv(put_txn(l.db), 0, commit_ended, &l), ASSENT_OK);
    assent_close_uv(l.db, loop_closed, &l);
    assert_int_equal(l.callbacks, 0);
    assert_false(l.closed);
    l.returned = true;
    loop_end(&l);
    assert_int_equal(l.callbacks, 1);
    assert_int_equal(l.status, ASSENT_CLOSED); /* it was not connected yet */
}

static void close_after_commit(assent_txn *t, assent_status status, const assent_commit_info *info,
                               const char *why, void *arg)
{
    struct on_loop *l = arg;
    (void)info;
    (void)why;
    assert_status(status, ASSENT_NOT_SENT);
    assent_txn_free(t);
    assent_close_uv(l->db, loop_closed, l);
    l->returned = true;
}

/* Without a connection to drain, the transport closes within the same turn of the loop. */
static void closing_from_a_callback_ends_the_other_calls_first(void **state)
{
    (void)state;
    struct on_loop l;
    on_fakes(do_stop_all, NULL);
    loop_open(&l);
    assert_status(assent_commit_uv(put_txn(l.db), 0, commit_ended, &l), ASSENT_OK);
    assert_status(assent_commit_uv(put_txn(l.db), 200, close_after_commit, &l), ASSENT_OK);
    loop_end(&l);
    assert_int_equal(l.callbacks, 1);
    assert_int_equal(l.status, ASSENT_CLOSED);
}

/* Calls that are over at once, each from the callback of the one before. */
struct endless {
    struct on_loop on;
    uv_timer_t timer;
    assent_txn *txn;
    bool over;
};

static void own_value_came(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct endless *e = arg;
    (void)why;
    assent_list_free(list);
    assert_status(status, ASSENT_OK);
    assert_true(++e->on.callbacks < 20000000);
    if (!e->over) {
        assert_status(assent_txn_get_uv(e->txn, K("a/x"), own_value_came, e), ASSENT_OK);
        return;
    }
    assent_txn_free(e->txn);
    assent_close_uv(e->on.db, loop_closed, &e->on);
}

static void endless_over(uv_timer_t *timer)
{
    struct endless *e = timer->data;
    e->over = true;
    uv_close((uv_handle_t *)timer, NULL);
}

static void callbacks_that_start_calls_leave_the_loop_time_for_others(void **state)
{
    (void)state;
    struct endless e = {0};
    loop_open(&e.on);
    e.txn = put_txn(e.on.db);
    uv_timer_init(&e.on.loop, &e.timer);
    e.timer.data = &e;
    uv_timer_start(&e.timer, endless_over, 20, 0);
    assert_status(assent_txn_get_uv(e.txn, K("a/x"), own_value_came, &e), ASSENT_OK);
    loop_end(&e.on);
    assert_true(e.over);
}

int main(void)
{
#define WITH_FAKES(test) cmocka_unit_test_setup_teardown(test, start_fakes, stop_fakes)
    const struct CMUnitTest tests[] = {
        WITH_FAKES(a_commit_gives_its_times_and_its_reads),
        WITH_FAKES(a_commit_names_the_leaders_incarnation_as_its_home),
        WITH_FAKES(an_abort_is_explained),
        WITH_FAKES(an_empty_transaction_is_invalid),
        WITH_FAKES(a_leader_killed_in_mid_commit_is_answered_for_by_another),
        WITH_FAKES(without_any_answer_the_outcome_is_unknown_and_can_be_asked_later),
        WITH_FAKES(without_a_coordinator_nothing_is_sent),
        WITH_FAKES(a_commit_waits_for_a_coordinator),
        WITH_FAKES(outcomes_are_told_apart),
        WITH_FAKES(a_run_tries_again_under_a_new_id_with_its_priority_kept),
        WITH_FAKES(a_run_ends_when_its_time_is_over),
        WITH_FAKES(a_run_that_may_have_committed_is_not_tried_again),
        WITH_FAKES(the_status_of_build_ends_a_run),
        WITH_FAKES(reads_come_from_the_nearest_replica_or_the_one_named),
        WITH_FAKES(a_read_survives_the_loss_of_its_replica),
        WITH_FAKES(a_read_that_nobody_answers_times_out),
        WITH_FAKES(nodes_are_listed_with_what_they_say_or_why_not),
        WITH_FAKES(many_threads_share_a_handle),
        WITH_FAKES(closing_ends_the_calls_of_other_threads),
        WITH_FAKES(closing_ends_a_run_between_attempts),
        WITH_FAKES(a_handle_that_was_never_used_closes),
        WITH_FAKES(the_handles_thread_takes_no_signals),
        WITH_FAKES(a_missing_client_name_has_a_cause_until_the_next_error),
        WITH_FAKES(an_outcome_that_no_node_had_seen_has_a_cause),
        WITH_FAKES(a_node_that_refuses_differs_from_one_that_is_down),
        WITH_FAKES(opening_says_what_is_wrong),
        WITH_FAKES(a_client_that_the_nodes_do_not_know_is_told_so),
        WITH_FAKES(calls_on_the_programs_own_loop_end_in_callbacks),
        WITH_FAKES(closing_the_handle_of_a_loop_ends_its_calls_first),
        WITH_FAKES(closing_from_a_callback_ends_the_other_calls_first),
        WITH_FAKES(callbacks_that_start_calls_leave_the_loop_time_for_others),
    };
    logger_open(NULL, LOGGER_ERROR); /* the nodes would report every killed connection */
    return cmocka_run_group_tests_name("client", tests, NULL, NULL);
}
