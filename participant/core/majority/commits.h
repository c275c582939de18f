/* A list of kept commits that can be put in the order of their timestamps. */
#ifndef PARTICIPANT_CORE_MAJORITY_COMMITS_H
#define PARTICIPANT_CORE_MAJORITY_COMMITS_H

#include "lib/protocol/majority.h"

struct commit_list {
    struct commit_id after; /* Only later commits are added. */
    size_t n, room;
    struct listed_commit {
        struct commit_id id;
        struct blob *writes; /* owned */
    } *commit;
};

/* The id that follows every commit at this timestamp. */
struct commit_id commit_id_after(hlc_ts ts);
/* Adds a commit with a new reference to its writes. `list` is a struct commit_list. */
void commit_list_add(void *list, const struct commit_id *id, struct blob *writes);
/* Sorts the commits, and removes duplicates. */
void commit_list_sort(struct commit_list *l);
/* Appends the commit with this index as kept_commit_write() does. */
void commit_list_write(struct writer *w, const struct commit_list *l, size_t i);
/* Frees the commits and leaves an empty list. */
void commit_list_free(struct commit_list *l);

#endif
