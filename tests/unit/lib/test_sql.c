/* lib/protocol/sql/sql, lib/protocol/sql/sql_text and lib/cluster/database_url. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/cluster/database_url.h"
#include "tools/common/pasted_url.h"
#include "lib/protocol/sql/sql_text.h"

static void statements_are_read_as_each_server_reads_them(void **state)
{
    static const struct {
        const char *text;
        bool postgresql, mariadb;
    } cases[] = {
        {"select 1", true, true},
        {" \r\n((SeLeCt 1)) UNION (SELECT 2); -- the end", true, true},
        {"INSERT INTO t VALUES ('a;b', 'it''s; so', \"c;d\")", true, true},
        {"", false, false},
        {"selection", false, false},
        {"\"select\" 1", false, false},
        {"-- SELECT\nCOMMIT", false, false},
        {"PREPARE TRANSACTION 'x'", false, false},
        {"SELECT 1;COMMIT", false, false},
        {"/* /* */ SELECT */ COMMIT", false, true},
        {"/* /* */ COMMIT -- */ SELECT 1", true, false},
        {"-- a\rCOMMIT --\nSELECT 1", false, true},
        {"# a\nSELECT 1", false, true},
        {"/*!COMMIT*/ SELECT 1", true, false},
        {"SELECT 1 /*M! INTO OUTFILE 'f' */", true, false},
        {"SELECT 1 INTO outfile", true, false},
        {"SELECT 'a\\'; COMMIT --'", false, true},
        {"SELECT E'a\\'; b'", true, true},
        {"SELECT $1, $x$ ; $$ ; $x$", true, false},
        {"SELECT a$$; COMMIT --$$", false, false},
        {"SELECT `a;b`", false, true},
        {"UPDATE pg_settings SET setting = 1", false, true},
        {"SELECT pg_catalog.\"set_config\" ('a', 'b', false)", false, true},
        {"SELECT set_config('app.tenant', lower('X'), true)", true, true},
        {"SELECT set_config('a', f(1, true), false)", false, true},
        {"SELECT set_config('a', 'b', true AND false)", false, true},
        {"SELECT set_config('synchronous_commit', 'off', true)", false, true},
        {"SET LOCAL app.tenant = '7'", true, false},
        {"SET LOCAL ROLE tenant", true, false},
        {"SET LOCAL SESSION AUTHORIZATION other", false, false},
        {"SET LOCAL a = 1; COMMIT", false, false},
        {"SET search_path = other", false, false},
        {"set transaction isolation level /* */ serializable;", true, true},
        {"SET TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY", false, false},
        {"REPLACE INTO t VALUES (1)", false, true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct bytes text = bytes_of_text(cases[i].text);
        if ((sql_text_refusal(SQL_POSTGRESQL, text, NULL, 0) == NULL) != cases[i].postgresql ||
            (sql_text_refusal(SQL_MARIADB, text, NULL, 0) == NULL) != cases[i].mariadb)
            fail_msg("%s", cases[i].text);
    }
    const struct bytes set = bytes_of_text("SELECT set_config($2::text, $1, true)");
    assent_value parameter[] = {{ASSENT_TEXT, "off", 3}, {ASSENT_TEXT, "Synchronous_Commit", 18}};
    assert_non_null(sql_text_refusal(SQL_POSTGRESQL, set, parameter, 2));
    parameter[1] = (assent_value){ASSENT_TEXT, "application_name", 16};
    assert_null(sql_text_refusal(SQL_POSTGRESQL, set, parameter, 2));
}

static void a_number_is_nothing_but_a_number(void **state)
{
    static const char *const good[] = {"0", "-7", "19.99", "1e-3", "1.5E+30"};
    static const char *const bad[] = {"",   "-",  "--1", "007", "+7",  ".5",
                                      "5.", "1e", "1 ",  "0x1", "1,5", "NaN"};
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_true(sql_is_number(bytes_of_text(good[i])));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(sql_is_number(bytes_of_text(bad[i])));
}

static void only_names_of_this_cluster_are_read(void **state)
{
    const uint8_t ours[SQL_CLUSTER_BYTES] = {1}, theirs[SQL_CLUSTER_BYTES] = {1, [7] = 1};
    const struct txid id = txid_make(1800000000000, SQL_BRANCH_ROUTE, 42);
    const struct sql_name name = sql_name_of(ours, NODES_MAX, &id);
    struct txid read;
    node_id node;
    (void)state;
    assert_true(sql_name_read(ours, bytes_of_text(name.text), &node, &read));
    assert_true(node == NODES_MAX && txid_equal(&id, &read) && sql_is_branch(&read));
    assert_false(sql_name_read(theirs, bytes_of_text(name.text), &node, &read));
    for (size_t i = 0; name.text[i] != '\0'; i++) {
        struct sql_name other = name;
        other.text[i] = '\'';
        assert_false(sql_name_read(ours, bytes_of_text(other.text), &node, &read));
    }
}

