/* A program that commits without a pause until standard input ends, each time with a timeout of a
 * second. test_library.sh stops it meanwhile, for longer than that.
 *
 *     library CLUSTER_FILE          0: every commit was told; 1, with a sentence: one was not
 *     library CLUSTER_FILE once     opens, commits once, and says what came of it; always 0
 *
 * It says "ready" after the first. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <assent/assent.h>

static assent_status commit(assent *db)
{
    assent_txn *t = assent_txn_new(db);
    assent_add(t, "dc1/n", 5, 1, NULL);
    assent_add(t, "dc2/n", 5, 1, NULL);
    assent_status status = assent_commit(t, NULL);
    assent_txn_free(t);
    return status;
}

int main(int argc, char **argv)
{
    assent *db;
    struct pollfd input = {.fd = 0, .events = POLLIN};
    int n = 0;
    if (argc == 3) {
        assent_status status =
            assent_open(&db, &(assent_options){.cluster_file = argv[1], .timeout_ms = 1000});
        if (status == ASSENT_OK)
            status = commit(db);
        printf("%s %s\n", assent_status_name(status), assent_error());
        assent_close(db);
        return 0;
    }
    if (argc != 2 || assent_open(&db, &(assent_options){.cluster_file = argv[1],
                                                        .timeout_ms = 1000}) != ASSENT_OK)
        return 64;
    while (n == 0 || poll(&input, 1, 0) == 0) {
        assent_status status = commit(db);
        if (status == ASSENT_NOT_SENT && n > 0)
            continue; /* It was stopped between the call and the first message. */
        if (status != ASSENT_OK) {
            printf("commit %d: %s: %s\n", n, assent_status_name(status), assent_error());
            return 1;
        }
        if (n++ == 0)
            puts("ready");
        fflush(stdout);
    }
    printf("%d commits\n", n);
    assent_close(db);
    return 0;
}
