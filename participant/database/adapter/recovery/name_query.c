#include "participant/database/adapter/recovery/name_query.h"

#include "participant/database/adapter/state/ownership.h"

struct name_query {
    uint64_t named_ms; /* The Unix time of the youngest name that a transaction has had. */
};

void name_query_track(struct adapter *a, const struct transaction *t)
{
    for (uint32_t i = 0; i < t->pieces; i++)
        a->name_query->named_ms = MAX(a->name_query->named_ms, txid_ms(&t->piece[i].id));
}

void name_query_forget(struct transaction *t)
{
    blob_unref(t->name_query.manifest);
}

/* A replacement has the name of the participant that it replaces. This is FNV-1a. */
uint32_t name_query_hash_name(const struct adapter *a, node_id node)
{
    const char *name = a->host.node_name(node);
    return (uint32_t)bytes_hash(bytes_of_text(name != NULL ? name : ""));
}

/* It leaves out what the name and the rest of the detail already say. */
static void append_proof(const struct adapter *a, const struct piece *piece, char *detail)
{
    const struct transaction *t = piece->transaction;
    const size_t len = strlen(detail);
    const char *text = piece->proof.text;
    if (piece->proof.kind == PROOF_NONE)
        return;
    if (sql_is_branch(&piece->id))
        text += strcspn(text, "/");
    else if (piece->proof.kind == PROOF_JOURNAL_ROW)
        text += strlen(context_name(a, NULL).text);
    snprintf(detail + len, MANIFEST_DETAIL_BYTES_MAX - len, "%c%x%08x.%s",
             t->group && sql_is_branch(&piece->id) ? '*' : '>', piece->node,
             name_query_hash_name(a, a->config.self), text);
}

/* The detail of a branch is its PostgreSQL id, a slash and the caller's id, as far as a successor
 * needs them. A "<" and the participant whose commit comes first can follow. The voter's entry ends
 * with a ">", or a "*" in a group of branches, the node in the name, the hash of the voter's own
 * name, a dot and the proof. */
static struct blob *manifest_of(const struct adapter *a, struct transaction *t)
{
    struct writer w = {0};
    EACH_PIECE (piece, t) {
        char detail[MANIFEST_DETAIL_BYTES_MAX] = "";
        struct sql_id plain = piece->claim == NULL ? (struct sql_id){0} : piece->claim->id;
        const struct sql_id *id = piece->claim == NULL || piece->has_id_row ? NULL : &plain;
        plain.is_brief =
            false; /* The detail has no room for that, and a successor keeps the row. */
        if (sql_is_branch(&piece->id))
            snprintf(detail, sizeof detail, "%.*s-%s",
                     piece->proof.kind == PROOF_JOURNAL_ROW ? 0
                                                            : (int)strcspn(piece->proof.text, "/"),
                     piece->proof.text, sql_id_attach((struct sql_key){"/"}, id).text);
        const size_t len = strlen(detail);
        if (t->order.awaited != 0)
            snprintf(detail + len, sizeof detail - len, "<%u", t->order.awaited);
        if (MUTANT(ORDER_NOT_IN_MANIFEST))
            detail[len] = '\0';
        struct manifest_entry entry = {t->head.txid, piece->node, piece->id, bytes_of_text(detail)};
        append_proof(a, piece, detail);
        manifest_write(&w, &(struct manifest_entry){t->head.txid, a->config.self, piece->id,
                                                    bytes_of_text(detail)});
        if (MUTANT(ADOPTED_NOT_IN_MANIFEST))
            continue;
        if (piece->node != a->config.self)
            manifest_write(&w, &entry); /* N6 */
    }
    return writer_blob(&w);
}

void name_query_add_manifest(struct adapter *a, struct msg *vote)
{
    struct transaction *t = transactions_find(a, &vote->head.txid);
    if (t == NULL || vote->vote.vote.kind != VOTE_PREPARED)
        return;
    if (t->name_query.manifest == NULL)
        t->name_query.manifest = manifest_of(a, t);
    vote->manifest = blob_ref(t->name_query.manifest);
}

