#include "tools/common/show.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/utf8.h"
#include "lib/protocol/hlc.h"
#include "lib/system/utc.h"
#include "lib/base/text.h"

/* Writes whole runs of characters at once, because standard error has no buffer. */
static void print_escaped(FILE *out, struct bytes b, bool backslashes)
{
    for (size_t i = 0; i < b.len; i++) {
        size_t from = i, n;
        while (i < b.len && !(backslashes && b.data[i] == '\\') &&
               (n = text_shown(bytes_of(b.data + i, b.len - i))) > 0)
            i += n;
        fwrite(b.data + from, 1, i - from, out);
        if (i < b.len && b.data[i] == '\\')
            fputs("\\\\", out);
        else if (i < b.len)
            fprintf(out, "\\x%02x", b.data[i]);
    }
}

void command_print_bytes(FILE *out, struct bytes b)
{
    print_escaped(out, b, true);
}

void command_print_line(FILE *out, const char *format, ...)
{
    char *text = NULL, *line = NULL;
    size_t len = 0;
    va_list args;
    va_start(args, format);
    int n = vasprintf(&text, format, args);
    va_end(args);
    FILE *escaped = open_memstream(&line, &len);
    if (n < 0 || escaped == NULL)
        abort(); /* Out of memory, as in xmalloc(). */
    print_escaped(escaped, bytes_of(text, (size_t)n), false);
    fputc('\n', escaped);
    fclose(escaped);
    fwrite(line, 1, len, out);
    free(line);
    free(text);
}

json_t *command_json_bytes(struct bytes b)
{
    json_t *text = b.len == 0 ? json_string("") : json_stringn((const char *)b.data, b.len);
    if (text != NULL)
        return text;
    char *hex = xmalloc(2 * b.len + 1);
    bytes_hex(b, hex);
    json_t *object = json_pack("{s:s}", "hex", hex);
    free(hex);
    return object;
}

void command_json_write(const char *text)
{
    const struct bytes b = bytes_of_text(text);
    size_t from = 0;
    for (size_t i = 0, n; i < b.len; i += n) {
        const struct bytes rest = bytes_of(b.data + i, b.len - i);
        uint32_t code;
        n = b.data[i] < 0x7f ? 1 : text_shown(rest);
        if (n > 0)
            continue;
        n = utf8_character(rest, &code);
        if (n == 0) /* Jansson writes only UTF-8. */
            abort();
        fwrite(b.data + from, 1, i - from, stdout);
        printf("\\u%04X", code);
        from = i + n;
    }
    fwrite(b.data + from, 1, b.len - from, stdout);
}

void command_json_dump(const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT | JSON_REAL_PRECISION(6));
    if (text != NULL)
        command_json_write(text);
    free(text);
}

void command_json_print(json_t *json)
{
    command_json_dump(json);
    putchar('\n');
    json_decref(json);
}

const char *command_time_text(assent_ts ts, char *out)
{
    return utc_text(hlc_to_ms(ts), out);
}

const char *command_us_text(double us, char *out)
{
    if (us < 1000)
        snprintf(out, COMMAND_TIME_TEXT, "%.0f us", us);
    else if (us < 1000000)
        snprintf(out, COMMAND_TIME_TEXT, "%.*f ms",
                 us < 10000    ? 2
                 : us < 100000 ? 1
                               : 0,
                 us / 1000);
    else
        snprintf(out, COMMAND_TIME_TEXT, "%.2f s", us / 1000000);
    return out;
}

void command_print_entry(const assent_entry *entry)
{
    command_print_bytes(stdout, bytes_of(entry->key, entry->key_len));
    if (entry->found) {
        fputs(" = ", stdout);
        command_print_bytes(stdout, bytes_of(entry->value, entry->value_len));
    } else {
        fputs(" is absent", stdout);
    }
    puts(entry->truncated ? "   (the range goes on)" : "");
}

void command_print_parts(const assent_commit_info *info)
{
    char a[COMMAND_TIME_TEXT], b[COMMAND_TIME_TEXT], c[COMMAND_TIME_TEXT];
    if (info->parts > 0)
        printf("%-16s %10s %10s %10s\n", "participant", "network", "lock wait", "sync");
    for (int i = 0; i < info->parts; i++)
        printf("%-16s %10s %10s %10s\n", info->part[i].participant,
               command_us_text(info->part[i].network_us, a),
               command_us_text(info->part[i].lock_wait_us, b),
               command_us_text(info->part[i].sync_us, c));
}

static const char *const level_names[] = {
    [ASSENT_STRONG] = "strong",   [ASSENT_SNAPSHOT] = "snapshot", [ASSENT_SESSION] = "session",
    [ASSENT_BOUNDED] = "bounded", [ASSENT_EVENTUAL] = "eventual",
};

