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
    const size_t before = problems->len;
    if (job->kind == JOB_SCAN)
        writer_raw(problems, job_scan(job)->problems.data, job_scan(job)->problems.len);
    if (job->status != ASSENT_OK)
        writer_format(problems, "%s%s\n", what, job->detail);
    return problems->len == before;
}

static void try_transaction(struct pool *p, struct job *run, struct writer *problems)
{
    struct run_job *sql = job_run(run);
    sql->statement = xcalloc(1, sizeof *sql->statement);
    sql->statement[sql->statements++] =
        (struct sql_statement){.text = bytes_of_text("SELECT 1"), .expect_rows = 1};
    const bool good = perform(p, run, "a test transaction could not be prepared: ", problems);
    if (!run->prepared)
        return;
    struct job *finish = job_new(good ? JOB_COMMIT : JOB_ROLLBACK, run->name);
    finish->proof = run->proof;
    if (perform(p, finish, "a test transaction could not be finished: ", problems) && good &&
        job_finish(finish)->fate != FATE_COMMITTED)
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
                    struct proof entry, uint32_t sharers, struct writer *problems)
{
    struct pool *p = pool_new(server, setup, 1);
    struct job *scan = job_new(JOB_SCAN, setup->participant), *run = job_new(JOB_RUN, name);
    run->proof = entry;
    job_scan(scan)->room = (struct server_room){.wanted = true, .connections.sharers = sharers};
    if (perform(p, scan, "", problems))
        try_transaction(p, run, problems);
    pool_free(p);
    if (job_scan(scan)->lacks_connections)
        job_notice(scan, "%s", job_scan(scan)->connection_advice);
    foreign_describe(scan, setup->cluster, server->dialect, clock_wall_ms(),
                     &job_scan(scan)->notices);
    print_warnings(&job_scan(scan)->notices);
    job_free(scan);
    job_free(run);
}
