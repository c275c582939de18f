#include "lib/cluster/change/target.h"

#include "lib/base/delta.h"
#include "lib/base/mutant.h"
#include "lib/cluster/draft.h"
#include "lib/cluster/change/suspension.h"
#include "lib/cluster/write.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/wire/armor.h"

#define WORD "assent-target-1:"
#define MARK "# " WORD

/* ---- lines ---- */

/* Removes the first line from *text, and returns it with its line feed. */
static struct bytes next_line(struct bytes *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->len);
    const struct bytes line =
        bytes_of(text->data, end == NULL ? text->len : (size_t)(end - text->data) + 1);
    *text = bytes_of(text->data + line.len, text->len - line.len);
    return line;
}

static bool is_note(struct bytes line)
{
    return bytes_has_prefix(line, bytes_of_text(MARK)) || stored_is_suspension(line);
}

bool target_is_unfinished(struct bytes text)
{
    while (text.len > 0)
        if (is_note(next_line(&text)))
            return true;
    return false;
}

static void copy_lines(struct bytes text, bool (*test)(struct bytes), bool is, struct writer *out)
{
    while (text.len > 0) {
        const struct bytes line = next_line(&text);
        if (test(line) == is)
            writer_raw(out, line.data, line.len);
    }
}

void target_strip(struct bytes text, struct writer *out)
{
    copy_lines(text, is_note, false, out);
}

void target_copy_suspensions(struct bytes text, struct writer *out)
{
    copy_lines(text, stored_is_suspension, true, out);
}

/* ---- the target ---- */

bool target_allows(const struct writer *list, struct bytes prefix)
{
    for (struct reader r = reader_of(writer_view(list)); r.rest.len > 0 && !r.bad;)
        if (bytes_equal(reader_bytes(&r, KEY_BYTES_MAX), prefix))
            return !r.bad;
    return false;
}

void target_allow(struct writer *list, struct bytes prefix)
{
    if (!target_allows(list, prefix))
        writer_bytes(list, prefix);
}

static bool allows_all(const struct writer *list, const struct writer *other)
{
    for (struct reader r = reader_of(writer_view(other)); r.rest.len > 0 && !r.bad;)
        if (!target_allows(list, reader_bytes(&r, KEY_BYTES_MAX)))
            return false;
    return true;
}

bool target_has_consent(const struct cluster_target *t, const struct cluster_target *other)
{
    return allows_all(&t->may_suspend, &other->may_suspend) &&
           allows_all(&t->may_empty, &other->may_empty) && node_set_covers(&t->lost, &other->lost);
}

static void allow_all(struct writer *list, const struct writer *other)
{
    for (struct reader r = reader_of(writer_view(other)); r.rest.len > 0 && !r.bad;) {
        const struct bytes prefix = reader_bytes(&r, KEY_BYTES_MAX);
        if (!r.bad)
            target_allow(list, prefix);
    }
}

void target_add_consent(struct cluster_target *t, const struct cluster_target *other)
{
    allow_all(&t->may_suspend, &other->may_suspend);
    allow_all(&t->may_empty, &other->may_empty);
    node_set_join(&t->lost, &other->lost);
}

bool target_set(struct cluster_target *t, struct bytes text, char *why)
{
    struct writer plain = {0};
    target_strip(text, &plain);
    blob_unref(t->text);
    cluster_free(t->file);
    t->text = writer_blob(&plain);
    t->file = cluster_parse((const char *)t->text->data, t->text->len, "", why, DETAIL_BYTES_MAX);
    return t->file != NULL;
}

void target_free(struct cluster_target *t)
{
    blob_unref(t->text);
    cluster_free(t->file);
    writer_free(&t->may_suspend);
    writer_free(&t->may_empty);
    *t = (struct cluster_target){0};
}

void target_attach(const struct cluster_target *t, struct writer *step)
{
    struct writer data = {0};
    struct blob *lost = node_set_list(&t->lost);
    writer_u64(&data, bytes_hash(writer_view(step)));
    writer_bytes(&data, writer_view(&t->may_suspend));
    writer_bytes(&data, writer_view(&t->may_empty));
    writer_bytes(&data, blob_bytes(lost));
    delta_write(&data, writer_view(step), blob_bytes(t->text));
    writer_format(step, "# ");
    armor_write(WORD, writer_view(&data), step);
    writer_u8(step, '\n');
    blob_unref(lost);
    writer_free(&data);
}

