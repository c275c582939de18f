#include "tools/gateway/options.h"

#include <argp.h>

#include "lib/base/version.h"
#include "lib/cluster/credentials.h"
#include "lib/base/number.h"

enum {
    CLUSTER = 256,
    CLIENT,
    KEY_FILE,
    DC,
    TIMEOUT,
    LISTEN,
    TOKENS,
    TLS_CERT,
    TLS_KEY,
    ORIGIN,
    HOST,
    RECEIPTS,
    KEEP_IDS,
    VERIFY_EVERY,
    CLIENT_TIMEOUT,
    MAX_BODY,
    MAX_CONNECTIONS,
    VERSION
};

static const struct argp_option table[] = {
    {NULL, 0, NULL, 0, "Cluster:", 1},
    {"cluster", CLUSTER, "FILE", 0,
     "Credentials or cluster file (default: $ASSENT_CREDENTIALS, $ASSENT_CLUSTER, or cluster.yaml)",
     0},
    {"client", CLIENT, "NAME", 0,
     "Client whose grants apply to every request (default: the only client whose key is found)", 0},
    {"key-file", KEY_FILE, "FILE", 0,
     "The client's private key (default: NAME.key next to the cluster file)", 0},
    {"dc", DC, "NAME", 0,
     "Datacenter in which the gateway runs (default: that of the credentials, or else the first "
     "one)",
     0},
    {"receipts", RECEIPTS, "PREFIX", 0,
     "Key prefix under which transaction outcomes are stored. All gateways of an application must "
     "use the same prefix (default: _txn/)",
     0},
    {"keep-ids", KEEP_IDS, "TIME", 0,
     "How long a repeated request with the same id returns the first outcome (default: 24h)", 0},
    {"verify-every", VERIFY_EVERY, "TIME", 0,
     "Pause between background comparisons of the replicas, or off (default: 24h)", 0},
    {NULL, 0, NULL, 0, "Access:", 2},
    {"listen", LISTEN, "ADDRESS", 0,
     "HOST:PORT or unix:PATH to listen on. A host other than loopback requires tokens and TLS "
     "(default: 127.0.0.1:7080)",
     0},
    {"tokens", TOKENS, "FILE", 0,
     "Require a token from FILE (one per line), except for /livez, /readyz and OPTIONS. Changes "
     "are "
     "reloaded",
     0},
    {"tls-cert", TLS_CERT, "FILE", 0,
     "Serve HTTPS with this certificate chain (PEM). Changes are reloaded", 0},
    {"tls-key", TLS_KEY, "FILE", 0, "The certificate's private key (PEM)", 0},
    {"allow-origin", ORIGIN, "ORIGIN", 0,
     "Accept requests from web pages of this origin, such as https://app.example. May be repeated",
     0},
    {"allow-host", HOST, "NAME", 0,
     "Accept this name in the Host header, as sent by a proxy. Not needed with --tokens. May be "
     "repeated",
     0},
    {NULL, 0, NULL, 0, "Limits:", 3},
    {"timeout", TIMEOUT, "TIME", 0, "How long a request waits for the cluster (default: 10s)", 0},
    {"client-timeout", CLIENT_TIMEOUT, "TIME", 0,
     "How long a caller may stay idle, take to send a request, or pause while reading a response "
     "(default: 60s)",
     0},
    {"max-body", MAX_BODY, "BYTES", 0, "Maximum size of a request body (default: 16777216)", 0},
    {"max-connections", MAX_CONNECTIONS, "N", 0,
     "Maximum number of connections, including watches (default: 16384)", 0},
    {"version", VERSION, NULL, 0, "Print the version", -1},
    {0},
};

static uint32_t time_ms(struct argp_state *state, const char *name, const char *arg)
{
    uint32_t ms = 0;
    if (!duration_parse(arg, &ms) || ms == 0)
        argp_error(
            state,
            "%s: '%s' is not valid; give a duration from 1ms to 1193h, such as 500ms, 10s or 24h",
            name, arg);
    return ms;
}

static uint32_t count(struct argp_state *state, const char *name, const char *arg, uint32_t most)
{
    int64_t n = 0;
    if (!number_parse(bytes_of_text(arg), &n) || n < 1 || n > most)
        argp_error(state, "%s: '%s' is not an integer from 1 to %u", name, arg, most);
    return (uint32_t)n;
}

