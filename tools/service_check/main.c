/* assent-service-check tests a service against the service contract. `assent service check`
 * executes it. Read plan.c first. */
#include "tools/common/fail.h"
#include "tools/common/output.h"
#include "tools/service_check/plan.h"
#include "tools/service_check/report.h"

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    (void)number;
    interrupted = 1;
}

/* After the first signal, the check finishes its open reservations. A second one ends it at once.
 */
static void handle_signals(void)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = (int)SA_RESETHAND | SA_RESTART};
    struct sigaction before;
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        if (sigaction(signals[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            sigaction(signals[i], &action, NULL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGCHLD, SIG_DFL); /* Otherwise waitpid() could not report on --state-command. */
}

int main(int argc, char **argv)
{
    struct options options;
    command_output_open();
    command_fail_prefix = "assent: service check: ";
    int rc = options_parse(argc, argv, &options);
    if (rc != 0)
        return rc;
    struct check check = {
        .options = &options, .caller = caller_new(&options), .interrupted = &interrupted};
    if (check.caller == NULL)
        return EX_CONFIG;
    check.open = json_array();
    prng_seed(&check.prng, options.seed);
    handle_signals();

    plan_run(&check);
    rc = command_output_end("report", report_print(&check));

    for (enum rule rule = 0; rule < RULES; rule++)
        json_decref(check.results[rule].violation);
    json_decref(check.open);
    free(check.state);
    effect_free(&check.prepare_effect);
    effect_free(&check.commit_effect);
    caller_free(check.caller);
    return rc;
}