/* The log has every committed name above its watermark, unless the disk was restored. */
void name_query_bound(struct adapter *a, const struct event *e)
{
    uint64_t past_ms = participant_past_ms(context_core(a));
    if (!a->confirmed)
        return;
    if (MUTANT(NAMES_BOUND_TOO_LOW))
        past_ms = 0;
    struct msg *m = msg_new(MSG_NAME_BOUND, NULL);
    m->ping.token = e->msg->ping.token;
    m->ping.wall_ms = MAX(MAX(a->name_query->named_ms, past_ms),
                          a->rollback.to_ms + UINT64_C(2) * a->config.txid_skew_ms);
    effect_send(a->effects, e->from, m);
}

struct inherited_commit name_query_read_entry(const struct manifest_entry *entry)
{
    const uint8_t *dash = memchr(entry->detail.data, '-', entry->detail.len);
    const struct sql_id id = sql_id_of(entry->detail);
    struct inherited_commit commit = {0};
    char text[MANIFEST_DETAIL_BYTES_MAX + 1];
    snprintf(text, sizeof text, "%.*s", (int)entry->detail.len, (const char *)entry->detail.data);
    const char *mark = strchr(text, '<');
    const unsigned long awaited = mark == NULL ? 0 : strtoul(mark + 1, NULL, 10);
    commit.order.awaited = awaited <= NODES_MAX ? (node_id)awaited : 0;
    if (dash != NULL)
        snprintf(commit.number, sizeof commit.number, "%.*s", (int)(dash - entry->detail.data),
                 (const char *)entry->detail.data);
    if (*id.hash != '\0')
        commit.row = sql_id_row(&id, entry->node, &entry->txid);
    if (MUTANT(SUCCESSOR_WITHOUT_ID_ROW))
        *commit.row.entry = '\0';
    return commit;
}

bool name_query_read_proof(const struct adapter *a, const struct manifest_entry *entry,
                           struct inherited_proof *out)
{
    char text[MANIFEST_DETAIL_BYTES_MAX + 1], proof[PROOF_TEXT_BYTES], *dot;
    snprintf(text, sizeof text, "%.*s", (int)entry->detail.len, (const char *)entry->detail.data);
    const char *mark = strpbrk(text, ">*");
    const uint64_t number = mark == NULL ? 0 : strtoull(mark + 1, &dot, 16), node = number >> 32;
    if (node == 0 || node > NODES_MAX || *dot != '.')
        return false;
    const char *rest = dot + 1;
    const int digits = *rest == '/' ? (int)strspn(text, "0123456789") : 0;
    *out = (struct inherited_proof){
        .node = (node_id)node, .voter_hash = (uint32_t)number, .partial = *mark == '*'};
    if (strchr(rest, '/') != NULL)
        snprintf(proof, sizeof proof, "%.*s%.30s", MIN(digits, 20), text, rest);
    else if (*rest != '\0')
        snprintf(proof, sizeof proof, "%.40s%.16s",
                 sql_name_of(a->config.cluster, out->node, NULL).text, rest);
    else
        snprintf(proof, sizeof proof, "%.63s",
                 sql_name_of(a->config.cluster, out->node, &entry->id).text);
    out->proof = proof_decode(bytes_of_text(proof));
    return rest[strspn(rest, "0123456789abcdefABCDEF/")] ==
           '\0'; /* It becomes part of a statement. */
}

void name_query_ask(struct adapter *a, node_id node, const struct txid *id)
{
    struct msg *m = msg_new(MSG_NAME_ASK, NULL);
    m->doubt_ask.request = ownership_get(a).term;
    m->doubt_ask.body = name_ask_encode(node, id);
    context_tell_coordinators(a, m);
}

bool name_query_is_quorum(const struct adapter *a, const struct node_set *heard)
{
    const struct participant_config *config = participant_config_of(context_core(a));
    int n = 0;
    for (int i = 0; i < config->coordinators; i++)
        n += node_set_has(heard, config->coordinator[i]);
    return n > config->coordinators / 2;
}

const struct module name_query_module = {.size = sizeof(struct name_query)};
