#include "participant/kv/replication/replay.h"

#include <sqlite3.h>

#include "lib/protocol/majority.h"
#include "lib/wire/ops_codec.h"
#include "participant/kv/replication/kv_fill.h"
#include "participant/kv/writes.h"

static bool decode(struct bytes encoded, struct ops *out)
{
    char why[DETAIL_BYTES_MAX];
    struct blob *source = blob_new(encoded);
    const assent_status status = ops_decode(source, out, why, sizeof why);
    blob_unref(source);
    return status == ASSENT_OK;
}

static int replay_commit(struct kv_writer *writer, const struct ops *ranges,
                         const struct kept_commit *commit)
{
    struct ops ops;
    int rc = SQLITE_OK;
    if (!decode(commit->writes, &ops))
        return SQLITE_CORRUPT;
    kv_writer_begin(writer, commit->id.ts, &commit->id.txid);
    for (uint32_t i = 0; i < ops.n && rc == SQLITE_OK; i++)
        if (kv_fill_within(ranges, ops.op[i].key))
            rc = kv_writer_apply(writer, &ops.op[i]);
    ops_free(&ops);
    return rc;
}

int kv_replay_compute(struct kv_entry *entry, const struct kv_view *view,
                      const struct filled_record *f)
{
    struct kv_writer writer = {.entry = entry, .view = view};
    struct reader r = reader_of(f->rows);
    struct filled_head head;
    struct kept_commit commit;
    struct ops ranges;
    int rc = SQLITE_OK;
    if (!filled_head_read(&r, &head) || !decode(f->ops, &ranges))
        return SQLITE_CORRUPT;
    entry->by_time = true;
    while (rc == SQLITE_OK && kept_commit_read(&r, &commit))
        rc = replay_commit(&writer, &ranges, &commit);
    ops_free(&ranges);
    return rc == SQLITE_OK && r.bad ? SQLITE_CORRUPT : rc;
}
