/* libassent goes on with the file that it has opened while the cluster's changes: maps bring the
 * new one. The coordinators are fakes that have a newer map than the client. */
#include "client_fixture.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "clients/c/handle.h"
#include "clients/c/txn/txn.h"
#include "lib/protocol/map.h"

/* The new file has "a/" at pb instead of pa, and "z/". */
static char *new_text;

/* What arrived, under the fakes' mutex. */
static struct {
    bool known;            /* the coordinators have map 2 */
    assent_status refusal; /* of what was placed by map 1 */
    int refused, committed, status;
    uint32_t epoch; /* of the last COMMIT, as the others */
    uint64_t placement_hash;
    struct participants participants;
    uint32_t described;
    char ordered[64];
} seen;

static const char *const before = "  - {prefix: \"a/\", participants: [pa]}\n";
static const char *const after = "  - {prefix: \"a/\", participants: [pb]}\n"
                                 "  - {prefix: \"z/\", participants: [pb]}\n";

static char *file_text(const char *path)
{
    FILE *file = fopen(path, "r");
    char *text = xcalloc(1, 65536);
    assert_non_null(file);
    assert_true(fread(text, 1, 65535, file) > 0);
    fclose(file);
    return text;
}

static void replace(const char *part, const char *with)
{
    char *old = new_text, *at = strstr(old, part);
    assert_non_null(at);
    char *text = xcalloc(1, 65536);
    snprintf(text, 65536, "%.*s%s%s", (int)(at - old), old, with, at + strlen(part));
    new_text = text;
    free(old);
}

static int setup(void **state)
{
    if (start_fakes(state) != 0)
        return -1;
    memset(&seen, 0, sizeof seen);
    seen.refusal = ASSENT_MAP_CHANGED;
    new_text = file_text(fakes->cluster_file);
    replace(before, after);
    return 0;
}

static int teardown(void **state)
{
    free(new_text);
    return stop_fakes(state);
}

static struct map *new_map(void)
{
    char why[512];
    struct cluster *c = cluster_parse(new_text, strlen(new_text), "new", why, sizeof why);
    if (c == NULL)
        abort();
    struct map *map = cluster_map(c);
    cluster_free(c);
    map->number = map->described = 2;
    map->text = blob_new(bytes_of_text(new_text));
    return map;
}

static void tell_map(struct fake *at, const struct peer *peer)
{
    struct map *map = new_map();
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(map, false);
    map_free(map);
    reply(at, peer, m);
}

/* A coordinator refuses what was placed by an older map than its own, as does a participant. */
static void answer_by_map(struct fake *at, const struct peer *peer, struct msg *m)
{
    uv_mutex_lock(&fakes->mutex);
    bool known = seen.known;
    bool old = known && m->type == MSG_COMMIT && m->head.epoch < 2;
    if (m->type == MSG_COMMIT) {
        seen.refused += old;
        seen.committed += !old;
        seen.epoch = m->head.epoch;
        seen.placement_hash = m->commit.placement_hash;
        seen.participants = m->commit.participants;
    }
    seen.status += m->type == MSG_STATUS;
    uv_mutex_unlock(&fakes->mutex);
    if (known && (old || m->type == MSG_STATUS) && at->role == ROLE_COORDINATOR)
        tell_map(at, peer);
    if (old) {
        answer_result(at, peer, m, seen.refusal);
    } else if (known && m->type == MSG_READ && at->id == 11) {
        struct msg *r = msg_new(MSG_READ_RESULT, NULL);
        r->read_result.request = m->read.request;
        r->read_result.status = ASSENT_WRONG_PLACEMENT;
        reply(at, peer, r);
    } else {
        answer_all(at, peer, m);
    }
}

static void change_map(void)
{
    uv_mutex_lock(&fakes->mutex);
    seen.known = true;
    uv_mutex_unlock(&fakes->mutex);
}

static void assert_by_new_map(assent *db)
{
    look();
    assert_int_equal(seen.epoch, 2);
    assert_int_equal(seen.participants.n, 1);
    assert_int_equal(seen.participants.id[0], 12);
    assert_true(seen.placement_hash == handle_view(db)->cluster->placement_hash);
}

static void a_transaction_goes_where_the_new_file_has_its_keys(void **state)
{
    (void)state;
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    assert_status(commit_one(db, 0, NULL), ASSENT_OK);
    look();
    assert_int_equal(seen.epoch, 1);
    assert_int_equal(seen.participants.id[0], 11);
    change_map();
    assert_status(commit_one(db, 0, NULL), ASSENT_OK); /* placed anew on the way */
    assert_by_new_map(db);
    assert_int_equal(seen.refused, 1);
    assent_txn *t = assent_txn_new(db);
    assert_status(assent_put(t, K("z/new"), K("v")), ASSENT_OK);
    assert_status(assent_commit(t, NULL), ASSENT_OK);
    assent_txn_free(t);
    assert_by_new_map(db);
    assert_int_equal(seen.refused, 1);
    assent_close(db);
}

