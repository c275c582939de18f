/* The tables that a group writes. None of them may be able to tell that several transactions share
 * one database transaction.
 *
 * A connection inspects a table before it runs a group, unless it has done so within the last
 * second. After the statements, whose locks keep the table as it is, each driver makes sure that
 * the result still holds. */
#ifndef PARTICIPANT_DATABASE_GROUP_TABLES_H
#define PARTICIPANT_DATABASE_GROUP_TABLES_H

#include "lib/protocol/sql/sql_target.h"
#include "participant/database/adapter/job.h"

#define GROUP_TABLES_MAX 64u

struct connection;
struct server;

/* It belongs to one connection, and begins as zeros. */
struct group_tables {
    uint32_t n; /* These are the distinct ones of the current RUN, if that is a group. */
    struct group_table {
        struct sql_target name;
        uint32_t statement; /* The index of the first one that has it. */
        uint32_t place;     /* Its index in `inspection`, or `passed` if it is not there yet. */
    } table[GROUP_TABLES_MAX];
    bool too_many;
    uint64_t now_us; /* When they were read. */

    uint32_t passed; /* These tables have passed an inspection. */
    struct inspection {
        uint64_t hash, until_us;
    } inspection[GROUP_TABLES_MAX];
};

/* Reads the tables of a RUN. Returns false if group_tables_inspect() has to come before it is
 * sent. */
bool group_tables_read(struct group_tables *all, enum sql_dialect dialect, const struct job *run,
                       uint64_t now_us);
/* Blocks, and fails c->job unless all of its tables are safe. */
void group_tables_inspect(const struct server *server, struct connection *c);
/* Counts the check after the statements as an inspection. That check must notice every change. */
void group_tables_confirm(struct group_tables *all);
/* Fails c->job because the table with this index has changed since its inspection. The change may
 * be harmless, so the client is not told to stop combining the table. */
void group_tables_changed(struct connection *c, uint32_t index);

#endif
