/* Decides whether the permissions of a file keep a secret. Kubernetes gives a pod's group access to
 * its volumes and secrets, so ASSENT_TRUST_GROUP=1 makes the group's permissions irrelevant. */
#ifndef LIB_SYSTEM_SECRET_MODE_H
#define LIB_SYSTEM_SECRET_MODE_H

#include <sys/types.h>

/* Returns the permission bits of the mode, without those of the group if the group is trusted. */
mode_t secret_mode(mode_t mode);
/* Returns a static text to append to the refusal of this mode. It is empty unless trusting the
 * group would help. */
const char *secret_mode_advice(mode_t mode);

#endif
