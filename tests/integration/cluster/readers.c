/* Readers of the prefix m/ that use the public API. test_move.sh runs them while it moves keys.
 *
 *     readers CLUSTER_FILE pages LIMIT up|down  prints all keys, with a "|" after each full page
 *     readers CLUSTER_FILE sum STOP_FILE        checks, until the file exists, that the values add
 *                                               up to zero at several levels and in transactions
 *     readers CLUSTER_FILE feed SINCE LAST_KEY  prints "KEY VALUE OLD" for changes up to that key
 *     readers CLUSTER_FILE large SINCE GO_FILE  reads one answer of a feed, waits for the file, and
 *                                               prints the keys up to m/large-end
 *     readers CLUSTER_FILE phantom              commits a scan that a write has invalidated */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <assent/assent.h>

#define PREFIX "m/", 2, "m0", 2

static assent *db;

static void require(assent_status status, const char *what)
{
    if (status == ASSENT_OK)
        return;
    printf("%s: %s: %s\n", what, assent_status_name(status), assent_error());
    exit(1);
}

static bool has_key(const assent_entry *e, const char *key)
{
    return e->key_len == strlen(key) && memcmp(e->key, key, e->key_len) == 0;
}

static void pages(uint32_t limit, bool descending)
{
    char key[64] = "m/", end[64] = "m0";
    size_t key_len = 2, end_len = 2;
    const assent_read_options options = {.limit = limit, .descending = descending};
    for (bool more = true; more;) {
        assent_list *list;
        require(assent_scan_with(db, key, key_len, end, end_len, &options, &list), "scan");
        more = false;
        for (size_t i = 0; i < assent_list_size(list); i++) {
            const assent_entry *e = assent_list_entry(list, i);
            printf("%.*s%s", (int)e->key_len, (const char *)e->key, e->truncated ? "|" : " ");
            more = e->truncated;
            snprintf(descending ? end : key, sizeof key, "%.*s", (int)e->key_len,
                     (const char *)e->key);
            *(descending ? &end_len : &key_len) = e->key_len + !descending;
        }
        assent_list_free(list);
    }
}

static long long number_of(const assent_entry *e)
{
    char text[32];
    snprintf(text, sizeof text, "%.*s", (int)e->value_len, (const char *)e->value);
    return strtoll(text, NULL, 10);
}

static void require_balance(assent_list *list, const char *what)
{
    long long sum = 0;
    for (size_t i = 0; i < assent_list_size(list); i++)
        sum += number_of(assent_list_entry(list, i));
    if (sum != 0 || assent_list_size(list) < 3) {
        printf("%s: %zu values add up to %lld\n", what, assent_list_size(list), sum);
        exit(1);
    }
    assent_list_free(list);
}

static assent_status scan_in_transaction(assent_txn *t, void *arg)
{
    assent_list *list;
    const assent_status status = assent_txn_scan(t, PREFIX, 0, false, &list);
    if (status == ASSENT_OK)
        require_balance(list, arg);
    return status;
}

static void sum(const char *stop_file)
{
    assent_session *session = assent_session_new(db);
    /* The keys' timestamps can be ahead of this host's clock, so the handle must see them first. */
    require(assent_run(db, scan_in_transaction, "start", 0, NULL), "start");
    const assent_ts first = assent_now(db);
    const assent_read_options levels[] = {{.level = ASSENT_STRONG},
                                          {.level = ASSENT_SESSION, .session = session},
                                          {.level = ASSENT_SNAPSHOT, .snapshot = first}};
    static const char *const names[] = {"strong", "session", "the first snapshot"};
    for (bool last = false; !last; usleep(20000)) {
        last = access(stop_file, F_OK) == 0;
        for (int i = 0; i < 3; i++) {
            assent_list *list;
            require(assent_scan_with(db, PREFIX, &levels[i], &list), names[i]);
            require_balance(list, names[i]);
        }
        require(assent_run(db, scan_in_transaction, "transaction", 0, NULL), "transaction");
    }
    assent_session_free(session);
    puts("balanced");
}

static void feed(assent_ts since, const char *last_key, const char *go_file)
{
    assent_watch *w;
    const char *first = go_file == NULL ? "m/" : "m/large"; /* The latter has one placement. */
    require(assent_feed_open(db, first, strlen(first), "m0", 2, since, NULL, &w), "open");
    require(assent_feed_with_old(w), "old");
    for (bool done = false; !done;) {
        assent_list *list;
        require(assent_watch_next(w, 60000, &list), "feed");
        for (size_t i = 0; i < assent_list_size(list); i++) {
            const assent_entry *e = assent_list_entry(list, i);
            printf("%.*s %lld %lld\n", (int)e->key_len, (const char *)e->key, number_of(e),
                   number_of(assent_list_old(list, i)));
            done |= has_key(e, last_key);
        }
        fflush(stdout);
        while (go_file != NULL && assent_list_size(list) > 0 && access(go_file, F_OK) != 0)
            usleep(20000);
        assent_list_free(list);
    }
    assent_watch_close(w);
}

static void phantom(void)
{
    assent_txn *reader = assent_txn_new(db), *writer = assent_txn_new(db);
    require(scan_in_transaction(reader, "phantom"), "scan");
    require(assent_put(reader, "elsewhere", 9, "1", 1), "put");
    require(assent_put(writer, "m/b/phantom", 11, "0", 1), "put");
    require(assent_commit(writer, NULL), "commit");
    puts(assent_status_name(assent_commit(reader, NULL)));
    assent_txn_free(reader);
    assent_txn_free(writer);
}

int main(int argc, char **argv)
{
    if (argc < 3)
        return 2;
    const assent_options options = {.cluster_file = argv[1], .client = "app", .timeout_ms = 60000};
    require(assent_open(&db, &options), "open");
    if (strcmp(argv[2], "pages") == 0)
        pages((uint32_t)strtoul(argv[3], NULL, 10), strcmp(argv[4], "down") == 0);
    else if (strcmp(argv[2], "sum") == 0)
        sum(argv[3]);
    else if (strcmp(argv[2], "feed") == 0)
        feed(strtoull(argv[3], NULL, 10), argv[4], NULL);
    else if (strcmp(argv[2], "large") == 0)
        feed(strtoull(argv[3], NULL, 10), "m/large-end", argv[4]);
    else
        phantom();
    assent_close(db);
    return 0;
}
