/* The files of a data directory: their names, what is refused before SQLite sees them, and the one
 * connection with its settings (docs/internals/disk-format.md). */
#ifndef LIB_STORAGE_SQLITE_STORE_FILE_H
#define LIB_STORAGE_SQLITE_STORE_FILE_H

#include "lib/storage/log/log_store.h"

/* How long SQLite waits for another program that reads the database. */
#define STORE_FILE_BUSY_MS 5000

#define STORE_PATH_BYTES     1024
#define STORE_APPLICATION_ID 0x41534e54 /* "ASNT" */
#define STORE_FORMAT         2          /* user_version, and meta.format */
/* user_version with notes (lib/storage/notes.h): programs that know none must not serve it */
#define STORE_FORMAT_NOTES 3
/* the same with long values in a table of their own (participant/kv/tables/values.h) */
#define STORE_FORMAT_VALUES 4
/* The node has stored a map with a majority prefix. A participant has the tables of format 4. */
#define STORE_FORMAT_MAJORITY 5
/* The node has a ROLLBACK record, without which it would give false answers. */
#define STORE_FORMAT_ROLLBACK 6
/* The coordinator has stored the manifest of a vote, or a gap among those. */
#define STORE_FORMAT_NAMES 7
/* The node has stored a map in which a database has standbys. */
#define STORE_FORMAT_STANDBYS 8

struct store_paths {
    char dir[STORE_PATH_BYTES];
    char db[STORE_PATH_BYTES];
    char wal[STORE_PATH_BYTES];
    char shm[STORE_PATH_BYTES];
    char tail[STORE_PATH_BYTES];
};

/* Puts the sentence into `why` and returns `status`. */
__attribute__((format(printf, 4, 5))) assent_status store_file_refuse(assent_status status,
                                                                      char *why, size_t why_size,
                                                                      const char *format, ...);

assent_status store_file_paths(struct store_paths *p, const char *dir, char *why, size_t why_size);
/* Whether a process has the directory open now. False as well if that cannot be found out. */
bool store_file_served(const struct disk *disk, const char *dir);
/* For open: the directory has a database and a tail. */
assent_status store_file_survey(const struct disk *disk, const struct store_paths *p, char *why,
                                size_t why_size);
/* For open, with the tail locked: the file is SQLite's and Assent's, of a format that this program
 * knows, with checksums. */
assent_status store_file_header(const struct disk *disk, const struct store_paths *p,
                                bool tail_blank, char *why, size_t why_size);
/* A file of a newer format is refused; `where` names it. */
assent_status store_file_format(const char *where, uint32_t format, char *why, size_t why_size);
/* For create: makes the directory if it is missing; refuses one that has any of the files. */
assent_status store_file_reserve(const struct disk *disk, const struct store_paths *p, char *why,
                                 size_t why_size);
/* For open, before SQLite's first read: has it read the write-ahead log anew. The index of that log
 * outlives the node's process where another has the database open, and says what was copied into
 * node.db; after a failed sync that is not so. */
void store_file_forget_index(const struct disk *disk, const struct store_paths *p);
/* Opens an existing file, through lib/storage/sqlite/pages.h. The caller closes *db, on error
 * too. */
assent_status store_file_connect(const struct disk *disk, const struct store_paths *p,
                                 struct sqlite3 **db, char *why, size_t why_size);
/* Sets each setting and reads it back. */
assent_status store_file_settings(const struct store_paths *p, struct sqlite3 *db, char *why,
                                  size_t why_size);
/* For open, after SQLite's first read: allocates the index of the write-ahead log, so that a full
 * disk does not show as an I/O error there. Returns the file, or NULL; it must stay open as
 * long as the connection: closing it drops the connection's locks, which belong to the process. */
struct disk_file *store_file_reserve_index(const struct disk *disk, const struct store_paths *p);
/* Removes what a failed create left. */
void store_file_remove(const struct disk *disk, const struct store_paths *p);

/* The database's user_version; set inside a transaction. SQLite result codes. */
int store_file_format_get(struct sqlite3 *db, int *format);
int store_file_format_set(struct sqlite3 *db, int format);

#endif
