/* libFuzzer target: any bytes as what a backup has: a manifest, finished or not, a file of rows, or
 * the file of a restore point. What is refused is refused with a reason; a manifest that is read is
 * the same when it is written and read again.
 *
 *     clang -fsanitize=fuzzer,address ... tests/fuzz/fuzz_backup.c
 *     ./fuzz_backup corpus          (the files of a backup are good seeds) */
#include <stdio.h>
#include <stdlib.h>

#include "tools/backup/manifest.h"
#include "tools/backup/point_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_backup: %s\n", what);
        abort();
    }
}

static void write_manifest(const struct backup *b, struct writer *out)
{
    manifest_head(b, out);
    for (size_t i = 0; i < b->segments; i++)
        manifest_segment(&b->segment[i], out);
    manifest_end(b, writer_view(out), out);
}

static void read_manifest(struct bytes text)
{
    char why[512] = "";
    size_t good;
    struct backup b, again;
    struct writer once = {0}, twice = {0};
    bool whole = manifest_read(text, &b, why, sizeof why);
    require(whole || why[0] != '\0', "a manifest is refused without a reason");
    if (whole)
        backup_free(&b);
    why[0] = '\0';
    if (!manifest_read_part(text, &b, &good, why, sizeof why)) {
        require(why[0] != '\0', "an unfinished manifest is refused without a reason");
        return;
    }
    require(good <= text.len && (!whole || good == text.len), "more is good than there is");
    write_manifest(&b, &once);
    require(manifest_read(writer_view(&once), &again, why, sizeof why), why);
    write_manifest(&again, &twice);
    require(bytes_equal(writer_view(&once), writer_view(&twice)), "a manifest changes");
    backup_free(&b);
    backup_free(&again);
    writer_free(&once);
    writer_free(&twice);
}

static void read_rows(struct bytes file)
{
    const char *why = NULL;
    struct backup_row row;
    enum segment_result got;
    if (file.len == 0)
        return;
    struct segment_reader *r =
        segment_read(fmemopen((void *)(uintptr_t)file.data, file.len, "r"), NULL);
    uint64_t bytes = 0;
    while ((got = segment_next(r, &row, &why)) == SEGMENT_ROW) {
        require(row.key.len > 0 && row.key.len <= KEY_BYTES_MAX, "no key");
        for (size_t i = 0; i < row.value.len; i++)
            bytes += row.value.data[i];
    }
    require(got == SEGMENT_END || why != NULL, "a file is refused without a reason");
    require(segment_next(r, &row, &why) == got, "the end is not the end");
    segment_close(r);
}

static bool read_point(struct bytes text)
{
    char why[512] = "";
    json_t *point = point_file_parse(text, why, sizeof why);
    json_t *all = json_object_get(point, "databases");
    require((point == NULL) == (why[0] != '\0'), "a point is refused without a reason");
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        struct point_request request;
        struct writer sent = {0};
        require(point_file_request(point, json_object_iter_key(at), &request),
                "a damaged point is accepted");
        request.step = POINT_INSPECT;
        point_request_write(&sent, &request);
        require(point_request_read(writer_view(&sent), &request), "a point gives a bad request");
        writer_free(&sent);
    }
    json_decref(point);
    return why[0] == '\0';
}

/* The fuzzer gets no coverage from the JSON library, so the input also edits a valid file. Its
 * first two bytes say where the rest is inserted, and how many bytes it replaces. */
static void edit_point(struct bytes edit)
{
    static const char valid[] =
        "{\"assent_point\":1,\"name\":\"n\",\"time\":\"t\",\"timestamp\":\"1\","
        "\"backup\":\"19700101T000000.000Z\",\"cluster\":\"0123456789abcdef\","
        "\"databases\":{\"d\":{\"node\":2,\"mark\":\"3\",\"position\":{}}}}";
    struct reader r = reader_of(edit);
    struct writer text = {0};
    const size_t from = reader_u8(&r) % sizeof valid;
    const size_t to = from + reader_u8(&r) % (sizeof valid - from);
    writer_raw(&text, valid, from);
    writer_raw(&text, r.rest.data, r.rest.len);
    writer_raw(&text, valid + to, strlen(valid + to));
    require(read_point(writer_view(&text)) || edit.len > 0, "a valid point is refused");
    writer_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_point(bytes_of(data, size));
    edit_point(bytes_of(data, size));
    read_manifest(bytes_of(data, size));
    read_rows(bytes_of(data, size));
    return 0;
}
