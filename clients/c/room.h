/* libuv ends the process if it cannot create a pipe for its first loop, so the library checks
 * beforehand that descriptors are available. */
#ifndef CLIENTS_C_ROOM_H
#define CLIENTS_C_ROOM_H

#include <assent/assent.h>

/* Returns ASSENT_SYSTEM, with a message, if the process has too few descriptors left. */
assent_status room_for_descriptors(void);

#endif
