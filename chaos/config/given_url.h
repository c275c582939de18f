/* The URL of a server that a scenario names. The harness puts links in front of it, so it must lead
 * to one TCP address. */
#ifndef CHAOS_CONFIG_GIVEN_URL_H
#define CHAOS_CONFIG_GIVEN_URL_H

#include "chaos/config/scenario.h"

/* Every text is as the URL spells it, except the password, which is decoded. */
struct given_url {
    bool is_postgresql;
    char scheme[SCENARIO_URL_BYTES], user[SCENARIO_URL_BYTES], password[SCENARIO_URL_BYTES];
    char host[256];
    uint16_t port;
    char database[SCENARIO_URL_BYTES];
    char options[SCENARIO_URL_BYTES]; /* It is empty, or begins with "?". */
};

/* `text` is shorter than SCENARIO_URL_BYTES. Returns NULL, or a sentence that continues "its url",
 * has no value from the URL, and is valid until the calling thread's next call. */
const char *given_url_read(const char *text, struct given_url *out);

#endif
