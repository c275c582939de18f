/* Each entry has its own checksum and lies within one sector, so the file is written in place. */
#include "lib/storage/marks.h"

#include <stdlib.h>

#include "lib/base/mutant.h"

#define MARK_BYTES  24u
#define ENTRY_BYTES ((size_t)32)
#define PEERS_AT    (MARKS_STARTS * ENTRY_BYTES)
#define FILE_BYTES  (PEERS_AT + (NODES_MAX + 1) * ENTRY_BYTES)

void mark_write(struct writer *w, const struct mark *m)
{
    writer_u32(w, m->key);
    writer_u32(w, m->incarnation);
    writer_u64(w, m->nonce);
    writer_u64(w, m->seq);
}

struct mark mark_read(struct reader *r)
{
    struct mark m = {.key = reader_u32(r)};
    m.incarnation = reader_u32(r);
    m.nonce = reader_u64(r);
    m.seq = reader_u64(r);
    return m;
}

static void entry_write(struct writer *w, const struct mark *m)
{
    mark_write(w, m);
    writer_u64(w, bytes_hash(bytes_of(w->data + w->len - MARK_BYTES, MARK_BYTES)));
}

static struct mark entry_read(const uint8_t *entry)
{
    struct reader r = reader_of(bytes_of(entry, ENTRY_BYTES));
    const struct mark m = mark_read(&r);
    return reader_u64(&r) == bytes_hash(bytes_of(entry, MARK_BYTES)) ? m : (struct mark){0};
}

static int write_at(const struct marks *m, struct bytes data, uint64_t at)
{
    const struct disk *disk = m->disk;
    struct disk_file *file = NULL;
    int error = disk->open(disk->arg, m->path, DISK_WRITE, &file);
    if (error == ENOENT)
        error = disk->open(disk->arg, m->path, DISK_CREATE, &file);
    if (error == 0)
        error = disk->write(disk->arg, file, data.data, data.len, at);
    disk->close(disk->arg, file);
    return error;
}

/* Returns whether the file exists. */
static bool load(struct marks *m)
{
    const struct disk *disk = m->disk;
    struct disk_file *file = NULL;
    size_t got = 0;
    if (disk->open(disk->arg, m->path, DISK_READ, &file) != 0)
        return false;
    uint8_t *data = xmalloc(FILE_BYTES);
    if (disk->read(disk->arg, file, data, FILE_BYTES, 0, &got) != 0)
        got = 0;
    for (size_t i = 0; i < got / ENTRY_BYTES; i++) {
        struct mark *entry = i < MARKS_STARTS ? &m->start[i] : &m->peer[i - MARKS_STARTS];
        *entry = entry_read(data + i * ENTRY_BYTES);
    }
    m->good_ms = m->peer[0].seq;
    free(data);
    disk->close(disk->arg, file);
    return true;
}

struct marks *marks_open(const struct disk *disk, const char *dir, const struct mark *start)
{
    struct marks *m = xcalloc(1, sizeof *m);
    struct writer path = {0}, entry = {0};
    writer_format(&path, "%s/node.db.marks", dir);
    writer_u8(&path, 0);
    m->disk = disk;
    m->path = (char *)path.data;
    const bool exists = load(m);
    if (start == NULL)
        return m;
    const uint32_t slot = start->incarnation % MARKS_STARTS;
    m->start[slot] = *start;
    entry_write(&entry, start);
    if (write_at(m, writer_view(&entry), slot * ENTRY_BYTES) == 0 && !exists)
        disk->sync(disk->arg, dir);
    writer_free(&entry);
    return m;
}

void marks_free(struct marks *m)
{
    if (m != NULL)
        free(m->path);
    free(m);
}

struct blob *marks_encode(const struct marks *m)
{
    struct writer w = {0};
    int last = NODES_MAX;
    while (last > 0 && m->peer[last].incarnation == 0)
        last--;
    entry_write(&w, &(struct mark){.seq = m->good_ms});
    for (int node = 1; node <= last; node++)
        entry_write(&w, &m->peer[node]);
    return writer_blob(&w);
}

int marks_save(const struct marks *m, const struct blob *encoded)
{
    return write_at(m, blob_bytes(encoded), PEERS_AT);
}

bool marks_contradict(const struct marks *m, const struct mark *own, const struct mark *seen)
{
    if (seen->incarnation == 0 || seen->key != own->key)
        return false;
    if (MUTANT(MARK_ONLY_INCARNATION))
        return seen->incarnation > own->incarnation;
    for (const struct mark *s = m->start; s < m->start + MARKS_STARTS; s++) {
        if (s->key != own->key || s->incarnation < seen->incarnation)
            continue;
        if (s->incarnation == seen->incarnation ? s->nonce != seen->nonce : s->seq < seen->seq)
            return true;
    }
    return seen->incarnation > own->incarnation || seen->seq > own->seq;
}
