/* Which statements may be combined. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/protocol/sql/sql_target.h"
#include "lib/protocol/sql/sql_text.h"

static void expect(enum sql_dialect dialect, bool plain, const char *const *text)
{
    for (; *text != NULL; text++)
        if (sql_text_is_plain(dialect, bytes_of_text(*text)) != plain)
            fail_msg("%s", *text);
}

static void writes_of_values_are_plain(void **state)
{
    static const char *const in_both[] = {
        "/* now() */ update t set n = (n + 1) where id in (1, 2)",
        "INSERT INTO s.t (a) VALUES ('select known()') RETURNING a",
        "DELETE FROM t WHERE current_balance = 0;", NULL};
    (void)state;
    expect(SQL_POSTGRESQL, true, in_both);
    expect(SQL_MARIADB, true, in_both);
    expect(SQL_POSTGRESQL, true, (const char *[]){"DELETE FROM \"select\" WHERE tags @> $1", NULL});
}

static void whatever_could_see_the_group_is_not(void **state)
{
    static const char *const in_both[] = {"",
                                          "SELECT 1",
                                          "CALL p",
                                          "SET LOCAL a.b = 1",
                                          "WITH x AS (VALUES (1)) DELETE FROM t",
                                          "UPDATE t SET a = (SELECT 1)",
                                          "INSERT INTO t TABLE u",
                                          "UPDATE t SET a = s.f /**/ ()",
                                          "INSERT INTO s.t VALUES (s.f())",
                                          "UPDATE t SET a = Current_Timestamp",
                                          "UPDATE t SET a = LOCALTIME",
                                          "UPDATE t SET a = 'NOW'",
                                          "UPDATE t SET a = 'now()'",
                                          "UPDATE t SET a = '[now,)'",
                                          "DELETE FROM t RETURNING t.xmin",
                                          NULL};
    (void)state;
    expect(SQL_POSTGRESQL, false, in_both);
    expect(SQL_MARIADB, false, in_both);
    expect(SQL_POSTGRESQL, false,
           (const char *[]){"DELETE FROM t RETURNING \"cmin\"", "UPDATE t SET a = $$now$$", NULL});
    expect(SQL_MARIADB, false,
           (const char *[]){"UPDATE t SET a = @v", "UPDATE t SET a=@@identity",
                            "UPDATE t SET a = PREVIOUS VALUE FOR s", NULL});
}

static void a_statement_with_a_second_table_or_an_unknown_form_is_not_plain(void **state)
{
    static const char *const in_both[] = {"UPDATE t SET a = u.a FROM u",
                                          "DELETE FROM t USING u WHERE t.a = u.a",
                                          "DELETE FROM t, u USING t JOIN u",
                                          "DELETE t FROM t JOIN u",
                                          "UPDATE t, u SET t.a = u.a",
                                          "UPDATE t x, u SET a = 1",
                                          "UPDATE t JOIN u SET a = 1",
                                          "UPDATE t NATURAL JOIN u SET a = 1",
                                          "UPDATE t AS x JOIN u SET a = 1",
                                          "UPDATE U&\"t\" SET a = 1",
                                          "UPDATE a.b.c SET a = 1",
                                          "UPDATE (t) SET a = 1",
                                          "INSERT t VALUES (1)",
                                          "UPDATE",
                                          NULL};
    (void)state;
    expect(SQL_POSTGRESQL, false, in_both);
    expect(SQL_MARIADB, false, in_both);
    expect(SQL_MARIADB, false, (const char *[]){"UPDATE LOW_PRIORITY t SET a = 1", NULL});
}

static void expect_target(enum sql_dialect dialect, const char *text, const char *written,
                          const char *table, enum sql_change change, bool uses_defaults)
{
    const struct sql_target found = sql_target_of(dialect, bytes_of_text(text));
    if (found.hash == 0 || !bytes_equal(found.written, bytes_of_text(written)) ||
        !bytes_equal(found.table, bytes_of_text(table)) || found.change != change ||
        found.uses_defaults != uses_defaults)
        fail_msg("%s", text);
}

static void the_target_is_the_written_table(void **state)
{
    (void)state;
    expect_target(SQL_POSTGRESQL, "UPDATE ONLY \"S\" . \"t u\" AS x SET a = 1", "\"S\" . \"t u\"",
                  "t u", SQL_UPDATES, false);
    expect_target(SQL_POSTGRESQL, "update t x set a = DEFAULT where a is distinct from 1", "t", "t",
                  SQL_UPDATES, true);
    expect_target(SQL_POSTGRESQL, "INSERT INTO t AS x (a) VALUES (1) ON CONFLICT DO UPDATE SET a=2",
                  "t", "t", SQL_UPDATES, true);
    expect_target(SQL_POSTGRESQL, "INSERT INTO t DEFAULT VALUES", "t", "t", SQL_ONLY_INSERTS, true);
    expect_target(SQL_MARIADB, "INSERT IGNORE INTO s.`t` SET a = 1", "s.`t`", "t", SQL_ONLY_INSERTS,
                  true);
    expect_target(SQL_MARIADB, "UPDATE only x SET a = 1", "only", "only", SQL_UPDATES, false);
    expect_target(SQL_MARIADB, "DELETE FROM t;", "t", "t", SQL_DELETES, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_of_values_are_plain),
        cmocka_unit_test(whatever_could_see_the_group_is_not),
        cmocka_unit_test(a_statement_with_a_second_table_or_an_unknown_form_is_not_plain),
        cmocka_unit_test(the_target_is_the_written_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
