/* libFuzzer target: any bytes as the text of a statement, an encoded statement, rows, a name, a
 * URL, the evidence of an id, the record of a loss and the values of a point. A statement that is
 * read gives the same bytes when it is written again. */
#include "lib/cluster/database_url.h"
#include "lib/cluster/loss.h"
#include "lib/wire/armor.h"
#include "lib/wire/sql_id.h"
#include "lib/protocol/sql/point.h"
#include "lib/protocol/sql/sql_text.h"
#include "lib/protocol/sql/row_key.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The readers ignore trailing bytes, which a later version may add. */
static void read_point(struct bytes all)
{
    struct point_request request;
    struct point_report report;
    struct writer again[2] = {0};
    if (point_request_read(all, &request))
        point_request_write(&again[0], &request);
    if (point_report_read(all, &report))
        point_report_write(&again[1], &report);
    for (int i = 0; i < 2; i++) {
        if (!bytes_has_prefix(all, writer_view(&again[i])))
            abort();
        writer_free(&again[i]);
    }
}

static void read_outcomes(struct bytes all, const char *text)
{
    const struct sql_id id = sql_id_of(all), known = {.hash = "0"};
    struct writer lines = {0};
    struct sql_evidence e = {0};
    sql_evidence_read(all, &e);
    sql_id_row_read(&id, text, text, 0, &e);
    sql_id_row_read(&known, SQL_ID_ROWS "0", text, 0, &e);
    /* The input continues a valid line from any point. */
    loss_write(&lines, &all, 1, 1);
    lines.len = all.len % (lines.len + 1);
    writer_raw(&lines, all.data, all.len % 512);
    if (lines.len > MAP_CHANGE_TEXT_MAX || all.len % 3 == 0) { /* Or it is the record's content. */
        lines.len = 0;
        armor_write(MAP_LOSS_RECORD, bytes_of(all.data, all.len % 512), &lines);
    }
    struct blob *history = map_history_add(
        NULL, &(struct map_change){.cause = MAP_FAILOVER, .text = writer_view(&lines)});
    const struct losses_recorded found = loss_read_all(blob_bytes(history));
    if (found.n == 0 || *loss_describe(found.loss).text == '\0')
        abort();
    free(found.loss);
    blob_unref(history);
    writer_free(&lines);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes all = bytes_of(data, size);
    struct writer again = {0};
    struct sql_statement s;
    for (enum sql_dialect dialect = SQL_POSTGRESQL; dialect <= SQL_MARIADB; dialect++) {
        sql_text_refusal(dialect, all, NULL, 0);
        sql_text_may_call(dialect, all);
        sql_text_is_plain(dialect, all); /* It also finds the target. */
        row_key_of(dialect, &(struct sql_statement){.text = all});
        sql_text_has_string(dialect, all);
        sql_text_names(dialect, all, bytes_of_text("notes"));
    }
    if (sql_statement_read(all, &s)) {
        sql_text_refusal(SQL_MARIADB, s.text, s.parameter, s.parameters);
        sql_statement_write(&again, s.text, s.expect_rows, s.parameter, s.parameters);
        if (!bytes_equal(all, writer_view(&again)))
            abort();
    }
    free(s.parameter);
    read_point(all);
    free(sql_rows_read(all, &(assent_rows){0}));
    sql_name_read((const uint8_t[SQL_CLUSTER_BYTES]){0}, all, &(node_id){0}, &(struct txid){{0}});
    again.len = 0;
    writer_raw(&again, "mariadb://", strlen("mariadb://"));
    writer_raw(&again, data, size);
    writer_u8(&again, 0);
    read_outcomes(all, (const char *)again.data + strlen("mariadb://"));
    database_url_refusal((const char *)again.data);
    free(postgresql_url_for_libpq((const char *)again.data));
    writer_free(&again);
    return 0;
}
