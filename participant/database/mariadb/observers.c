/* Finds what could tell that the members of a group share one transaction. Defaults and constraints
 * cannot, because these servers evaluate them for each statement. */
#include "participant/database/mariadb/session.h"

/* From this version on, MariaDB shows a table's triggers to every user who may write it. */
#define MARIADB_SHOWING_TRIGGERS 101100

#define HAS_TRIGGER                                                                                \
    "EXISTS (SELECT 1 FROM information_schema.triggers WHERE event_object_schema = DATABASE() "    \
    "AND event_object_table = "

#define IS_OWN_GRANT                                                                               \
    "privilege_type = 'TRIGGER' AND REPLACE(grantee, CHAR(39 USING ascii), '') = CURRENT_USER()"

/* These tables lack the privileges of roles. The answer is then no. */
bool maria_sees_triggers(struct mariadb *m, struct job *job)
{
    if (!m->is_mysql && mysql_get_server_version(m->conn) >= MARIADB_SHOWING_TRIGGERS)
        return true;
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

/* The participant's inspections cover only its own schema. */
bool maria_is_independent(struct connection *c, const struct sql_target *target)
{
    struct mariadb *m = maria_of(c);
    struct job aside = {0};
    struct writer w = {0};
    writer_format(
        &w, "SELECT MIN(table_type = 'BASE TABLE' AND engine = 'InnoDB') AND NOT " HAS_TRIGGER);
    maria_append_value(&w, ASSENT_TEXT, target->table);
    writer_u8(&w, ')');
    if (target->schema.len > 0) {
        writer_format(&w, " AND CAST(DATABASE() AS BINARY) = ");
        maria_append_value(&w, ASSENT_BYTES, target->schema);
    }
    writer_format(&w, " FROM information_schema.tables WHERE table_schema = DATABASE() AND "
                      "table_name = ");
    maria_append_value(&w, ASSENT_TEXT, target->table);
    m->sees_triggers = m->sees_triggers && maria_sees_triggers(m, &aside);
    if (!m->no_trigger_parsed &&
        !(m->no_trigger_parsed = maria_command(
              m, "PREPARE " NO_TRIGGER
                 " FROM 'SELECT 1 INTO @assent FROM DUAL WHERE NOT " HAS_TRIGGER "?) LIMIT 1'")))
        maria_fail(m, &aside, false);
    const bool independent =
        m->sees_triggers && m->no_trigger_parsed &&
        maria_number(maria_query(m, &aside, "%.*s LIMIT 1", (int)w.len, (const char *)w.data)) != 0;
    writer_free(&w);
    if (c->broken)
        return job_fail(c->job, ASSENT_UNREACHABLE, "%s", aside.detail);
    return independent;
}
