/* The typed state of a cluster at one moment: a view, and what each of its nodes has reported.
 * Tools decide from this description, and never from the text of a node's status. To use another
 * line of that text, add it to node_fields.h. */
#ifndef TOOLS_STATUS_CLUSTER_STATE_H
#define TOOLS_STATUS_CLUSTER_STATE_H

#include <assent/assent.h>
#include <jansson.h>

#include "lib/cluster/view.h"
#include "tools/status/node_fields.h"

/* What a node reports about one other node, one prefix or one named thing. */
struct node_row {
    char *key;
    uint16_t id; /* The key as a node id or as the index of a prefix, if the list has such keys. */
    union {
        int64_t number[ROW_NUMBERS_MAX];
        uint64_t ms, count;
        hlc_ts ts;
        struct {
            uint64_t bytes, total;
        } copying;
        struct {
            int64_t rtt_us, ahead_ms;
        } peer;
        struct {
            uint64_t count, network_us, locks_us, sync_us;
        } votes;
        struct {
            uint64_t refused, age_ms, wait_ms;
        } bottleneck;
    };
    char *text; /* This is what follows the numbers. */
};

struct node_rows {
    struct node_row *row;
    size_t n;
};

#define NODE_AS_NUMBER(name)             uint64_t name;
#define NODE_AS_FLAG(name)               bool name;
#define NODE_AS_TEXT(name)               char *name;
#define NODE_AS_LIST(name, key, numbers) struct node_rows name;
#define NODE_AS_ENUM(name)               NODE_FIELD_##name,

/* Any field may be missing, depending on the node's role and version. A missing number is 0 and
 * has no flag in `has`, a missing text is NULL, and a missing list is empty. */
struct node_state {
    node_id id;
    enum role role;
    const char *name, *datacenter;
    bool reachable;  /* This client is connected to the node. */
    bool answered;   /* The node has also sent its status in time. */
    const char *why; /* This says why it has not answered, or is empty. */
    NODE_NUMBERS(NODE_AS_NUMBER)
    NODE_TEXTS(NODE_AS_TEXT)
    NODE_LISTS(NODE_AS_LIST)
    struct {
        NODE_NUMBERS(NODE_AS_FLAG)
    } has;
};

struct cluster_state {
    const struct view *view;
    struct node_state *node; /* They are in the order of the view's cluster file. */
    size_t nodes;
    assent_node *answer; /* This result of assent_nodes() describes the connections. */
    size_t answers;
};

#define EACH_NODE(n, state)                                                                        \
    for (const struct node_state *(n) = (state)->node; (n) < (state)->node + (state)->nodes; (n)++)
#define EACH_ROW(r, rows)                                                                          \
    for (const struct node_row *(r) = (rows)->row; (r) != NULL && (r) < (rows)->row + (rows)->n;   \
         (r)++)

/* Asks all nodes of the newest cluster file, so answer[i] belongs to node[i]. It cannot fail: with
 * a closed handle, no node has answered. The result is valid while the handle is open. */
struct cluster_state *cluster_state_ask(assent *db, uint32_t timeout_ms);
/* Borrows the view, and takes ownership of `answers`, a result of assent_nodes() or NULL. */
struct cluster_state *cluster_state_read(const struct view *view, assent_node *answers, size_t n);
/* Accepts NULL. */
void cluster_state_free(struct cluster_state *state);

/* Neither returns NULL. A node that is not a member has the id 0, and has not answered. */
const struct node_state *cluster_state_node(const struct cluster_state *state, node_id id);
const struct node_state *cluster_state_named(const struct cluster_state *state, const char *name);
/* Returns the number of coordinators that have answered. */
int cluster_state_coordinators(const struct cluster_state *state);
/* Gets how far the node's clock is ahead of most coordinators' clocks, if that is known. */
bool cluster_state_clock_ms(const struct cluster_state *state, const struct node_state *node,
                            int64_t *out);
/* Returns whether an in-sync replica of the prefix has answered. */
bool cluster_state_is_available(const struct cluster_state *state, int placement);

/* Adds the lines of a status text. It skips unknown and malformed lines, and repeated fields. */
void node_state_parse(struct node_state *node, const char *text);
/* Replaces the node's report with answers[index], one of `n`. It borrows the answers. */
void node_state_renew(struct node_state *node, const assent_node *answers, size_t n, size_t index);
/* Forgets everything that the node has reported. */
void node_state_clear(struct node_state *node);
/* Returns every line of the answer, known or not, as a member of a new JSON object. */
json_t *node_answer_json(const assent_node *answer);

/* Tables refer to a number by this enumeration. */
enum node_field { NODE_NUMBERS(NODE_AS_ENUM) NODE_FIELDS };
const char *node_field_name(enum node_field field);
/* Returns NULL if the node has not reported the number. */
const uint64_t *node_field_of(const struct node_state *node, enum node_field field);

/* A node with protocol 6 does not state its number, and can run without leases. */
static inline bool node_may_lack_leases(const struct node_state *node)
{
    return node->answered && !node->has.protocol;
}

/* Both return NULL if the list has no such row. */
const struct node_row *node_row_of(const struct node_rows *rows, int id);
const struct node_row *node_row_named(const struct node_rows *rows, const char *key);

#endif
