/* Asynchronous libassent functions that run on your own libuv loop.
 *
 * Call these functions only from the loop's thread. Each callback runs exactly once, on a later
 * loop iteration, and never from inside the call that started the operation. Build transactions
 * with the functions of assent/assent.h on a handle from assent_open_uv. On such a handle, the
 * blocking functions (assent_commit, assent_get and so on) return ASSENT_INVALID. */
#ifndef ASSENT_UV_H
#define ASSENT_UV_H

#include <uv.h>

#include <assent/assent.h>

#ifdef __cplusplus
extern "C" {
#endif

/* With credentials, it blocks as assent_open does, so call it before the loop has other work. */
ASSENT_API assent_status assent_open_uv(assent **out, uv_loop_t *loop,
                                        const assent_options *options);
/* closed() runs after all other callbacks, and the handle is freed at that point. */
ASSENT_API void assent_close_uv(assent *db, void (*closed)(void *arg), void *arg);

/* `info` is valid until the callback returns. `why` is the error message, or "" on success. */
typedef void (*assent_commit_cb)(assent_txn *t, assent_status status,
                                 const assent_commit_info *info, const char *why, void *arg);
/* The transaction must remain valid until the callback, which may free it. */
ASSENT_API assent_status assent_commit_uv(assent_txn *t, uint32_t timeout_ms, assent_commit_cb cb,
                                          void *arg);

typedef void (*assent_outcome_cb)(const assent_txid *id, assent_status status, assent_ts ts,
                                  const char *why, void *arg);
ASSENT_API assent_status assent_outcome_uv(assent *db, const assent_txid *id, uint32_t timeout_ms,
                                           assent_outcome_cb cb, void *arg);

/* The callback owns the list, which may be NULL. */
typedef void (*assent_list_cb)(assent_status status, assent_list *list, const char *why, void *arg);
ASSENT_API assent_status assent_get_uv(assent *db, const char *where, const void *key,
                                       size_t key_len, assent_list_cb cb, void *arg);
ASSENT_API assent_status assent_scan_uv(assent *db, const char *where, const void *key,
                                        size_t key_len, const void *end, size_t end_len,
                                        uint32_t limit, assent_list_cb cb, void *arg);

/* The session in the options must remain valid until the callback. */
ASSENT_API assent_status assent_get_with_uv(assent *db, const void *key, size_t key_len,
                                            const assent_read_options *options, assent_list_cb cb,
                                            void *arg);
ASSENT_API assent_status assent_scan_with_uv(assent *db, const void *key, size_t key_len,
                                             const void *end, size_t end_len,
                                             const assent_read_options *options, assent_list_cb cb,
                                             void *arg);

/* Asynchronous assent_txn_get and assent_txn_scan. The transaction must remain valid until the
 * callback. Meanwhile you can add operations, but committing it, rolling it back completely or
 * requesting its id returns ASSENT_INVALID. The first read must finish before you start another,
 * unless assent_txn_read_at has chosen the snapshot. After that, any number of reads can run
 * concurrently. */
ASSENT_API assent_status assent_txn_get_uv(assent_txn *t, const void *key, size_t key_len,
                                           assent_list_cb cb, void *arg);
ASSENT_API assent_status assent_txn_scan_uv(assent_txn *t, const void *key, size_t key_len,
                                            const void *end, size_t end_len, uint32_t limit,
                                            bool descending, assent_list_cb cb, void *arg);
/* Waits once for a change. The watch must remain valid until the callback, which may close it or
 * start the next wait. */
ASSENT_API assent_status assent_watch_next_uv(assent_watch *w, uint32_t timeout_ms,
                                              assent_list_cb cb, void *arg);

#ifdef __cplusplus
}
#endif
#endif
