#include "tools/backup/reorder.h"

#include <uthash.h>

#include "lib/base/bytes.h"

#define END        "/*!*/;\n"
#define TRAILER    "DELIMITER ;\n"
#define ASSENT_XID "X'617373656e742d" /* The name begins with "assent-". */
#define XID_TEXT   320                /* It has two parts of 64 bytes in hex, and a number. */

struct branch {
    UT_hash_handle hh;
    char xid[XID_TEXT];
    struct writer rows;
};

struct reorder {
    FILE *out;
    bool mariadb;
    struct branch *open, *prepared;
};

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool read_xid(const char *statement, const char *verb, char xid[XID_TEXT])
{
    if (!begins(statement, verb))
        return false;
    const char *text = statement + strlen(verb);
    const size_t len = strspn(text, "X',-0123456789abcdefABCDEF");
    snprintf(xid, XID_TEXT, "%.*s", (int)(len < XID_TEXT ? len : 0), text);
    return *xid != '\0';
}

static void put(const struct reorder *r, struct bytes text)
{
    if (text.len > 0)
        fwrite(text.data, 1, text.len, r->out);
}

/* Without a branch, it only makes the server log the entry's GTID, which a later write would get
 * otherwise. MariaDB does not log an empty transaction. */
static void put_commit(const struct reorder *r, const struct branch *b)
{
    if (b == NULL && r->mariadb) {
        fputs("FLUSH QUERY CACHE" END, r->out);
        return;
    }
    fputs("START TRANSACTION" END, r->out);
    if (b != NULL)
        put(r, writer_view(&b->rows));
    fputs("COMMIT" END, r->out);
}

static void put_start(const struct reorder *r, const struct branch *b)
{
    fprintf(r->out, "XA START %s" END, b->xid);
    put(r, writer_view(&b->rows));
}

static void branch_free(struct branch *b)
{
    if (b != NULL)
        writer_free(&b->rows);
    free(b);
}

/* The log has a setting only where it changes, so later entries depend on its place. */
static bool is_setting(const char *statement)
{
    if (begins(statement, "/*!"))
        statement += strspn(statement, "/*! 0123456789");
    return begins(statement, "SET @@session.") || begins(statement, "SET TIMESTAMP=") ||
           begins(statement, "\\C ") || begins(statement, "use ");
}

/* mariadb-binlog 10.11 sets a variable that earlier servers lack, also for their logs. */
static void put_setting(const struct reorder *r, struct bytes statement)
{
    static const char newer[] = ", @@session.system_versioning_insert_history=0";
    const char *text = (const char *)statement.data, *at = strstr(text, newer);
    if (at == NULL)
        put(r, statement);
    else
        fprintf(r->out, "%.*s /*M!101100 %s */%s", (int)(at - text), text, newer,
                at + strlen(newer));
}

static bool is_movable(const char *statement)
{
    return begins(statement, "BINLOG ") || begins(statement, "SET @binlog_fragment_") ||
           begins(statement, "SAVEPOINT ") || begins(statement, "ROLLBACK TO ");
}

static void take_inside(struct reorder *r, struct bytes statement)
{
    const char *text = (const char *)statement.data;
    struct branch *b = r->open;
    if (is_setting(text)) {
        put_setting(r, statement);
    } else if (is_movable(text)) {
        writer_raw(&b->rows, statement.data, statement.len);
    } else if (begins(text, "XA PREPARE ")) {
        put_commit(r, NULL);
        HASH_ADD(hh, r->prepared, xid[0], (unsigned)strlen(b->xid), b);
        r->open = NULL;
    } else if (!begins(text, "XA END ")) {
        if (begins(text, "XA COMMIT ")) { /* It has one phase. */
            put_commit(r, b);
        } else { /* A statement in text could have another effect elsewhere. */
            put_start(r, b);
            put(r, statement);
        }
        branch_free(b);
        r->open = NULL;
    }
}

/* The outcome of a transaction that is prepared in the base backup passes unchanged. */
static void take_outside(struct reorder *r, struct bytes statement)
{
    const char *text = (const char *)statement.data;
    char xid[XID_TEXT];
    struct branch *b = NULL;
    r->mariadb |= begins(text, "/*M!100001 SET @@session.gtid_seq_no=");
    const bool commits = read_xid(text, "XA COMMIT ", xid);
    if (commits || read_xid(text, "XA ROLLBACK ", xid))
        HASH_FIND(hh, r->prepared, xid, (unsigned)strlen(xid), b);
    if (b != NULL) {
        put_commit(r, commits ? b : NULL);
        HASH_DELETE(hh, r->prepared, b);
        branch_free(b);
    } else if (read_xid(text, "XA START ", xid)) {
        r->open = xcalloc(1, sizeof *r->open);
        memcpy(r->open->xid, xid, strlen(xid) + 1);
    } else if (is_setting(text)) {
        put_setting(r, statement);
    } else {
        put(r, statement);
    }
}

static void end_undecided(struct reorder *r, bool prepares)
{
    struct branch *b = r->prepared;
    HASH_CLEAR(hh, r->prepared);
    for (struct branch *next; b != NULL; b = next) {
        if (prepares && !begins(b->xid, ASSENT_XID)) {
            put_start(r, b);
            fprintf(r->out, "XA END %s" END "XA PREPARE %s" END, b->xid, b->xid);
        }
        next = b->hh.next;
        branch_free(b);
    }
}

bool reorder_binary_log(FILE *in, FILE *out)
{
    struct reorder r = {.out = out};
    struct writer statement = {0};
    char *line = NULL;
    size_t size = 0;
    for (ssize_t len; !ferror(out) && (len = getline(&line, &size, in)) > 0;) {
        if (statement.len == 0 && (*line == '#' || *line == '\n'))
            continue;
        writer_raw(&statement, line, (size_t)len);
        if ((size_t)len < strlen(END) || strcmp(line + len - strlen(END), END) != 0)
            continue;
        writer_u8(&statement, 0);
        statement.len--;
        (r.open != NULL ? take_inside : take_outside)(&r, writer_view(&statement));
        statement.len = 0;
    }
    const bool whole = bytes_has_prefix(writer_view(&statement), bytes_of_text(TRAILER));
    end_undecided(&r, whole);
    if (whole)
        put(&r, writer_view(&statement));
    branch_free(r.open);
    writer_free(&statement);
    free(line);
    return whole;
}
