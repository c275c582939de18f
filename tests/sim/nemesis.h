/* Does harm to a simulated cluster, of the kinds that the configuration allows, and undoes it. */
#ifndef TESTS_SIM_NEMESIS_H
#define TESTS_SIM_NEMESIS_H

#include "tests/sim/config.h"
#include "tests/sim/machine.h"

void nemesis_init(struct workload *workload);
/* Call rig_close() first. */
void nemesis_free(void);
void nemesis_start(void);
/* No more harm: links heal, clocks run, disks work, and machines start again, but for those whose
 * bit is set in `down` (by index), which stay away until nemesis_release. */
void nemesis_stop(uint64_t down);
void nemesis_release(void);
/* Kills one coordinator for some seconds, so that it misses the next maps. */
void nemesis_keep_away(void);
/* Stalls the disk of a coordinator, so that it keeps running under the map that it has. Further
 * faults then make it recover the transactions of others. */
void nemesis_hold_back(node_id coordinator);
/* A coordinator is lost for good, with its disk, if there are enough others and none is lost: its
 * id, or 0. It stays away until another one takes its place. */
node_id nemesis_lose(void);
void nemesis_replace(struct bytes file);
/* A coordinator that is not there yet is started with this cluster file, or one that is there is
 * switched off for good. Nothing if it is so already. */
void nemesis_add(node_id node, struct bytes file);
void nemesis_remove(node_id node);
/* This node dies, and comes back after a while. */
void nemesis_kill(node_id node);
/* The participant is lost for long enough to be dropped. */
void nemesis_interrupt(node_id participant);
/* With `how` from 0 to 2, the machine loses power, is paused, or loses all coordinators. */
void nemesis_lose_for(struct machine *m, uint64_t how, uint64_t us);
/* Cuts one direction of the link between two nodes for `us` microseconds. */
void nemesis_cut(node_id from, node_id to, uint64_t us);
/* After nemesis_stop: all machines are killed once more, and started again. */
void nemesis_restart_all(void);

#endif