static void urls_are_read_whole_or_refused(void **state)
{
    static const char *const bad[] = {
        "host=a",           "postgresql://a:b@h/d", "postgres://h/d?Password=b",
        "mariadb://h",      "mariadb://h:0/d",      "mariadb://h:x/d",
        "mariadb://[::1/d", "mariadb://h/d?odd=1",  "mariadb://h/d%0",
        "mariadb://h/a b"};
    struct mariadb_url url;
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_non_null(database_url_refusal(bad[i]));
    assert_null(database_url_refusal("postgresql://app@a:5432,b:5433/bank?sslmode=verify-full"));
    assert_true(
        mariadb_url_read("mysql://a%40b@[::1]:3307/my%20bank?defaults-file=/x/y%2525", &url));
    assert_string_equal(url.user, "a@b");
    assert_string_equal(url.host, "::1");
    assert_int_equal(url.port, 3307);
    assert_string_equal(url.database, "my bank");
    assert_string_equal(url.defaults_file, "/x/y%25");
    assert_true(mariadb_url_read("mariadb:///bank", &url) && url.host == NULL && url.user == NULL);
}

static void no_spelling_of_a_password_is_accepted(void **state)
{
    static const char *const secret[] = {
        "postgresql://app:se/cret@h/d",        "postgresql://app:se?cret@h/d",
        "postgresql://app:12/34@h/d",          "postgresql://app:a?b=c@h/d",
        "postgresql://app@x:secret@h/d",       "postgresql://app%3Asecret@h/d",
        "postgresql://h/d?%70assword=secret",  "postgresql://h/d?pass%2577ord%3Dsecret",
        "postgresql://h/d?sslpassword=secret", "jdbc:mysql://h/d?user=app&password2=secret",
        "jdbc:mariadb://h/d;PWD=secret",       "mysql+pymysql://h/d?passwd=secret"};
    (void)state;
    for (size_t i = 0; i < sizeof secret / sizeof secret[0]; i++) {
        const char *why = database_url_refusal(secret[i]);
        if (why == NULL || strstr(why, "has a password") == NULL)
            fail_msg("%s", secret[i]);
    }
    assert_null(database_url_refusal("postgresql://h:5432,[::1]:5433/d?user=app@h&passfile=/p"));
}

static void a_pasted_url_is_separated_from_its_password(void **state)
{
    static const char *const cases[][3] = {
        {"a=postgres://u:p%40%2Fw@h:1/d?sslmode=require", "a=postgres://u@h:1/d?sslmode=require",
         "p@/w"},
        {" a=\"postgresql+psycopg2://u:p@s/s?#:@h/d\"\r\n", "a=postgresql+psycopg2://u@h/d",
         "p@s/s?#:"},
        {"'a=MySQL://u@azure:100%@[::1]:1/d'", "a=mysql://u%40azure@[::1]:1/d", "100%"},
        {"postgres://u:12/3+4==@h", "postgres://u@h", "12/3+4=="},
        {"postgres://u:p@/d@e?host=/job@2/s", "postgres://u@/d@e?host=/job@2/s", "p"},
        {"jdbc:postgresql://h:1/d?password=a@%26&user=u@x", "jdbc:postgresql://h:1/d?user=u@x",
         "a@&"},
        {"jdbc:mariadb://h/d?user=u&amp;Password=%41&", "jdbc:mariadb://h/d?user=u", "%41"},
        {"mysql+pymysql://root:@h/d?", "mysql+pymysql://root@h/d", "none"},
        {"postgresql://u@h:1,i:2/d", "postgresql://u@h:1,i:2/d", "none"},
        {"postgres://u:a?b=secret@h/d"},
        {"postgres://u:12?b=secret@h/d"},
        {"postgres://u:a@secret?b=c@h/d"},
        {"postgres://h/d?sslpassword=secret"},
        {"u:secret@tcp(h)/d"},
        {""}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct pasted_url pasted;
        char *text = xstrdup(cases[i][0]);
        const char *why = pasted_url_take(text, &pasted);
        if (cases[i][1] == NULL) {
            assert_true(why != NULL);
        } else {
            assert_string_equal(why != NULL ? why : pasted.argument, cases[i][1]);
            assert_string_equal(pasted.password != NULL ? pasted.password : "none", cases[i][2]);
        }
        pasted_url_free(&pasted);
        free(text);
    }
}

