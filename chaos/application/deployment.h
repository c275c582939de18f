/* What a test cluster has beside its nodes if the scenario names databases: their servers, a
 * gateway in each datacenter, and the links between all these and the application. site.c calls
 * these functions in this order. Those that return false have said why on stderr. */
#ifndef CHAOS_APPLICATION_DEPLOYMENT_H
#define CHAOS_APPLICATION_DEPLOYMENT_H

#include "chaos/application/server.h"
#include "chaos/cluster/site.h"
#include "chaos/cluster/sweeper.h"

#define DEPLOYMENT_PORTS (SCENARIO_DATACENTERS_MAX + SCENARIO_SERVERS_MAX)

struct deployment {
    struct site *site;
    char *dir;       /* the run's directory, as an absolute path */
    char *workplace; /* the scenario's directory, in which its commands run */
    int first_port;  /* of DEPLOYMENT_PORTS: the gateways', and then the servers' */
    struct server server[SCENARIO_SERVERS_MAX];
    struct program gateway[SCENARIO_DATACENTERS_MAX];
    struct sweeper sweeper;
    struct words urls; /* The cluster borrows these, which its participants use. */
};

/* Sets site->deployment, and starts or checks the servers. */
bool deployment_open(struct site *site, int first_port);
/* Adds the options with which `assent init` creates the databases' participants. */
void deployment_add_options(const struct deployment *d, struct words *argv);
/* Moves these participants to their datacenters, and removes the standbys that are too many. */
void deployment_place_participants(struct deployment *d, struct cluster *c);
/* Opens the site's links, and leads the participants' URLs through theirs. On failure, it returns
 * false with a message in `why`. */
bool deployment_open_links(struct deployment *d, char *why, size_t why_size);
/* Gives a participant its password, if it has a database. */
bool deployment_store_password(const struct deployment *d, int node);
/* Stores the passwords, and lets the participants of given servers check their settings. */
bool deployment_prepare_participants(const struct deployment *d);
bool deployment_start_gateways(struct deployment *d);
/* Returns false if a gateway has not stopped cleanly. */
bool deployment_stop_gateways(struct deployment *d);
/* Ends every process that the harness has started. NULL is allowed. */
void deployment_free(struct deployment *d);

/* ---- while it runs ---- */

/* Blocks for at most a second. */
bool deployment_gateway_is_ready(const struct deployment *d, int datacenter);
/* Sets up a shell command of the scenario with its environment, for the application in a
 * datacenter. Unless it is linked, its connections have no delay and no faults. `log` is a file
 * name in the run's directory. The caller frees *out. */
void deployment_command(const struct deployment *d, const char *command, int datacenter,
                        bool is_linked, const char *log, struct program *out);

#endif
