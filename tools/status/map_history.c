#include "tools/status/map_history.h"

#include "clients/c/admin.h"
#include "lib/protocol/hlc.h"
#include "lib/protocol/map_history.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/protocol/sql/candidate.h"
#include "tools/common/show.h"

#define TAKEOVER "a standby took over a database"

static const char *cause_text(enum map_cause cause)
{
    static const char *const text[] = {
        [MAP_FIRST] = "as the cluster file says",
        [MAP_LOST] = "replicas were silent",
        [MAP_COPIES] = "replicas made progress in catching up",
        [MAP_AGAIN] = "nothing changed: a change was started but was no longer needed",
        [MAP_ORDERED] = "a new cluster file was applied",
        [MAP_FAILOVER] = "followers took over what was lost",
        [MAP_LEFT] = "replicas that were removed from the cluster file have left",
    };
    return (size_t)cause < sizeof text / sizeof text[0] ? text[cause] : "?";
}

static const char *cause_explanation(enum map_cause cause)
{
    if (cause == MAP_LOST)
        return "replicas were silent or delayed commits, or had full disks, or a database changed "
               "its owner";
    if (cause == MAP_COPIES)
        return "replicas made progress in catching up, or changed roles";
    return cause_text(cause);
}

/* Returns whether the map closes owners of databases, and no other node. */
static bool is_takeover(const struct map *map)
{
    bool any = false;
    for (node_id node = 1; map->cause == MAP_LOST && node <= NODES_MAX; node++) {
        if (map->closed_at[node] != map->number)
            continue;
        if (map_candidate(map, node) == NULL)
            return false;
        any = true;
    }
    return any;
}

const char *map_cause_text(const struct map *map)
{
    return is_takeover(map) ? TAKEOVER : cause_text(map->cause);
}

const char *map_cause_explanation(const struct map *map)
{
    return is_takeover(map) ? TAKEOVER : cause_explanation(map->cause);
}

static bool lists_only_takeovers(struct bytes text)
{
    struct bytes line;
    bool any = false;
    while (map_text_next_sentence(&text, &line)) {
        if (!stored_mentions(line, STORED_TAKEOVER))
            return false;
        any = true;
    }
    return any;
}

static const char *specific_cause(const struct map_change *c, const char *cause)
{
    if (c->cause == MAP_LOST && stored_history_line(c->text, NULL) == HISTORY_FULL_DISK)
        return "the disk of a replica was full";
    if (c->cause == MAP_LOST && lists_only_takeovers(c->text))
        return TAKEOVER;
    return c->cause == MAP_AGAIN && map_change_is_loss(c) ? "a backup or a disk was restored"
                                                          : cause;
}

static void print_change(const struct map_change *c)
{
    char time[COMMAND_TIME_TEXT];
    struct bytes text = c->text, line;
    printf("map %u, %s, by %s: %s\n", c->number, command_time_text(hlc_from_ms(c->made_ms), time),
           c->by.text, specific_cause(c, cause_explanation(c->cause)));
    while (map_text_next_sentence(&text, &line)) {
        printf("  ");
        command_print_bytes(stdout, line);
        putchar('\n');
    }
}

static json_t *json_change(const struct map_change *c)
{
    char time[COMMAND_TIME_TEXT];
    struct bytes text = c->text, line;
    json_t *changes = json_array();
    while (map_text_next_sentence(&text, &line))
        json_array_append_new(changes, command_json_bytes(line));
    return json_pack(
        "{s:i, s:s, s:s, s:s, s:o}", "number", (int)c->number, "since",
        command_time_text(hlc_from_ms(c->made_ms), time),
        c->cause == MAP_ORDERED || c->cause == MAP_FAILOVER ? "ordered_by" : "coordinator",
        c->by.text, "cause", specific_cause(c, cause_text(c->cause)), "changes", changes);
}

int map_history(const struct command_call *call, assent *db, uint32_t timeout_ms)
{
    struct blob *history = NULL;
    struct map_change change;
    assent_status status = admin_history(db, timeout_ms, &history);
    if (status != ASSENT_OK)
        return command_fail_status(call, status, assent_error());
    struct reader r = reader_of(blob_bytes(history));
    json_t *all = json_array();
    if (r.rest.len == 0 && call->output != OUTPUT_JSON)
        printf("nothing has changed yet: the placement matches the cluster file\n");
    while (map_history_next(&r, &change)) {
        if (call->output == OUTPUT_JSON)
            json_array_append_new(all, json_change(&change));
        else
            print_change(&change);
    }
    if (call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:O}", "maps", all));
    json_decref(all);
    blob_unref(history);
    return 0;
}
