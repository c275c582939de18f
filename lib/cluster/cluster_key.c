/* libyaml says where the entry stands, counted in characters of the cleaned text (cluster/text.c),
 * which has as many as the file. */
#include "lib/cluster/cluster_key.h"

#include <stdio.h>
#include <string.h>

#include <yaml.h>

#include "lib/base/utf8.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/text.h"

/* What goes where, in characters. */
struct place {
    size_t from, to;
    bool list;     /* in brackets */
    bool named;    /* with "keys: " */
    bool line;     /* on a line of its own, behind the one that has `from` */
    size_t indent; /* of that line */
};

static const char *text_of(const yaml_node_t *node)
{
    bool scalar = node != NULL && node->type == YAML_SCALAR_NODE;
    return scalar ? (const char *)node->data.scalar.value : "";
}

static const yaml_node_t *value_of(yaml_document_t *d, const yaml_node_t *mapping, const char *key)
{
    if (mapping == NULL || mapping->type != YAML_MAPPING_NODE)
        return NULL;
    const yaml_node_pair_t *pair = mapping->data.mapping.pairs.start;
    for (; pair < mapping->data.mapping.pairs.top; pair++)
        if (strcmp(text_of(yaml_document_get_node(d, pair->key)), key) == 0)
            return yaml_document_get_node(d, pair->value);
    return NULL;
}

static const yaml_node_t *entry_named(yaml_document_t *d, const char *section, const char *name)
{
    const yaml_node_t *list = value_of(d, yaml_document_get_root_node(d), section);
    if (list == NULL || list->type != YAML_SEQUENCE_NODE)
        return NULL;
    const yaml_node_item_t *item = list->data.sequence.items.start;
    for (; item < list->data.sequence.items.top; item++) {
        const yaml_node_t *entry = yaml_document_get_node(d, *item);
        if (strcmp(text_of(value_of(d, entry, "name")), name) == 0)
            return entry;
    }
    return NULL;
}

/* In a list that is there: instead of `new`, or of an empty one. */
static bool place_in(yaml_document_t *d, const yaml_node_t *keys, struct place *out)
{
    const yaml_node_item_t *item = keys->data.sequence.items.start;
    const yaml_node_t *at = keys->data.sequence.items.top == item ? keys : NULL;
    for (; at == NULL && item < keys->data.sequence.items.top; item++)
        if (strcmp(text_of(yaml_document_get_node(d, *item)), CLUSTER_KEY_NEW) == 0)
            at = yaml_document_get_node(d, *item);
    if (at == NULL)
        return false;
    *out = (struct place){at->start_mark.index, at->end_mark.index, .list = at == keys};
    return true;
}

/* Behind the last value of the entry that is a plain one. */
static bool place_behind(yaml_document_t *d, const yaml_node_t *entry, struct place *out)
{
    const yaml_node_pair_t *pair = entry->data.mapping.pairs.top;
    while (pair-- > entry->data.mapping.pairs.start) {
        const yaml_node_t *value = yaml_document_get_node(d, pair->value);
        if (value->type != YAML_SCALAR_NODE)
            continue;
        *out = (struct place){
            .from = value->end_mark.index,
            .to = value->end_mark.index,
            .list = true,
            .named = true,
            .line = entry->data.mapping.style != YAML_FLOW_MAPPING_STYLE,
            .indent = yaml_document_get_node(d, pair->key)->start_mark.column,
        };
        return true;
    }
    return false;
}

/* After a success, the caller deletes the document. */
static bool load(struct bytes text, yaml_document_t *d)
{
    yaml_parser_t parser;
    struct writer clean = {0};
    unsigned line;
    bool loaded = cluster_text_read(text, &clean, &line) == NULL &&
                  clean.len > 0 && /* libyaml takes no empty text */
                  yaml_parser_initialize(&parser) != 0;
    if (loaded) {
        yaml_parser_set_input_string(&parser, clean.data, clean.len);
        loaded = yaml_parser_load(&parser, d) != 0;
        yaml_parser_delete(&parser);
    }
    writer_free(&clean);
    return loaded;
}

static bool find_place(yaml_document_t *d, const char *section, const char *name, struct place *out)
{
    const yaml_node_t *entry = entry_named(d, section, name);
    const yaml_node_t *keys = value_of(d, entry, "keys");
    if (entry == NULL || (keys != NULL && keys->type != YAML_SEQUENCE_NODE))
        return false;
    return keys != NULL ? place_in(d, keys, out) : place_behind(d, entry, out);
}

/* The bytes of so many characters; what is none counts as cluster/text.c counts it. */
static size_t bytes_before(struct bytes text, size_t characters)
{
    size_t at = 0;
    uint32_t code;
    while (characters-- > 0 && at < text.len) {
        size_t n = utf8_character(bytes_of(text.data + at, text.len - at), &code);
        at += n == 0 ? 1 : n;
    }
    return at;
}

