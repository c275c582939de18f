#include "tools/status/databases/database_messages.h"

#include "tools/status/databases.h"
#include "tools/status/databases/places.h"

/* A message about one database or participant. Its strings are borrowed. */
struct item {
    struct database_message message;
    const char *database, *node;
    const char *place; /* Only the items of one place are merged. With NULL, none is. */
    const char *detail;
    bool is_of_outage; /* The outage of its server probably explains this warning. */
    /* The participants of one server count its connections at different moments, so their texts
     * differ. */
    bool is_of_connections;
    bool is_merged;
    unsigned omitted; /* The number of other warnings for which this one stands. */
};

static void add(struct writer *items, struct item item)
{
    writer_raw(items, &item, sizeof item);
}

static const struct place *place_of(const struct cluster_state *state, const struct place *places,
                                    const struct node_state *node)
{
    return &places[node - state->node];
}

static void add_refusals(struct writer *items, const struct cluster_state *state,
                         const struct place *places, const char *receipts)
{
    const struct availability a = availability_of(state);
    struct database_state d;
    EACH_NODE (node, state) {
        if (!database_state_of(state, node->id, &d))
            continue;
        const struct place *at = place_of(state, places, node);
        const enum outage outage = availability_of_blocks(&a, node->id, receipts);
        if (outage != OUTAGE_NONE)
            add(items, (struct item){.message = {MESSAGE_REFUSAL, outage,
                                                 .is_problem = outage != OUTAGE_DRAINED},
                                     .database = d.name,
                                     .node = node->name,
                                     .place = outage == OUTAGE_DATABASE_DOWN ? at->server
                                              : outage == OUTAGE_OWNER_DOWN  ? at->machine
                                                                             : "",
                                     .detail = ""});
    }
}

/* A standby's warning already says why it cannot use a server that is down. */
static void add_obstacles(struct writer *items, const struct cluster_state *state,
                          const struct place *places)
{
    struct database_state d;
    EACH_NODE (node, state) {
        if (!database_state_of(state, node->id, &d) || d.drained)
            continue;
        for (int i = 0; i < d.standbys; i++) {
            const struct place *at = place_of(state, places, d.standby[i].node);
            if (d.standby[i].obstacle != NULL && !at->server_down)
                add(items, (struct item){.message = {MESSAGE_OBSTACLE, .is_problem = true},
                                         .database = d.name,
                                         .node = d.standby[i].node->name,
                                         .place = at->machine,
                                         .detail = d.standby[i].obstacle});
        }
    }
}

static void add_rows(struct writer *items, const struct cluster_state *state,
                     const struct place *places, enum message_kind kind)
{
    EACH_NODE (node, state) {
        const struct place *at = place_of(state, places, node);
        const bool warns = kind == MESSAGE_WARNING;
        const bool is_problem =
            warns && (node->database_draining == 0 || node->database_diverged > 0);
        EACH_ROW (row, warns ? &node->database_warning : &node->database_notice)
            add(items,
                (struct item){
                    .message = {kind, OUTAGE_NONE, is_problem, .of_service = at->server == NULL},
                    .node = node->name,
                    .place = at->server,
                    .detail = row->text,
                    .is_of_connections = !warns && strcmp(row->key, NOTICE_CONNECTIONS) == 0,
                    .is_of_outage = warns && at->server_down && node->database_diverged == 0});
    }
}

static bool are_alike(const struct item *a, const struct item *b)
{
    const struct database_message *x = &a->message, *y = &b->message;
    return a->place != NULL && b->place != NULL && x->kind == y->kind && x->outage == y->outage &&
           x->is_problem == y->is_problem && strcmp(a->place, b->place) == 0 &&
           ((a->is_of_connections && b->is_of_connections) || strcmp(a->detail, b->detail) == 0);
}

static void write_one(struct writer *out, const struct item *it)
{
    if (it->message.kind == MESSAGE_REFUSAL)
        outage_describe(out, it->message.outage, it->database, it->node);
    else if (it->message.kind == MESSAGE_OBSTACLE)
        writer_format(out, "%s cannot take over the database %s: %s", it->node, it->database,
                      it->detail);
    else
        writer_format(out, "%s: %s", it->node, it->detail);
}

