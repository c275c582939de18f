/* Puts public keys into the text of a cluster file that people have written: comments, order and
 * line ends stay theirs. */
#ifndef LIB_CLUSTER_CLUSTER_KEY_H
#define LIB_CLUSTER_CLUSTER_KEY_H

#include "lib/cluster/schema.h"
#include "lib/base/bytes.h"
#include "lib/wire/noise.h"

/* Appends the text, with the key in the entry `name` of `section` (SECTION_NODES or
 * SECTION_CLIENTS): in place of the word `new`, or of `keys` that are not there. False, and nothing
 * appended, if there is no such place. The text is UTF-8 without a byte order mark. */
bool cluster_key_put(struct bytes text, enum cluster_section section, const char *name,
                     const uint8_t key[NOISE_KEY_BYTES], struct writer *out);

/* If the keys of the node contain a lost key and the word `new`, stores the first key of the list
 * and returns the number of its entries. Otherwise it returns 0. The list may be too long to
 * parse. */
int cluster_key_find_lost(struct bytes text, const char *name, uint8_t first[NOISE_KEY_BYTES]);
/* Appends the text, with the keys of the node replaced by ["lost:KEY", new]. Returns false, and
 * appends nothing, if the node has no list of keys. */
bool cluster_key_put_lost(struct bytes text, const char *name, const uint8_t key[NOISE_KEY_BYTES],
                          struct writer *out);

#endif