/* As a participant says that has the new file before the coordinator. */
static void a_key_that_was_not_where_it_was_sought_is_placed_anew(void **state)
{
    (void)state;
    seen.refusal = ASSENT_WRONG_PLACEMENT;
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    change_map();
    assert_status(commit_one(db, 0, NULL), ASSENT_OK);
    assert_by_new_map(db);
    assent_close(db);
}

/* The program has the id, so that only it can begin anew. */
static assent_status build_told(assent_txn *t, void *arg)
{
    assent_txid id;
    ++*(int *)arg;
    assent_status status = assent_put(t, K("a/x"), K("v"));
    return status == ASSENT_OK ? assent_txn_id(t, &id) : status;
}

static void what_cannot_be_placed_anew_is_built_again(void **state)
{
    (void)state;
    int built = 0;
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    change_map();
    assert_status(assent_run(db, build_told, &built, 0, NULL), ASSENT_OK);
    assert_int_equal(built, 2);
    assert_by_new_map(db);
    assent_close(db);
}

static void a_rollback_gives_up_the_id_so_the_commit_follows_the_map(void **state)
{
    (void)state;
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    assent_txn *t = assent_txn_new(db);
    assert_status(build_told(t, &(int){0}), ASSENT_OK);
    assert_status(assent_rollback(t), ASSENT_OK);
    assert_status(assent_put(t, K("a/x"), K("v")), ASSENT_OK);
    change_map();
    assert_status(assent_commit(t, NULL), ASSENT_OK);
    assert_by_new_map(db);
    assent_txn_free(t);
    assent_close(db);
}

static void a_range_that_the_new_file_parts_is_split(void **state)
{
    (void)state;
    replace("\"z/\"", "\"a/m\"");
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    assent_txn *t = assent_txn_new(db);
    assert_status(assent_read_range(t, K("a/"), K("a0"), 0), ASSENT_OK);
    change_map();
    assert_status(assent_commit(t, NULL), ASSENT_OK);
    assert_by_new_map(db);
    assert_int_equal(t->n, 3);
    assert_true(bytes_equal(t->op[1].op.key, bytes_of_text("a/m")));
    assert_true(bytes_equal(t->op[1].op.end, bytes_of_text("a/n")));
    assert_int_equal(assent_commit(t, NULL), ASSENT_SEALED);
    assent_txn_free(t);
    assent_close(db);
}

static void a_read_follows_its_keys(void **state)
{
    (void)state;
    assent_list *list;
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    connect_near(db);
    change_map();
    assert_status(assent_get(db, K("a/x"), &list), ASSENT_OK);
    const assent_entry *entry = assent_list_entry(list, 0);
    assert_int_equal(entry->value_len, 2);
    assert_memory_equal(entry->value, "pb", 2);
    assent_list_free(list);
    look();
    assert_int_equal(seen.status, 1);
    assent_close(db);
}

/* pa tells the position, and then that the key is elsewhere; pb that it was written. */
static void answer_watch(struct fake *at, const struct peer *peer, struct msg *m)
{
    if (m->type != MSG_WATCH) {
        answer_by_map(at, peer, m);
        return;
    }
    struct msg *r = msg_new(MSG_WATCH_RESULT, NULL);
    r->watch_result.request = m->watch.request;
    r->watch_result.since = m->watch.since;
    r->watch_result.ts = m->watch.since + 5;
    if (at->id == 11 && m->watch.since != 0) {
        change_map();
        r->watch_result.status = ASSENT_WRONG_PLACEMENT;
    } else if (at->id == 12) {
        r->watch_result.results = one_result(bytes_of_text("a/x"), at->name, true);
    }
    reply(at, peer, r);
}

static void a_watch_follows_its_keys(void **state)
{
    (void)state;
    assent_watch *w;
    assent_list *list;
    answer_with(answer_watch, ASSENT_OK);
    assent *db = open_app();
    connect_near(db);
    assert_status(assent_watch_open(db, K("a/x"), NULL, 0, 0, NULL, &w), ASSENT_OK);
    assert_status(assent_watch_next(w, 0, &list), ASSENT_OK);
    assert_string_equal(assent_list_info(list)->participant, "pb");
    assent_list_free(list);
    assert_status(assent_watch_next(w, 0, &list), ASSENT_OK); /* begins at pb */
    assent_list_free(list);
    assent_watch_close(w);
    assent_close(db);
}

/* The file that the client opens has pb where nobody listens. */
static void a_node_is_reached_at_its_new_address(void **state)
{
    (void)state;
    struct sockaddr_in nobody = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof nobody;
    assent_list *list;
    char now[32], then[32];
    int fd = socket(AF_INET, SOCK_STREAM, 0); /* holds the port */
    assert_int_equal(bind(fd, (const struct sockaddr *)&nobody, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&nobody, &len), 0);
    snprintf(now, sizeof now, ":%u\"", fake_named("pb")->port);
    snprintf(then, sizeof then, ":%u\"", ntohs(nobody.sin_port));
    replace(now, then);
    write_file(fakes->cluster_file, bytes_of_text(new_text));
    replace(then, now);
    answer_with(answer_by_map, ASSENT_OK);
    assent *db = open_app();
    assent_read_options soon = {.timeout_ms = 100};
    assert_status(assent_get_with(db, K("a/x"), &soon, &list), ASSENT_READ_TIMED_OUT);
    change_map();
    assert_status(commit_one(db, 0, NULL), ASSENT_OK); /* brings the map */
    assert_status(assent_get(db, K("a/x"), &list), ASSENT_OK);
    assent_list_free(list);
    assent_close(db);
    close(fd);
}

