/* More watches than a participant takes of one connection. The extra ones are refused with
 * OVERLOADED, and the others still see the next change. test_watch.sh builds and runs it.
 *
 *     watches CLUSTER_FILE KEY TAKEN EXTRA     prints "O overloaded, C changed" */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <assent/assent.h>
#include <assent/uv.h>

#define PATIENT_MS 120000
#define BRIEF_MS   2000

static assent *db;
static const char *key;
static int taken, extra, overloaded, changed;

static void require(assent_status status, const char *why)
{
    if (status == ASSENT_OK)
        return;
    printf("%s: %s\n", assent_status_name(status), why == NULL ? assent_error() : why);
    exit(1);
}

static void on_change(assent_status status, assent_list *list, const char *why, void *arg)
{
    (void)arg;
    assent_list_free(list);
    require(status, why);
    if (++changed == taken)
        assent_close_uv(db, NULL, NULL);
}

static void on_commit(assent_txn *t, assent_status status, const assent_commit_info *info,
                      const char *why, void *arg)
{
    (void)status, (void)info, (void)why, (void)arg; /* The watches show the outcome. */
    assent_txn_free(t);
}

/* On a busy machine, the refusal may not arrive in time. The watch then waits again. */
static void on_refusal(assent_status status, assent_list *list, const char *why, void *watch)
{
    (void)why;
    assent_list_free(list);
    if (status != ASSENT_OVERLOADED) {
        require(assent_watch_next_uv(watch, BRIEF_MS, on_refusal, watch), NULL);
    } else if (++overloaded == extra) {
        assent_txn *t = assent_txn_new(db);
        assent_put(t, key, strlen(key), "x", 1);
        require(assent_commit_uv(t, PATIENT_MS, on_commit, NULL), NULL);
    }
}

int main(int argc, char **argv)
{
    uv_loop_t loop;
    if (argc != 5)
        return 2;
    key = argv[2];
    taken = (int)strtol(argv[3], NULL, 10);
    extra = (int)strtol(argv[4], NULL, 10);
    assent_options options = {.cluster_file = argv[1], .client = "app"};
    assent_watch **watch = calloc((size_t)taken + (size_t)extra, sizeof(assent_watch *));
    uv_loop_init(&loop);
    require(assent_open_uv(&db, &loop, &options), NULL);
    for (int i = 0; i < taken + extra; i++) {
        require(assent_watch_open(db, key, strlen(key), NULL, 0, 0, NULL, &watch[i]), NULL);
        require(assent_watch_next_uv(watch[i], i < taken ? PATIENT_MS : BRIEF_MS,
                                     i < taken ? on_change : on_refusal, watch[i]),
                NULL);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    for (int i = 0; i < taken + extra; i++)
        assent_watch_close(watch[i]);
    free(watch);
    printf("%d overloaded, %d changed\n", overloaded, changed);
    return 0;
}
