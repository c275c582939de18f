/* A service participant lists the calls that have failed. The coordinators list the transactions
 * that a participant has not acknowledged, which covers a database, a first call that hangs, and a
 * participant that is lost. Their manifests have the names of the prepared transactions. */
#include "tools/status/unfinished.h"

#include <stdio.h>
#include <time.h>

#include "clients/c/admin.h"
#include "lib/base/mutant.h"
#include "lib/protocol/sql/manifest.h"

#define TIMEOUT_MS 3000u
/* An owner counts its prepared transactions once a second, so the count can outlast them. */
#define LOOKS    6
#define PAUSE_NS 500000000

/* What a change does to a database or a service. */
enum departure { STAYS, INHERITED, ABANDONED };

/* One round of questions. */
struct search {
    struct unfinished *all;
    const struct unfinished_check *check;
    assent *db;
    struct cluster_state *state;
    bool is_last; /* No further round follows. */
    bool has_asked, is_complete;
    struct doubts open;
    struct blob *manifest; /* That of the open transactions, or NULL. */
    bool needs_consent, needs_repeat;
};

/* The database or the service that is being examined. */
struct place {
    const char *name;
    enum sql_dialect dialect;
    enum departure departure;
    size_t parts;
};

/* ---- which places a change concerns ---- */

static bool serves(const struct cluster_node *node, const char *name)
{
    return node->database.dialect != SQL_NONE && strcmp(cluster_database_name(node), name) == 0;
}

/* A new participant finds its predecessor's prepared transactions only at the same URL. A service
 * cannot list its reservations, so it has no such successor. */
static enum departure departure_of(const struct unfinished_check *check,
                                   const struct cluster_node *first)
{
    const struct cluster *from = check->from, *to = check->to;
    bool has_successor = false;
    if (first->database.dialect == SQL_NONE || cluster_is_standby(first))
        return STAYS;
    for (const struct cluster_node *was = from->node; was < from->node + from->nodes; was++) {
        if (!serves(was, first->name))
            continue;
        if (cluster_node(to, was->id) != NULL)
            return STAYS;
        for (const struct cluster_node *is = to->node; is < to->node + to->nodes; is++)
            has_successor |= cluster_has_database(is) && serves(is, first->name) &&
                             strcmp(is->database.url, was->database.url) == 0;
    }
    if (MUTANT(REMOVAL_TRUSTS_OTHER_URL))
        has_successor |= cluster_node_named(to, first->name) != NULL;
    if (!has_successor)
        return ABANDONED;
    return check->stage == UNFINISHED_REVIEW ? INHERITED : STAYS;
}

static const struct node_state *owner_of(const struct cluster_state *state,
                                         const struct cluster_node *first)
{
    return cluster_state_node(state, view_owner(state->view, first)->id);
}

/* A participant that is down cannot have begun anything since the last check. */
bool unfinished_is_possible(const struct unfinished_check *check, const struct cluster_state *state)
{
    const bool is_removed = check->stage == UNFINISHED_AFTER_REMOVAL;
    const struct cluster *from = check->from;
    for (const struct cluster_node *node = from->node; node < from->node + from->nodes; node++)
        if (departure_of(check, node) != STAYS && (!is_removed || owner_of(state, node)->answered))
            return true;
    return check->may_lack_nodes && !is_removed;
}

/* ---- the findings ---- */

/* Frees the line. */
static void print_once(struct unfinished *u, struct writer *line)
{
    if (u->lines.len == 0 || memmem(u->lines.data, u->lines.len, line->data, line->len) == NULL) {
        writer_raw(&u->lines, line->data, line->len);
        fwrite(line->data, 1, line->len, stderr);
    }
    writer_free(line);
}

/* An abort can release a branch to another transaction, so a commit outweighs all else. */
static int weight_of(enum outcome_kind outcome)
{
    return outcome == OUTCOME_COMMITTED ? 2 : outcome == OUTCOME_NONE;
}

