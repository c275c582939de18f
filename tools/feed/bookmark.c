/* Every write has the condition that the value is the one before, so of two who write one fails.
 * A feed publishes for HOLD_US after it *began* to write a value that was committed; another one
 * takes over when it has seen the same value for TAKE_US, which is later whatever their clocks say.
 * The time between is for what was being printed. */
#include "tools/feed/bookmark.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clients/c/admin.h"
#include "lib/cluster/loss.h"
#include "lib/wire/random.h"

#define HOLD_US   5000000u
#define TAKE_US   10000000u
#define WRITE_US  1000000u /* how often a position is written */
#define WRITE_MS  2000u
#define LOOK_NS   200000000
#define GONE_MANY 500u /* keys that are removed at once */

#define VALUE_TEXT 64
#define VALUE_NEW  " new"

struct bookmark {
    const struct command_call *call;
    assent *db;
    const char *key;
    uint64_t feed; /* a random number */
    uint32_t beat;
    char value[VALUE_TEXT]; /* as it is, or was; "": there is none */
    assent_ts position;
    uint64_t began_us; /* to write it */
    bool is_new;
    bool was_stored;    /* The first position came from the key. */
    bool lost;          /* the right: as a rule another one has taken over */
    int refused_rc;     /* not 0: it is lost as the cluster has refused to write, which was said */
    struct blob **gone; /* to be removed: so many now, the others when the position is past them */
    size_t gone_now, gone_n, gone_room;
};

/* Goes on while the machine is suspended. */
static uint64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/* What the value says. feed 0: nobody has the right. False: it is none. */
static bool value_read(const char *text, assent_ts *position, uint64_t *feed, bool *is_new)
{
    uint32_t beat;
    char rest, value[VALUE_TEXT];
    size_t len = strlen(text), end = strlen(VALUE_NEW);
    *is_new = len > end && strcmp(text + len - end, VALUE_NEW) == 0;
    snprintf(value, sizeof value, "%.*s", (int)(*is_new ? len - end : len), text);
    *feed = 0;
    int n = sscanf(value, "%" SCNu64 " %" SCNx64 " %" SCNu32 "%c", position, feed, &beat, &rest);
    return (n == 1 && strspn(value, "0123456789") == strlen(value)) || n == 3;
}

static void gone_forget(struct bookmark *k, size_t n)
{
    for (size_t i = 0; i < n; i++)
        blob_unref(k->gone[i]);
    k->gone_n -= n;
    k->gone_now -= n;
    if (k->gone_n > 0)
        memmove(k->gone, k->gone + n, k->gone_n * sizeof(struct blob *));
}

static assent_status bookmark_write(struct bookmark *k, bool gives_up)
{
    char next[VALUE_TEXT];
    size_t key_len = strlen(k->key);
    const char *end = k->is_new ? VALUE_NEW : "";
    if (gives_up)
        snprintf(next, sizeof next, "%" PRIu64 "%s", k->position, end);
    else
        snprintf(next, sizeof next, "%" PRIu64 " %016" PRIx64 " %" PRIu32 "%s", k->position,
                 k->feed, ++k->beat, end);
    uint64_t began_us = now_us();
    size_t gone = k->gone_now < GONE_MANY ? k->gone_now : GONE_MANY;
    assent_txn *t = assent_txn_new(k->db);
    assent_status status = k->value[0] == '\0'
                               ? assent_check_absent(t, k->key, key_len)
                               : assent_check_value(t, k->key, key_len, k->value, strlen(k->value));
    if (status == ASSENT_OK)
        status = assent_put(t, k->key, key_len, next, strlen(next));
    for (size_t i = 0; i < gone && status == ASSENT_OK; i++)
        status = assent_del(t, k->gone[i]->data, k->gone[i]->len);
    if (status == ASSENT_OK)
        status = assent_commit_within(t, WRITE_MS, NULL);
    assent_txn_free(t);
    if (status == ASSENT_OK) {
        memcpy(k->value, next, sizeof next);
        k->began_us = began_us;
        gone_forget(k, gone);
    }
    return status;
}

static assent_status bookmark_read(struct bookmark *k, bool *changed)
{
    assent_list *list;
    char value[VALUE_TEXT] = "";
    assent_status status = assent_get(k->db, k->key, strlen(k->key), &list);
    if (status == ASSENT_OK) {
        const assent_entry *e = assent_list_entry(list, 0);
        size_t len = e->value_len < sizeof value ? e->value_len : sizeof value - 1;
        memcpy(value, e->value, len);
        assent_list_free(list);
    } else if (status != ASSENT_NOT_FOUND) {
        return status;
    }
    *changed = strcmp(value, k->value) != 0;
    memcpy(k->value, value, sizeof value);
    return ASSENT_OK;
}

/* Whether another try may help, or the value has to be looked at. */
static bool goes_on(assent_status status)
{
    return status == ASSENT_OK || status == ASSENT_CHECK_FAILED ||
           status == ASSENT_READ_TIMED_OUT || assent_retryable(status) ||
           assent_maybe_committed(status);
}

static int bookmark_fail(const struct bookmark *k, assent_status status)
{
    return command_fail_status(k->call, status, assent_error());
}

