#include "tools/gateway/ids/attempts.h"

#include <inttypes.h>

#include "lib/base/number.h"

#define MARK_BYTES (sizeof SQL_ID_ATTEMPT - 1)

struct bytes attempts_first(struct bytes id)
{
    const uint8_t *mark = memmem(id.data, id.len, SQL_ID_ATTEMPT, MARK_BYTES);
    return mark == NULL ? id : bytes_of(id.data, (size_t)(mark - id.data));
}

static bool read_number(struct bytes id, int64_t *number)
{
    const size_t digits = attempts_first(id).len + MARK_BYTES;
    *number = 1;
    return digits > id.len || number_parse(bytes_of(id.data + digits, id.len - digits), number);
}

bool attempts_is_valid(struct bytes id)
{
    int64_t number;
    return read_number(id, &number) && number > 0 && number < INT64_MAX;
}

void attempts_next(struct bytes id, struct writer *out)
{
    int64_t number;
    read_number(id, &number);
    writer_raw(out, id.data, attempts_first(id).len);
    writer_format(out, SQL_ID_ATTEMPT "%" PRId64, number + 1);
}

static bool is_cancellation(const struct receipt *r)
{
    return strcmp(r->reason, assent_status_name(ASSENT_ROLLED_BACK)) == 0 &&
           strcmp(r->sqlstate, RECEIPT_NONE) == 0;
}

/* A stored id can have attempts after a cancellation, so even that one is passed. */
enum id_verb attempts_pass(struct attempts *a, const struct receipt *abort)
{
    a->is_cancelled = is_cancellation(abort);
    if (!a->has_abort || !a->is_cancelled || a->purpose == ATTEMPTS_CHOOSE)
        a->abort = *abort; /* The reason of the work says more than a cancellation's. */
    a->has_abort = true;
    return a->purpose == ATTEMPTS_CANCEL && !a->is_cancelled ? ID_DELETE : ID_GET;
}

bool attempts_end_in_abort(const struct attempts *a)
{
    return a->has_abort &&
           (a->is_cancelled ||
            (a->purpose != ATTEMPTS_CHOOSE && strcmp(a->abort.sqlstate, RECEIPT_REPEATABLE) != 0));
}
