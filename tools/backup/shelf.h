/* A shelf: the directory in which the backups of a cluster stand, each in a directory that has its
 * time as its name.
 *
 *   SHELF/20260131T235959.999Z/manifest.jsonl    tools/backup/manifest.h; the last file that is
 * written
 *                              000001.zst ...    tools/backup/segment.h
 *                              cluster.yaml      the cluster file that was active
 *
 * While a backup is written its manifest is called manifest.part. Every file is durable before its
 * line is, and the name changes when all is: what is called manifest.jsonl is whole. */
#ifndef TOOLS_BACKUP_SHELF_H
#define TOOLS_BACKUP_SHELF_H

#include "tools/backup/manifest.h"
#include "lib/system/utc.h"

struct shelf_entry {
    char name[UTC_TEXT];
    bool whole; /* it was finished, whatever has become of it since */
};

struct shelf {
    char *path;
    size_t n;
    struct shelf_entry *entry; /* ascending: the oldest first */
    size_t strays;
    char **stray; /* names of directories that have a manifest, and no time as their name */
};

/* False: `why` (512 bytes) says what is wrong with the directory. */
bool shelf_open(const char *path, struct shelf *out, char *why, size_t why_size);
void shelf_close(struct shelf *s);
/* The same of the shelf on which a backup stands, if the path is that of a backup: `name` (UTC_TEXT
 * bytes) is the backup's then, and else empty. */
bool shelf_find(const char *path, struct shelf *out, char *name, char *why, size_t why_size);

#define SHELF_MISNAMED                                                                             \
    "a backup's directory must be named after its time; rename it to its original name"

/* The manifest of a backup that is whole. */
bool shelf_read(const struct shelf *s, const char *name, struct backup *out, char *why,
                size_t why_size);
/* Whether all of its files are there, and as long as they were. */
bool shelf_has_files(const struct shelf *s, const char *name, const struct backup *b, char *why,
                     size_t why_size);
/* NULL: `why` says so. */
struct segment_reader *shelf_segment(const struct shelf *s, const char *name,
                                     const struct segment *segment, char *why, size_t why_size);

#define SHELF_CLUSTER_FILE "cluster.yaml"

/* Verifies the backup's copy of the cluster file, if it has one. */
bool shelf_check_cluster_file(const struct shelf *s, const char *name, const struct backup *b,
                              char *why, size_t why_size);

/* Whether a file of this name is one of rows. */
bool shelf_is_segment(const char *name);

/* ---- writing one ---- */

struct backup_writer;

/* Begins a backup with what `b` says of it, which stays the caller's. */
struct backup_writer *backup_begin(const struct shelf *s, const struct backup *b, char *why,
                                   size_t why_size);
/* Goes on with one that was interrupted, behind the last file that it has whole. */
struct backup_writer *backup_resume(const struct shelf *s, const char *name, char *why,
                                    size_t why_size);
/* As it is written, with the files so far. */
const struct backup *backup_so_far(const struct backup_writer *w);
/* In the order of keys. False here and below: it cannot be written, and all that remains is to
 * stop; what is there stays for backup_resume. */
bool backup_put(struct backup_writer *w, const struct backup_row *row, char *why, size_t why_size);
/* Stores the text of the active cluster file. Call it once, before backup_end(). */
bool backup_put_cluster_file(struct backup_writer *w, struct bytes text, char *why,
                             size_t why_size);
/* Reads every file back, and marks the backup as complete only if all of them are intact. */
bool backup_end(struct backup_writer *w, char *why, size_t why_size);
/* Returns whether backup_end() failed at reading back. Such a backup cannot be resumed. */
bool backup_is_damaged(const struct backup_writer *w);
void backup_stop(struct backup_writer *w);

/* Syncs an open directory. It succeeds on file systems that cannot sync directories, such as some
 * network mounts. After a failure, errno says why. */
bool shelf_sync(int directory);

/* Deletes the files of a backup that is not whole, and its directory unless others are there. */
bool shelf_discard(const struct shelf *s, const char *name, char *why, size_t why_size);

#endif
