/* A client that offers several times what the queue of its coordinator can take. It writes the
 * prefix FLOOD_PREFIX, which only the participant in the second datacenter holds at first. */
#ifndef TESTS_SIM_PROGRESS_FLOOD_H
#define TESTS_SIM_PROGRESS_FLOOD_H

#include "tests/sim/client.h"

#define FLOOD_PREFIX "p2/"
#define FLOOD_PLACES 8u

/* Runs the simulation for 25 seconds, in which the prefix moves to the participant `to`. It fails
 * the simulation unless the commits continue and the excess is refused early. */
void flood_run(struct client *client, node_id to);

#endif
