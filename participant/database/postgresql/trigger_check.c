/* Finds what could tell that the members of a group share one transaction. */
#include "participant/database/postgresql/session.h"

/* $1 is the table's name, $2 an enum sql_change, and $3 whether the statement uses defaults.
 * A write reaches partitions, child tables, and the tables of foreign key actions. Before version
 * 15, a partition's copy of a trigger counts as internal, but its function is not built in. An
 * expression is harmless if its functions are immutable, or give each call a value of its own. */
static const char full_query[] =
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

/* Returns a row unless the table has nothing that the full query would examine, apart from
 * defaults. The server needs
 * as long for the full query as for seven updates, even if it finds nothing to examine. */
static const char short_query[] =
    "SELECT WHERE NOT EXISTS (SELECT FROM pg_class WHERE oid = to_regclass($1) AND "
    "relkind = 'r' AND relchecks = 0 AND "
    "NOT (relhasrules OR relrowsecurity OR relhastriggers OR relhassubclass))";

static const struct {
    const char *name, *text;
    int parameters;
} queries[TABLE_CHECKS] = {[TABLE_CHECK_SHORT] = {"features", short_query, 1},
                           [TABLE_CHECK_FULL] = {"observers", full_query, 3}};

bool pg_send_trigger_check(struct postgresql *pg, const struct group_table *table)
{
    const struct bytes written = table->name.written;
    char *name = memcpy(xcalloc(written.len + 1, 1), written.data, written.len);
    const char change[] = {(char)('0' + table->name.change), '\0'};
    const char *const value[] = {name, change, table->name.uses_defaults ? "t" : "f"};
    const enum table_check check = pg->table_check[table->place];
    const int queued = PQsendQueryPrepared(pg->conn, queries[check].name, queries[check].parameters,
                                           value, NULL, NULL, 0);
    free(name);
    return queued != 0;
}

/* The role may be unable to read the catalogs. The answer is then no. */
static bool passes(struct postgresql *pg, const struct group_table *table, enum table_check check)
{
    bool passed = false;
    pg->table_check[table->place] = check;
    if (!pg->table_check_parsed[check]) {
        PGresult *result = PQprepare(pg->conn, queries[check].name, queries[check].text, 0, NULL);
        pg->table_check_parsed[check] = pg_is_good(result);
        PQclear(result);
    }
    if (pg->table_check_parsed[check] && pg_send_trigger_check(pg, table))
        for (PGresult *result; (result = PQgetResult(pg->conn)) != NULL; PQclear(result)) {
            passed = pg_is_good(result) && PQntuples(result) == 0;
            pg->c.broken |= strcmp(pg_field(result, PG_DIAG_SQLSTATE), "26000") == 0;
        }
    return passed;
}

bool pg_is_independent(struct connection *c, const struct group_table *table)
{
    struct postgresql *pg = pg_of(c);
    const bool independent = (!table->name.uses_defaults && passes(pg, table, TABLE_CHECK_SHORT)) ||
                             passes(pg, table, TABLE_CHECK_FULL);
    if (c->broken || PQstatus(pg->conn) != CONNECTION_OK)
        return pg_fail(pg, c->job, NULL, false);
    return independent;
}
