/* Translates the response to a call into the result of the adapter's job. */
#ifndef PARTICIPANT_SERVICE_VERDICT_H
#define PARTICIPANT_SERVICE_VERDICT_H

#include "lib/service/request.h"
#include "participant/database/adapter/job.h"

enum service_step verdict_step(const struct job *job);
/* `r` has ended. */
void verdict_give(const struct service_request *r, struct job *job);

#endif
