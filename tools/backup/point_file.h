/* The file of a restore point (docs/internals/points.md). It stands beside the backups. */
#ifndef TOOLS_BACKUP_POINT_FILE_H
#define TOOLS_BACKUP_POINT_FILE_H

#include <jansson.h>

#include "clients/c/admin.h"
#include "lib/protocol/sql/point.h"

#define POINT_FILE_BYTES_MAX (16u << 20)

/* Describes a point from admin_point_begin(). The caller owns the reference. */
json_t *point_file_new(const char *name, const struct cluster *c, const assent_point *point);
/* Returns a reference to a description that has all its members, or NULL with `why` filled. */
json_t *point_file_parse(struct bytes text, char *why, size_t why_size);
/* Fills all but the step of a request about one database. Returns false if it is damaged. */
bool point_file_request(json_t *point, const char *database, struct point_request *out);

#endif
