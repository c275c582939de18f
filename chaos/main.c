/* assent-chaos: Assent under real faults. */
#include <argp.h>
#include <signal.h>
#include <string.h>
#include <sysexits.h>

#include "chaos/demo/demo.h"
#include "chaos/proxy/links.h"
#include "chaos/demo/loss.h"
#include "chaos/run.h"
#include "lib/base/version.h"

struct chaos_args {
    const char *dir;
    bool keep;
    int coordinators;
    int (*run)(const struct chaos_args *args);
};

static int run_demo(const struct chaos_args *args)
{
    return demo_main(args->dir, args->keep);
}

static int run_latency(const struct chaos_args *args)
{
    return latency_main(args->dir, args->coordinators);
}

static int run_loss(const struct chaos_args *args)
{
    return loss_main(args->dir);
}

/* Those with options of their own. */
static const struct {
    const char *name;
    int (*main)(int argc, char **argv);
} subcommands[] = {
    {"run", run_main},
    {"compare", compare_main},
    {"links", links_main},
};

static const struct argp_option options[] = {
    {"dir", 'd', "DIR", 0, "Directory for the cluster; must not exist (default: demo-cluster)", 0},
    {"keep", 'k', NULL, 0, "Keep the demo cluster running until Ctrl-C", 0},
    {"coordinators", 'n', "N", 0, "Number of coordinators for 'latency': 1 or 3 (default: 3)", 0},
    {0},
};

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct chaos_args *args = state->input;
    switch (key) {
    case 'd':
        args->dir = arg;
        return 0;
    case 'k':
        args->keep = true;
        return 0;
    case 'n':
        if (strcmp(arg, "1") != 0 && strcmp(arg, "3") != 0)
            argp_error(state, "--coordinators %s: must be 1 or 3", arg);
        args->coordinators = arg[0] - '0';
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num == 0 && strcmp(arg, "demo") == 0)
            args->run = run_demo;
        else if (state->arg_num == 0 && strcmp(arg, "latency") == 0)
            args->run = run_latency;
        else if (state->arg_num == 0 && strcmp(arg, "loss") == 0)
            args->run = run_loss;
        else
            argp_error(state,
                       "unknown command '%s': it must be one of run, compare, links, demo, latency "
                       "or loss",
                       arg);
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_usage(state);
        return EINVAL;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static void print_version(FILE *stream, struct argp_state *state)
{
    (void)state;
    fprintf(stream, "assent-chaos %s\n", version_text);
}

int main(int argc, char **argv)
{
    static const struct argp argp = {
        options,
        parse,
        "demo|latency|loss\nrun --help\ncompare --help\nlinks --help",
        "Test Assent by injecting faults into a real cluster that runs on this machine behind "
        "emulated wide-area links.\v"
        "Commands:\n"
        "  run       Run a fault scenario and check the results\n"
        "  compare   Compare commit protocols or replication techniques\n"
        "  links     Run TCP proxies with delays and faults, for any program\n"
        "  demo      Show a cluster surviving crashes and the loss of a datacenter\n"
        "  latency   Measure commit latency between datacenters\n"
        "  loss      Measure how long writes pause when a datacenter fails",
        NULL,
        NULL,
        NULL};
    struct chaos_args args = {.dir = "demo-cluster", .coordinators = 3};
    signal(SIGPIPE, SIG_IGN); /* links write to processes that are being killed */
    argp_err_exit_status = EX_USAGE;
    for (size_t i = 0; i < sizeof subcommands / sizeof subcommands[0]; i++)
        if (argc > 1 && strcmp(argv[1], subcommands[i].name) == 0)
            return subcommands[i].main(argc - 1, argv + 1);
    argp_program_version_hook = print_version;
    argp_parse(&argp, argc, argv, 0, NULL, &args);
    return args.run(&args);
}