static void read_list(struct reader *r, struct writer *list)
{
    const struct bytes all = reader_bytes(r, MAP_TEXT_MAX);
    writer_raw(list, all.data, all.len);
}

static bool decode(struct bytes step, struct bytes data, struct cluster_target *out)
{
    char why[DETAIL_BYTES_MAX];
    struct reader r = reader_of(data);
    const bool belongs = reader_u64(&r) == bytes_hash(step);
    read_list(&r, &out->may_suspend);
    read_list(&r, &out->may_empty);
    struct blob *lost = blob_new(reader_bytes(&r, NODE_LIST_BYTES_MAX));
    node_set_add_list(&out->lost, lost);
    blob_unref(lost);
    struct blob *text = r.bad || !belongs ? NULL : delta_apply(step, r.rest, MAP_TEXT_MAX);
    const bool good = text != NULL && target_set(out, blob_bytes(text), why);
    blob_unref(text);
    return good;
}

/* Only comments may follow the target, because the hash does not cover what follows. */
bool target_read(struct bytes active, struct cluster_target *out)
{
    struct writer data = {0};
    struct bytes found = {0};
    *out = (struct cluster_target){0};
    for (struct bytes rest = active; rest.len > 0;) {
        const struct bytes line = next_line(&rest);
        if (bytes_has_prefix(line, bytes_of_text(MARK)))
            found = line;
        else if (line.data[0] != '#')
            found.len = 0;
    }
    const bool good =
        found.len > 0 && armor_read(WORD, bytes_of(found.data + 1, found.len - 1), &data) &&
        decode(bytes_of(active.data, (size_t)(found.data - active.data)), writer_view(&data), out);
    writer_free(&data);
    if (!good)
        target_free(out);
    return good;
}

/* ---- giving up ---- */

void target_draft_restored(const struct view *active, struct cluster *draft)
{
    draft_init(draft, active->cluster);
    if (MUTANT(TARGET_NOT_RESTORED))
        return;
    for (struct bytes rest = blob_bytes(active->map->text); rest.len > 0;)
        suspension_restore(next_line(&rest), draft);
}

bool target_read_wanted(const struct view *active, struct cluster_target *out)
{
    char why[DETAIL_BYTES_MAX];
    struct cluster draft;
    struct writer text = {0};
    const bool stored = target_read(blob_bytes(active->map->text), out);
    if (stored || !target_is_unfinished(blob_bytes(active->map->text)))
        return stored;
    target_draft_restored(active, &draft);
    cluster_text(&draft, &text);
    target_set(out, writer_view(&text), why);
    writer_free(&text);
    draft_free(&draft);
    return false;
}

/* ---- later targets ---- */

bool target_leads_to(const struct map *map, const struct blob *text)
{
    struct cluster_target t;
    const struct blob *end = target_read(blob_bytes(map->text), &t) ? t.text : map->text;
    const bool leads = text != NULL && bytes_equal(blob_bytes(end), blob_bytes(text));
    target_free(&t);
    return leads;
}

static bool agree_on_node(const struct cluster *a, const struct cluster *b, node_id id)
{
    const struct cluster_node *x = cluster_node(a, id), *y = cluster_node(b, id);
    return x == y || cluster_share_key(x, y);
}

bool target_agrees_on(const struct cluster *a, const struct cluster *b, struct bytes prefix)
{
    const struct placement *x = cluster_place(a, prefix), *y = cluster_place(b, prefix);
    const bool has_x = x != NULL && x->prefix.len == prefix.len;
    const bool has_y = y != NULL && y->prefix.len == prefix.len;
    if (!has_x || !has_y)
        return has_x == has_y;
    return x->majority == y->majority && x->least == y->least &&
           memcmp(x->replica, y->replica, sizeof x->replica) == 0 &&
           memcmp(x->follower, y->follower, sizeof x->follower) == 0 &&
           (!x->majority || x->ranked[0] == y->ranked[0]);
}

bool target_keeps(const struct cluster *before, const struct cluster *own,
                  const struct cluster *later)
{
    bool keeps = true;
    for (node_id id = 1; id <= NODES_MAX; id++)
        keeps &= agree_on_node(before, own, id) || agree_on_node(own, later, id);
    for (int i = 0; i < before->placements + own->placements; i++) {
        const struct bytes prefix = i < own->placements
                                        ? own->placement[i].prefix
                                        : before->placement[i - own->placements].prefix;
        keeps &= target_agrees_on(before, own, prefix) || target_agrees_on(own, later, prefix);
    }
    return keeps;
}
