/* The notes in a participant's reports to its peers. They carry the restore mark, the warnings and
 * the latest witnesses, which only the owner's disk would have otherwise. Warnings move to the
 * owner: a standby keeps its own until the owner's notes have them (O7). */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_OWNER_NOTES_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_OWNER_NOTES_H

#include "lib/protocol/sql/candidate.h"
#include "participant/database/adapter/state/context.h"

void owner_notes_write(const struct adapter *a, struct writer *w);
/* A standby saves the notes of the owner's report, and the owner merges those of a standby's. */
void owner_notes_take(struct adapter *a, const struct candidate_report *report);
/* Makes the saved notes the new owner's own. */
void owner_notes_inherit(struct adapter *a);
/* Saves a former owner's own notes, because it may own the database again before it hears
 * others. */
void owner_notes_save_own(struct adapter *a);

#endif
