/* The pure logic of one question to every node: how it is. Who is connected is asked, the others as
 * soon as they are; each is settled by its answer, the loss of its connection or the deadline. */
#ifndef CLIENTS_C_REQUEST_NODES_H
#define CLIENTS_C_REQUEST_NODES_H

#include <assent/assent.h>

#include "clients/c/admin.h"
#include "clients/c/request/explain.h"
#include "lib/protocol/figures.h"

struct nodes {
    uint64_t request;
    const struct cluster *cluster; /* as it was when the question began */
    assent_node *node;             /* owned, until taken: in the order of the cluster file */
    bool *settled;
    size_t n, left;
    size_t size, used; /* bytes at `node` */
    int wanted;        /* so many more answers end it; 0: it waits for all */
    node_id only;      /* The one node whose status is asked for, or 0. */
    struct status_options options;
    struct nodes_question question;
    struct node_answer *answer; /* to that; owned like `node`. NULL: STATUS is asked */
};

void nodes_init(struct nodes *s, const struct cluster *cluster, uint64_t request);
/* UP stands for a node that was connected before, too; there is no BEGIN. It is over when nothing
 * is left. */
void nodes_step(struct nodes *s, const struct call_event *e, const struct explain *x,
                struct call_effects *out);
/* But for the answers. */
void nodes_free(struct nodes *s);

/* After nodes_init(). Shares the body. */
void nodes_ask(struct nodes *s, const struct nodes_question *question);
/* After nodes_init(): only coordinators are asked, who tell their map with the answer, and only
 * until F+1 have. */
void nodes_ask_map(struct nodes *s, const struct nodes_question *question);
/* Asks only question->only for its status. */
void nodes_ask_one(struct nodes *s, const struct nodes_question *question);
/* Returns the request as a new message. */
struct msg *nodes_message(const struct nodes *s);
/* Moves the nodes and their answers out of a question that has ended. */
struct node_answers nodes_take_answers(struct nodes *s);
void nodes_free_answers(struct nodes *s);

#endif