static void urls_of_other_drivers_are_translated(void **state)
{
    static const char *const pairs[][2] = {
        {"postgres://app@/bank?host=/run&sslmode=require",
         "postgresql://app@/bank?host=/run&sslmode=require"},
        {"postgresql+psycopg2://app@h/bank", "postgresql://app@h/bank"},
        {"jdbc:postgresql://h/d?options=-c%20a=b+-c+c=d",
         "postgresql://h/d?options=%20-c%20a%3Db%20-c%20c%3Dd"},
        {"postgresql://h/d?options=-c+TimeZone%3D+2",
         "postgresql://h/d?options=%20-c%20TimeZone%3D+2"},
        {"postgresql://h/d?schema=My%20Shop",
         "postgresql://h/d?options=%20-csearch_path%3D%22My%5C%20Shop%22"},
        {"postgresql://h/d?sslmode=require&sslaccept=strict&sslcert=ca.pem",
         "postgresql://h/d?sslmode=require&sslrootcert=ca.pem&sslmode=verify-full"},
        {"postgresql://h/d?sslaccept=accept_invalid_certs", "postgresql://h/d"},
        {"postgresql://h/d?sslcert=own.pem", "postgresql://h/d?sslcert=own.pem"},
        {"jdbc:postgresql://h/bank?user=app&ssl=true&currentSchema=shop&ApplicationName=x",
         "postgresql://h/bank?sslmode=verify-full&user=app&options=%20-csearch_path%3Dshop"}};
    struct mariadb_url url;
    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        char *translated = postgresql_url_for_libpq(pairs[i][0]);
        assert_null(database_url_refusal(pairs[i][0]));
        assert_string_equal(translated, pairs[i][1]);
        free(translated);
    }
    assert_true(
        mariadb_url_read("jdbc:mysql://h/d?user=app&sslMode=REQUIRED&useUnicode=true", &url));
    assert_true(url.tls == TLS_REQUIRED && strcmp(url.user, "app") == 0);
    assert_true(mariadb_url_read("mysql+pymysql://h/d?charset=utf8mb4&unix_socket=/s", &url));
    assert_string_equal(url.socket, "/s");
    assert_true(mariadb_url_read("mysql://h/d?sslaccept=accept_invalid_certs", &url) &&
                url.tls == TLS_REQUIRED);
    assert_true(mariadb_url_read("mysql://h/d?sslaccept=strict&sslcert=ca.pem", &url));
    assert_true(url.tls == TLS_VERIFIED && url.ssl_cert == NULL &&
                strcmp(url.ssl_ca, "ca.pem") == 0);
    assert_non_null(strstr(database_url_refusal("mysql://h/d?sslMode=maybe"), "sslMode"));
}

static void a_branch_carries_its_timeout(void **state)
{
    const struct txid timed = sql_branch_id(1800000000000, 2450, UINT64_MAX);
    const struct txid plain = sql_branch_id(1800000000000, 0, UINT64_MAX);
    (void)state;
    assert_true(txid_valid(&timed) && sql_is_branch(&timed) && sql_is_branch(&plain));
    assert_int_equal(sql_branch_timeout_ms(&timed, 7), 2500);
    assert_int_equal(sql_branch_timeout_ms(&plain, 7), 7);
}

static void a_timestamp_is_a_real_time_in_utc(void **state)
{
    static const char *const texts[] = {"2026-01-31T23:59:59Z",      "2024-02-29T00:00:00.123456Z",
                                        "2026-02-30T00:00:00Z",      "2026-01-31T23:59:59",
                                        "2026-01-31T23:59:59+01:00", "2026-01-31T23:59:59.Z",
                                        "2026-01-31T23:59:59'Z"};
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        const assent_value value = {ASSENT_TIMESTAMP, texts[i], strlen(texts[i])};
        if ((sql_text_refusal(SQL_MARIADB, bytes_of_text("SELECT ?"), &value, 1) == NULL) !=
            (i < 2))
            fail_msg("%s", texts[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(statements_are_read_as_each_server_reads_them),
        cmocka_unit_test(a_number_is_nothing_but_a_number),
        cmocka_unit_test(only_names_of_this_cluster_are_read),
        cmocka_unit_test(urls_are_read_whole_or_refused),
        cmocka_unit_test(no_spelling_of_a_password_is_accepted),
        cmocka_unit_test(a_pasted_url_is_separated_from_its_password),
        cmocka_unit_test(urls_of_other_drivers_are_translated),
        cmocka_unit_test(a_branch_carries_its_timeout),
        cmocka_unit_test(a_timestamp_is_a_real_time_in_utc),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
