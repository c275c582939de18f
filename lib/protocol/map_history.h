/* The last changes of the map, as people read them: who ordered or decided each, when, and what it
 * changed. Every map has those up to its own, so each coordinator knows them, whenever it came. */
#ifndef LIB_PROTOCOL_MAP_HISTORY_H
#define LIB_PROTOCOL_MAP_HISTORY_H

#include "lib/protocol/map.h"

struct map_change {
    uint32_t number; /* of the map */
    uint64_t made_ms;
    enum map_cause cause;
    struct client_name by; /* MAP_ORDERED: the client; else the coordinator */
    struct bytes text;     /* Each line is a sentence or a record. It may be empty. */
};

/* A line that begins with this is no sentence, but the record of a loss (lib/cluster/loss.c). */
#define MAP_LOSS_RECORD "assent-loss-1:"

/* Moves the next line for people from *text to *line. Returns false if there is none. */
bool map_text_next_sentence(struct bytes *text, struct bytes *line);
/* Returns whether the text of a change or an order records a loss. A cluster file does not. */
bool map_text_is_loss(struct bytes text);
/* Returns whether the change is a failover, a rescue or the record of a restore. */
bool map_change_is_loss(const struct map_change *change);

/* A new blob: those of `history`, which may be NULL, and this one. The oldest go where there is no
 * room, but losses stay as long as they fill at most half of it. */
struct blob *map_history_add(const struct blob *history, const struct map_change *change);
/* The next one, oldest first; false: there is none. Its text lies in the reader's bytes. */
bool map_history_next(struct reader *r, struct map_change *out);
/* Whether these are changes, to the last byte. */
bool map_history_valid(struct bytes history);

#endif
