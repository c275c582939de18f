/* outcome CLUSTER TXID TIMEOUT_MS: prints what the library says, for test_outcomes.sh. */
#include <stdio.h>
#include <stdlib.h>

#include <assent/assent.h>

int main(int argc, char **argv)
{
    assent *db;
    assent_txid id;
    bool confirmed;
    if (argc != 4 || assent_txid_parse(argv[2], &id) != ASSENT_OK ||
        assent_open(&db, &(assent_options){.cluster_file = argv[1]}) != ASSENT_OK)
        return 1;
    const assent_status status =
        assent_outcome_confirmed(db, &id, (uint32_t)strtoul(argv[3], NULL, 10), NULL, &confirmed);
    printf("%s%s\n", assent_status_name(status),
           status == ASSENT_OK && !confirmed ? " unconfirmed" : "");
    assent_close(db);
    return 0;
}
