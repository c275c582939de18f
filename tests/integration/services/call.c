/* call CLUSTER KEY: commits one call and has another refused, for test_service_participant.sh. */
#include <stdio.h>
#include <string.h>

#include <assent/service.h>

static assent_txn *calling(assent *db, const char *payload)
{
    assent_txn *t = assent_txn_new(db);
    assent_call(t, "seats", payload, strlen(payload));
    return t;
}

int main(int argc, char **argv)
{
    assent *db;
    const void *result = "";
    size_t len = 0;
    if (argc != 3 || assent_open(&db, &(assent_options){.cluster_file = argv[1],
                                                        .key_file = argv[2],
                                                        .client = "app",
                                                        .timeout_ms = 60000}) != ASSENT_OK)
        return 1;
    assent_txn *t = calling(db, "{\"body\": \"9D\"}");
    printf("%s ", assent_status_name(assent_txn_call_result(t, "seats", &result, &len)));
    printf("%s ", assent_status_name(assent_commit(t, NULL)));
    printf("%s\n", assent_status_name(assent_txn_call_result(t, "rooms", &result, &len)));

    assent_txn *refused = calling(db, "{\"prepare\": \"409\", \"body\": \"full\"}");
    const assent_status status = assent_commit(refused, NULL);
    printf("%s %s\n", assent_status_name(status), strstr(assent_error(), "seats:"));
    assent_txn_free(refused);
    assent_close(db);
    assent_txn_call_result(t, "seats", &result, &len);
    printf("%.*s\n", (int)len, (const char *)result);
    assent_txn_free(t);
    return 0;
}
