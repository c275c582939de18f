/* `assent map --save`: gets the active cluster file from the nodes or from a data directory. */
#ifndef TOOLS_CLI_CLUSTER_MAP_SAVE_H
#define TOOLS_CLI_CLUSTER_MAP_SAVE_H

#include "tools/common/command.h"

/* Each writes the file to `to`, where "-" is standard output, and returns the exit status. */
int map_save_from_nodes(const struct command_call *call, uint32_t timeout_ms, const char *to);
int map_save_from_directory(const struct command_call *call, const char *dir, const char *to);

#endif
