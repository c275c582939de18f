/* Finds what could tell that the members of a group share one transaction. Defaults and constraints
 * cannot, because these servers evaluate them for each statement. */
#include "participant/database/mariadb/session.h"

#define IS_OWN_GRANT                                                                               \
    "privilege_type = 'TRIGGER' AND REPLACE(grantee, CHAR(39 USING ascii), '') = CURRENT_USER()"

/* Only some releases show triggers to a user without that privilege, and an empty list does not
 * tell which kind this is. These tables lack the privileges of roles. The answer is then no. */
bool maria_sees_triggers(struct mariadb *m, struct job *job)
{
    return maria_number(maria_query(
               m, job,
               "SELECT EXISTS (SELECT 1 FROM information_schema.schema_privileges WHERE "
               "REPLACE(table_schema, CONCAT(CHAR(92 USING ascii), '_'), '_') = DATABASE() "
               "AND " IS_OWN_GRANT ") OR EXISTS (SELECT 1 FROM information_schema.user_privileges "
               "WHERE " IS_OWN_GRANT "%s)",
               m->is_mysql ? " AND NOT @@partial_revokes" : "")) != 0;
}

/* Foreign key actions fire no triggers, except with a setting of MySQL. */
bool maria_cascades_observe(struct mariadb *m, struct job *job)
{
    if (m->is_mysql)
        return maria_differs(m, job, "enable_cascade_triggers", "OFF");
    return maria_number(maria_query(
               m, job,
               "SELECT 1 FROM information_schema.tables t WHERE table_schema = DATABASE() AND "
               "table_type = 'SYSTEM VERSIONED' AND (SELECT COUNT(*) FROM "
               "information_schema.referential_constraints c WHERE constraint_schema = DATABASE() "
               "AND c.table_name = t.table_name AND CONCAT(update_rule, delete_rule) REGEXP "
               "'CASCADE|SET') > 0 LIMIT 1")) != 0;
}

/* A query for triggers costs as much as ten statements, so a group only asks whether its tables
 * have changed. The server then parses a prepared statement again, and its literals get the
 * session's current collation. The probe is parsed under another one, and overflows if it has lost
 * that.
 *
 * MariaDB does not parse again for a CREATE TRIGGER that has begun before the PREPARE. The first
 * execution therefore waits behind any such statement, by asking for a writer's lock. */
static bool prepare_probe(struct mariadb *m, const struct group_table *table)
{
    struct writer text = {0}, literal = {0};
    writer_format(&text,
                  "SELECT EXP(1000 * (COLLATION(' ') = @@collation_connection)) INTO @assent "
                  "FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM ");
    writer_raw(&text, table->name.written.data, table->name.written.len);
    writer_format(&text, " WHERE FALSE%s) LIMIT 1", m->is_mysql ? "" : " FOR UPDATE");
    maria_append_value(&literal, ASSENT_TEXT, writer_view(&text));
    m->c.broken |= !maria_command(m,
                                  "SET @assent_text = %.*s, @assent = @@collation_connection, "
                                  "collation_connection = 'utf8mb4_esperanto_ci'",
                                  (int)literal.len, (const char *)literal.data);
    const bool prepared =
        !m->c.broken && maria_command(m, "PREPARE " PROBE_NAME " FROM @assent_text", table->place);
    m->c.broken = m->c.broken || !maria_command(m, "SET collation_connection = @assent");
    writer_free(&text);
    writer_free(&literal);
    return prepared && !m->c.broken && maria_command(m, "EXECUTE " PROBE_NAME, table->place);
}

/* The participant's inspections cover only its own schema. */
static bool is_plain_table(struct mariadb *m, const struct sql_target *name, struct job *job)
{
    struct writer w = {0};
    writer_format(&w, "SELECT MIN(table_type = 'BASE TABLE' AND engine = 'InnoDB') AND NOT EXISTS "
                      "(SELECT 1 FROM information_schema.triggers WHERE event_object_schema = "
                      "DATABASE() AND event_object_table = ");
    maria_append_value(&w, ASSENT_TEXT, name->table);
    writer_u8(&w, ')');
    if (name->schema.len > 0) {
        writer_format(&w, " AND CAST(DATABASE() AS BINARY) = ");
        maria_append_value(&w, ASSENT_BYTES, name->schema);
    }
    writer_format(&w, " FROM information_schema.tables WHERE table_schema = DATABASE() AND "
                      "table_name = ");
    maria_append_value(&w, ASSENT_TEXT, name->table);
    const bool plain =
        maria_number(maria_query(m, job, "%.*s LIMIT 1", (int)w.len, (const char *)w.data)) != 0;
    writer_free(&w);
    return plain;
}

bool maria_is_independent(struct connection *c, const struct group_table *table)
{
    struct mariadb *m = maria_of(c);
    struct job aside = {0};
    m->sees_triggers = m->sees_triggers && maria_sees_triggers(m, &aside);
    const bool independent = m->sees_triggers &&
                             (table->place < c->tables.passed || prepare_probe(m, table)) &&
                             is_plain_table(m, &table->name, &aside);
    if (c->broken)
        return job_fail(c->job, ASSENT_UNREACHABLE, "the connection to the database is lost");
    return independent;
}
