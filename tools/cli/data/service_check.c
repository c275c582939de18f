/* `assent service check` executes assent-service-check, so that the CLI does not need libcurl. */
#include "tools/cli/subcommands.h"

#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "lib/system/process.h"
#include "tools/common/service_check_usage.h"

#define OPTIONS (CHECK_OPTIONS_END - CHECK_OPTION_SECRET_FILE)

/* The arguments of the options, in the order of their keys. */
struct arguments {
    char *of[OPTIONS];
};

static int take_option(struct command_call *call, int key, char *arg)
{
    struct arguments *arguments = call->own;
    arguments->of[key - CHECK_OPTION_SECRET_FILE] = arg;
    return 0;
}

static int run(struct command_call *call)
{
    const struct arguments *arguments = call->own;
    char program[] = "assent-service-check", json[] = "--output=json", end[] = "--";
    char path[PATH_MAX], names[OPTIONS][32], *argv[2 * OPTIONS + 5] = {program};
    int argc = 1;
    for (int i = 0; i < OPTIONS; i++) {
        char *argument = arguments->of[service_check_options[i].key - CHECK_OPTION_SECRET_FILE];
        if (argument == NULL)
            continue;
        snprintf(names[i], sizeof names[i], "--%s", service_check_options[i].name);
        argv[argc++] = names[i];
        argv[argc++] = argument;
    }
    if (call->output == OUTPUT_JSON)
        argv[argc++] = json;
    argv[argc++] = end;
    argv[argc] = call->word[0];
    execvp(process_sibling(program, path, sizeof path) ? path : program, argv);
    return command_fail(EX_CONFIG,
                        "service check: cannot run the program %s: %s: install the package "
                        "assent-service, or run 'make deps-services services'",
                        program, strerror(errno));
}

const struct command command_service_check = {
    .name = "service check",
    .words = "URL",
    .words_min = 1,
    .words_max = 1,
    .summary = SERVICE_CHECK_SUMMARY,
    .detail = SERVICE_CHECK_DETAIL,
    .options = service_check_options,
    .option = take_option,
    .own_size = sizeof(struct arguments),
    .run = run,
};
