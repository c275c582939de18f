/* Finds what could tell that the members of a group share one transaction. */
#include "participant/database/postgresql/session.h"

#define NAME "observers"

/* $1 is the table's name, $2 an enum sql_change, and $3 whether the statement uses defaults.
 * A write reaches partitions, child tables, and the tables of foreign key actions. Before version
 * 15, a partition's copy of a trigger counts as internal, but its function is not built in. An
 * expression is harmless if its functions are immutable, or give each call a value of its own. */
static const char query[] =
    "WITH RECURSIVE reached(id, change, fills) AS ("
    "SELECT to_regclass($1)::oid, $2::int, $3::bool "
    "UNION SELECT next.id, change, next.fills FROM reached r, LATERAL ("
    "SELECT inhrelid, r.fills FROM pg_inherits WHERE inhparent = r.id UNION ALL "
    "SELECT tgconstrrelid, tgfoid::regproc::text ~ 'setdefault' FROM pg_trigger "
    "WHERE change > 0 AND tgrelid = r.id AND tgfoid::regproc::text ~ "
    "CASE change WHEN 1 THEN 'RI_FKey_(cascade|set).*upd' ELSE 'RI_FKey_(cascade|set)' END"
    ") next(id, fills)) "
    "SELECT FROM reached r WHERE (SELECT relkind IN ('r', 'p') AND NOT relhasrules AND "
    "NOT relrowsecurity FROM pg_class WHERE oid = r.id) IS NOT TRUE "
    "OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = r.id AND "
    "(NOT tgisinternal OR tgfoid >= 16384) OFFSET 0) "
    "OR EXISTS (SELECT FROM ("
    "SELECT node::text FROM (SELECT conbin FROM pg_constraint WHERE conrelid = r.id AND contype = "
    "'c' UNION ALL "
    "SELECT adbin FROM pg_attrdef WHERE r.fills AND adrelid = r.id UNION ALL "
    "SELECT (SELECT typdefaultbin FROM pg_type WHERE oid = atttypid) FROM pg_attribute "
    "WHERE r.fills AND attrelid = r.id AND atttypid >= 10000 AND NOT atthasdef) e(node) OFFSET 0) "
    "t(tree) "
    "WHERE strpos(tree, '{SQLVALUEFUNCTION') > 0 OR strpos(tree, '{COERCEVIAIO') > 0 AND "
    "tree ~ ':resulttype (108[23]|1114|1184|1266) ' "
    "OR EXISTS (SELECT FROM unnest((string_to_array(tree, 'funcid '))[2:]) call WHERE ("
    "SELECT provolatile <> 'i' AND NOT (prolang IN (12, 13) AND proname IN ('nextval', 'random', "
    "'clock_timestamp', 'gen_random_uuid', 'uuid_generate_v4', 'uuidv4', 'uuidv7')) "
    "FROM pg_proc WHERE oid = split_part(call, ' ', 1)::oid))) LIMIT 1";
_Static_assert(SQL_UPDATES == 1 && SQL_DELETES == 2, "as in the query");

bool pg_send_observers(struct postgresql *pg, const struct sql_target *target)
{
    char *name =
        memcpy(xcalloc(target->written.len + 1, 1), target->written.data, target->written.len);
    const char change[] = {(char)('0' + target->change), '\0'};
    const char *const value[] = {name, change, target->uses_defaults ? "t" : "f"};
    const int queued = PQsendQueryPrepared(pg->conn, NAME, 3, value, NULL, NULL, 0);
    free(name);
    return queued != 0;
}

/* The role may be unable to read the catalogs. The answer is then no. */
bool pg_is_independent(struct connection *c, const struct target *target)
{
    struct postgresql *pg = pg_of(c);
    bool independent = false;
    if (!pg->observers_parsed) {
        PGresult *result = PQprepare(pg->conn, NAME, query, 0, NULL);
        pg->observers_parsed = pg_is_good(result);
        PQclear(result);
    }
    if (pg->observers_parsed && pg_send_observers(pg, &target->name))
        for (PGresult *result; (result = PQgetResult(pg->conn)) != NULL; PQclear(result)) {
            independent = pg_is_good(result) && PQntuples(result) == 0;
            c->broken |= strcmp(pg_field(result, PG_DIAG_SQLSTATE), "26000") == 0;
        }
    if (c->broken || PQstatus(pg->conn) != CONNECTION_OK)
        return pg_fail(pg, c->job, NULL, false);
    return independent;
}
