/* assent-service: a participant that calls an HTTP service. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/system/clock.h"
#include "lib/wire/random.h"
#include "participant/database/node.h"
#include "participant/service/calls.h"
#include "participant/service/verdict.h"

#define CA_FILE "service-ca.pem"

static struct calls_config config;
static struct calls *calls;

static void configure(const char *data_dir, struct writer *problems)
{
    char *path = config.secret_file, why[512];
    snprintf(path, sizeof config.secret_file, "%s/" SERVICE_SECRET_FILE, data_dir);
    if (!service_secrets_load(path, &config.secrets, why, sizeof why))
        writer_format(problems, "%s\n", why);
    if (access(path, F_OK) != 0 && errno == ENOENT)
        writer_format(problems,
                      "To create a secret, run: (umask 077; echo whsec_$(head -c 32 "
                      "/dev/urandom | base64) >%s)\n",
                      path);
    snprintf(config.ca_file, sizeof config.ca_file, "%s/" CA_FILE, data_dir);
    if (access(config.ca_file, F_OK) != 0)
        *config.ca_file = '\0';
}

/* Aborts a reservation that does not exist, which a correct service confirms without effect. */
static void check(const struct cluster_node *self, const char *data_dir, struct writer *problems)
{
    char txid[TXID_TEXT_BYTES];
    const struct txid id = txid_make(clock_wall_ms(), 0, random_bits());
    struct service_call call = {.step = SERVICE_ABORT,
                                .service = self->name,
                                .created_s = txid_ms(&id) / 1000,
                                .payload = bytes_of_text("null")};
    struct job *job = job_new(JOB_ROLLBACK, (struct sql_name){""});
    struct service_request *r =
        service_request_new(self->database.url, *config.ca_file == '\0' ? NULL : config.ca_file,
                            self->database.call_timeout_ms);
    (void)data_dir;
    snprintf(call.id, sizeof call.id, "%s-%u", txid_text(&id, txid), self->id);
    service_request_begin(r, &call, &config.secrets, call.created_s);
    service_request_end(r, curl_easy_perform(r->curl));
    verdict_give(r, job);
    if (job->status != ASSENT_OK)
        writer_format(problems, "%s\n", job->detail);
    service_request_free(r);
    job_free(job);
}

static uint32_t descriptors(const struct cluster_node *self)
{
    return CALLS_DESCRIPTORS + CALLS_DESCRIPTORS_EACH * self->database.connections;
}

static int open_calls(const struct cluster_node *self, const char *data_dir)
{
    (void)data_dir;
    config.self = self;
    config.run_begins = backend_run_begins;
    calls = calls_new(&config);
    return calls_fd(calls);
}

static bool poll_calls(void)
{
    return calls_poll(calls);
}

static void flush_calls(void)
{
    if (calls == NULL)
        return;
    calls_correct_url(calls, backend_url(config.self));
    calls_flush(calls);
}

static void close_calls(void)
{
    calls_free(calls);
    calls = NULL;
}

static void submit(struct job *job)
{
    calls_submit(calls, job);
}

static struct job *done(void)
{
    return calls_done(calls);
}

static void cut(struct job *job)
{
    calls_cut(calls, job);
}

int main(int argc, char **argv)
{
    static const struct backend backend = {
        .program = "assent-service",
        .summary = "Run a participant of an Assent cluster that commits transactions in an HTTP "
                   "service.",
        .connections = {SQL_SERVICE, check, descriptors, open_calls, poll_calls, flush_calls,
                        close_calls, configure},
        .submit = submit,
        .done = done,
        .cut = cut,
        .is_payload = service_payload_valid};
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        abort();
    const int exit_status = backend_main(&backend, argc, argv);
    curl_global_cleanup();
    return exit_status;
}
