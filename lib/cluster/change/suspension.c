/* The comment is one line: a fixed beginning, "prefix=" and the prefix in hexadecimal, "majority="
 * and the ids of the members in order of preference, and "followers=" and their ids. */
#include "lib/cluster/change/suspension.h"

#include "lib/cluster/draft.h"
#include "lib/protocol/causes/stored_text.h"

static void write_ids(struct writer *out, const char *label, const node_id *id, int n)
{
    writer_format(out, "%s", label);
    for (int i = 0; i < n; i++)
        writer_format(out, "%u,", (unsigned)id[i]);
}

void suspension_write(const struct placement *intended, struct writer *out)
{
    writer_format(out, STORED_SUSPENSION);
    for (size_t i = 0; i < intended->prefix.len; i++)
        writer_format(out, "%02x", intended->prefix.data[i]);
    write_ids(out, STORED_MEMBERS, intended->ranked, intended->majority ? intended->replicas : 0);
    write_ids(out, STORED_FOLLOWERS, intended->follower, intended->followers);
    writer_u8(out, '\n');
}

/* Participants that were added after the comment was written come last. */
static void restore_majority(struct placement *p, const node_id *id, int n)
{
    struct placement ordered = {0};
    struct placement present = {.replicas = p->replicas};
    memcpy(present.replica, p->replica, sizeof present.replica);
    for (int i = 0; i < n + p->replicas; i++) {
        const node_id node = i < n ? id[i] : p->replica[i - n];
        if (draft_lists(&present, node) && !draft_lists(&ordered, node))
            draft_add_replica(&ordered, node, false);
    }
    memcpy(p->ranked, ordered.ranked, sizeof p->ranked);
    memcpy(p->replica, ordered.ranked, sizeof p->replica);
    p->majority = true;
}

void suspension_restore(struct bytes note, struct cluster *draft)
{
    struct stored_suspension s;
    if (!stored_suspension(note, &s))
        return;
    struct placement *p = draft_placement(draft, bytes_of(s.prefix, s.prefix_len), false);
    if (p == NULL || p->merge)
        return;
    if (s.members > 0 && !p->majority && p->replicas >= MAJORITY_MIN && p->least <= 1)
        restore_majority(p, s.member, s.members);
    for (int i = 0; i < s.followers; i++) {
        const struct cluster_node *node = cluster_node(draft, s.follower[i]);
        if (node != NULL && cluster_holds_keys(node) && !draft_lists(p, node->id))
            draft_add_replica(p, node->id, true);
    }
}
