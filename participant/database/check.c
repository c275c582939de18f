#include "participant/database/check.h"

#include <poll.h>
#include <stdio.h>

#include "lib/system/clock.h"
#include "participant/database/adapter/foreign.h"
#include "participant/database/pool.h"

#define PATIENCE_US 15000000u

/* Returns whether the job has succeeded without finding a problem. */
static bool perform(struct pool *p, struct job *job, const char *what, struct writer *problems)
{
    const uint64_t deadline_us = clock_now_us() + PATIENCE_US;
    pool_submit(p, job);
    do {
        if (clock_now_us() >= deadline_us)
            pool_cut(p, job);
        pool_flush(p);
        poll(&(struct pollfd){.fd = pool_fd(p), .events = POLLIN}, 1, -1);
    } while (!pool_poll(p));
    pool_done(p);
    if (job->status != ASSENT_OK)
        job_problem(job, "%s%s", what, job->detail);
    writer_raw(problems, job->problems.data, job->problems.len);
    return job->problems.len == 0;
}

static void try_transaction(struct pool *p, struct job *run, struct writer *problems)
{
    run->statement = xcalloc(1, sizeof *run->statement);
    run->statement[run->statements++] =
        (struct sql_statement){.text = bytes_of_text("SELECT 1"), .expect_rows = 1};
    const bool good = perform(p, run, "a test transaction could not be prepared: ", problems);
    if (!run->prepared)
        return;
    struct job *finish = job_new(good ? JOB_COMMIT : JOB_ROLLBACK, run->name);
    finish->proof = run->proof;
    if (perform(p, finish, "a test transaction could not be finished: ", problems) && good &&
        finish->fate != FATE_COMMITTED)
        writer_format(problems, "the server lost a test transaction after preparing it\n");
    job_free(finish);
}

static void print_warnings(struct writer *lines)
{
    writer_u8(lines, 0);
    for (char *rest = (char *)lines->data; *rest != '\0';)
        fprintf(stderr, "warning: %s\n", strsep(&rest, "\n"));
}

void check_database(const struct server *server, const struct setup *setup, struct sql_name name,
                    struct proof entry, struct writer *problems)
{
    struct pool *p = pool_new(server, setup, 1);
    struct job *survey = job_new(JOB_SURVEY, setup->participant), *run = job_new(JOB_RUN, name);
    run->proof = entry;
    if (perform(p, survey, "", problems))
        try_transaction(p, run, problems);
    pool_free(p);
    foreign_describe(survey, setup->cluster, server->dialect, clock_wall_ms(), &survey->notices);
    print_warnings(&survey->notices);
    job_free(survey);
    job_free(run);
}