int bookmark_open(const struct command_call *call, const char *key, assent_ts *position,
                  struct bookmark **out)
{
    struct bookmark *k = xcalloc(1, sizeof *k);
    uint64_t seen_us = now_us(), feed;
    bool changed, said = false;
    *out = k;
    *k = (struct bookmark){.call = call, .key = key, .feed = random_bits() | 1};
    int rc = command_open(call, &k->db);
    while (rc == 0) {
        assent_status status = bookmark_read(k, &changed);
        if (changed && status == ASSENT_OK)
            seen_us = now_us();
        if (!goes_on(status))
            return bookmark_fail(k, status);
        k->position = *position != 0 ? *position : assent_now(k->db);
        k->is_new = true;
        feed = 0;
        k->was_stored = k->value[0] != '\0';
        if (k->was_stored && !value_read(k->value, &k->position, &feed, &k->is_new))
            return command_fail(EX_DATAERR,
                                "%s: the value of %s is not a feed position; use another key",
                                call->command->name, key);
        if (status == ASSENT_OK &&
            (feed == 0 || feed == k->feed || now_us() - seen_us >= TAKE_US)) {
            status = bookmark_write(k, false);
            if (status == ASSENT_OK)
                break;
            if (!goes_on(status))
                return bookmark_fail(k, status);
        } else if (!said && feed != 0) {
            fprintf(stderr,
                    "assent: %s: another feed holds the position at %s, so this one waits for its "
                    "end\n",
                    call->command->name, key);
            said = true;
        }
        nanosleep(&(struct timespec){0, LOOK_NS}, NULL);
    }
    *position = k->position;
    return rc;
}

/* Until it is written, or another one has taken over. */
static bool bookmark_renew(struct bookmark *k)
{
    for (;;) {
        assent_ts position;
        uint64_t feed = k->feed;
        bool changed, is_new;
        assent_status status = bookmark_write(k, false);
        if (status == ASSENT_OK)
            return true;
        if (goes_on(status))
            status = bookmark_read(k, &changed);
        if (status == ASSENT_OK)
            value_read(k->value, &position, &feed, &is_new);
        if (feed != k->feed || !goes_on(status)) {
            k->lost = true;
            k->refused_rc = goes_on(status) ? 0 : bookmark_fail(k, status);
            return false;
        }
        nanosleep(&(struct timespec){0, LOOK_NS}, NULL);
    }
}

bool bookmark_is_new(const struct bookmark *k)
{
    return k->is_new;
}

/* Returns whether the key was restored from a backup that was taken after the position. */
static bool was_restored(const struct bookmark *k)
{
    struct blob *history = NULL;
    bool restored = false;
    if (admin_view(k->db)->map->number > 1)
        admin_history(k->db, 0, &history);
    const struct losses_recorded all = loss_read_all(blob_bytes(history));
    for (size_t i = 0; i < all.n; i++)
        restored |= all.loss[i].cause == LOSS_RESTORE &&
                    all.loss[i].from_ms >= hlc_to_ms(k->position) &&
                    loss_may_cover(&all.loss[i], bytes_of_text(k->key));
    free(all.loss);
    blob_unref(history);
    return restored;
}

/* If the backup is this cluster's own, the key already existed here at the time of the position. */
bool bookmark_is_foreign(const struct bookmark *k)
{
    assent_list *list = NULL;
    if (k == NULL || !k->was_stored || !was_restored(k))
        return false;
    const assent_read_options then = {.level = ASSENT_SNAPSHOT, .snapshot = k->position};
    const assent_status status = assent_get_with(k->db, k->key, strlen(k->key), &then, &list);
    assent_list_free(list);
    if (status != ASSENT_OK)
        command_fail(0,
                     "%s: the position at %s was restored from a backup, and this cluster does not "
                     "have the changes that followed it",
                     k->call->command->name, k->key);
    return status != ASSENT_OK;
}

bool bookmark_holds(struct bookmark *k)
{
    return !k->lost && (now_us() - k->began_us < HOLD_US || bookmark_renew(k));
}

bool bookmark_reached(struct bookmark *k, assent_ts position)
{
    if (position > k->position) { /* an --until before it takes nothing back */
        k->position = position;
        k->is_new = false;
    }
    k->gone_now = k->gone_n;
    while (!k->lost && (k->gone_now >= GONE_MANY || now_us() - k->began_us >= WRITE_US))
        bookmark_renew(k);
    return !k->lost;
}

void bookmark_removes(struct bookmark *k, struct bytes key)
{
    if (k->gone_n == k->gone_room) {
        k->gone_room = k->gone_room == 0 ? 64 : 2 * k->gone_room;
        k->gone = xrealloc(k->gone, k->gone_room * sizeof(struct blob *));
    }
    k->gone[k->gone_n++] = blob_new(key);
}

void bookmark_goes_back(struct bookmark *k)
{
    while (k->gone_n > k->gone_now)
        blob_unref(k->gone[--k->gone_n]);
}

int bookmark_say_lost(const struct bookmark *k)
{
    const char *name = k->call->command->name;
    if (k->refused_rc != 0)
        return command_fail(k->refused_rc,
                            "%s: cannot write the position at %s, or remove the events that were "
                            "published; check the client's grants",
                            name, k->key);
    return command_fail(EXIT_ABORTED,
                        "%s: this feed stops because another one has taken the position at %s",
                        name, k->key);
}

void bookmark_close(struct bookmark *k)
{
    if (k == NULL)
        return;
    if (k->began_us != 0 && !k->lost)
        bookmark_write(k, true);
    assent_close(k->db);
    k->gone_now = k->gone_n;
    gone_forget(k, k->gone_n);
    free(k->gone);
    free(k);
}
