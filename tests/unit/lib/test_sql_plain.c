/* Which statements may be combined. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/protocol/sql/sql_text.h"

static void expect(enum sql_dialect dialect, bool plain, const char *const *text)
{
    for (; *text != NULL; text++)
        if (sql_text_is_plain(dialect, bytes_of_text(*text)) != plain)
            fail_msg("%s", *text);
}

static void writes_of_values_are_plain(void **state)
{
    static const char *const in_both[] = {"/* now() */ update t set n = (n + 1) where id in (1, 2)",
                                          "INSERT INTO s.t (a) VALUES ('select now()') RETURNING a",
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
                                          "DELETE FROM t RETURNING t.xmin",
                                          NULL};
    (void)state;
    expect(SQL_POSTGRESQL, false, in_both);
    expect(SQL_MARIADB, false, in_both);
    expect(SQL_POSTGRESQL, false, (const char *[]){"DELETE FROM t RETURNING \"cmin\"", NULL});
    expect(SQL_MARIADB, false,
           (const char *[]){"UPDATE t SET a = @v", "UPDATE t SET a=@@identity",
                            "UPDATE t SET a = PREVIOUS VALUE FOR s", NULL});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_of_values_are_plain),
        cmocka_unit_test(whatever_could_see_the_group_is_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
