/* Pure functions on a sample of the server's lock waits. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_LOCK_QUEUE_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_LOCK_QUEUE_H

#include "participant/database/adapter/job.h"

/* A server reports that a session waits for all that are ahead of it in a lock's queue. This drops
 * its wait for a session that waits only for others of those. A deadlock remains visible, and the
 * sessions that merely queue are not part of its cycle. */
void lock_queue_reduce(struct sample_job *sample);
/* MariaDB and MySQL do not say which prepared transaction holds a lock. If a wait for one has
 * lasted since the previous sample, and only one name is listed in both, this adds that name. It is
 * certain once the next sample agrees. Both samples must have been reduced. */
void lock_queue_name_holders(struct sample_job *sample, const struct sample_job *previous);

#endif