static void put_line_end(struct bytes rest, struct writer *out)
{
    size_t n = rest.len == 0 ? 0 : rest.len > 1 && memcmp(rest.data, "\r\n", 2) == 0 ? 2 : 1;
    writer_raw(out, n == 0 ? "\n" : (const char *)rest.data, n == 0 ? 1 : n);
}

bool cluster_key_put(struct bytes text, enum cluster_section section, const char *name,
                     const uint8_t key[NOISE_KEY_BYTES], struct writer *out)
{
    char hex[2 * NOISE_KEY_BYTES + 1], entry[2 * NOISE_KEY_BYTES + 32];
    yaml_document_t d;
    struct place p;
    if (!load(text, &d))
        return false;
    const bool found = find_place(&d, cluster_form.section[section], name, &p);
    yaml_document_delete(&d);
    if (!found)
        return false;
    size_t from = bytes_before(text, p.from), to = bytes_before(text, p.to);
    while (p.line && from < text.len && memchr("\r\n", text.data[from], 2) == NULL)
        from++;
    to = p.line ? from : to;
    writer_raw(out, text.data, from);
    if (p.line)
        put_line_end(bytes_of(text.data + from, text.len - from), out);
    for (size_t i = 0; p.line && i < p.indent; i++)
        writer_u8(out, ' ');
    bytes_hex(bytes_of(key, NOISE_KEY_BYTES), hex);
    int n = snprintf(entry, sizeof entry, "%s%s%s\"%s\"%s", p.named && !p.line ? ", " : "",
                     p.named ? "keys: " : "", p.list ? "[" : "", hex, p.list ? "]" : "");
    writer_raw(out, entry, (size_t)n);
    writer_raw(out, text.data + to, text.len - to);
    return true;
}

/* Returns the node's list of keys, or NULL if it is missing or empty. *label is the word `keys`. */
static const yaml_node_t *keys_of_node(yaml_document_t *d, const char *name,
                                       const yaml_node_t **label)
{
    const yaml_node_t *entry = entry_named(d, cluster_form.section[SECTION_NODES], name);
    const yaml_node_t *keys = value_of(d, entry, "keys");
    if (keys == NULL || keys->type != YAML_SEQUENCE_NODE ||
        keys->data.sequence.items.start == keys->data.sequence.items.top)
        return NULL;
    const yaml_node_pair_t *pair = entry->data.mapping.pairs.start;
    while (yaml_document_get_node(d, pair->value) != keys)
        pair++;
    *label = yaml_document_get_node(d, pair->key);
    return keys;
}

int cluster_key_find_lost(struct bytes text, const char *name, uint8_t first[NOISE_KEY_BYTES])
{
    const size_t skip = strlen(CLUSTER_KEY_LOST);
    const yaml_node_t *label;
    yaml_document_t d;
    bool has_lost = false, has_new = false, has_key = false;
    if (!load(text, &d))
        return 0;
    const yaml_node_t *keys = keys_of_node(&d, name, &label);
    const int n =
        keys == NULL ? 0 : (int)(keys->data.sequence.items.top - keys->data.sequence.items.start);
    for (int i = 0; i < n; i++) {
        const char *word = text_of(yaml_document_get_node(&d, keys->data.sequence.items.start[i]));
        const bool lost = strncmp(word, CLUSTER_KEY_LOST, skip) == 0;
        has_lost |= lost;
        has_new |= strcmp(word, CLUSTER_KEY_NEW) == 0;
        has_key = has_key || bytes_from_hex(lost ? word + skip : word, first, NOISE_KEY_BYTES);
    }
    yaml_document_delete(&d);
    return has_lost && has_new && has_key ? n : 0;
}

bool cluster_key_put_lost(struct bytes text, const char *name, const uint8_t key[NOISE_KEY_BYTES],
                          struct writer *out)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    const yaml_node_t *label;
    yaml_document_t d;
    if (!load(text, &d))
        return false;
    const yaml_node_t *keys = keys_of_node(&d, name, &label), *last = keys;
    /* A list without brackets ends only where the next line's first word begins. */
    if (keys != NULL && keys->data.sequence.style != YAML_FLOW_SEQUENCE_STYLE)
        last = yaml_document_get_node(&d, keys->data.sequence.items.top[-1]);
    const bool found = keys != NULL && last->end_mark.index > label->end_mark.index;
    if (found) {
        const size_t to = bytes_before(text, last->end_mark.index);
        bytes_hex(bytes_of(key, NOISE_KEY_BYTES), hex);
        writer_raw(out, text.data, bytes_before(text, label->end_mark.index));
        writer_format(out, ": [\"" CLUSTER_KEY_LOST "%s\", " CLUSTER_KEY_NEW "]", hex);
        writer_raw(out, text.data + to, text.len - to);
    }
    yaml_document_delete(&d);
    return found;
}
