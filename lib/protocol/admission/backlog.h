/* How timeouts grow with a node's backlog (docs/internals/admission.md, "Timeouts under load"). */
#ifndef LIB_PROTOCOL_ADMISSION_BACKLOG_H
#define LIB_PROTOCOL_ADMISSION_BACKLOG_H

#include <stdint.h>

#define BACKLOG_FREE      1024u
#define BACKLOG_MAX       21024u
#define BACKLOG_US_OF_TXN 400u

/* Returns how many microseconds an answer may spend in queues while a node has this many
 * transactions in progress. Asking again any sooner would only lengthen those queues. */
static inline uint64_t backlog_wait_us(uint32_t transactions)
{
    const uint32_t counted = transactions < BACKLOG_MAX ? transactions : BACKLOG_MAX;
    return counted <= BACKLOG_FREE ? 0 : (uint64_t)(counted - BACKLOG_FREE) * BACKLOG_US_OF_TXN;
}

#endif
