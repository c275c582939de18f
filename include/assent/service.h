/* Calls to HTTP services in a libassent transaction (docs/guides/services.md).
 *
 *     const char *seat = "{\"flight\": \"AS101\"}";
 *     assent_call(t, "seats", seat, strlen(seat));
 *     assent_add(t, "paid/alice", 10, 30, NULL);
 *     assent_commit(t, NULL);
 *
 * assent_txn_no_wait() and assent_txn_finished() in assent/sql.h apply to services as they do to
 * databases. These functions follow the rules for threads and errors in assent/assent.h. */
#ifndef ASSENT_SERVICE_H
#define ASSENT_SERVICE_H

#include <assent/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Adds a call to the participant `service`, and copies the payload, which is JSON text. Returns
 * ASSENT_INVALID if the cluster has no such service or the transaction already calls it, and
 * ASSENT_TOO_LARGE if the payload exceeds 64 KiB.
 *
 * The commit returns ASSENT_SERVICE_REFUSED if the service refuses, and assent_error() then has its
 * reason. It returns ASSENT_SERVICE_FAILED if the service gives no clear answer, and
 * ASSENT_MALFORMED if the payload is not JSON. */
ASSENT_API assent_status assent_call(assent_txn *t, const char *service, const void *payload,
                                     size_t payload_len);

/* Returns the body of the service's response to prepare. It is not NUL-terminated, may be empty,
 * and is valid as long as the transaction. Returns ASSENT_NOT_FOUND if the transaction has not
 * committed or did not call the service, and ASSENT_UNKNOWN if the result was lost (see
 * assent_txn_read_status). */
ASSENT_API assent_status assent_txn_call_result(const assent_txn *t, const char *service,
                                                const void **result, size_t *result_len);

#ifdef __cplusplus
}
#endif
#endif
