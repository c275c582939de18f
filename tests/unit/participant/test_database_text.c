/* What a database participant reads from text: the rows of statements, and option files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/system/file.h"
#include "lib/protocol/sql/row_key.h"
#include "participant/database/option_file.h"

static struct row_key key_of(enum sql_dialect dialect, const char *text, const char *first,
                             const char *second)
{
    assent_value value[] = {{ASSENT_TEXT, first, strlen(first)},
                            {ASSENT_TEXT, second, strlen(second)}};
    const struct sql_statement s = {bytes_of_text(text), ASSENT_ANY_ROWS, 2, value};
    return row_key_of(dialect, &s);
}

static uint64_t exact(const char *text)
{
    return key_of(SQL_POSTGRESQL, text, "30", "alice").exact;
}

static void statements_for_one_row_have_one_key(void **state)
{
    (void)state;
    const uint64_t key = exact("UPDATE account SET balance = balance - $1 WHERE name = $2");
    assert_true(key != 0);
    assert_true(key == exact("update ONLY public.\"account\" a set b = (select 1 where x = 2) "
                             "where b >= $1 and a.NAME = 'alice'::text returning b;"));
    assert_true(key == exact("INSERT INTO account AS a (b, name) VALUES (least($1, 9), $2) ON "
                             "CONFLICT (name) DO UPDATE SET b = 0"));
    assert_true(
        key == exact("INSERT INTO account VALUES ($2, $1) ON CONFLICT (name) DO UPDATE SET b = 0"));
    assert_true(key == exact("DELETE FROM account WHERE name = $2"));
    assert_true(key == exact("SELECT * FROM account WHERE name = $2 FOR UPDATE"));
    assert_true(
        key ==
        key_of(SQL_MARIADB, "UPDATE `account` SET b = ? WHERE name = ?", "7", "alice").exact);
    assert_true(exact("DELETE FROM t WHERE a = 1 AND b = 2") ==
                exact("DELETE FROM t WHERE b = 2 AND a = 1"));
}

static void other_rows_have_other_keys(void **state)
{
    (void)state;
    const uint64_t key = exact("DELETE FROM t WHERE a = 1 AND b = 2");
    assert_true(key != exact("DELETE FROM u WHERE a = 1 AND b = 2"));
    assert_true(key != exact("DELETE FROM t WHERE a = 2 AND b = 1"));
    assert_true(key != exact("DELETE FROM t WHERE a = 1 AND b = 3"));
}

static void statements_that_may_not_wait_for_one_row_have_no_key(void **state)
{
    static const char *const texts[] = {
        "SELECT * FROM t WHERE id = 1",
        "SELECT * FROM t WHERE id = 1 FOR UPDATE SKIP LOCKED",
        "UPDATE t SET n = 1",
        "UPDATE t SET n = 1 WHERE id = 1 OR id = 2",
        "UPDATE t SET n = 1 WHERE id = 1 + random()",
        "UPDATE t SET n = 1 WHERE id > 1",
        "UPDATE t SET n = 1 WHERE id = $9",
        "INSERT INTO t VALUES ($1)",
        "INSERT INTO t VALUES ($1) ON CONFLICT (a) DO NOTHING",
        "INSERT INTO t (a) VALUES ($1) ON CONFLICT (b) DO UPDATE SET a = 0",
        "INSERT INTO t VALUES (1 + f()) ON CONFLICT (a) DO UPDATE SET a = 0",
        "UPDATE",
        ""};
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (exact(texts[i]) != 0)
            fail_msg("%s", texts[i]);
    assert_true(key_of(SQL_MARIADB, "CALL pay(?, ?)", "alice", "1").loose ==
                key_of(SQL_MARIADB, "CALL pay(?, ?)", "alice", "2").loose);
    assert_true(key_of(SQL_MARIADB, "CALL pay(?, ?)", "alice", "1").loose !=
                key_of(SQL_MARIADB, "CALL pay(?, ?)", "bob", "1").loose);
}

/* In `file`, %s stands for the file's own path. The caller frees out->text. */
static bool read_options(const char *address, const char *file, struct client_options *out)
{
    char path[] = "/tmp/assent-options.XXXXXX", url[256];
    struct mariadb_url parts;
    const int fd = mkstemp(path);
    const char *own = strstr(file, "%s");
    assert_true(file_write_all(fd, own == NULL ? bytes_of_text(file)
                                               : bytes_of(file, (size_t)(own - file))));
    assert_true(own == NULL || file_write_all(fd, bytes_of_text(path)));
    close(fd);
    snprintf(url, sizeof url, "mysql://%sdefaults-file=%s", address, path);
    assert_true(mariadb_url_read(url, &parts));
    const bool good = option_file_read(&parts, out);
    writer_u8(&out->text, 0);
    unlink(path);
    return good;
}

static void every_spelling_of_a_demand_for_tls_counts(void **state)
{
    static const struct {
        const char *address, *file;
        enum mariadb_tls tls;
    } cases[] = {
        {"h/d?", "[client]\nssl-verify-server-cert\n", TLS_VERIFIED},
        {"h/d?", "\xef\xbb\xbf[client]\r\n loose_ssl_verify_server_cert = ON # yes\r\n",
         TLS_VERIFIED},
        {"h/d?", "[assent]\nssl-verify-server-cert=\"true\"", TLS_VERIFIED},
        {"h/d?", "[client]\nssl-mode=VERIFY_IDENTITY\n", TLS_VERIFIED},
        {"h/d?", "[client]\nssl-mode = required\n", TLS_REQUIRED},
        {"h/d?", "[client]\nssl\n", TLS_PREFERRED},
        {"h/d?", "[client]\nssl-verify-server-cert\nskip-ssl-verify-server-cert\n", TLS_DEFAULT},
        {"h/d?", "[mysqld]\nssl-verify-server-cert\n[client]\n#ssl\n", TLS_DEFAULT},
        {"h/d?sslMode=VERIFY_CA&", "[client]\nssl-verify-server-cert=0\n", TLS_VERIFIED},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct client_options options;
        assert_true(read_options(cases[i].address, cases[i].file, &options));
        if (options.tls != cases[i].tls)
            fail_msg("%s", cases[i].file);
        writer_free(&options.text);
    }
}

static void a_port_means_tcp_and_values_are_passed_on_unchanged(void **state)
{
    struct client_options options;
    (void)state;
    assert_true(read_options("localhost:3307/d?", "[client]\npassword = \"a#b=c\"\nprotocol=socket",
                             &options));
    assert_non_null(strstr((const char *)options.text.data, "\npassword=\"a#b=c\"\nprotocol=1\n"));
    writer_free(&options.text);
    assert_false(read_options("h/d?", "[client]\nssl-mode=sometimes", &options));
    writer_free(&options.text);
    assert_false(read_options("h/d?", "!include %s", &options));
    assert_non_null(strstr(options.why, "include more than"));
    writer_free(&options.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(statements_for_one_row_have_one_key),
        cmocka_unit_test(other_rows_have_other_keys),
        cmocka_unit_test(statements_that_may_not_wait_for_one_row_have_no_key),
        cmocka_unit_test(every_spelling_of_a_demand_for_tls_counts),
        cmocka_unit_test(a_port_means_tcp_and_values_are_passed_on_unchanged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
