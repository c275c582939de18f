#include "tools/status/activity/records.h"

#include "lib/base/text.h"
#include "tools/common/show.h"

static json_t *text_taken(struct writer *text)
{
    json_t *json = json_stringn(text->len == 0 ? "" : (const char *)text->data, text->len);
    writer_free(text);
    return json;
}

struct records records_read(const struct node_answers *answers)
{
    struct records r = {.cluster = answers->cluster, .silent = json_array()};
    struct writer all = {0};
    for (size_t i = 0; i < answers->n; i++) {
        const assent_node *node = &answers->node[i];
        struct node_item next = {.node = answers->cluster->node[i].id};
        struct reader in = reader_of(blob_bytes(answers->answer[i].body));
        struct writer why = {0};
        while (activity_item_read(&in, &next.item))
            writer_raw(&all, &next, sizeof next);
        if (answers->answer[i].status == ASSENT_OK && !in.bad)
            continue;
        if (!node->reachable)
            node_set_add(&r.down, next.node);
        text_clean(bytes_of_text(in.bad ? "its answer is malformed" : node->why), sizeof node->why,
                   false, &why);
        json_array_append_new(r.silent,
                              json_pack("{s:s, s:o}", "node", node->name, "why", text_taken(&why)));
    }
    r.all = (struct node_item *)all.data;
    r.n = all.len / sizeof *r.all;
    return r;
}

void records_free(struct records *r)
{
    free(r->all);
    json_decref(r->silent);
    *r = (struct records){0};
}

const struct node_item *records_find(const struct records *r, enum activity_role role, node_id node)
{
    for (size_t i = 0; i < r->n; i++)
        if (r->all[i].item.kind == ITEM_TRANSACTION && r->all[i].item.transaction.role == role &&
            (node == 0 || r->all[i].node == node))
            return &r->all[i];
    return NULL;
}

const char *records_name(const struct records *r, node_id node)
{
    const struct cluster_node *found = cluster_node(r->cluster, node);
    return found == NULL ? "an unknown node" : found->name;
}

enum sql_dialect records_dialect(const struct records *r, node_id node)
{
    const struct cluster_node *found = cluster_node(r->cluster, node);
    return found == NULL ? SQL_NONE : found->database.dialect;
}

static json_t *lock_text(const char *node, const struct blocker *b, enum stage stage)
{
    struct writer text = {0};
    if (b->kind == BLOCKER_NONE ||
        (b->kind != BLOCKER_HIDDEN && (b->kind == BLOCKER_ROW) != (stage == STAGE_ROW_LOCK)))
        return json_sprintf("a lock at %s", node);
    blocker_write_subject(&text, b);
    writer_format(&text, " at %s, blocked by ", node);
    blocker_write_holder(&text, b);
    return text_taken(&text);
}

json_t *records_wait_text(const struct records *r, node_id node, const struct activity *a,
                          enum stage stage)
{
    const char *name = records_name(r, node);
    const bool service = records_dialect(r, node) == SQL_SERVICE;
    const char *kind = service ? "service" : "database";
    const struct vote_times *vote = activity_last_vote(a);
    switch (stage) {
    case STAGE_TAKEOVER:
        return json_sprintf("a prefix at %s to change its primary or its mode", name);
    case STAGE_LOCK:
    case STAGE_ROW_LOCK:
        return lock_text(name, &a->blocker, stage);
    case STAGE_CONNECTION:
        return json_sprintf("a connection to %s %s", kind, name);
    case STAGE_WORK:
        return json_sprintf("%s %s to %s", kind, name,
                            service      ? "answer the prepare call"
                            : a->sampled ? "run its statements"
                                         : "prepare it, including any lock waits there");
    case STAGE_VOTES:
        return json_sprintf("the vote of %s", records_name(r, vote == NULL ? 0 : vote->node));
    case STAGE_STANDBYS:
        return json_string("the standbys of a majority prefix to store its writes");
    case STAGE_DISK:
        return json_sprintf("the disk of %s", name);
    case STAGE_ACCEPTORS:
        return json_sprintf("%s to confirm the votes to %s",
                            a->stage == STAGE_OVER && a->peer != 0 &&
                                    a->spent_us[STAGE_RECOVERY] == 0
                                ? records_name(r, a->peer)
                                : "other coordinators",
                            name);
    case STAGE_RECOVERY:
        return json_sprintf("%s to decide it with a majority of the coordinators", name);
    case STAGE_DECISION:
        return json_sprintf("the decision of %s", records_name(r, a->home));
    case STAGE_COMMIT:
        return json_sprintf("%s %s to carry out the commit", kind, name);
    default:
        return json_sprintf("its turn at %s", name);
    }
}

json_t *text_or_null(const char *text)
{
    return *text == '\0' ? json_null() : json_string(text);
}

json_t *txid_or_null(const struct txid *txid)
{
    char text[TXID_TEXT_BYTES];
    return txid_valid(txid) ? json_string(txid_text(txid, text)) : json_null();
}

json_t *blocker_json(const struct blocker *b)
{
    static const char *const kinds[] = {"none", "hidden", "key", "guard", "row"};
    struct writer subject = {0}, holder = {0};
    if (b->kind == BLOCKER_NONE)
        return json_null();
    blocker_write_subject(&subject, b);
    blocker_write_holder(&holder, b);
    return json_pack(
        "{s:s, s:o?, s:b, s:o, s:o?, s:o, s:o, s:o, s:o, s:o}", "kind", kinds[b->kind], "key",
        b->key_len == 0 ? NULL : command_json_bytes(bytes_of(b->key, b->key_len)), "key_cut",
        b->cut, "txid", txid_or_null(&b->txid), "age_ms",
        txid_valid(&b->txid) ? json_integer(b->age_ms) : NULL, "client",
        text_or_null(b->client.text), "label", text_or_null(b->label), "session",
        text_or_null(b->session), "subject", text_taken(&subject), "holder", text_taken(&holder));
}
