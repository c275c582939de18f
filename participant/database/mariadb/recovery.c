#include <stdio.h>

#include "participant/database/mariadb/session.h"

bool maria_is_listed(const struct mariadb *m, MYSQL_RES *rows, const struct sql_name *name)
{
    mysql_data_seek(rows, 0);
    for (MYSQL_ROW row; (row = mysql_fetch_row(rows)) != NULL;)
        if (bytes_equal(bytes_of(row[XA_DATA], mysql_fetch_lengths(rows)[XA_DATA]),
                        bytes_of_text(name->text)) &&
            strcmp(row[XA_BQUAL_LENGTH], "0") == 0 &&
            (!m->is_mysql || strcmp(row[XA_FORMAT], "1") == 0))
            return true;
    return false;
}

/* An idle database sends this every second, so all that precedes the list is one statement. */
MYSQL_RES *maria_list(struct mariadb *m, struct job *job, const char *columns, bool *has_own)
{
    MYSQL_RES *first = maria_query(m, job, ROLE_QUERY "%s;XA RECOVER", columns);
    MYSQL_RES *rows = first == NULL ? NULL : maria_next_rows(m, job);
    if (!maria_take_role(m, job, first)) {
        mysql_free_result(rows);
        rows = NULL;
    }
    for (MYSQL_ROW row;
         job->kind == JOB_SCAN && rows != NULL && (row = mysql_fetch_row(rows)) != NULL;)
        job_found(job, bytes_of(row[XA_DATA], mysql_fetch_lengths(rows)[XA_DATA]), true);
    if (has_own != NULL)
        *has_own = rows != NULL && maria_is_listed(m, rows, &job->name);
    mysql_free_result(rows);
    return first;
}

static bool list_prepared(struct mariadb *m, struct job *job)
{
    bool has_own;
    mysql_free_result(maria_list(m, job, "", &has_own));
    return has_own;
}

/* "No such thing" is also the answer while another session has it in hand. */
void maria_find_fate(struct mariadb *m, struct job *job)
{
    if (job_finish(job)->fate == FATE_UNKNOWN && list_prepared(m, job))
        job_fail(job, ASSENT_UNREACHABLE, "another session on the server still owns it%s",
                 job->branch ? ": prepare branches as 'assent help branch' shows" : "");
    if (job->status != ASSENT_OK || job->proof.kind == PROOF_NONE)
        return;
    /* A locking read does not answer while anybody has the row in hand. */
    const bool has_row =
        maria_number(maria_query(m, job, "SELECT 1 FROM %s WHERE entry = '%s' LOCK IN SHARE MODE",
                                 m->c.setup->journal.text, job->proof.text)) != 0;
    job_finish(job)->fate = has_row ? FATE_COMMITTED : FATE_ROLLED_BACK;
    if (!has_row)
        maria_refute(m, job, &job_finish(job)->row);
}

/* Takes the limit if it leaves less room than the present one. An eighth is kept for others. */
static void take_limit(struct connection_room *room, const char *setting, unsigned long most,
                       unsigned long taken)
{
    const int64_t left = (int64_t)(most - most / 8) - (int64_t)taken;
    const int64_t before = (int64_t)(room->limit - room->limit / 8) - room->taken;
    if (most != 0 && (room->limit == 0 || left < before))
        *room = (struct connection_room){
            .setting = setting, .limit = (uint32_t)most, .taken = (uint32_t)taken};
}

/* In a session, max_user_connections is the limit of its own account. The server does not compare
 * the limits, because MySQL 8.0.29 crashes on a condition for a derived table with variables. */
void maria_count_room(struct connection *c, struct job *job)
{
    struct mariadb *m = maria_of(c);
    struct connection_room *room = &job_scan(job)->room.connections;
    MYSQL_RES *rows = maria_query(m, job, "SHOW GLOBAL STATUS LIKE 'Threads_connected'");
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    const unsigned long taken = row == NULL || row[1] == NULL ? 0 : strtoul(row[1], NULL, 10);
    mysql_free_result(rows);
    if (taken == 0)
        return;
    rows = maria_query(
        m, job,
        "SELECT @@max_connections, @@max_user_connections, "
        "IF(@@max_user_connections > 0, (SELECT COUNT(*) FROM "
        "information_schema.processlist WHERE user = SUBSTRING_INDEX(USER(), '@', 1)), 0)");
    row = rows == NULL ? NULL : mysql_fetch_row(rows);
    if (row != NULL) {
        take_limit(room, ROOM_SERVER_LIMIT, strtoul(row[0], NULL, 10), taken);
        take_limit(room, "the account's MAX_USER_CONNECTIONS", strtoul(row[1], NULL, 10),
                   strtoul(row[2], NULL, 10));
    }
    mysql_free_result(rows);
}

void maria_scan(struct connection *c, struct job *job)
{
    struct scan_job *scan = job_scan(job);
    maria_of(c)->has_waited = false;
    scan->product = maria_of(c)->is_mysql ? "MySQL" : "MariaDB";
    scan->traits = maria_traits();
    scan->is_costly = maria_of(c)->is_mysql;
    if (scan->light)
        maria_forget_replica();
    if (!scan->is_listed)
        list_prepared(maria_of(c), job);
    if (job->status == ASSENT_OK)
        maria_check_witnesses(maria_of(c), job);
    if (job->status == ASSENT_OK)
        maria_sweep(maria_of(c), job);
}
