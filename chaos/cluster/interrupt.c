#include "chaos/cluster/interrupt.h"

#include <signal.h>

#include "chaos/cluster/site.h"

#define POLL_US 20000

static atomic_bool is_interrupted;

static void on_signal(int signum)
{
    (void)signum;
    is_interrupted = true;
}

void chaos_catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal}, hangup;
    is_interrupted = false;
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN)
        sigaction(SIGHUP, &action, NULL);
}

bool chaos_is_interrupted(void)
{
    return is_interrupted;
}

bool chaos_await(struct process *p, uint64_t bound_us)
{
    const uint64_t end_us = chaos_now_us() + bound_us;
    while (process_alive(p) && !is_interrupted && chaos_now_us() < end_us)
        chaos_sleep_us(POLL_US);
    return !process_alive(p);
}
