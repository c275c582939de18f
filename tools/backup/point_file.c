#include "tools/backup/point_file.h"

#include <inttypes.h>

#include "lib/base/number.h"
#include "lib/system/utc.h"

#define FORMAT 1

static json_t *position_of(struct bytes lines, uint64_t second_ms)
{
    char time[UTC_TEXT];
    json_t *position = json_object();
    struct writer text = {0};
    writer_raw(&text, lines.data, lines.len);
    writer_u8(&text, 0);
    for (char *rest = (char *)text.data, *name;
         (name = strsep(&rest, " ")) != NULL && rest != NULL;)
        json_object_set_new(position, name, json_string(strsep(&rest, "\n")));
    writer_free(&text);
    if (second_ms != 0) /* Every server reads this form. */
        json_object_set_new(position, "time",
                            json_sprintf("%.10s %.8s+00:00", utc_text(second_ms, time), time + 11));
    return position;
}

/* Large numbers are strings, because many JSON tools would round them. */
json_t *point_file_new(const char *name, const struct cluster *c, const assent_point *point)
{
    const assent_ts ts = assent_point_timestamp(point);
    char cluster[2 * SQL_CLUSTER_BYTES + 1], time[UTC_TEXT], backup[UTC_TEXT];
    struct admin_point_member m;
    json_t *databases = json_object();
    for (size_t i = 0; admin_point_member(point, i, &m); i++)
        json_object_set_new(databases, cluster_database_name(m.node),
                            json_pack("{s:i, s:o, s:o}", "node", m.node->id, "mark",
                                      json_sprintf("%" PRIu64, m.mark), "position",
                                      position_of(m.position, m.second_ms)));
    bytes_hex(bytes_of(c->id, SQL_CLUSTER_BYTES), cluster);
    return json_pack("{s:i, s:s, s:s, s:o, s:s, s:s, s:o}", "assent_point", FORMAT, "name", name,
                     "time", utc_text(hlc_to_ms(ts), time), "timestamp",
                     json_sprintf("%" PRIu64, ts), "backup", utc_name(hlc_to_ms(ts), backup),
                     "cluster", cluster, "databases", databases);
}

static bool read_number(const char *text, uint64_t *out)
{
    int64_t number = 0;
    const bool good = number_parse(bytes_of_text(text), &number) && number > 0;
    *out = (uint64_t)number;
    return good;
}

bool point_file_request(json_t *point, const char *database, struct point_request *out)
{
    const char *name, *time, *ts, *backup, *cluster, *mark, *gtids = "";
    char expected[UTC_TEXT];
    json_int_t node;
    *out = (struct point_request){0};
    if (json_unpack(point, "{s:s, s:s, s:s, s:s, s:s, s:{s:{s:I, s:s, s:{s?s}}}}", "name", &name,
                    "time", &time, "timestamp", &ts, "backup", &backup, "cluster", &cluster,
                    "databases", database, "node", &node, "mark", &mark, "position", "gtid",
                    &gtids) != 0)
        return false;
    out->node = (node_id)node;
    out->gtids = bytes_of_text(gtids);
    return out->gtids.len <= VALUE_BYTES_MAX && node > 0 && node <= NODES_MAX &&
           read_number(ts, &out->ts) && read_number(mark, &out->mark) &&
           strcmp(backup, utc_name(hlc_to_ms(out->ts), expected)) == 0 &&
           bytes_from_hex(cluster, out->cluster, sizeof out->cluster);
}

json_t *point_file_parse(struct bytes text, char *why, size_t why_size)
{
    struct point_request request;
    json_error_t error;
    const char *name;
    json_t *point = json_loadb(text.len == 0 ? "" : (const char *)text.data, text.len,
                               JSON_REJECT_DUPLICATES, &error);
    json_t *databases = json_object_get(point, "databases"), *database;
    const json_int_t format = json_integer_value(json_object_get(point, "assent_point"));
    bool good = format == FORMAT && json_object_size(databases) > 0;
    json_object_foreach (databases, name, database)
        good = good && point_file_request(point, name, &request);
    if (good)
        return point;
    if (point == NULL)
        snprintf(why, why_size, "it is not JSON in UTF-8: line %d: %s", error.line, error.text);
    else
        snprintf(why, why_size, "%s",
                 format > FORMAT ? "a later version of Assent has written it"
                                 : "a member is missing or has been changed");
    json_decref(point);
    return NULL;
}
