#include "tools/cli/repair/doctor_nodes.h"

#include <string.h>

#include "clients/c/admin.h"
#include "lib/cluster/plan.h"
#include "tools/common/unanswered.h"
#include "tools/status/findings.h"
#include "tools/status/own_file.h"
#include "tools/status/databases/places.h"
#include "tools/status/readiness.h"
#include "tools/status/waits.h"

/* Returns the name of a node that has a connection to this one and hears it, or NULL. */
static const char *heard_by(const struct checkup *c, node_id id)
{
    const char *name = NULL;
    EACH_NODE (node, c->state) {
        if (node_row_of(&node->silent, id) != NULL)
            return NULL;
        if (name == NULL && node_row_of(&node->peer, id) != NULL)
            name = node->name;
    }
    return name;
}

static void report_down(const struct checkup *c, const assent_node *node, node_id id)
{
    const char *witness = heard_by(c, id);
    if (witness != NULL)
        findings_add(c->findings, true, "nodes",
                     "%s does not answer (%s), but %s is connected to it: do not replace it. Check "
                     "the network from this machine, and the node's address in your cluster file",
                     node->name, node->why, witness);
    else if (!readiness_has_quorum(c->state)) /* Other findings say what to do about that. */
        findings_add(c->findings, true, "nodes",
                     "%s does not answer (%s): start it on its data directory", node->name,
                     node->why);
    else
        findings_add(c->findings, true, "nodes",
                     "%s does not answer (%s): start it, or replace it if it is lost, with 'assent "
                     "node replace %s'",
                     node->name, node->why, node->name);
}

/* One finding stands for all nodes with the same cause. */
static void report_callers_fault(const struct checkup *c, enum unanswered_cause cause,
                                 const char *file)
{
    const assent_node *first = NULL;
    int count = 0;
    for (size_t i = 0; i < c->state->answers; i++)
        if (unanswered_cause(c->state->answer, c->state->answers, i) == cause && count++ == 0)
            first = &c->state->answer[i];
    if (first != NULL)
        findings_add(c->findings, true, "client",
                     "client %s cannot connect to %d of the %zu nodes of %s (%s: %s). %s",
                     admin_opened(c->db).client, count, c->state->answers, file, first->name,
                     first->why, unanswered_advice(cause));
}

/* One finding stands for the database participants of a machine. The first of them has it. */
static void report_machine(const struct checkup *c, const struct place *places, size_t own)
{
    const char **name = xcalloc(c->state->nodes, sizeof *name);
    struct writer names = {0};
    size_t n = 0;
    for (size_t i = 0; i < c->state->nodes; i++)
        if (places[i].machine_down && strcmp(places[i].machine, places[own].machine) == 0)
            name[n++] = c->state->node[i].name;
    places_write_names(&names, name, n);
    if (name[0] == c->state->node[own].name)
        findings_add(c->findings, true, "nodes",
                     "%.*s, on the machine %s, do not answer (%s): check the machine and its "
                     "network, and start them. If it is lost, use 'assent node replace'",
                     (int)names.len, (const char *)names.data, places[own].machine,
                     c->state->node[own].why);
    writer_free(&names);
    free(name);
}

void doctor_look_at_unanswered(const struct checkup *c, const struct impairments *reported,
                               const char *file)
{
    size_t down = 0;
    for (enum unanswered_cause cause = UNANSWERED_REFUSED; cause < UNANSWERED_CAUSES; cause++)
        report_callers_fault(c, cause, file);
    if (waits_is_misled(c->state)) /* waits_find() reports that. */
        return;
    struct place *places = places_find(c->state);
    for (size_t i = 0; i < c->state->answers; i++) {
        const assent_node *node = &c->state->answer[i];
        const struct cluster_node *entry = cluster_node_named(c->view->cluster, node->name);
        const enum unanswered_cause cause =
            unanswered_cause(c->state->answer, c->state->answers, i);
        down += cause == UNANSWERED_DOWN;
        if (entry == NULL || impairments_affect(reported, IMPAIRMENT_CUT_LINK, entry->id))
            continue;
        if ((cause == UNANSWERED_DOWN || cause == UNANSWERED_LATE) && places[i].machine_down)
            report_machine(c, places, i);
        else if (cause == UNANSWERED_DOWN)
            report_down(c, node, entry->id);
        else if (cause == UNANSWERED_LATE)
            findings_add(c->findings, true, "nodes",
                         "%s does not answer (%s): check whether its process is suspended or its "
                         "machine is overloaded, or try again with a longer --timeout",
                         node->name, node->why);
    }
    places_free(c->state, places);
    if (down == c->state->answers)
        findings_add(c->findings, false, "client",
                     "no node answers. If the nodes are running, check the network from this "
                     "machine and the addresses in %s. " UNANSWERED_GET_THE_FILE,
                     file);
}

void doctor_look_at_own_file(const struct checkup *c, const char *file)
{
    char why[OWN_FILE_TEXT];
    if (own_file_misfits(file, c->state, why)) {
        findings_add(c->findings, true, "client", "%s", why);
        return;
    }
    struct cluster *own = cluster_load(file, why, sizeof why);
    if (own == NULL) /* The command has credentials instead. */
        return;
    struct cluster_difference *difference = cluster_compare(own, c->view->cluster);
    if (difference[0].text[0] != '\0')
        findings_add(c->findings, false, "client",
                     "%s differs from the active cluster file (for example: %s). Unless you are "
                     "preparing a change in it, update it with 'assent map --save %s'",
                     file, difference[0].text, file);
    free(difference);
    cluster_free(own);
}
