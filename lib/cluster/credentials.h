/* A client's credentials: its name, its secret key, and some nodes from which it can fetch the
 * active cluster file. They are one line of text (docs/reference/credentials.md). */
#ifndef LIB_CLUSTER_CREDENTIALS_H
#define LIB_CLUSTER_CREDENTIALS_H

#include "lib/cluster/cluster.h"

#define CREDENTIALS_VARIABLE "ASSENT_CREDENTIALS"
/* Stands in for a file name where the variable holds the credentials, so that messages which name
 * the file never show the secret. */
#define CREDENTIALS_IN_VARIABLE "$" CREDENTIALS_VARIABLE

/* Advice for the errors that a locked-out administrator sees. */
#define CREDENTIALS_IF_LOST                                                                        \
    "If no admin key is left, run 'assent client recover' on a coordinator's machine"

/* A file of credentials must not be accessible to other users, or writable by its group. */
#define CREDENTIALS_MODE_REFUSED 0027

/* Participants answer too, which keeps credentials usable when all coordinators are lost. */
#define CREDENTIALS_PARTICIPANTS 3
#define CREDENTIALS_NODES_MAX    (COORDINATORS_MAX + CREDENTIALS_PARTICIPANTS)

struct credentials {
    uint8_t cluster_id[CLUSTER_ID_BYTES];
    uint32_t epoch;
    char client[NAME_BYTES_MAX + 1];
    struct noise_keypair keys;
    char datacenter[NAME_BYTES_MAX + 1]; /* The client's datacenter, or empty. */
    int nodes;
    /* In ascending order of id. Only the id, name, role, host, port and keys are set. */
    struct cluster_node node[CREDENTIALS_NODES_MAX];
};

/* Fills *out for a client of the cluster. `datacenter` may be NULL. */
void credentials_make(const struct cluster *cluster, const char *client,
                      const struct noise_keypair *keys, const char *datacenter,
                      struct credentials *out);
/* Appends the line with its line feed. Release the writer with armor_wipe(). */
void credentials_write(const struct credentials *c, struct writer *out);
/* Returns whether the text is meant as credentials. */
bool credentials_recognize(struct bytes text);
/* If the text holds credentials inside something else, returns a message, or else NULL. */
const char *credentials_wrapping(struct bytes text);
/* Returns whether a text that should name a file looks like credentials instead, even damaged ones.
 * Messages must not show such a text. `name` may be NULL. */
bool credentials_resemble(const char *name);
/* Replaces any credentials in a message with "...". */
void credentials_mask(char *message);
/* Returns false if the text is incomplete or damaged. */
bool credentials_read(struct bytes text, struct credentials *out);
/* Creates the file with mode 0600, or replaces it, atomically. An existing file keeps its mode if
 * that is a safe one. After a failure, errno says why. */
bool credentials_save(const struct credentials *c, const char *path);
/* Returns the source that the environment names: a path, CREDENTIALS_IN_VARIABLE, or NULL. */
const char *credentials_from_environment(void);

#endif
