/* Asks the nodes for their records, and reads the JSON that tools/status/activity makes of them. */
#ifndef TOOLS_CLI_ACTIVITY_QUERY_H
#define TOOLS_CLI_ACTIVITY_QUERY_H

#include "tools/common/command.h"
#include "tools/common/show.h"
#include "tools/status/activity/records.h"

/* Returns how long to wait for one answer, in milliseconds. */
uint32_t query_timeout_ms(const struct command_call *call);
/* Blocks, and replaces *out, which holds earlier records or zeros. */
void query_nodes(const struct command_call *call, assent *db, struct activity_query query,
                 struct records *out);
/* Returns 0, or an exit status after reporting that no node has answered. */
int query_check_answered(const struct command_call *call, const struct records *records);

/* Returns the member, which the object owns, or `otherwise` if it is not a string. */
const char *field_text(const json_t *object, const char *name, const char *otherwise);
long long field_number(const json_t *object, const char *name);

struct duration_text {
    char text[COMMAND_TIME_TEXT];
};
/* Formats a member that is in microseconds. */
struct duration_text field_duration(const json_t *object, const char *name);

#endif
