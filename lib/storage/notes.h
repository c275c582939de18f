/* Records of a role that have no table of their own, and of which only the newest counts: one for
 * each kind and txid. Their table is made when the first of them is applied, so that a node which
 * never has any keeps the database that it had, and can go back to a program that knows none. */
#ifndef LIB_STORAGE_NOTES_H
#define LIB_STORAGE_NOTES_H

#include <bsd/sys/queue.h>

#include "lib/protocol/record.h"

struct sqlite3;

struct store_note {
    TAILQ_ENTRY(store_note) link;
    struct record record;
};

/* What was found at open: the table's, and those of the log that are not applied yet. */
TAILQ_HEAD(store_notes, store_note);

/* SQLITE_OK or an error. */
int store_notes_load(struct store_notes *notes, struct sqlite3 *db);
/* Takes the place of the one that has the same kind and txid. */
void store_notes_replay(struct store_notes *notes, const struct record *record);
void store_notes_free(struct store_notes *notes);

/* Inside an apply. SQLITE_OK or an error. */
int store_notes_apply(struct sqlite3 *db, const struct record *record);
/* The format that a program needs to read the record, or 0 if STORE_FORMAT_VALUES is enough. */
int store_notes_format(const struct record *record);
/* Inside an apply: deletes those of a kind that are before a timestamp, but not the newest. */
int store_notes_prune(struct sqlite3 *db, enum record_kind kind, hlc_ts before);

#endif
