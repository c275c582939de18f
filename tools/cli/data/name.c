#include "tools/cli/data/name.h"

#include "clients/c/admin.h"
#include "lib/protocol/sql/sql.h"

#define PREFIX "assent-"
#define ASK_MS 2000u

static bool read_name(const char *word, uint8_t cluster[SQL_CLUSTER_BYTES], node_id *node,
                      struct txid *id)
{
    char hex[2 * SQL_CLUSTER_BYTES + 1];
    if (strncmp(word, PREFIX, strlen(PREFIX)) != 0)
        return false;
    snprintf(hex, sizeof hex, "%s", word + strlen(PREFIX));
    return bytes_from_hex(hex, cluster, SQL_CLUSTER_BYTES) &&
           sql_name_read(cluster, bytes_of_text(word), node, id);
}

bool name_is_meant(const char *word)
{
    uint8_t cluster[SQL_CLUSTER_BYTES];
    node_id node;
    struct txid id;
    return read_name(word, cluster, &node, &id);
}

static void weigh(const struct node_answers *answers, struct name_finding *out)
{
    int unused = 0, unknown = 0, quorum = COORDINATORS_MAX + 1, answered = 0;
    for (size_t i = 0; i < answers->n && out->fate != NAME_COMMITTED; i++) {
        struct name_answer a;
        if (answers->answer[i].status != ASSENT_OK ||
            !name_answer_decode(blob_bytes(answers->answer[i].body), &a))
            continue;
        unknown += a.fate == NAME_UNKNOWN;
        out->has_answer = true;
        out->has_quorum = ++answered >= a.quorum;
        if (a.fate == NAME_UNUSED) {
            unused++;
            quorum = a.quorum;
        } else if (a.fate == NAME_COMMITTED || a.fate == NAME_UNDECIDED) {
            out->fate = a.fate;
            out->txid = a.entry.txid;
            out->has_txid = true;
        }
    }
    if (out->fate == NAME_OPEN)
        out->fate = unused >= quorum ? NAME_UNUSED : unknown > 0 ? NAME_UNKNOWN : NAME_OPEN;
}

int name_find(const struct command_call *call, assent *db, const char *word,
              struct name_finding *out)
{
    uint8_t cluster[SQL_CLUSTER_BYTES];
    struct node_answers answers = {0};
    node_id node = 0;
    *out = (struct name_finding){0};
    if (!read_name(word, cluster, &node, &out->txid) ||
        memcmp(cluster, admin_view(db)->cluster->id, sizeof cluster) != 0)
        return command_fail(EX_USAGE, "%s is not a name of the cluster in %s", word,
                            command_cluster_file(call));
    out->is_branch = sql_is_branch(&out->txid);
    out->has_txid = !out->is_branch;
    command_learn_map(db);
    const struct nodes_question question = {.type = MSG_NAME_ASK,
                                            .body = name_ask_encode(node, &out->txid)};
    const assent_status status = admin_ask(db, &question, ASK_MS, &answers);
    blob_unref(question.body);
    if (status == ASSENT_OK)
        weigh(&answers, out);
    admin_answers_free(&answers);
    return status == ASSENT_OK ? 0 : command_fail_status(call, status, assent_error());
}

const char *name_without_txid(const struct name_finding *finding)
{
    if (finding->fate == NAME_UNUSED)
        return "no transaction has committed this branch, and none can";
    if (!finding->has_answer)
        return "no coordinator has answered, so this branch may have committed: run 'assent "
               "status'";
    if (!finding->has_quorum)
        return "too few coordinators have answered, so this branch may have committed: run 'assent "
               "status'";
    if (finding->fate == NAME_UNKNOWN)
        return "the coordinators cannot tell whether a transaction has committed this branch";
    return "the coordinators that have answered know of no transaction that has recently committed "
           "this branch or is deciding it, but its application may still submit it";
}
