#include "tools/status/cluster_state.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "clients/c/admin.h"
#include "lib/protocol/clocks.h"
#include "tools/status/node_status.h"

enum field_kind { FIELD_NUMBER, FIELD_TEXT, ROW_BY_NAME, ROW_BY_NODE, ROW_BY_PREFIX };

#define AT(member)               offsetof(struct node_state, member)
#define NUMBER(name)             {#name, sizeof #name - 1, AT(name), AT(has.name), FIELD_NUMBER, 1},
#define TEXT(name)               {#name, sizeof #name - 1, AT(name), 0, FIELD_TEXT, 0},
#define LIST(name, key, numbers) {#name ".", sizeof #name, AT(name), 0, key, numbers},

/* The numbers come first, so enum node_field is an index. */
static const struct field {
    const char *name;
    size_t len, at, flag_at;
    enum field_kind kind;
    int numbers;
} fields[] = {NODE_NUMBERS(NUMBER) NODE_TEXTS(TEXT) NODE_LISTS(LIST)};

#define FIELDS (sizeof fields / sizeof *fields)

/* ---- one node ---- */

static void *member_at(struct node_state *node, size_t at)
{
    return (char *)node + at;
}

static char *text_copy(struct bytes text)
{
    return memcpy(xcalloc(text.len + 1, 1), text.data, text.len);
}

