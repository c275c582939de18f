/* Groups in the C library, whose commits are not retried: combining CLUSTER_FILE */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <assent/sql.h>
#include <assent/uv.h>

#define CHECK(holds) check(holds, #holds, __LINE__)
#define MEMBERS      12

static assent_options options = {.client = "app", .timeout_ms = 60000};
static assent *db;
static int waiting;
static struct sent {
    assent_txn *t;
    assent_status status;
    assent_txid txid;
    char name[32], why[512];
} sent[MEMBERS];

static void check(bool holds, const char *what, int line)
{
    if (holds)
        return;
    fprintf(stderr, "line %d: not so: %s (%s)\n", line, what, assent_error());
    for (int i = 0; i < MEMBERS; i++)
        fprintf(stderr, "%d in a group of %u: %s\n", i, assent_txn_group_size(sent[i].t),
                sent[i].why);
    exit(1);
}

static void on_commit(assent_txn *t, assent_status status, const assent_commit_info *info,
                      const char *why, void *arg)
{
    struct sent *s = arg;
    CHECK(s->t == t);
    s->status = status;
    s->txid = info->txid;
    snprintf(s->why, sizeof s->why, "%s", why);
    waiting--;
}

static void build(assent *handle, struct sent *s)
{
    static _Atomic int serial;
    const size_t len = (size_t)snprintf(s->name, sizeof s->name, "dc1/c/%d", serial++);
    const assent_value name = {ASSENT_TEXT, s->name, len};
    assent_txn_free(s->t);
    s->t = assent_txn_new(handle);
    assent_txn_combine(s->t, true);
    assent_sql(s->t, "ledger", "INSERT INTO public.entry (id) VALUES ($1) RETURNING id", &name, 1,
               1);
    assent_sql(s->t, "shop", "INSERT INTO entry VALUES (?)", &name, 1, 1);
    assent_put(s->t, s->name, len, "", 0);
}

static void build_all(void)
{
    for (int i = 0; i < MEMBERS; i++)
        build(db, &sent[i]);
}

static void start_all(void)
{
    for (waiting = 0; waiting < MEMBERS; waiting++)
        CHECK(assent_commit_uv(sent[waiting].t, 0, on_commit, &sent[waiting]) == ASSENT_OK);
}

static void await_all(void)
{
    while (waiting > 0)
        uv_run(uv_default_loop(), UV_RUN_ONCE);
}

static bool has_own_rows(const struct sent *s)
{
    assent_rows rows;
    return s->status == ASSENT_OK && assent_txn_finished(s->t) == ASSENT_OK &&
           assent_txn_rows(s->t, 0, &rows) == ASSENT_OK && rows.value[0].len == strlen(s->name) &&
           memcmp(rows.value[0].data, s->name, rows.value[0].len) == 0;
}

static bool was_slow(const struct sent *s)
{
    const char *reason = assent_txn_alone_reason(s->t);
    return strcmp(reason, "split") == 0 || strcmp(reason, "failures") == 0 ||
           (*reason == '\0' && assent_txn_group_size(s->t) < MEMBERS);
}

static void members_share_a_txid_and_have_their_own_rows(void)
{
    assent_txid id;
    int rounds = 0;
    do { /* A group is split if the machine is slow. */
        build_all();
        start_all();
        await_all();
    } while (sent[0].status == ASSENT_OK && was_slow(&sent[0]) && ++rounds < 1000);
    for (const struct sent *s = sent; s < sent + MEMBERS; s++) {
        CHECK(has_own_rows(s) && assent_txn_group_size(s->t) == MEMBERS);
        CHECK(assent_txn_id(s->t, &id) == ASSENT_OK && memcmp(&id, &sent[0].txid, sizeof id) == 0);
    }
}

