#include "participant/core/majority/commits.h"

#include "lib/base/mutant.h"

struct commit_id commit_id_after(hlc_ts ts)
{
    struct commit_id id = {.ts = ts};
    memset(id.txid.b, 0xff, TXID_BYTES);
    return id;
}

void commit_list_add(void *list, const struct commit_id *id, struct blob *writes)
{
    struct commit_list *l = list;
    if (commit_id_compare(id, &l->after) <= 0)
        return;
    if (l->n == l->room) {
        l->room = l->room == 0 ? 64 : 2 * l->room;
        l->commit = xrealloc(l->commit, l->room * sizeof *l->commit);
    }
    l->commit[l->n++] = (struct listed_commit){*id, blob_ref(writes)};
}

static int by_id(const void *a, const void *b)
{
    const struct listed_commit *x = a, *y = b;
    return commit_id_compare(&x->id, &y->id);
}

void commit_list_sort(struct commit_list *l)
{
    size_t n = 0;
    if (l->n > 0)
        qsort(l->commit, l->n, sizeof *l->commit, by_id);
    if (MUTANT(REPLAYS_DUPLICATES))
        return;
    for (size_t i = 0; i < l->n; i++) {
        if (n > 0 && by_id(&l->commit[n - 1], &l->commit[i]) == 0)
            blob_unref(l->commit[i].writes);
        else
            l->commit[n++] = l->commit[i];
    }
    l->n = n;
}

void commit_list_write(struct writer *w, const struct commit_list *l, size_t i)
{
    kept_commit_write(w, &(struct kept_commit){l->commit[i].id, blob_bytes(l->commit[i].writes)});
}

void commit_list_free(struct commit_list *l)
{
    for (size_t i = 0; i < l->n; i++)
        blob_unref(l->commit[i].writes);
    free(l->commit);
    *l = (struct commit_list){0};
}
