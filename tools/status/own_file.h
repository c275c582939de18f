/* Whether a command's own cluster file fits the cluster. Until a file has been applied online, the
 * nodes send none, so a command that was given an edited copy cannot follow them. */
#ifndef TOOLS_STATUS_OWN_FILE_H
#define TOOLS_STATUS_OWN_FILE_H

#include <assent/assent.h>

#include "lib/cluster/view.h"

#define OWN_FILE_TEXT 1536

/* If the file does not fit, writes what is wrong and what to do, and returns true. `file` is its
 * name, and `nodes` come from assent_nodes(). */
bool own_file_misfits(const char *file, const struct view *view, const assent_node *nodes, size_t n,
                      char out[OWN_FILE_TEXT]);

#endif
