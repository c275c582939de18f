/* Reads several databases and the keys at one instant (docs/guides/consistent-points.md).
 *
 *     do {
 *         if (assent_point_begin(db, NULL, &point) != ASSENT_OK)
 *             return fail(assent_error());
 *         ts = assent_point_timestamp(point);
 *         take_a_new_snapshot_in_each_database();
 *     } while ((status = assent_point_end(point)) == ASSENT_NO_POINT);
 *
 * Between the two calls, no transaction of Assent commits in the point's databases. These functions
 * follow the rules for threads and errors in assent/assent.h. */
#ifndef ASSENT_POINT_H
#define ASSENT_POINT_H

#include <assent/assent.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct assent_point assent_point;

typedef struct assent_point_options {
    const char *const *database; /* The names of database participants; the library copies them. */
    size_t databases;            /* 0 selects all databases of the cluster. */
    /* Commits pause for at most this long, up to 5000. 0 selects 500 plus six round trips. */
    uint32_t limit_ms;
    uint32_t timeout_ms; /* How long to keep trying. 0 selects the handle's timeout. */
} assent_point_options;

/* Pauses commits, and returns when every transaction is either in all of its databases or in none.
 * `options` may be NULL. After ASSENT_OK, pass *out to assent_point_end before assent_close.
 * After ASSENT_NO_POINT, assent_error() names the database or transaction that is in the way. */
ASSENT_API assent_status assent_point_begin(assent *db, const assent_point_options *options,
                                            assent_point **out);
/* Returns the timestamp at which an ASSENT_SNAPSHOT read of keys agrees with the databases. */
ASSENT_API assent_ts assent_point_timestamp(const assent_point *point);
/* Returns a query that gives a row only on the server that this database's participant
 * uses, and not on a replica. It lives as long as the point. For another name, it returns NULL. */
ASSENT_API const char *assent_point_check(const assent_point *point, const char *database);
/* Lets commits continue, and frees the point. Your snapshots are consistent only if it returns
 * ASSENT_OK. After ASSENT_NO_POINT, discard them and begin again. */
ASSENT_API assent_status assent_point_end(assent_point *point);

/* These are the same calls for a handle from assent_open_uv(), under the rules of assent/uv.h. The
 * callback gets a point only from a successful assent_point_begin_uv. */
typedef void (*assent_point_cb)(assent_status status, assent_point *point, const char *why,
                                void *arg);
ASSENT_API assent_status assent_point_begin_uv(assent *db, const assent_point_options *options,
                                               assent_point_cb cb, void *arg);
ASSENT_API assent_status assent_point_end_uv(assent_point *point, assent_point_cb cb, void *arg);

#ifdef __cplusplus
}
#endif
#endif
