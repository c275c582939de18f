/* aborts COUNT: sends that many transactions, each with its own label and a check that fails. */
#include <stdio.h>
#include <stdlib.h>

#include <assent/uv.h>

#define CONCURRENCY 200

static assent *db;
static long count, sent, aborted;

static void require(bool condition, const char *what)
{
    if (condition)
        return;
    fprintf(stderr, "failed: %s: %s\n", what, assent_error());
    exit(1);
}

static void send_next(void);

static void on_ended(assent_txn *t, assent_status status, const assent_commit_info *info,
                     const char *why, void *arg)
{
    (void)info;
    (void)arg;
    require(status != ASSENT_OK && !assent_maybe_committed(status), why);
    require(assent_txn_label(t, "late") == ASSENT_SEALED, "a late label is refused");
    assent_txn_free(t);
    if (++aborted == count)
        assent_close_uv(db, NULL, NULL);
    else if (sent < count)
        send_next();
}

static void send_next(void)
{
    char label[32];
    assent_txn *t = assent_txn_new(db);
    snprintf(label, sizeof label, "abort %ld", sent++);
    require(assent_txn_label(t, "\n") == ASSENT_INVALID &&
                assent_txn_traceparent(t, "00") == ASSENT_INVALID,
            "bad texts are refused");
    require(assent_txn_label(t, label) == ASSENT_OK &&
                assent_txn_traceparent(
                    t, "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01") == ASSENT_OK &&
                assent_check_exists(t, "dc1/none", 8) == ASSENT_OK &&
                assent_put(t, "dc2/hot", 7, "1", 1) == ASSENT_OK &&
                assent_commit_uv(t, 60000, on_ended, NULL) == ASSENT_OK,
            "the transaction is sent");
}

int main(int argc, char **argv)
{
    const assent_options options = {.cluster_file = getenv("ASSENT_CLUSTER"), .client = "app"};
    count = argc == 2 ? strtol(argv[1], NULL, 10) : 0;
    require(count >= CONCURRENCY, "COUNT is at least 200");
    require(assent_open_uv(&db, uv_default_loop(), &options) == ASSENT_OK, "the cluster opens");
    while (sent < CONCURRENCY)
        send_next();
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    return uv_loop_close(uv_default_loop()) != 0;
}
