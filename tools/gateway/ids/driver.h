/* Does what machine.h asks for, through libassent. */
#ifndef TOOLS_GATEWAY_IDS_DRIVER_H
#define TOOLS_GATEWAY_IDS_DRIVER_H

#include "tools/gateway/ids/answer.h"

/* Takes over *o, whose machine is new, and ends its request. */
void once_drive(struct once *o);

#endif
