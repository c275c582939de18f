#include "lib/protocol/map_history.h"

#include <sys/param.h>

#include "lib/protocol/causes/stored_text.h"

static void change_write(struct writer *w, const struct map_change *c)
{
    writer_u32(w, c->number);
    writer_u64(w, c->made_ms);
    writer_u8(w, (uint8_t)c->cause);
    writer_bytes(w, bytes_of_text(c->by.text));
    writer_bytes(w, c->text);
}

bool map_history_next(struct reader *r, struct map_change *out)
{
    if (r->rest.len == 0 || r->bad)
        return false;
    *out = (struct map_change){.number = reader_u32(r)};
    out->made_ms = reader_u64(r);
    uint8_t cause = reader_u8(r);
    struct bytes by = reader_bytes(r, NAME_BYTES_MAX);
    out->text = reader_bytes(r, MAP_CHANGE_TEXT_MAX);
    if (cause > MAP_FAILOVER)
        r->bad = true;
    if (r->bad)
        return false;
    out->cause = (enum map_cause)cause;
    memcpy(out->by.text, by.data, by.len);
    return true;
}

bool map_history_valid(struct bytes history)
{
    struct reader r = reader_of(history);
    struct map_change change;
    while (map_history_next(&r, &change))
        ;
    return reader_done(&r);
}

static bool is_record(struct bytes line)
{
    return bytes_has_prefix(line, bytes_of_text(MAP_LOSS_RECORD));
}

bool map_text_next_sentence(struct bytes *text, struct bytes *line)
{
    while (text->len > 0) {
        *line = bytes_take_line(text);
        if (!is_record(*line))
            return true;
    }
    return false;
}

bool map_text_is_loss(struct bytes text)
{
    while (text.len > 0 && text.len <= MAP_CHANGE_TEXT_MAX) {
        const struct bytes line = bytes_take_line(&text);
        if (is_record(line) || stored_history_line(line, NULL) == HISTORY_LOSS)
            return true;
    }
    return false;
}

bool map_change_is_loss(const struct map_change *change)
{
    return change->cause == MAP_FAILOVER || (change->number > 0 && change->number % MAP_ERA == 0) ||
           (change->cause == MAP_AGAIN && map_text_is_loss(change->text));
}

struct blob *map_history_add(const struct blob *history, const struct map_change *change)
{
    struct writer w = {0}, losses = {0}, last = {0};
    struct reader r = reader_of(blob_bytes(history));
    struct map_change oldest;
    change_write(&last, change);
    while (MIN(losses.len, MAP_HISTORY_BYTES_MAX / 2) + r.rest.len + last.len >
               MAP_HISTORY_BYTES_MAX &&
           map_history_next(&r, &oldest))
        if (map_change_is_loss(&oldest))
            change_write(&losses, &oldest);
    struct reader kept = reader_of(writer_view(&losses));
    while (kept.rest.len > MAP_HISTORY_BYTES_MAX / 2 && map_history_next(&kept, &oldest))
        ;
    writer_raw(&w, kept.rest.data, kept.rest.len);
    writer_free(&losses);
    writer_raw(&w, r.rest.data, r.rest.len);
    writer_raw(&w, last.data, last.len);
    struct blob *blob = blob_new(writer_view(&w));
    writer_free(&last);
    writer_free(&w);
    return blob;
}