static void keep(struct unfinished *u, const struct unfinished_part *part)
{
    for (struct unfinished_part *known = u->part; known != NULL && known < u->part + u->n; known++)
        if (txid_equal(&known->txid, &part->txid) && strcmp(known->place, part->place) == 0 &&
            strcmp(known->name.text, part->name.text) == 0) {
            known->outcome = part->outcome == OUTCOME_NONE ? known->outcome : part->outcome;
            return;
        }
    u->part = xrealloc(u->part, (u->n + 1) * sizeof *u->part);
    u->part[u->n++] = *part;
}

static void add_part(struct search *s, struct place *place, struct unfinished_part part)
{
    static const char *const steps[] = {[OUTCOME_NONE] = "outcome, which is not decided yet",
                                        [OUTCOME_COMMITTED] = "commit",
                                        [OUTCOME_ABORTED] = "abort"};
    char txid[TXID_TEXT_BYTES];
    struct writer line = {0};
    snprintf(part.place, sizeof part.place, "%s", place->name);
    part.dialect = place->dialect;
    place->parts++;
    if (place->departure == ABANDONED)
        keep(s->all, &part);
    writer_format(&line, "%s  %s has not confirmed the %s%s%s\n", txid_text(&part.txid, txid),
                  place->name, steps[part.outcome], *part.name.text == '\0' ? "" : ": ",
                  part.name.text);
    print_once(s->all, &line);
}

/* ---- the questions ---- */

/* Returns whether the participant has answered. */
static bool ask_service(struct search *s, struct place *place)
{
    assent_list *list = NULL;
    if (admin_unconfirmed(s->db, place->name, TIMEOUT_MS, &list) != ASSENT_OK)
        return false;
    for (size_t i = 0; i < assent_list_size(list); i++) {
        const assent_entry *e = assent_list_entry(list, i);
        const bool commit =
            bytes_has_prefix(bytes_of(e->value, e->value_len), bytes_of_text("commit"));
        struct unfinished_part part = {.outcome = commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED};
        if (e->key_len != TXID_BYTES)
            continue;
        memcpy(part.txid.b, e->key, TXID_BYTES);
        add_part(s, place, part);
    }
    assent_list_free(list);
    return true;
}

static struct blob *ask_manifest(assent *db, const struct doubts *open)
{
    struct writer txids = {0}, manifest = {0};
    struct node_answers answers = {0};
    for (uint32_t i = 0; i < open->n; i++)
        writer_raw(&txids, open->txn[i].head.txid.b, TXID_BYTES);
    const struct doubt_ask ask = {.topic = DOUBT_MANIFEST, .named = writer_view(&txids)};
    const struct nodes_question question = {.type = MSG_DOUBT_ASK, .body = doubt_ask_encode(&ask)};
    const bool has_answers = admin_ask(db, &question, TIMEOUT_MS, &answers) == ASSENT_OK;
    for (size_t i = 0; has_answers && i < answers.n; i++) {
        struct reader r = reader_of(blob_bytes(answers.answer[i].body));
        doubt_head_read(&r, &(struct doubt_head){0});
        if (answers.answer[i].status == ASSENT_OK && !r.bad && manifest_valid(r.rest))
            writer_raw(&manifest, r.rest.data, r.rest.len);
    }
    admin_answers_free(&answers);
    blob_unref(question.body);
    writer_free(&txids);
    return writer_blob(&manifest);
}

static void ask_coordinators(struct search *s)
{
    const struct doubts_query query = {.topic = DOUBT_OPEN, .timeout_ms = TIMEOUT_MS};
    if (s->has_asked)
        return;
    s->has_asked = true;
    s->is_complete = admin_doubts(s->db, &query, &s->open) == ASSENT_OK && !s->open.more &&
                     s->open.coordinators > s->open.cluster->coordinators / 2;
    if (MUTANT(REMOVAL_TRUSTS_SILENCE))
        s->is_complete = true;
    if (s->open.n > 0)
        s->manifest = ask_manifest(s->db, &s->open);
}

/* Adds a part for each name in a participant's vote, and returns whether there is any. The entry of
 * an adopted branch is followed by one with the node of its name (N6). */
