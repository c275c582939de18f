/* `assent map --history`: what was changed, by whom and when. */
#ifndef TOOLS_STATUS_MAP_HISTORY_H
#define TOOLS_STATUS_MAP_HISTORY_H

#include "tools/common/command.h"
#include "lib/protocol/map.h"

/* Why there is a map. */
const char *map_cause_text(const struct map *map);
/* The same for people to read. It can change, unlike the text above, which appears in JSON. */
const char *map_cause_explanation(const struct map *map);
/* Asks a coordinator and prints; an exit status. */
int map_history(const struct command_call *call, assent *db, uint32_t timeout_ms);

#endif
