/* At the end of a run: whether all who hold a prefix have the same keys. */
#ifndef TESTS_SIM_REPLICAS_H
#define TESTS_SIM_REPLICAS_H

#include "lib/protocol/map.h"
#include "tests/sim/machine.h"

/* Whether by the newest map all is as its cluster file wants it: who is named there is full, who is
 * not is out; and whether all machines that the file has, which are running, work by it. */
bool replicas_whole(void);
/* The text of a key's value in the tables of one, which is running. False: it has no such key. */
bool replicas_value(const struct machine *m, struct bytes key, char *out, size_t size);
/* All machines are running and have settled. Fails the run at the first key of which two
 * replicas have another value or version; masters may have other versions. */
void replicas_check(void);
/* Returns the first value that a query of the machine's tables gives, or 0 if it gives no row.
 * Returns `unreadable` if the query cannot run, for example because a table does not exist yet. */
__attribute__((format(printf, 3, 4))) uint64_t replicas_query(const struct machine *m,
                                                              uint64_t unreadable,
                                                              const char *format, ...);

#endif