static void add_origin(struct argp_state *state, struct options *o, const char *arg)
{
    const char *host = strstr(arg, "://");
    if (host == NULL || host[3] == '\0' || strpbrk(host + 3, "/* ") != NULL)
        argp_error(state,
                   "--allow-origin: '%s' is not valid; give SCHEME://HOST[:PORT] without a path",
                   arg);
    if (o->origins == OPTIONS_ORIGINS_MAX)
        argp_error(state, "--allow-origin may be given at most %d times", OPTIONS_ORIGINS_MAX);
    o->origin[o->origins++] = arg;
}

static void add_host(struct argp_state *state, struct options *o, const char *arg)
{
    if (*arg == '\0' || strpbrk(arg, ":/* ") != NULL)
        argp_error(state, "--allow-host: '%s' is not valid; give a host name without a port", arg);
    if (o->hosts == OPTIONS_HOSTS_MAX)
        argp_error(state, "--allow-host may be given at most %d times", OPTIONS_HOSTS_MAX);
    o->host[o->hosts++] = arg;
}

static error_t take(int key, char *arg, struct argp_state *state)
{
    struct options *o = state->input;
    switch (key) {
    case CLUSTER:
        o->client.cluster_file = arg;
        return 0;
    case CLIENT:
        o->client.client = arg;
        return 0;
    case KEY_FILE:
        o->client.key_file = arg;
        return 0;
    case DC:
        o->client.datacenter = arg;
        return 0;
    case TIMEOUT:
        o->client.timeout_ms = time_ms(state, "--timeout", arg);
        return 0;
    case LISTEN:
        o->listen = arg;
        return 0;
    case TOKENS:
        o->token_file = arg;
        return 0;
    case TLS_CERT:
        o->tls_cert_file = arg;
        return 0;
    case TLS_KEY:
        o->tls_key_file = arg;
        return 0;
    case ORIGIN:
        add_origin(state, o, arg);
        return 0;
    case HOST:
        add_host(state, o, arg);
        return 0;
    case RECEIPTS:
        o->receipts = arg;
        return 0;
    case KEEP_IDS:
        o->keep_ids_ms = time_ms(state, "--keep-ids", arg);
        return 0;
    case VERIFY_EVERY:
        o->verify_every_ms = strcmp(arg, "off") == 0 ? 0 : time_ms(state, "--verify-every", arg);
        return 0;
    case CLIENT_TIMEOUT:
        o->client_timeout_ms = time_ms(state, "--client-timeout", arg);
        return 0;
    case MAX_BODY:
        o->body_bytes_max = count(state, "--max-body", arg, 64u << 20);
        return 0;
    case MAX_CONNECTIONS:
        o->connections_max = count(state, "--max-connections", arg, 1000000);
        return 0;
    case VERSION:
        printf("assent-gateway %s\n", version_text);
        exit(EXIT_SUCCESS);
    case ARGP_KEY_END:
        if ((o->tls_cert_file == NULL) != (o->tls_key_file == NULL))
            argp_error(state, "--tls-cert and --tls-key must be given together");
        if (o->receipts[0] == '\0' || strlen(o->receipts) > 256)
            argp_error(state, "--receipts: the prefix must have 1 to 256 bytes");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

void options_parse(int argc, char **argv, struct options *out)
{
    static const struct argp argp = {
        .options = table,
        .parser = take,
        .doc = "Serve an Assent cluster's transactions, reads and watches over HTTP and JSON."};
    const char *file = credentials_from_environment();
    if (file == NULL)
        file = getenv("ASSENT_CLUSTER");
    *out = (struct options){
        .client = {.cluster_file = file != NULL && *file != '\0' ? file : "cluster.yaml",
                   .timeout_ms = 10000},
        .listen = "127.0.0.1:7080",
        .receipts = "_txn/",
        .keep_ids_ms = 24 * 3600 * 1000,
        .verify_every_ms = 24 * 3600 * 1000,
        .client_timeout_ms = 60000,
        .body_bytes_max = 16u << 20,
        .connections_max = 16384,
        .overlap_ms = 5,
    };
    const char *overlap = getenv("ASSENT_TEST_OVERLAP_MS");
    if (overlap != NULL && !number_parse(bytes_of_text(overlap), &out->overlap_ms))
        argp_failure(NULL, argp_err_exit_status, 0, "ASSENT_TEST_OVERLAP_MS must be a number");
    argp_parse(&argp, argc, argv, 0, NULL, out);
}
