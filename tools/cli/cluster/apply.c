/* `assent apply`: activates a cluster file that a person has edited. */
#include "lib/system/text_file.h"
#include "tools/cli/subcommands.h"

#include <sys/stat.h>

#include "tools/cli/cluster/change.h"
#include "tools/cli/cluster/history.h"
#include "tools/common/show.h"

static const struct argp_option options[] = {
    CHANGE_CALLS_OPTION, CHANGE_LOSS_OPTION, CHANGE_WAIT_OPTION, CHANGE_OPTIONS, {0}};

static bool same_file(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static int read_file(struct change *c, const char *file)
{
    char why[512];
    struct writer text = {0};
    int rc =
        text_file_read(file, CLUSTER_FILE_BYTES_MAX, "the cluster file", &text, why, sizeof why)
            ? change_propose(c, writer_view(&text), file)
            : command_fail(EX_NOINPUT, "apply: %s", why);
    writer_free(&text);
    return rc;
}

/* The cluster file remembers only a coordinator's first key, so a file from between two
 * replacements looks like a further replacement. It would lock out the coordinator that works. */
static int check_coordinator_keys(const struct change *c)
{
    for (int i = 0; i < c->next->coordinators; i++) {
        const struct cluster_node *is = cluster_node(c->next, c->next->coordinator[i]);
        const struct cluster_node *was = cluster_node(c->before, is->id);
        if (was != NULL && !cluster_share_key(was, is) && history_has_retired_key(c, is))
            return command_fail(EX_USAGE,
                                "apply: %s is out of date, because it has a former key of "
                                "coordinator %s: make your changes in a copy of the active file, "
                                "which 'assent map --save FILE' writes",
                                c->file, is->name);
    }
    return 0;
}

static void show(struct change *c)
{
    if (c->differences > 0)
        change_show(c);
    else if (c->blind)
        printf("%s is the file given as --cluster, and no other file has been applied yet, so its "
               "changes cannot be listed\n",
               c->file);
    else
        printf("nothing to change: the cluster file in force says the same as %s\n", c->file);
}

static void print_end(const struct change *c)
{
    struct cluster_difference *stale = cluster_compare(c->login.cluster, c->next);
    printf("done: the cluster is as %s says\n", c->file);
    change_print_removed(c);
    if (c->login.credentials != c->login.source && !same_file(c->file, c->login.source) &&
        stale[0].text[0] != '\0')
        printf("start nodes and applications with %s from now on: %s is out of date\n", c->file,
               c->login.source);
    free(stale);
}

static int run(struct command_call *call)
{
    struct change *c = call->own;
    c->call = call;
    c->replaces = true;
    int rc = read_file(c, call->word[0]);
    if (rc == 0)
        rc = change_open(c, call);
    if (rc == 0) {
        c->blind = c->described == 0 && same_file(c->file, c->login.source);
        rc = change_check(c);
    }
    if (rc == 0)
        rc = check_coordinator_keys(c);
    if (rc == 0 && call->output != OUTPUT_JSON)
        show(c);
    if (rc == 0 && !c->dry_run)
        rc = change_check_coordinators(c);
    if (rc == 0 && (c->differences > 0 || c->blind) && !c->dry_run)
        rc = change_confirm(c);
    if (rc == 0 && !c->dry_run)
        rc = change_carry_out(c);
    if (rc == 0 && call->output == OUTPUT_JSON)
        command_json_print(change_json(c));
    else if (rc == 0 && !c->dry_run && c->no_wait)
        puts(CHANGE_STORED);
    else if (rc == 0 && !c->dry_run)
        print_end(c);
    change_free(c);
    return rc;
}

const struct command command_apply = {
    .name = "apply",
    .words = "FILE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Apply a changed cluster file to a running cluster",
    .detail =
        "The command lists the changes in FILE and asks for confirmation. It then waits until "
        "every new or running participant has copied the keys that FILE assigns to it, and removed "
        "participants "
        "have released theirs. It also waits for a change of 'writes' or of a prefix's primary. If "
        "you interrupt the command, the cluster continues the change. FILE replaces any change "
        "that is in progress. If the change is not allowed, the command explains what to do and "
        "exits with status 64, or 78 if FILE is invalid.",
    .connects = true,
    .options = options,
    .option = change_take_option,
    .own_size = sizeof(struct change),
    .run = run,
};
