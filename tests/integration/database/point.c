/* Runs the shell command in its argument at a consistent point, for test_points.sh. The command
 * gets $TIMESTAMP, and the check of `ledger` as $CHECK. */
#include <assent/point.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
    assent *db = NULL;
    assent_point *point;
    char ts[24];
    if (argc != 3)
        return 64;
    const assent_point_options options = {.limit_ms = (uint32_t)strtoul(argv[1], NULL, 10),
                                          .timeout_ms = 3000};
    assent_status status =
        assent_open(&db, &(assent_options){.cluster_file = getenv("ASSENT_CLUSTER"),
                                           .client = getenv("CLIENT")});
    if (status == ASSENT_OK)
        status = assent_point_begin(db, &options, &point);
    if (status == ASSENT_OK) {
        snprintf(ts, sizeof ts, "%" PRIu64, assent_point_timestamp(point));
        setenv("TIMESTAMP", ts, 1);
        setenv("CHECK", assent_point_check(point, "ledger"), 1);
        if (system(argv[2]) != 0) /* NOLINT(cert-env33-c) */
            puts("the command has failed");
        status = assent_point_end(point);
    }
    printf("%s %s\n", assent_status_name(status), status == ASSENT_OK ? "" : assent_error());
    assent_close(db);
    return status != ASSENT_OK;
}