static void others_are_sent_alone_and_say_why(void)
{
    static const char *const reasons[] = {"statement",     "statement", "operation", "txid",
                                          "not-requested", "size",      "",          "shared-key"};
    assent_txid id;
    build_all();
    assent_sql(sent[0].t, "ledger", "DELETE FROM entry WHERE txid_current() = 0", NULL, 0, 0);
    assent_sql(sent[1].t, "shop", "SELECT 1", NULL, 0, 1);
    assent_read(sent[2].t, "dc1/x", 5);
    assent_txn_id(sent[3].t, &id);
    assent_txn_combine(sent[4].t, false);
    for (int i = 0; i < 16; i++)
        assent_check_absent(sent[5].t, "dc1/x", 5);
    assent_add(sent[6].t, "dc1/n", 5, 1, NULL);
    assent_add(sent[7].t, "dc1/n", 5, 1, NULL);
    start_all();
    await_all();
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
        CHECK(has_own_rows(&sent[i]) &&
              (*reasons[i] == '\0' || strcmp(assent_txn_alone_reason(sent[i].t), reasons[i]) == 0));
    CHECK(memcmp(&id, &sent[3].txid, sizeof id) == 0);
}

static void failing_members_get_their_own_errors(void)
{
    build_all();
    assent_sql(sent[2].t, "ledger", "INSERT INTO entry VALUES (NULL)", NULL, 0, 1);
    assent_sql(sent[5].t, "shop", "UPDATE account SET balance = 1000 WHERE name = 'bob'", NULL, 0,
               2);
    assent_check_exists(sent[8].t, "dc1/x", 5);
    start_all();
    await_all();
    CHECK(strcmp(assent_txn_sqlstate(sent[2].t), "23502") == 0 &&
          strstr(sent[2].why, "statement 2:"));
    CHECK(sent[5].status == ASSENT_CHECK_FAILED && strstr(sent[5].why, "statement 2:"));
    CHECK(sent[8].status == ASSENT_CHECK_FAILED && strstr(sent[8].why, "dc1/x"));
    for (int i = 0; i < MEMBERS; i++)
        CHECK(i == 2 || i == 5 || i == 8 || has_own_rows(&sent[i]));
}

static void a_txid_that_is_read_during_the_commit_stays_true(int turns)
{
    assent_txid id;
    build_all();
    assent_check_exists(sent[1].t, "dc1/x", 5);
    start_all();
    while (turns-- > 0)
        uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    CHECK(assent_txn_id(sent[0].t, &id) == ASSENT_OK);
    await_all();
    CHECK(memcmp(&id, &sent[0].txid, sizeof id) == 0 && has_own_rows(&sent[2]));
    CHECK(sent[0].status == ASSENT_OK || sent[0].status == ASSENT_CONFLICT);
}

static void a_slow_member_does_not_keep_the_locks_of_its_group(void)
{
    build_all();
    assent_sql(sent[3].t, "ledger", "INSERT INTO slow DEFAULT VALUES", NULL, 0, 1);
    start_all();
    await_all();
    for (int i = 0; i < MEMBERS; i++)
        CHECK(has_own_rows(&sent[i]));
    CHECK(assent_txn_group_size(sent[3].t) == 1);
}

static void closing_answers_every_member(void)
{
    build_all();
    start_all();
    assent_close_uv(db, NULL, NULL);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    for (int i = 0; i < MEMBERS; i++)
        CHECK(waiting == 0 && sent[i].status == ASSENT_CLOSED);
}

static void *commit_in_thread(void *arg)
{
    struct sent *s = arg;
    for (int i = 0; i < 20; i++) {
        build(db, s);
        s->status = assent_commit(s->t, NULL);
        CHECK(has_own_rows(s));
    }
    assent_txn_free(s->t);
    s->t = NULL;
    return NULL;
}

int main(int argc, char **argv)
{
    pthread_t thread[MEMBERS];
    options.cluster_file = argv[argc - 1];
    CHECK(assent_open_uv(&db, uv_default_loop(), &options) == ASSENT_OK);
    members_share_a_txid_and_have_their_own_rows();
    a_slow_member_does_not_keep_the_locks_of_its_group();
    members_share_a_txid_and_have_their_own_rows();
    others_are_sent_alone_and_say_why();
    for (int turns = 0; turns < 2; turns++)
        a_txid_that_is_read_during_the_commit_stays_true(turns);
    for (int i = 0; i < 20; i++)
        failing_members_get_their_own_errors();
    closing_answers_every_member();
    CHECK(assent_open(&db, &options) == ASSENT_OK);
    for (int i = 0; i < MEMBERS; i++)
        CHECK(pthread_create(&thread[i], NULL, commit_in_thread, &sent[i]) == 0);
    for (int i = 0; i < MEMBERS; i++)
        pthread_join(thread[i], NULL);
    assent_close(db);
    return 0;
}
