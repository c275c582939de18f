#include "tools/cli/tasks/task.h"

#include <errno.h>
#include <stdarg.h>
#include <sys/stat.h>

#include "lib/cluster/change/origin.h"
#include "lib/cluster/credentials.h"
#include "lib/cluster/keys.h"
#include "lib/cluster/write.h"
#include "lib/system/file.h"
#include "lib/system/text_file.h"
#include "lib/wire/armor.h"
#include "tools/cli/cluster/receipts.h"
#include "tools/common/output.h"
#include "tools/common/show.h"

int task_fail(const struct change *c, int status, const char *format, ...)
{
    char text[2048];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return command_fail(status, "%s: %s", c->call->command->name, text);
}

int task_open(struct change *c, const struct command_call *call)
{
    const int rc = change_open(c, call);
    return rc == 0 ? task_check_admin(c) : rc;
}

int task_check_admin(const struct change *c)
{
    const struct cluster_client *client = cluster_client_named(c->before, c->login.client);
    if (client != NULL && !client->admin)
        return task_fail(c, command_exit_of(ASSENT_DENIED),
                         "client %s may not change the cluster: use the credentials of an admin "
                         "client",
                         client->name);
    return 0;
}

int task_propose(struct change *c, task_edit *edit, void *arg)
{
    struct cluster draft;
    struct writer text = {0};
    draft_init(&draft, change_base(c));
    int rc = edit(c, &draft, arg);
    if (rc == 0) {
        cluster_text(&draft, &text);
        if (c->waits == NULL) /* A rescue may change only the coordinators. */
            target_copy_suspensions(blob_bytes(c->login.text), &text);
        rc = change_propose(c, writer_view(&text), NULL);
    }
    writer_free(&text);
    draft_free(&draft);
    return rc;
}

/* Returns whether the text has a comment that `generated` lacks. A # inside a prefix is in both. */
static bool has_own_comment(struct bytes text, struct bytes generated)
{
    for (size_t at = 0; at < text.len; at++) {
        size_t end = at;
        if (text.data[at] != '#' || (at > 0 && text.data[at - 1] > ' '))
            continue;
        while (end < text.len && strchr("\r\n'\"", text.data[end]) == NULL)
            end++;
        if (memmem(generated.data, generated.len, text.data + at, end - at) == NULL)
            return true;
    }
    return false;
}

static void warn_of_comments(struct change *c)
{
    struct writer text = {0}, generated = {0};
    const struct blob *file = c->wanted.file != NULL ? c->wanted.text : c->state->view->map->text;
    if (file == NULL)
        return;
    origin_strip(blob_bytes(file), &text);
    cluster_text(change_base(c), &generated);
    if (has_own_comment(writer_view(&text), writer_view(&generated)))
        change_note(c, true,
                    "drops comments from the active cluster file: to keep a copy, first run "
                    "'assent map --save FILE'");
    writer_free(&text);
    writer_free(&generated);
}

/* The gateway adds a receipt to each transaction, by default under _txn/. */
static void warn_of_receipts(struct change *c)
{
    const struct placement *receipts = cluster_place(c->next, bytes_of_text(RECEIPTS_PREFIX));
    bool converts = false;
    for (int i = 0; i < c->next->placements; i++) {
        const struct placement *is = &c->next->placement[i];
        const struct placement *was = cluster_place(change_base(c), is->prefix);
        converts |= is->majority && (was == NULL || !was->majority);
    }
    if (converts && receipts != NULL && !receipts->majority)
        change_note(c, true,
                    "commits through the gateway still wait for all replicas of its receipts: also "
                    "run 'assent prefix set _txn/ --writes majority' with the same --participants");
}

int task_review(struct change *c)
{
    if (c->differences > 0 && c->state != NULL) {
        warn_of_comments(c);
        if (c->next != NULL)
            warn_of_receipts(c);
    }
    if (c->differences > 0)
        change_show(c);
    else if (c->call->output != OUTPUT_JSON)
        puts((c->pending || (c->waits != NULL && origin_find_unfinished(c->state->view) >= 0)) &&
                     !c->only_clients
                 ? "nothing to change: the change in progress is already as requested"
                 : "nothing to change: the active configuration is already as requested");
    command_output_flush();
    return c->differences == 0 || c->dry_run ? 0 : change_confirm(c);
}

/* Credentials that name only replaced nodes would no longer find the cluster. */
static void update_credentials(const struct change *c)
{
    char why[512];
    struct stat st;
    struct writer was = {0}, is = {0};
    const char *path = c->login.credentials;
    struct credentials *now = xcalloc(1, sizeof *now);
    if (path != NULL && stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
        text_file_read(path, CLUSTER_FILE_BYTES_MAX, "", &was, why, sizeof why) &&
        credentials_read(writer_view(&was), now) &&
        memcmp(now->keys.public, c->login.keys.public, NOISE_KEY_BYTES) == 0) {
        char datacenter[sizeof now->datacenter];
        memcpy(datacenter, now->datacenter, sizeof datacenter);
        credentials_make(c->next, c->login.client, &c->login.keys, datacenter, now);
        credentials_write(now, &is);
        if (!bytes_equal(writer_view(&was), writer_view(&is)) &&
            !file_replace(path, writer_view(&is)))
            fprintf(stderr, "warning: cannot update the nodes in %s: %s\n", path, strerror(errno));
    }
    armor_wipe(&was);
    armor_wipe(&is);
    keypair_wipe(&now->keys);
    free(now);
}

void task_finish(const struct change *c, json_t *more)
{
    if (!c->dry_run && !c->no_wait && !(c->pending && c->only_clients))
        update_credentials(c);
    if (c->call->output == OUTPUT_JSON) {
        json_t *json = change_json(c);
        if (more != NULL)
            json_object_update(json, more);
        command_json_print(json);
    } else if (!c->dry_run) {
        change_print_removed(c);
        puts(c->no_wait ? CHANGE_STORED : "done");
    }
    json_decref(more);
}

int task_run(struct change *c, const struct command_call *call, task_edit *edit, void *arg)
{
    return task_run_until(c, call, edit, arg, NULL);
}

int task_run_until(struct change *c, const struct command_call *call, task_edit *edit, void *arg,
                   int (*await)(const struct change *c))
{
    int rc = task_open(c, call);
    if (rc == 0)
        rc = task_propose(c, edit, arg);
    if (rc == 0)
        rc = change_check(c);
    if (rc == 0)
        rc = task_review(c);
    if (rc == 0 && !c->dry_run)
        rc = change_carry_out(c);
    if (rc == 0 && !c->dry_run && !c->no_wait && await != NULL)
        rc = await(c);
    if (rc == 0)
        task_finish(c, NULL);
    change_free(c);
    return rc;
}
