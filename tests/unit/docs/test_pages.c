/* The tables of docs/ that list what the code has a list of: every entry has its row, and no row is
 * left over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <cyaml/cyaml.h>

#include <assent/status.h>

#include "chaos/config/fault.h"
#include "chaos/config/scenario.h"
#include "lib/cluster/schema.h"
#include "lib/protocol/activity/activity.h"
#include "lib/protocol/msg.h"
#include "lib/protocol/ops.h"
#include "lib/protocol/record.h"

/* From this heading to the next one, or the whole page; it begins with a line feed. Tests run in
 * the top folder of the source. */
static char *read_page(const char *path, const char *heading)
{
    FILE *file = fopen(path, "r");
    if (file == NULL)
        fail_msg("cannot open %s: run this test in the top folder", path);
    char *text = test_calloc(1, 1 << 17);
    text[0] = '\n';
    assert_true(fread(text + 1, 1, (1 << 17) - 2, file) > 0 && feof(file));
    fclose(file);
    if (heading == NULL)
        return text;
    char *from = strstr(text, heading);
    if (from == NULL)
        fail_msg("%s has no heading %s", path, heading);
    memmove(text, from, strlen(from) + 1);
    char *next = strstr(text + strlen(heading), "\n##");
    if (next != NULL)
        *next = '\0';
    return text;
}

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyz-"
#define NAMES   "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"

/* Whether the text begins with some of these characters, and this after them; *end: behind both. */
static bool begins(const char *text, const char *with, const char *after, const char **end)
{
    size_t len = strspn(text, with);
    *end = text + len + strlen(after);
    return len > 0 && strncmp(text + len, after, strlen(after)) == 0;
}

/* Rows like "| `name` |". */
static int count_rows(const char *text, const char *name)
{
    int n = 0;
    for (const char *at = text, *end; (at = strstr(at, "\n| `")) != NULL; at++)
        n += begins(at + strlen("\n| `"), name, "` |", &end);
    return n;
}

/* Rows like "| 7 | NAME |". */
static int count_numbered(const char *text)
{
    int n = 0;
    for (const char *at = text, *end; (at = strstr(at, "\n| ")) != NULL; at++)
        n += begins(at + strlen("\n| "), DIGITS, " | ", &end) && begins(end, NAMES, " |", &end);
    return n;
}

static void assert_row(const char *page, const char *path, const char *row)
{
    if (strstr(page, row) == NULL)
        fail_msg("%s lacks the row%s", path, row);
}

static void every_status_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/reference/status-codes.md";
    char *page = read_page(path, NULL), row[256];
    int n = 0;
#define CHECK_ROW(name, number, retry, maybe, text)                                                \
    snprintf(row, sizeof row, "\n| `" #name "` | " #number " | %s | %s | " text " |\n",            \
             (retry) ? "yes" : "", (maybe) ? "yes" : "");                                          \
    assert_row(page, path, row);                                                                   \
    n++;
    ASSENT_STATUS_MAP(CHECK_ROW)
#undef CHECK_ROW
    assert_int_equal(count_rows(page, NAMES), n);
    test_free(page);
}

#define CHECK_NUMBERED(name, number, ...)                                                          \
    assert_row(page, path, "\n| " #number " | " #name " |");                                       \
    n++;

static void every_message_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/internals/wire-format.md";
    char *page = read_page(path, "\n## Messages\n");
    int n = 0;
    MSG_MAP(CHECK_NUMBERED)
    assert_int_equal(count_numbered(page), n);
    test_free(page);
}

static void every_operation_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/internals/wire-format.md";
    char *page = read_page(path, "\n## Operations\n");
    int n = 0;
    OP_MAP(CHECK_NUMBERED)
    assert_int_equal(count_numbered(page), n);
    test_free(page);
}

static void every_record_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/internals/disk-format.md";
    char *page = read_page(path, NULL);
    int n = 0;
    RECORD_MAP(CHECK_NUMBERED)
    assert_int_equal(count_numbered(page), n);
    test_free(page);
}

static void every_fault_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/reference/chaos-scenarios.md";
    char *page = read_page(path, "\n## Faults\n"), row[64];
    for (int kind = 0; kind < FAULT_KINDS; kind++) {
        snprintf(row, sizeof row, "\n| `%s` |", fault_text((enum fault_kind)kind));
        assert_row(page, path, row);
    }
    assert_int_equal(count_rows(page, LETTERS), FAULT_KINDS);
    test_free(page);
}

static void every_workload_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/reference/chaos-scenarios.md";
    char *page = read_page(path, "\n## Workloads\n");
#define CHECK_LOAD(name, text) assert_row(page, path, "\n| `" text "` |");
    LOAD_MAP(CHECK_LOAD)
#undef CHECK_LOAD
    assert_int_equal(count_rows(page, LETTERS), LOAD_KINDS);
    test_free(page);
}

/* The keys of a mapping, in lists and mappings below it too: "nodes[].keys". A list of mappings may
 * have a row of its own. */
static int assert_keys(const char *page, const char *path, const cyaml_schema_field_t *field,
                       const char *above)
{
    int n = 0;
    for (; field->key != NULL; field++) {
        char name[128], below[132], row[160];
        const cyaml_schema_value_t *value = &field->value;
        bool list = value->type == CYAML_SEQUENCE;
        if (list)
            value = value->sequence.entry;
        snprintf(name, sizeof name, "%s%s", above, field->key);
        snprintf(below, sizeof below, "%s%s.", name, list ? "[]" : "");
        snprintf(row, sizeof row, "\n| `%s` |", name);
        if (value->type == CYAML_MAPPING) {
            n += strstr(page, row) != NULL;
            n += assert_keys(page, path, value->mapping.fields, below);
        } else {
            assert_row(page, path, row);
            n++;
        }
    }
    return n;
}

static void every_key_of_the_cluster_file_has_its_row(void **state)
{
    (void)state;
    static const char path[] = "docs/reference/cluster-file.md";
    char *page = read_page(path, "\n## Settings\n");
    const cyaml_schema_value_t *file = cluster_form.schema;
    int n = assert_keys(page, path, file->mapping.fields, "");
    assert_int_equal(count_rows(page, LETTERS "[]."), n);
    test_free(page);
}

static void every_stage_is_explained(void **state)
{
    (void)state;
    static const char path[] = "docs/guides/troubleshooting.md";
    char *page = read_page(path, "\n## Explain a transaction\n"), name[32];
    for (enum stage stage = 0; stage < STAGES; stage++) {
        snprintf(name, sizeof name, " `%s`", stage_name(stage, false));
        assert_row(page, path, name);
    }
    test_free(page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_status_has_its_row),
        cmocka_unit_test(every_message_has_its_row),
        cmocka_unit_test(every_operation_has_its_row),
        cmocka_unit_test(every_record_has_its_row),
        cmocka_unit_test(every_stage_is_explained),
        cmocka_unit_test(every_fault_has_its_row),
        cmocka_unit_test(every_workload_has_its_row),
        cmocka_unit_test(every_key_of_the_cluster_file_has_its_row),
    };
    return cmocka_run_group_tests_name("pages", tests, NULL, NULL);
}
