/* The gateway's command line. */
#ifndef TOOLS_GATEWAY_OPTIONS_H
#define TOOLS_GATEWAY_OPTIONS_H

#include <assent/assent.h>

#define OPTIONS_ORIGINS_MAX 16
#define OPTIONS_HOSTS_MAX   16

/* Texts are those of argv; NULL: not given. */
struct options {
    assent_options client; /* timeout_ms is never 0 */
    const char *listen;
    const char *token_file;
    const char *tls_cert_file, *tls_key_file;
    const char *origin[OPTIONS_ORIGINS_MAX];
    int origins;
    const char *host[OPTIONS_HOSTS_MAX];
    int hosts;
    const char *receipts; /* the prefix of their keys */
    uint32_t keep_ids_ms;
    uint32_t verify_every_ms; /* 0 disables background verification. */
    uint32_t client_timeout_ms;
    uint32_t body_bytes_max;
    uint32_t connections_max;
    int64_t overlap_ms; /* From this round trip on, a client commits during its prepare. */
};

/* Ends the process after --help, and with EX_USAGE after saying what is wrong. */
void options_parse(int argc, char **argv, struct options *out);

#endif