static bool add_names(struct search *s, struct place *place, const struct evidence *txn,
                      node_id voter)
{
    struct reader r = reader_of(blob_bytes(s->manifest));
    bool any = false;
    for (struct manifest_entry entry, next; manifest_next(&r, &entry);) {
        if (entry.node != voter || !txid_equal(&entry.txid, &txn->head.txid))
            continue;
        struct reader ahead = r;
        if (sql_is_branch(&entry.id) && manifest_next(&ahead, &next) &&
            txid_equal(&next.txid, &entry.txid) && txid_equal(&next.id, &entry.id))
            entry.node = next.node;
        add_part(s, place,
                 (struct unfinished_part){
                     .txid = entry.txid,
                     .outcome = txn->outcome.kind,
                     .name = sql_name_of(s->check->from->id, entry.node, &entry.id)});
        any = true;
    }
    return any;
}

/* The coordinators do not know the database of a participant that has been replaced. Its parts
 * therefore count for every database, whose successor may not have finished them yet. */
static void add_open_parts(struct search *s, struct place *place)
{
    ask_coordinators(s);
    for (uint32_t i = 0; i < s->open.n; i++) {
        const struct evidence *txn = &s->open.txn[i];
        for (int k = 0; k < txn->participants.n; k++) {
            const node_id voter = txn->participants.id[k];
            const struct cluster_node *node = cluster_node(s->check->from, voter);
            const bool is_own =
                node == NULL ? place->dialect == SQL_NONE : serves(node, place->name);
            const bool has_names = place->dialect != SQL_SERVICE && (is_own || node == NULL) &&
                                   add_names(s, place, txn, voter);
            if (is_own && !has_names)
                add_part(s, place,
                         (struct unfinished_part){txn->head.txid, .outcome = txn->outcome.kind});
        }
    }
}

/* ---- one database or service ---- */

static void warn_of_unknown_parts(struct search *s, const struct place *place,
                                  const struct node_state *owner)
{
    const struct cluster *from = s->check->from;
    struct writer line = {0};
    if (place->dialect == SQL_SERVICE) {
        if (owner->answered)
            return;
        writer_format(&line,
                      "warning: %s does not answer, and only it knows which failed prepare calls "
                      "still need an abort: look for open reservations in the service\n",
                      place->name);
        print_once(s->all, &line);
        return;
    }
    writer_format(&line,
                  "warning: %s may have prepared transactions that the coordinators cannot name. "
                  "After the removal, look up their outcomes with 'assent outcome NAME', and "
                  "finish them yourself. Their names begin with",
                  place->name);
    const char *separator = " ";
    for (const struct cluster_node *node = from->node; node < from->node + from->nodes; node++)
        if (serves(node, place->name)) {
            writer_format(&line, "%s%s", separator, sql_name_of(from->id, node->id, NULL).text);
            separator = " or ";
        }
    writer_format(&line, ", and this lists them: %s\n",
                  place->dialect == SQL_POSTGRESQL ? "SELECT gid FROM pg_prepared_xacts;"
                                                   : "XA RECOVER;");
    print_once(s->all, &line);
}

static void examine(struct search *s, const struct cluster_node *first, enum departure departure)
{
    struct place place = {first->name, first->database.dialect, departure, 0};
    const struct node_state *owner = owner_of(s->state, first);
    const bool is_service = place.dialect == SQL_SERVICE;
    const bool is_busy =
        owner->service_parts + owner->database_parts + owner->database_own_prepared > 0;
    /* Only an owner that reaches its database counts the transactions that are prepared there. */
    const bool has_counted = is_service || owner->has.database_own_prepared ||
                             s->check->stage == UNFINISHED_AFTER_REMOVAL;
    struct writer line = {0};
    if (owner->answered && has_counted && !is_busy)
        return;
    const bool is_listed = !is_service || !owner->answered || ask_service(s, &place);
    add_open_parts(s, &place);
    if (departure == INHERITED) {
        if (place.parts > 0)
            fprintf(stderr, "the new participant of %s will finish these parts\n", place.name);
        return;
    }
    if (is_busy && place.parts == 0 && !s->is_last) {
        s->needs_repeat = true;
        return;
    }
    const bool has_gaps = !is_listed || !s->is_complete || (is_busy && place.parts == 0);
    if (has_gaps) {
        writer_format(&line, "%s may have unconfirmed %s that could not be listed\n", place.name,
                      is_service ? "calls" : "parts");
        print_once(s->all, &line);
    }
    if (MUTANT(REMOVAL_IGNORES_PARTS))
        place.parts = 0;
    s->needs_consent |= has_gaps || place.parts > 0;
    warn_of_unknown_parts(s, &place, owner);
}