const char *command_level_name(assent_level level)
{
    return level_names[level];
}

bool command_level_named(struct bytes name, assent_level *out)
{
    for (size_t i = 0; i < sizeof level_names / sizeof level_names[0]; i++)
        if (bytes_equal(name, bytes_of_text(level_names[i]))) {
            *out = (assent_level)i;
            return true;
        }
    return false;
}

static json_t *json_part(const assent_part *part)
{
    return json_pack("{s:s, s:I, s:I, s:I}", "participant", part->participant, "network_us",
                     (json_int_t)part->network_us, "lock_wait_us", (json_int_t)part->lock_wait_us,
                     "sync_us", (json_int_t)part->sync_us);
}

json_t *command_json_commit(assent_status status, const assent_commit_info *info)
{
    static const assent_txid none;
    json_t *json = json_object(), *parts = json_array();
    char text[COMMAND_TIME_TEXT], txid[ASSENT_TXID_TEXT];
    const char *word = status == ASSENT_OK              ? "committed"
                       : assent_maybe_committed(status) ? "unknown"
                                                        : "aborted";
    json_object_set_new(json, "status", json_string(word));
    if (status != ASSENT_OK)
        json_object_set_new(json, "reason", json_string(assent_status_name(status)));
    if (memcmp(&info->txid, &none, sizeof none) != 0)
        json_object_set_new(json, "txid", json_string(assent_txid_text(&info->txid, txid)));
    if (status == ASSENT_OK) {
        json_object_set_new(json, "timestamp", json_integer((json_int_t)info->commit_ts));
        json_object_set_new(json, "time", json_string(command_time_text(info->commit_ts, text)));
    }
    if (info->coordinator != NULL)
        json_object_set_new(json, "coordinator", json_string(info->coordinator));
    json_object_set_new(json, "total_us", json_integer(info->total_us));
    if (info->parts > 0) {
        json_object_set_new(json, "leader_us", json_integer(info->leader_us));
        json_object_set_new(json, "quorum_us", json_integer(info->quorum_us));
    }
    for (int i = 0; i < info->parts; i++)
        json_array_append_new(parts, json_part(&info->part[i]));
    json_object_set_new(json, "participants", parts);
    return json;
}

const char *command_outcome_word(assent_status status)
{
    switch (status) {
    case ASSENT_OK:
        return "committed";
    case ASSENT_PENDING:
        return "pending";
    case ASSENT_MIXED:
        return "mixed";
    case ASSENT_EXPIRED:
        return "expired";
    case ASSENT_UNKNOWN:
        return "unknown";
    default:
        return "aborted";
    }
}

const char *command_outcome_text(assent_status status, const char *why)
{
    return status == ASSENT_EXPIRED || status == ASSENT_MIXED ? why : assent_status_text(status);
}

json_t *command_json_outcome(const char *txid, assent_status status, bool never_seen,
                             bool confirmed, assent_ts ts, const char *why)
{
    char text[COMMAND_TIME_TEXT];
    json_t *json = json_pack("{s:s, s:s}", "txid", txid, "status", command_outcome_word(status));
    if (status == ASSENT_OK) {
        json_object_set_new(json, "timestamp", json_integer((json_int_t)ts));
        json_object_set_new(json, "time", json_string(command_time_text(ts, text)));
        if (!confirmed)
            json_object_set_new(json, "confirmed", json_false());
    } else {
        json_object_set_new(json, "reason", json_string(assent_status_name(status)));
        if (command_outcome_text(status, why) == why)
            json_object_set_new(json, "message", json_string(why));
        if (never_seen)
            json_object_set_new(json, "seen", json_false());
    }
    return json;
}

json_t *command_json_read(const assent_read_info *info, const char *token)
{
    char time[COMMAND_TIME_TEXT];
    json_t *read =
        json_pack("{s:s, s:I, s:s, s:s*}", "participant", info->participant, "timestamp",
                  (json_int_t)info->ts, "time", command_time_text(info->ts, time), "token", token);
    if (info->age_known)
        json_object_set_new(read, "age_us", json_integer(info->age_us));
    return read;
}

json_t *command_json_entry(const assent_entry *entry)
{
    json_t *json = json_object();
    json_object_set_new(json, "key", command_json_bytes(bytes_of(entry->key, entry->key_len)));
    json_object_set_new(json, "found", json_boolean(entry->found));
    if (entry->found) {
        json_object_set_new(json, "value",
                            command_json_bytes(bytes_of(entry->value, entry->value_len)));
        json_object_set_new(json, "version", json_integer((json_int_t)entry->version.ts));
    }
    return json;
}
