/* libFuzzer target: any bytes as a cluster file. What is refused is refused with a reason; what is
 * read gives the same cluster when it is written and read again.
 *
 *     clang -fsanitize=fuzzer,address ... tests/fuzz/fuzz_cluster.c
 *     ./fuzz_cluster corpus          (a cluster file is a good seed) */
#include <stdio.h>
#include <stdlib.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/change/origin.h"
#include "lib/cluster/text.h"
#include "lib/cluster/write.h"
#include "lib/protocol/map.h"
#include "lib/wire/armor.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_cluster: %s\n", what);
        abort();
    }
}

static struct cluster *parse(const struct writer *text, char *why)
{
    return cluster_parse((const char *)text->data, text->len, "c.yaml", why, 512);
}

/* A fuzzer cannot guess the checksum and the hash in front of a target's fields. */
static void fuzz_target_fields(struct bytes fields)
{
    struct writer data = {0}, text = {0};
    struct cluster_target read;
    writer_u64(&data, bytes_hash(bytes_of_text("")));
    writer_raw(&data, fields.data, fields.len);
    armor_write("assent-target-1:", writer_view(&data), &text);
    data.len = 0;
    writer_format(&data, "# %.*s", (int)text.len, (const char *)text.data);
    require(target_read(writer_view(&data), &read) == (read.file != NULL), "half a target");
    target_free(&read);
    writer_free(&data);
    writer_free(&text);
}

static void fuzz_target(const struct cluster *c, struct bytes step, struct bytes wanted)
{
    char why[DETAIL_BYTES_MAX];
    struct cluster_target target = {0}, read = {0};
    struct writer text = {0};
    struct map *m = cluster_map(c);
    writer_raw(&text, step.data, step.len);
    if (target_set(&target, wanted, why)) {
        target_attach(&target, &text);
        require(target_read(writer_view(&text), &read) &&
                    bytes_equal(blob_bytes(read.text), blob_bytes(target.text)),
                "a stored target changes");
    }
    m->text = blob_new(wanted);
    origin_write_cancellation(&(struct view){.cluster = c, .map = m}, &text);
    origin_strip(wanted, &text);
    map_free(m);
    target_free(&target);
    target_free(&read);
    writer_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char why[512] = "";
    unsigned line;
    struct writer clean = {0}, once = {0}, twice = {0};
    struct cluster *c = cluster_parse((const char *)data, size, "c.yaml", why, sizeof why);
    require(c != NULL || why[0] != '\0', "refused without a reason");
    if (cluster_text_read(bytes_of(data, size), &clean, &line) == NULL && c != NULL) {
        cluster_text(c, &once);
        struct cluster *back = parse(&once, why);
        require(back != NULL, why);
        cluster_text(back, &twice);
        require(bytes_equal(writer_view(&once), writer_view(&twice)), "a cluster changes");
        fuzz_target(c, writer_view(&once), bytes_of(data, size));
        cluster_free(back);
    }
    fuzz_target_fields(bytes_of(data, size));
    cluster_free(c);
    writer_free(&clean);
    writer_free(&once);
    writer_free(&twice);
    return 0;
}