static void examine_all(struct search *s)
{
    const struct cluster *from = s->check->from;
    for (const struct cluster_node *node = from->node; node < from->node + from->nodes; node++) {
        const enum departure departure = departure_of(s->check, node);
        if (departure != STAYS)
            examine(s, node, departure);
    }
    if (s->check->may_lack_nodes && s->check->stage != UNFINISHED_AFTER_REMOVAL) {
        struct place lacking = {"a removed participant", SQL_NONE, ABANDONED, 0};
        add_open_parts(s, &lacking);
        s->needs_consent |= lacking.parts > 0;
    }
}

bool unfinished_find(struct unfinished *u, assent *db, const struct unfinished_check *check)
{
    for (int look = 1;; look++) {
        struct search s = {.all = u,
                           .check = check,
                           .db = db,
                           .state = cluster_state_ask(db, TIMEOUT_MS),
                           .is_last = look == LOOKS};
        examine_all(&s);
        cluster_state_free(s.state);
        admin_doubts_free(&s.open);
        blob_unref(s.manifest);
        if (!s.needs_repeat)
            return s.needs_consent;
        nanosleep(&(struct timespec){0, PAUSE_NS}, NULL);
    }
}

/* ---- the statements ---- */

static bool is_outweighed(const struct unfinished *u, const struct unfinished_part *part)
{
    for (const struct unfinished_part *other = u->part; other < u->part + u->n; other++) {
        const int more = weight_of(other->outcome) - weight_of(part->outcome);
        if (strcmp(other->name.text, part->name.text) == 0 &&
            strcmp(other->place, part->place) == 0 && (more > 0 || (more == 0 && other < part)))
            return true;
    }
    return false;
}

/* The statements of an undecided part are comments, so that the list is safe to run as it is. */
static void print_statement(const struct unfinished_part *part, enum sql_dialect dialect)
{
    const char *commit = dialect == SQL_POSTGRESQL ? "COMMIT PREPARED" : "XA COMMIT";
    const char *rollback = dialect == SQL_POSTGRESQL ? "ROLLBACK PREPARED" : "XA ROLLBACK";
    const char *name = part->name.text;
    if (part->outcome == OUTCOME_NONE)
        fprintf(stderr, "  -- as 'assent outcome %s' says: %s '%s'; or %s '%s';\n", name, commit,
                name, rollback, name);
    else
        fprintf(stderr, "  %s '%s';\n", part->outcome == OUTCOME_COMMITTED ? commit : rollback,
                name);
}

static bool has_statement(const struct unfinished_part *part, const char *place)
{
    return *part->name.text != '\0' && strcmp(part->place, place) == 0;
}

static void print_place(const struct unfinished *u, const char *place, enum sql_dialect dialect)
{
    fprintf(stderr,
            "after the removal, run these statements in the %s database of %s; one fails "
            "harmlessly if its transaction is not prepared there:\n",
            dialect == SQL_POSTGRESQL ? "PostgreSQL" : "MariaDB or MySQL", place);
    for (const struct unfinished_part *part = u->part; part < u->part + u->n; part++)
        if (has_statement(part, place) && !is_outweighed(u, part))
            print_statement(part, dialect);
}

void unfinished_print_statements(const struct unfinished *u)
{
    for (size_t i = 0; i < u->n; i++) {
        const struct unfinished_part *part = &u->part[i];
        size_t first = 0;
        while (first < i && !has_statement(&u->part[first], part->place))
            first++;
        if (first < i || !has_statement(part, part->place))
            continue;
        if (part->dialect != SQL_MARIADB)
            print_place(u, part->place, SQL_POSTGRESQL);
        if (part->dialect != SQL_POSTGRESQL)
            print_place(u, part->place, SQL_MARIADB);
    }
}

void unfinished_free(struct unfinished *u)
{
    free(u->part);
    writer_free(&u->lines);
}