static void write_many(struct writer *out, const struct item *it, const char *names)
{
    if (it->message.outage == OUTAGE_DATABASE_DOWN)
        writer_format(out,
                      "the server %s is down or unusable, so atomic blocks on %s are refused; "
                      "check the server",
                      it->place, names);
    else if (it->message.outage == OUTAGE_OWNER_DOWN)
        writer_format(out,
                      "the participants on %s are down or cut off, and no standby has taken over, "
                      "so atomic blocks on %s are refused; start them, or replace them",
                      it->place, names);
    else if (it->message.kind == MESSAGE_REFUSAL)
        outage_describe(out, it->message.outage, names, it->node);
    else if (it->message.kind == MESSAGE_OBSTACLE)
        writer_format(out, "the standbys on %s cannot take over %s, each for the same reason: %s",
                      it->place, names, it->detail);
    else
        writer_format(out, "%s, on the server %s: %s", names, it->place, it->detail);
}

static size_t count_alike(const struct item *one, const struct item *item, size_t n)
{
    size_t alike = 0;
    for (size_t i = 0; i < n; i++)
        alike += are_alike(one, &item[i]);
    return alike;
}

/* A server that is down also causes warnings in single databases, such as about a commit that
 * waits for it. This keeps the commonest warning of each such server, and counts the others. */
static void omit_consequences(struct item *item, size_t n)
{
    for (size_t first = 0; first < n; first++) {
        if (!item[first].is_of_outage)
            continue;
        const char *server = item[first].place;
        struct item *cause = &item[first];
        size_t most = 0;
        for (size_t i = first; i < n; i++) {
            const bool competes = item[i].is_of_outage && strcmp(item[i].place, server) == 0;
            const size_t alike = competes ? count_alike(&item[i], item, n) : 0;
            if (alike > most) {
                most = alike;
                cause = &item[i];
            }
        }
        for (size_t i = first; i < n; i++) {
            if (!item[i].is_of_outage || strcmp(item[i].place, server) != 0)
                continue;
            item[i].is_of_outage = false;
            item[i].is_merged = most >= PLACES_MANY && !are_alike(cause, &item[i]);
            for (size_t k = 0; item[i].is_merged && k < n; k++)
                item[k].omitted += are_alike(cause, &item[k]);
        }
    }
}

/* Returns the text of the first item, and marks the later ones that it includes. */
static char *text_of(struct item *item, size_t n)
{
    const char **name = xcalloc(n, sizeof *name);
    struct writer text = {0}, names = {0};
    size_t alike = 0;
    for (size_t i = 0; i < n; i++)
        if (are_alike(item, &item[i]))
            name[alike++] = item[i].database != NULL ? item[i].database : item[i].node;
    if (alike < PLACES_MANY) {
        write_one(&text, item);
    } else {
        for (size_t i = 1; i < n; i++)
            item[i].is_merged |= are_alike(item, &item[i]);
        places_write_names(&names, name, alike);
        writer_u8(&names, 0);
        write_many(&text, item, (const char *)names.data);
    }
    if (item->omitted > 0)
        writer_format(&text, " ('assent status --all' shows %u more warning%s about this server)",
                      item->omitted, item->omitted == 1 ? "" : "s");
    writer_free(&names);
    free(name);
    writer_u8(&text, 0);
    return (char *)text.data;
}

struct database_message *database_messages_find(const struct cluster_state *state,
                                                const char *receipts, bool omits_nothing)
{
    struct place *places = places_find(state);
    struct writer items = {0};
    add_refusals(&items, state, places, receipts);
    add_obstacles(&items, state, places);
    add_rows(&items, state, places, MESSAGE_WARNING);
    add_rows(&items, state, places, MESSAGE_NOTICE);
    struct item *item = (struct item *)items.data;
    const size_t n = items.len / sizeof *item;
    if (!omits_nothing)
        omit_consequences(item, n);
    struct database_message *all = xcalloc(n + 1, sizeof *all), *next = all;
    for (size_t i = 0; i < n; i++) {
        if (item[i].is_merged)
            continue;
        *next = item[i].message;
        next++->text = text_of(&item[i], n - i);
    }
    writer_free(&items);
    places_free(state, places);
    return all;
}

void database_messages_free(struct database_message *all)
{
    for (struct database_message *m = all; m->text != NULL; m++)
        free(m->text);
    free(all);
}
