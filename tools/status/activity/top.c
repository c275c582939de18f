#include "tools/status/activity/top.h"

#include <sys/param.h>

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Items compare as equal if they belong in the same row. */
static int by_subject(const void *a, const void *b)
{
    const struct node_item *x = a, *y = b;
    if (x->item.kind != y->item.kind)
        return compare(x->item.kind, y->item.kind);
    if (x->item.kind == ITEM_TRANSACTION)
        return txid_compare(&x->item.transaction.txid, &y->item.transaction.txid);
    if (x->item.kind == ITEM_VOTES)
        return compare(x->item.votes.node, y->item.votes.node);
    const struct blocker *p = &x->item.key.last, *q = &y->item.key.last;
    if (p->kind != BLOCKER_KEY || q->kind != BLOCKER_KEY) { /* Only keys have replicas. */
        if (p->kind != q->kind || x->node != y->node)
            return p->kind != q->kind ? compare(p->kind, q->kind) : compare(x->node, y->node);
    }
    return bytes_compare(bytes_of(p->key, p->key_len), bytes_of(q->key, q->key_len));
}

static uint64_t severity(const struct activity_item *item)
{
    if (item->kind == ITEM_TRANSACTION)
        return activity_before_us(&item->transaction, STAGES);
    return item->kind == ITEM_KEY ? item->key.conflicts
                                  : item->votes.sum_us / MAX(item->votes.votes, 1);
}

static int by_severity(const void *a, const void *b)
{
    const int order = compare(severity(&((const struct node_item *)b)->item),
                              severity(&((const struct node_item *)a)->item));
    return order != 0 ? order : by_subject(a, b);
}

/* A participant that has not voted says more than the leader that waits for it, and that leader
 * says more than the participants that wait for its decision. */
static int detail_of(const struct activity *a)
{
    return a->stage == STAGE_DECISION ? 0 : a->role == ACTIVITY_PARTICIPANT ? 2 : 1;
}

/* Each replica sees the same conflict, so the counts of keys are not added up. */
static void merge(struct node_item *into, const struct node_item *next)
{
    if (next->item.kind == ITEM_VOTES) {
        struct vote_totals *sum = &into->item.votes;
        sum->votes += next->item.votes.votes;
        sum->sum_us += next->item.votes.sum_us;
        sum->max_us = MAX(sum->max_us, next->item.votes.max_us);
    } else if (next->item.kind == ITEM_KEY
                   ? severity(&next->item) > severity(&into->item)
                   : detail_of(&next->item.transaction) > detail_of(&into->item.transaction)) {
        *into = *next;
    }
}

static void merge_and_sort(struct records *r)
{
    size_t rows = 1;
    if (r->n == 0)
        return;
    qsort(r->all, r->n, sizeof *r->all, by_subject);
    for (size_t i = 1; i < r->n; i++) {
        if (by_subject(&r->all[rows - 1], &r->all[i]) == 0)
            merge(&r->all[rows - 1], &r->all[i]);
        else
            r->all[rows++] = r->all[i];
    }
    r->n = rows;
    qsort(r->all, r->n, sizeof *r->all, by_severity);
}

static json_t *row_json(const struct records *r, const struct node_item *row)
{
    const struct activity_item *item = &row->item;
    const char *node = records_name(r, row->node);
    if (item->kind == ITEM_VOTES)
        return json_pack("{s:s, s:I, s:I, s:I}", "node", records_name(r, item->votes.node), "votes",
                         (json_int_t)item->votes.votes, "mean_us", (json_int_t)severity(item),
                         "max_us", (json_int_t)item->votes.max_us);
    if (item->kind == ITEM_KEY)
        return json_pack("{s:s, s:I, s:I, s:I, s:o}", "node", node, "conflicts",
                         (json_int_t)item->key.conflicts, "aborts", (json_int_t)item->key.aborts,
                         "wait_us", (json_int_t)item->key.wait_us, "blocker",
                         blocker_json(&item->key.last));
    const struct activity *a = &item->transaction;
    const bool blocked = a->stage == STAGE_LOCK || a->stage == STAGE_ROW_LOCK;
    return json_pack("{s:o, s:I, s:o, s:o, s:s, s:s, s:o, s:o?}", "txid", txid_or_null(&a->txid),
                     "age_us", (json_int_t)severity(item), "client", text_or_null(a->client.text),
                     "label", text_or_null(a->context.label), "node", node, "kind",
                     stage_name(a->stage, records_dialect(r, row->node) == SQL_SERVICE),
                     "waits_for", records_wait_text(r, row->node, a, a->stage), "blocker",
                     blocked ? blocker_json(&a->blocker) : NULL);
}

json_t *top_json(struct records *records, size_t limit)
{
    json_t *rows[] = {json_array(), json_array(), json_array()};
    merge_and_sort(records);
    for (size_t i = 0; i < records->n; i++) {
        const struct node_item *row = &records->all[i];
        if (json_array_size(rows[row->item.kind]) < limit)
            json_array_append_new(rows[row->item.kind], row_json(records, row));
    }
    return json_pack("{s:o, s:o, s:o, s:O}", "waiting", rows[ITEM_TRANSACTION], "keys",
                     rows[ITEM_KEY], "participants", rows[ITEM_VOTES], "silent", records->silent);
}