/* ---- orders ---- */

static void note_end(void *arg)
{
    *(bool *)arg = true;
}

/* Callers whose call was ended by assent_close() still look at it while the thread ends. */
static void the_view_is_there_until_the_engine_is_freed(void **state)
{
    (void)state;
    uv_loop_t loop;
    char why[512];
    bool ended = false;
    struct host_clock clock = {0};
    struct cluster *c = cluster_load(fakes->cluster_file, why, sizeof why);
    assert_non_null(c);
    assert_int_equal(uv_loop_init(&loop), 0);
    struct engine *e =
        engine_new(&loop, &(struct engine_config){.cluster = c, .client = "app", .clock = &clock});
    engine_close(e, note_end, &ended);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(ended);
    assert_ptr_equal(engine_view(e)->cluster, c);
    engine_free(e);
    assert_int_equal(uv_loop_close(&loop), 0);
    cluster_free(c);
}

static void answer_order(struct fake *at, const struct peer *peer, struct msg *m)
{
    if (m->type != MSG_MAP_ORDER) {
        answer_by_map(at, peer, m);
        return;
    }
    struct bytes text = blob_bytes(m->map_order.text);
    bool good = bytes_has_prefix(text, bytes_of_text("cluster:"));
    uv_mutex_lock(&fakes->mutex);
    seen.known = good;
    seen.described = m->map_order.described;
    snprintf(seen.ordered, sizeof seen.ordered, "%.*s", (int)(text.len < 32 ? text.len : 32),
             (const char *)text.data);
    uv_mutex_unlock(&fakes->mutex);
    if (good)
        tell_map(at, peer);
    struct msg *r = msg_new(MSG_MAP_ORDERED, NULL);
    r->map_ordered.request = m->map_order.request;
    r->map_ordered.status = good ? ASSENT_OK : ASSENT_CONFIG;
    r->map_ordered.number = good ? 2 : 0;
    r->map_ordered.detail = good ? NULL : blob_new(bytes_of_text("line 1: no cluster file"));
    reply(at, peer, r);
}

static void an_ordered_file_is_in_force_when_the_call_ends(void **state)
{
    (void)state;
    uint32_t number = 0;
    answer_with(answer_order, ASSENT_OK);
    assent *db = open_app();
    assert_int_equal(handle_view(db)->map->described, 0);
    assert_status(admin_order(db, bytes_of_text("nonsense"), 0, 0, &number), ASSENT_CONFIG);
    assert_string_equal(assent_error(), "line 1: no cluster file");
    assert_status(admin_order(db, bytes_of_text(new_text), 0, 0, &number), ASSENT_OK);
    assert_int_equal(number, 2);
    assert_int_equal(handle_view(db)->map->number, 2);
    assert_non_null(cluster_place(handle_view(db)->cluster, bytes_of_text("z/1")));
    assert_status(admin_order(db, bytes_of_text(new_text), 2, 0, NULL), ASSENT_OK);
    look();
    assert_int_equal(seen.described, 2);
    assert_status(admin_order(db, bytes_of_text(""), 2, 0, NULL), ASSENT_INVALID);
    assent_close(db);
}

static void an_order_that_reaches_nobody_was_not_sent(void **state)
{
    (void)state;
    stop_node("ca");
    stop_node("cb");
    stop_node("cc");
    assent *db = open_app();
    assert_status(admin_order(db, bytes_of_text(new_text), 0, 100, NULL), ASSENT_NOT_SENT);
    assert_non_null(strstr(assent_error(), "ca: "));
    assent_close(db);
}

#define MAP_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        MAP_TEST(a_transaction_goes_where_the_new_file_has_its_keys),
        MAP_TEST(a_key_that_was_not_where_it_was_sought_is_placed_anew),
        MAP_TEST(what_cannot_be_placed_anew_is_built_again),
        MAP_TEST(a_rollback_gives_up_the_id_so_the_commit_follows_the_map),
        MAP_TEST(a_range_that_the_new_file_parts_is_split),
        MAP_TEST(a_read_follows_its_keys),
        MAP_TEST(a_watch_follows_its_keys),
        MAP_TEST(a_node_is_reached_at_its_new_address),
        MAP_TEST(the_view_is_there_until_the_engine_is_freed),
        MAP_TEST(an_ordered_file_is_in_force_when_the_call_ends),
        MAP_TEST(an_order_that_reaches_nobody_was_not_sent),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests_name("client_map", tests, NULL, NULL);
}
