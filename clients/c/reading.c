#include "clients/c/reading.h"

#include <stdio.h>

#include "clients/c/list.h"
#include "clients/c/place.h"
#include "clients/c/token.h"
#include "lib/base/text.h"
#include "lib/wire/ops_codec.h"

const assent_read_options *reading_options(const assent_read_options *options)
{
    static const assent_read_options strong = {.level = ASSENT_STRONG};
    return options == NULL ? &strong : options;
}

struct op reading_range_op(const void *key, size_t key_len, const void *end, size_t end_len,
                           const assent_read_options *options)
{
    const assent_read_options *o = reading_options(options);
    return (struct op){
        .kind = OP_READ_RANGE,
        .key = bytes_of(key, key_len),
        .end = bytes_of(end, end_len),
        .limit = o->limit,
        .descending = o->descending,
    };
}

/* The level, in the words of READ. */
static assent_status choose_level(const assent_read_options *options, struct read_config *config)
{
    static const enum read_level levels[] = {[ASSENT_STRONG] = READ_STRONG,
                                             [ASSENT_SNAPSHOT] = READ_SNAPSHOT,
                                             [ASSENT_SESSION] = READ_SESSION,
                                             [ASSENT_BOUNDED] = READ_BOUNDED,
                                             [ASSENT_EVENTUAL] = READ_EVENTUAL};
    if ((unsigned)options->level >= sizeof levels / sizeof levels[0])
        return error_set(ASSENT_INVALID,
                         "%d is no level that a read supports: use an assent_level value",
                         (int)options->level);
    config->level = levels[options->level];
    if (config->level == READ_SNAPSHOT) {
        config->at = options->snapshot;
        if (config->at == 0)
            return error_set(ASSENT_INVALID,
                             "a snapshot read needs a timestamp: get one from assent_now()");
    }
    if (config->level == READ_BOUNDED || config->level == READ_SNAPSHOT)
        config->stale_ms = options->stale_ms;
    if (config->level == READ_SESSION && options->session == NULL)
        return error_set(ASSENT_INVALID, "a read at the session level needs a session");
    if (config->level == READ_SESSION)
        config->at = atomic_load(&options->session->ts);
    if (config->at > INT64_MAX)
        return error_set(ASSENT_INVALID, "%llu is no timestamp that Assent could have issued",
                         (unsigned long long)config->at);
    return ASSENT_OK;
}

assent_status reading_begin(const assent *db, const assent_read_options *options,
                            const struct op *op, struct read_config *config)
{
    *config = (struct read_config){.deadline_us = handle_deadline_us(db, options->timeout_ms)};
    assent_status status = choose_level(options, config);
    if (status == ASSENT_OK)
        status = place_span(handle_view(db), op, options->where, config);
    if (status == ASSENT_OK)
        config->ops = ops_encode(op, 1);
    return status;
}

static void describe(const assent *db, const struct read *r, assent_list *list)
{
    bool snapshot = r->config.level == READ_SNAPSHOT || r->watch.on;
    assent_read_info info = {.ts = r->ts,
                             .participant = view_node_name(handle_view(db), r->answered)};
    info.age_known = !snapshot && !r->config.merge && r->stale_us != STALE_UNKNOWN;
    info.age_us = info.age_known ? r->stale_us : 0;
    list_describe(list, &info);
}

assent_status reading_end(assent *db, struct read_call *c, const struct reading_result *how,
                          assent_list **out)
{
    assent_status status = c->call.status;
    *out = NULL;
    if (c->list != NULL) {
        *out = c->list;
        c->list = NULL;
    } else if (status == ASSENT_OK) {
        status = list_new(c->read.results, out);
        if (status != ASSENT_OK)
            snprintf(c->call.why, sizeof c->call.why, "the response could not be decoded: %s",
                     assent_status_text(status));
    }
    if (status == ASSENT_OK) {
        describe(db, &c->read, *out);
        token_raise(&db->heard, c->read.ts);
        token_raise(&db->clock.issued, c->read.ts);
        if (how->session != NULL)
            token_raise(&how->session->ts, c->read.ts);
    }
    if (status == ASSENT_OK && how->one_key &&
        (assent_list_size(*out) == 0 || !assent_list_entry(*out, 0)->found)) {
        const assent_entry *entry = assent_list_entry(*out, 0);
        char key[KEY_TEXT_MAX] = "";
        status = ASSENT_NOT_FOUND;
        snprintf(c->call.why, sizeof c->call.why, "%s: %s", assent_status_text(status),
                 entry == NULL ? "" : key_text(bytes_of(entry->key, entry->key_len), key));
        if (!how->keep) {
            assent_list_free(*out);
            *out = NULL;
        }
    }
    read_free(&c->read);
    return status;
}