/* The text is kept printable, because it goes into JSON and the labels of metrics. */
static void parse_text(char **out, struct bytes value)
{
    if (*out != NULL)
        return;
    *out = text_copy(value);
    for (char *c = *out; *c != '\0'; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
}

static void parse_row(struct node_rows *rows, const struct field *f, struct node_status_line line)
{
    const struct bytes key = bytes_of(line.name.data + f->len, line.name.len - f->len);
    struct bytes digits = key;
    struct node_row row = {0};
    uint64_t id = 0;
    if (f->kind != ROW_BY_NAME && (!node_status_take_unsigned(&digits, &id) ||
                                   id > (f->kind == ROW_BY_NODE ? NODES_MAX : PLACEMENTS_MAX - 1)))
        return;
    for (int i = 0; i < f->numbers; i++)
        if (!node_status_take_signed(&line.value, &row.number[i]) || row.number[0] < 0)
            return;
    const size_t space = f->numbers > 0 && line.value.len > 0;
    row.id = (uint16_t)id;
    row.key = text_copy(key);
    row.text = text_copy(bytes_of(line.value.data + space, line.value.len - space));
    rows->row = xrealloc(rows->row, (rows->n + 1) * sizeof row);
    rows->row[rows->n++] = row;
}

static const struct field *field_named(struct bytes name)
{
    const uint8_t *dot = memchr(name.data, '.', name.len);
    const size_t len = dot == NULL ? name.len : (size_t)(dot + 1 - name.data);
    for (const struct field *f = fields; f < fields + FIELDS; f++)
        if (f->len == len && memcmp(f->name, name.data, len) == 0)
            return f;
    return NULL;
}

void node_state_parse(struct node_state *node, const char *text)
{
    struct node_status_line line;
    node->answered |= text[0] != '\0';
    while (node_status_next(&text, &line)) {
        const struct field *f = field_named(line.name);
        if (f == NULL)
            continue;
        if (f->kind == FIELD_NUMBER) {
            bool *has = member_at(node, f->flag_at);
            *has = *has || node_status_take_unsigned(&line.value, member_at(node, f->at));
        } else if (f->kind == FIELD_TEXT) {
            parse_text(member_at(node, f->at), line.value);
        } else {
            parse_row(member_at(node, f->at), f, line);
        }
    }
}

static void node_free(struct node_state *node)
{
    for (const struct field *f = fields + NODE_FIELDS; f < fields + FIELDS; f++) {
        if (f->kind == FIELD_TEXT) {
            free(*(char **)member_at(node, f->at));
            continue;
        }
        const struct node_rows *rows = member_at(node, f->at);
        EACH_ROW (row, rows) {
            free(row->key);
            free(row->text);
        }
        free(rows->row);
    }
}

void node_state_clear(struct node_state *node)
{
    node_free(node);
    *node = (struct node_state){.id = node->id,
                                .role = node->role,
                                .name = node->name,
                                .datacenter = node->datacenter,
                                .why = "not asked"};
}

void node_state_renew(struct node_state *node, const assent_node *answers, size_t n, size_t index)
{
    node_state_clear(node);
    node_state_parse(node, admin_node_status(answers, n, index));
}

json_t *node_answer_json(const assent_node *answer)
{
    json_t *json = json_object();
    struct node_status_line line;
    for (const char *text = answer->text; node_status_next(&text, &line);) {
        struct bytes rest = line.value;
        int64_t n;
        const bool number = node_status_take_signed(&rest, &n) && rest.len == 0;
        json_object_setn_new(json, (const char *)line.name.data, line.name.len,
                             number ? json_integer(n)
                                    : json_stringn((const char *)line.value.data, line.value.len));
    }
    return json;
}

const char *node_field_name(enum node_field field)
{
    return fields[field].name;
}

const uint64_t *node_field_of(const struct node_state *node, enum node_field field)
{
    const char *base = (const char *)node;
    return base[fields[field].flag_at] != 0 ? (const void *)(base + fields[field].at) : NULL;
}

const struct node_row *node_row_of(const struct node_rows *rows, int id)
{
    EACH_ROW (row, rows)
        if (row->id == id)
            return row;
    return NULL;
}

const struct node_row *node_row_named(const struct node_rows *rows, const char *key)
{
    EACH_ROW (row, rows)
        if (strcmp(row->key, key) == 0)
            return row;
    return NULL;
}

/* ---- the cluster ---- */

struct cluster_state *cluster_state_read(const struct view *view, assent_node *answers, size_t n)
{
    const struct cluster *c = view->cluster;
    struct cluster_state *state = xcalloc(1, sizeof *state);
    *state = (struct cluster_state){
        .view = view, .nodes = (size_t)c->nodes, .answer = answers, .answers = n};
    state->node = xcalloc(state->nodes, sizeof *state->node);
    for (size_t i = 0; i < state->nodes; i++)
        state->node[i] = (struct node_state){.id = c->node[i].id,
                                             .role = c->node[i].role,
                                             .name = c->node[i].name,
                                             .datacenter = c->datacenter[c->node[i].datacenter],
                                             .why = "not asked"};
    for (size_t i = 0; i < n; i++) {
        const struct cluster_node *entry = cluster_node_named(c, answers[i].name);
        if (entry == NULL)
            continue;
        struct node_state *node = &state->node[entry - c->node];
        node->reachable = answers[i].reachable;
        node->why = answers[i].why;
        node_state_parse(node, admin_node_status(answers, n, i));
    }
    return state;
}

/* Coordinators send their newest map with their status, and its file may list other nodes. */
struct cluster_state *cluster_state_ask(assent *db, uint32_t timeout_ms)
{
    for (;;) {
        const struct view *before = admin_view(db);
        assent_node *answers;
        size_t n;
        if (assent_nodes(db, timeout_ms, &answers, &n) != ASSENT_OK)
            return cluster_state_read(before, NULL, 0);
        const struct view *view = admin_view(db);
        if (view->cluster == before->cluster)
            return cluster_state_read(view, answers, n);
        assent_nodes_free(answers);
    }
}

void cluster_state_free(struct cluster_state *state)
{
    if (state == NULL)
        return;
    for (size_t i = 0; i < state->nodes; i++)
        node_free(&state->node[i]);
    assent_nodes_free(state->answer);
    free(state->node);
    free(state);
}

static const struct node_state *node_of(const struct cluster_state *state,
                                        const struct cluster_node *entry)
{
    static const struct node_state stranger = {
        .name = "?", .datacenter = "?", .why = "not a member"};
    return entry == NULL ? &stranger : &state->node[entry - state->view->cluster->node];
}

const struct node_state *cluster_state_node(const struct cluster_state *state, node_id id)
{
    return node_of(state, cluster_node(state->view->cluster, id));
}

const struct node_state *cluster_state_named(const struct cluster_state *state, const char *name)
{
    return node_of(state, cluster_node_named(state->view->cluster, name));
}

int cluster_state_coordinators(const struct cluster_state *state)
{
    int n = 0;
    EACH_NODE (node, state)
        n += node->role == ROLE_COORDINATOR && node->answered;
    return n;
}

bool cluster_state_clock_ms(const struct cluster_state *state, const struct node_state *node,
                            int64_t *out)
{
    const struct cluster *cluster = state->view->cluster;
    int64_t ahead_ms[COORDINATORS_MAX], behind_ms;
    int known = 0;
    for (int i = 0; node->answered && i < cluster->coordinators; i++) {
        const struct node_row *row = node_row_of(&node->peer, cluster->coordinator[i]);
        if (cluster->coordinator[i] == node->id)
            ahead_ms[known++] = 0;
        else if (row != NULL)
            ahead_ms[known++] = row->peer.ahead_ms;
    }
    if (!clocks_quorum(ahead_ms, known, cluster->coordinators, &behind_ms))
        return false;
    *out = -behind_ms;
    return true;
}

bool cluster_state_is_available(const struct cluster_state *state, int placement)
{
    const struct map_placement *m = &state->view->map->placement[placement];
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++)
        if (r->state == REPLICA_FULL && cluster_state_node(state, r->node)->answered)
            return true;
    return false;
}
