#include "gateway/health.h"

#include "client/handle.h"

#define PLAIN "text/plain; charset=utf-8"

/* That the loop runs is all that a restart could bring about. */
void health_live_get(struct request *r)
{
    request_answer(r, 200, PLAIN, bytes_of_text("alive\n"));
}

/* It needs no token, so it tells no addresses. */
void health_ready_get(struct request *r)
{
    const struct view *view = handle_view(r->gateway->db);
    const struct cluster *cluster = view->cluster;
    const struct roster *roster = engine_roster(r->gateway->db->engine);
    struct writer text = {0}, missing = {0};
    int heard = 0, needed = cluster->coordinators / 2 + 1;
    for (int i = 0; i < cluster->coordinators; i++) {
        const struct roster_node *node = &roster->node[cluster->coordinator[i]];
        if (node->up && !node->silent)
            heard++;
        else
            writer_format(&missing, "%s: %s\n", view_node_name(view, cluster->coordinator[i]),
                          node->up ? "connected, but silent" : "not connected");
    }
    if (view->fault != NULL)
        writer_format(&missing, "this gateway cannot read the cluster's newest map: upgrade it\n");
    bool ready = heard >= needed && view->fault == NULL;
    writer_format(&text, "%s: %d of %d coordinators heard, %d needed\n",
                  ready ? "ready" : "not ready", heard, cluster->coordinators, needed);
    writer_raw(&text, missing.data, missing.len);
    request_answer(r, ready ? 200 : 503, PLAIN, writer_view(&text));
    writer_free(&missing);
    writer_free(&text);
}
