#include "lib/daemon/disk_probe.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/daemon/daemon.h"
#include "lib/system/secret_mode.h"

static uint64_t file_bytes(const char *dir, const char *name)
{
    char path[PATH_MAX];
    struct stat s;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return stat(path, &s) == 0 ? (uint64_t)s.st_size : 0;
}

static assent_status run(struct storage_job *job, struct log_store *store)
{
    struct disk_probe *p = (struct disk_probe *)job;
    char path[PATH_MAX];
    struct stat key;
    (void)store;
    p->found_database_bytes = file_bytes(p->dir, "node.db") + file_bytes(p->dir, "node.db-wal");
    snprintf(path, sizeof path, "%s/" NODE_KEY_FILE, p->dir);
    p->found_key_mode = stat(path, &key) == 0 ? secret_mode(key.st_mode) : 0;
    return statfs(p->dir, &p->found) == 0 ? ASSENT_OK : ASSENT_SYSTEM;
}

static void done(struct storage_job *job)
{
    struct disk_probe *p = (struct disk_probe *)job;
    p->asked_us = 0;
    if (job->status != ASSENT_OK)
        return;
    p->file_system = (uint32_t)p->found.f_type;
    p->key_mode = p->found_key_mode;
    p->database_bytes = p->found_database_bytes;
    p->bytes = (uint64_t)p->found.f_blocks * (uint64_t)p->found.f_frsize;
    p->free_bytes = (uint64_t)p->found.f_bavail * (uint64_t)p->found.f_frsize;
}

void disk_probe_ask(struct disk_probe *p, struct storage *storage, const char *dir, uint64_t now_us)
{
    if (p->asked_us != 0)
        return;
    p->job = (struct storage_job){
        .run = run, .done = done, .refusable = true, .lazy = true, .reads_only = true};
    p->dir = dir;
    p->asked_us = now_us;
    storage_submit(storage, &p->job);
}

void disk_probe_say(const struct disk_probe *p, uint64_t now_us, struct writer *text)
{
    writer_format(text, "storage_stalled_ms %" PRIu64 "\n",
                  p->asked_us == 0 ? 0 : (now_us - p->asked_us) / 1000);
    if (p->bytes > 0)
        writer_format(text,
                      "disk_bytes %" PRIu64 "\ndisk_free_bytes %" PRIu64
                      "\nfile_system %u\nkey_mode %u\n",
                      p->bytes, p->free_bytes, p->file_system, p->key_mode);
}
