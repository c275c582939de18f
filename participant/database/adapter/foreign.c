#include "participant/database/adapter/foreign.h"

#define NAME_PREFIX "assent-"

static bool read_foreign(struct bytes name, const uint8_t *own, struct txid *id)
{
    char digits[2 * SQL_CLUSTER_BYTES + 1] = "";
    uint8_t cluster[SQL_CLUSTER_BYTES];
    node_id node;
    if (name.len < strlen(NAME_PREFIX) + sizeof digits)
        return false;
    memcpy(digits, name.data + strlen(NAME_PREFIX), sizeof digits - 1);
    return bytes_from_hex(digits, cluster, sizeof cluster) &&
           memcmp(cluster, own, sizeof cluster) != 0 && sql_name_read(cluster, name, &node, id);
}

/* The other cluster may share this server, so only the operator can end them. */
void foreign_describe(const struct job *scan, const uint8_t *cluster, enum sql_dialect dialect,
                      uint64_t wall_ms, struct writer *lines)
{
    const bool xa = dialect == SQL_MARIADB;
    for (uint32_t i = 0; i < job_scan(scan)->listed; i++) {
        const struct found *found = &job_scan(scan)->found[i];
        struct txid id;
        if (!found->here || !read_foreign(bytes_of_text(found->name.text), cluster, &id))
            continue;
        const uint32_t timeout_ms = sql_is_branch(&id)
                                        ? sql_branch_timeout_ms(&id, SQL_BRANCH_MS_DEFAULT)
                                        : SQL_BRANCH_MS_DEFAULT;
        if (txid_ms(&id) + timeout_ms <= wall_ms)
            writer_format(lines,
                          "another cluster has left a transaction prepared, with its locks. Only "
                          "if this database is a copy, end it with %s, or run: %s '%s'\n",
                          xa ? "XA COMMIT" : "COMMIT PREPARED",
                          xa ? "XA ROLLBACK" : "ROLLBACK PREPARED", found->name.text);
    }
}
