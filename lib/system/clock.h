/* The clocks of this host. Any thread may read them. */
#ifndef LIB_SYSTEM_CLOCK_H
#define LIB_SYSTEM_CLOCK_H

#include <stdint.h>

/* Monotonic, in microseconds. */
uint64_t clock_now_us(void);
/* The same for leases, which must also expire while the host is suspended. */
uint64_t clock_boot_us(void);
/* Unix time, in milliseconds. */
uint64_t clock_wall_ms(void);

#endif
