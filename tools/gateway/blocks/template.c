#include "tools/gateway/blocks/template.h"

#include "lib/cluster/database_url.h"
#include "lib/protocol/sql/sql.h"
#include "lib/wire/sql_id.h"

#define NAME "{name}"

/* A name ends with the digits of an id. These are the places of its time and of its random part. */
#define TIME_DIGITS   12
#define RANDOM_OFFSET 17
#define RANDOM_DIGITS 11
/* A participant delays a name from the future, and cannot end a forgotten one by itself. */
#define AHEAD_MS  5000
#define BEHIND_MS 60000

/* A rollback to a new savepoint warns if the transaction has written a non-transactional table. */
#define SET_PROBE  "SAVEPOINT assent_probe"
#define UNDO_PROBE "ROLLBACK TO assent_probe"
/* After XA PREPARE, MariaDB's session keeps the branch's isolation level until a rollback. */
#define END_DETACHED "ROLLBACK AND NO CHAIN NO RELEASE"
/* No participant can commit a branch that stays attached to its session. This value fails in such
 * a session, and its error quotes the text. MariaDB skips the comments. */
#define NAME_IF_DETACHING                                                                          \
    "/*!80029 IF(@@xa_detach_on_prepare, */ '" NAME "' "                                           \
    "/*!80029 , UUID_TO_BIN('set xa_detach_on_prepare to ON')) */"

/* Both servers list a branch shortly before another session can safely commit it, so the
 * participant waits while a user lock has the branch's name. */
#define LOCK   "DO GET_LOCK('" NAME "', 0)"
#define UNLOCK "DO RELEASE_LOCK('" NAME "')"
/* A session of MySQL may finish a prepared transaction only this long after its own has ended. */
#define REST_MS 1000

static json_t *take_string(struct writer *w)
{
    json_t *string = json_stringn((const char *)w->data, w->len);
    writer_free(w);
    return string;
}

/* The application's connection may have another default schema, and even another journal there. A
 * brace would be taken for a placeholder. */
static void append_journal(struct writer *out, const struct cluster_database *database)
{
    const struct sql_journal journal = sql_journal_of(SQL_MARIADB, database->journal);
    struct mariadb_url url;
    if (strchr(journal.text, '.') == NULL && mariadb_url_read(database->url, &url) &&
        strchr(url.database, '{') == NULL) {
        writer_u8(out, '`');
        for (const char *c = url.database; *c != '\0'; c++)
            writer_raw(out, *c == '`' ? "``" : c, *c == '`' ? 2 : 1);
        writer_format(out, "`.");
    }
    writer_format(out, "%s", journal.text);
}

static void append_insert(struct writer *out, const struct template_source *s, node_id node,
                          const struct txid *id)
{
    writer_format(out, "INSERT INTO ");
    append_journal(out, s->database);
    writer_format(out, " VALUES ('" NAME "', %s), ",
                  s->traits.has_compounds ? "'" NAME "'" : NAME_IF_DETACHING);
    sql_id_row_template(out, s->receipts, s->keep_ids_ms, node, id, NAME);
}

/* One request stops at its first error. */
static json_t *compound_of(struct bytes insert, const struct sql_branch_statements *plain,
                           bool holds_lock)
{
    struct writer w = {0};
    writer_format(&w, "BEGIN NOT ATOMIC BEGIN DECLARE EXIT HANDLER FOR 1178, 1196 SELECT 1; "
                      "BEGIN " SET_PROBE "; " UNDO_PROBE "; END; END; ");
    if (holds_lock)
        writer_format(&w, "BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN " UNLOCK
                          "; RESIGNAL; END; " LOCK "; ");
    writer_raw(&w, insert.data, insert.len);
    /* Detaching causes a harmless warning, which some drivers would log. */
    writer_format(&w,
                  "; %s; BEGIN DECLARE CONTINUE HANDLER FOR SQLWARNING BEGIN END; %s; END; BEGIN "
                  "DECLARE CONTINUE HANDLER FOR SQLEXCEPTION, SQLWARNING BEGIN END; " END_DETACHED
                  "; END; %sEND",
                  plain->prepare[1], plain->prepare[2], holds_lock ? UNLOCK "; END; " : "");
    return json_pack("[o]", take_string(&w));
}

static json_t *sequence_of(struct bytes insert, const struct sql_branch_statements *plain,
                           struct server_traits traits)
{
    json_t *list = traits.is_mysql && traits.has_only_innodb
                       ? json_array()
                       : json_pack("[s, s, s]", SET_PROBE, UNDO_PROBE, "SHOW WARNINGS");
    json_array_append_new(list, json_stringn((const char *)insert.data, insert.len));
    json_array_append_new(list, json_string(plain->prepare[1]));
    json_array_append_new(list, json_string(plain->prepare[2]));
    if (!traits.is_mysql)
        json_array_append_new(list, json_string(END_DETACHED));
    return list;
}

static void add_prepares(json_t *template, const struct template_source *s, node_id node,
                         const struct txid *id)
{
    const struct sql_branch_statements plain =
        sql_branch_statements(s->database->dialect, s->database->journal, NAME);
    struct writer insert = {0};
    if (s->database->dialect == SQL_POSTGRESQL) {
        json_object_set_new(template, "prepare", json_pack("[s]", plain.prepare[0]));
        json_object_set_new(template, "overlapped", json_pack("[s]", plain.prepare[0]));
        return;
    }
    append_insert(&insert, s, node, id);
    const struct bytes sql = writer_view(&insert);
    if (s->traits.has_compounds) {
        json_object_set_new(template, "prepare", compound_of(sql, &plain, false));
        json_object_set_new(template, "overlapped", compound_of(sql, &plain, true));
        json_object_set_new(template, "compound", json_true());
    } else {
        json_object_set_new(template, "prepare", sequence_of(sql, &plain, s->traits));
        json_object_set_new(template, "rest_ms", json_integer(REST_MS));
    }
    if (s->traits.is_mysql) {
        json_t *locked = json_pack("[s]", LOCK);
        json_array_extend(locked, json_object_get(template, "prepare"));
        json_array_append_new(locked, json_string(UNLOCK));
        json_object_set_new(template, "overlapped", locked);
        json_object_set_new(template, "keeps_locks", json_true());
    }
    writer_free(&insert);
}

json_t *template_of(const struct template_source *s)
{
    struct txid id;
    node_id node;
    if (!sql_name_read(s->cluster->id, bytes_of_text(s->name), &node, &id))
        return NULL;
    const char *digits = strrchr(s->name, '-') + 1;
    const char *after_cluster = strchr(strchr(s->name, '-') + 1, '-') + 1;
    const json_int_t now_ms = (json_int_t)txid_ms(&id);
    json_t *template =
        json_pack("{s:o, s:s%, s:I, s:I, s:I}", "name",
                  json_sprintf("%.*s{time}%.*s{random}%s", (int)(digits - s->name), s->name,
                               RANDOM_OFFSET - TIME_DIGITS, digits + TIME_DIGITS,
                               digits + RANDOM_OFFSET + RANDOM_DIGITS),
                  "prefix", s->name, (size_t)(after_cluster - s->name), "time_ms", now_ms,
                  "earliest_ms", now_ms - BEHIND_MS, "latest_ms", now_ms + AHEAD_MS);
    json_object_set_new(template, "round_trip_ms", json_integer(s->round_trip_ms));
    json_object_set_new(template, "distant", json_boolean(s->is_distant));
    add_prepares(template, s, node, &id);
    return template;
}
