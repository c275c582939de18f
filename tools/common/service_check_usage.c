#include "tools/common/service_check_usage.h"

const struct argp_option service_check_options[] = {
    {"secret-file", CHECK_OPTION_SECRET_FILE, "FILE", 0,
     "The file with the secret that the service verifies (required)", 0},
    {"payload", CHECK_OPTION_PAYLOAD, "JSON", 0, "The payload of every reservation (default: {})",
     0},
    {"state", CHECK_OPTION_STATE, "URL", 0,
     "A URL that responds to GET with a description of the service's stock", 0},
    {"state-command", CHECK_OPTION_STATE_COMMAND, "COMMAND", 0,
     "A shell command that prints such a description", 0},
    {"service", CHECK_OPTION_SERVICE, "NAME", 0,
     "The participant's name in the calls (default: check)", 0},
    {"ca-file", CHECK_OPTION_CA_FILE, "FILE", 0,
     "The certificates to trust for https (default: the system's)", 0},
    {"call-timeout", CHECK_OPTION_CALL_TIMEOUT, "DURATION", 0,
     "How long to wait for one response (default: 10s)", 0},
    {"rounds", CHECK_OPTION_ROUNDS, "N", 0, "How often to run each race (default: 20)", 0},
    {"seed", CHECK_OPTION_SEED, "N", 0,
     "The seed for the order and spacing of calls in races (default: random)", 0},
    {0},
};
