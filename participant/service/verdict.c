#include "participant/service/verdict.h"

#include "lib/base/text.h"

enum service_step verdict_step(const struct job *job)
{
    return job->kind == JOB_RUN      ? SERVICE_PREPARE
           : job->kind == JOB_COMMIT ? SERVICE_COMMIT
                                     : SERVICE_ABORT;
}

/* Appends the body of a response as one line of printable text, with a terminating zero. */
static void reason_of(const struct service_request *r, struct writer *out)
{
    struct writer line = {0};
    for (size_t i = 0; i < r->response.len && line.len < 2 * SERVICE_REASON_BYTES_MAX; i++) {
        const uint8_t c = r->response.data[i];
        if (c != ' ' && c != '\t' && c != '\r' && c != '\n')
            writer_u8(&line, c);
        else if (line.len > 0 && line.data[line.len - 1] != ' ')
            writer_u8(&line, ' ');
    }
    line.len -= line.len > 0 && line.data[line.len - 1] == ' ';
    text_clean(line.len > 0 ? writer_view(&line) : bytes_of_text("the service gave no reason"),
               SERVICE_REASON_BYTES_MAX, false, out);
    writer_u8(out, 0);
    writer_free(&line);
}

static const char *advice_for(long status_code)
{
    if (status_code == 401 || status_code == 403)
        return "; check that the service has this participant's secret, and that their clocks "
               "agree";
    if (status_code >= 300 && status_code < 400)
        return "; redirects are not followed, so put the final URL into the cluster file";
    if (status_code == 413)
        return "; the service and any proxy in front of it must accept requests of 65 KiB";
    return status_code == 404 || status_code == 405 ? "; check the URL in the cluster file" : "";
}

/* Status 500 or a broken response can come from a deadlock or a restart, but also from a bug that
 * this payload always meets. */
static enum job_retry retry_of(const struct service_request *r)
{
    const long code = r->status_code;
    if (!r->sent || r->retry_after_s > 0 || code == 408 || code == 425 || code == 429 ||
        (code >= 502 && code <= 504))
        return JOB_RETRY_UNTIL_DEADLINE;
    const bool broken = *r->error != '\0' && !r->too_large;
    return broken || code >= 500 ? JOB_RETRY_BRIEFLY : JOB_RETRY_NEVER;
}

/* The messages of failures are shown to every client in the node's status, so they quote no
 * body. */
void verdict_give(const struct service_request *r, struct job *job)
{
    const enum service_answer answer = service_answer_of(r->status_code);
    const char *step = service_step_name(verdict_step(job));
    const bool prepares = job->kind == JOB_RUN;
    job->prepared = prepares && r->sent;
    if (!r->sent) {
        job_fail(job, ASSENT_UNREACHABLE, "the service cannot be reached: %s", r->error);
    } else if (answer == SERVICE_YES && !prepares) {
        job_finish(job)->fate = job->kind == JOB_COMMIT ? FATE_COMMITTED : FATE_ROLLED_BACK;
    } else if (answer == SERVICE_YES && *r->error == '\0') {
        writer_raw(&job_run(job)->results, r->response.data, r->response.len);
    } else if (answer == SERVICE_NO && prepares) {
        struct writer reason = {0};
        reason_of(r, &reason);
        job_fail(job, ASSENT_SERVICE_REFUSED, "%s", (const char *)reason.data);
        writer_free(&reason);
    } else if (r->status_code == 0 || answer == SERVICE_YES) {
        job_fail(job, ASSENT_SERVICE_FAILED, "the %s call has failed: %s", step, r->error);
    } else {
        job_fail(job, ASSENT_SERVICE_FAILED, "the service answered %s with HTTP status %ld%s", step,
                 r->status_code, advice_for(r->status_code));
    }
    if (job->status != ASSENT_OK && job->status != ASSENT_SERVICE_REFUSED) {
        job->call.retry = retry_of(r);
        job->call.retry_after_us = r->retry_after_s * UINT64_C(1000000);
    }
}
