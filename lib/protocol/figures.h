/* What a node tells monitoring beyond its status (docs/internals/wire-format.md, "Metrics"): what
 * those who count and those who read must agree on. */
#ifndef LIB_PROTOCOL_FIGURES_H
#define LIB_PROTOCOL_FIGURES_H

#include <stdint.h>

#include "lib/protocol/sql/sql.h"

/* The key of the status line `database_notice` about a server with too few connections. */
#define NOTICE_CONNECTIONS "connections"
/* So much of a client's key stands in the line about its connections. */
#define FIGURES_KEY_BYTES 4

/* The upper bounds of a histogram's buckets; a last one has all that is longer. Part of the wire
 * format. */
#define FIGURES_BOUNDS 16
static const uint32_t figures_bound_us[FIGURES_BOUNDS] = {
    100,   250,    500,    1000,   2500,    5000,    10000,   25000,
    50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000};

/* What a participant waits for between its locks and its vote. */
enum figures_work { WORK_DISK, WORK_SERVICE, WORK_DATABASE, WORK_KINDS };
static const char *const figures_work_name[WORK_KINDS] = {"disk", "service", "database"};

static inline enum figures_work figures_work_of(enum sql_dialect dialect)
{
    return dialect == SQL_NONE ? WORK_DISK : dialect == SQL_SERVICE ? WORK_SERVICE : WORK_DATABASE;
}

#endif
