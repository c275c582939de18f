/* libFuzzer target: what `assent load` reads, under options that the first byte says. A second
 * reading must give the same rows; what is refused has a reason; JSON values are JSON.
 *
 *     clang -fsanitize=fuzzer,address,undefined ... tests/fuzz/fuzz_tables.c tools/import/*.c
 *         lib/base/utf8.c lib/base/bytes.c lib/base/reserve.c
 *         -Iinclude -lcsv -ljansson -lm */
#include <stdio.h>
#include <stdlib.h>

#include <jansson.h>

#include "tools/import/rows.h"
#include "lib/base/limits.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_tables: %s\n", what);
        abort();
    }
}

static void check(const struct rows_options *o, const struct row *row)
{
    require(row->key->len > 0 && row->key->len <= KEY_BYTES_MAX, "a key of no good length");
    require(row->value->len <= VALUE_BYTES_MAX, "a value that is too long");
    if (o->value_column != NULL || o->format != ROWS_CSV || row->value->data[0] != '{')
        return;
    json_t *json = json_loadb((const char *)row->value->data, row->value->len,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
    require(json != NULL, "the row of a table is no JSON object");
    json_decref(json);
}

/* A hash over all rows, and over the place where it ended. */
static uint64_t read_all(struct rows *r, const struct rows_options *o, enum rows_result *got)
{
    char why[1024] = "";
    struct row row;
    uint64_t hash = 0;
    while ((*got = rows_next(r, &row, why, sizeof why)) == ROWS_ROW) {
        check(o, &row);
        hash = hash * 31 + bytes_hash(blob_bytes(row.key)) + bytes_hash(blob_bytes(row.value));
        blob_unref(row.key);
        blob_unref(row.value);
    }
    require(row.key == NULL && row.value == NULL, "a row is left behind");
    require(*got == ROWS_END || why[0] != '\0', "refused without a reason");
    return hash * 31 + row.number;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const encodings[] = {NULL, NULL, "windows-1252", "SHIFT_JIS"};
    if (size < 2)
        return 0;
    uint8_t how = data[0];
    struct rows_options o = {
        .format = how % 3,
        .encoding = encodings[how / 3 % 4],
        .spaces = how / 12 % 3,
        .value_column = how / 36 % 2 == 0 ? NULL : "value",
        .prefix = how / 72 % 2 == 0 ? NULL : "p/",
    };
    FILE *file = fmemopen((void *)(uintptr_t)(data + 1), size - 1, "r");
    require(file != NULL, "fmemopen");
    enum rows_result first, second;
    struct rows *r = rows_open(file, &o);
    uint64_t hash = read_all(r, &o, &first);
    rows_rewind(r);
    uint64_t again = read_all(r, &o, &second);
    require(first == second && hash == again, "a second reading gives other rows");
    rows_close(r);
    fclose(file);
    return 0;
}
