/* Opens a blocking handle and then a libuv handle without any option, and prints the value of a key
 * from each.
 *
 *     open_with_credentials KEY */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <assent/uv.h>

static void check(assent_status status)
{
    if (status != ASSENT_OK) {
        fprintf(stderr, "%s: %s\n", assent_status_name(status), assent_error());
        exit(EXIT_FAILURE);
    }
}

static void print(assent_list *list)
{
    const assent_entry *entry = assent_list_entry(list, 0);
    printf("%.*s\n", (int)entry->value_len, (const char *)entry->value);
    assent_list_free(list);
}

static void on_closed(void *arg)
{
    (void)arg;
}

static void on_value(assent_status status, assent_list *list, const char *why, void *db)
{
    if (status == ASSENT_OK)
        print(list);
    else
        fprintf(stderr, "%s: %s\n", assent_status_name(status), why);
    assent_close_uv(db, on_closed, NULL);
}

int main(int argc, char **argv)
{
    const assent_options none = {0};
    assent *db;
    assent_list *list;
    uv_loop_t loop;
    if (argc != 2)
        return EXIT_FAILURE;
    check(assent_open(&db, &none));
    check(assent_get(db, argv[1], strlen(argv[1]), &list));
    print(list);
    assent_close(db);

    uv_loop_init(&loop);
    check(assent_open_uv(&db, &loop, &none));
    check(assent_get_uv(db, NULL, argv[1], strlen(argv[1]), on_value, db));
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
