/* `assent prefix set` and `assent prefix remove`. */
#include "tools/cli/subcommands.h"

#include "lib/cluster/write.h"
#include "tools/cli/cluster/history.h"
#include "tools/cli/cluster/receipts.h"
#include "tools/cli/tasks/task.h"

enum {
    OPTION_PARTICIPANTS = 0x500,
    OPTION_FOLLOWERS,
    OPTION_WRITES,
    OPTION_MIN_REPLICAS,
    OPTION_MERGE,
};

struct prefix_call {
    struct change change;
    struct bytes prefix;
    /* An option that was left out is NULL, 0 or false. */
    const char *participants, *followers, *writes;
    int64_t min_replicas;
    bool merge;
};

static const struct argp_option set_options[] = {
    {"participants", OPTION_PARTICIPANTS, "A,B,...", 0,
     "The participants that hold the keys; with --writes majority, the first is the preferred "
     "primary",
     0},
    {"followers", OPTION_FOLLOWERS, "A,B,...", 0,
     "The participants that copy the keys asynchronously; '' for none", 0},
    {"writes", OPTION_WRITES, "MODE", 0, "The replicas that a write waits for: all or majority", 0},
    {"min-replicas", OPTION_MIN_REPLICAS, "N", 0,
     "With --writes all, the fewest in-sync replicas with which writes continue", 0},
    {"merge", OPTION_MERGE, NULL, 0,
     "Make a new prefix multi-master, unless its keys belong to a prefix of another mode", 0},
    CHANGE_WAIT_OPTION,
    CHANGE_OPTIONS,
    {0},
};

static const struct argp_option remove_options[] = {CHANGE_WAIT_OPTION, CHANGE_OPTIONS, {0}};

static int take_once(const char **value, const char *name, const char *arg)
{
    if (*value != NULL)
        return command_fail(EX_USAGE, "%s was given twice: separate several names with commas",
                            name);
    *value = arg;
    return 0;
}

static int option(struct command_call *call, int key, char *arg)
{
    struct prefix_call *own = call->own;
    switch (key) {
    case OPTION_PARTICIPANTS:
        return take_once(&own->participants, "--participants", arg);
    case OPTION_FOLLOWERS:
        return take_once(&own->followers, "--followers", arg);
    case OPTION_WRITES:
        own->writes = arg;
        return strcmp(arg, "all") == 0 || strcmp(arg, "majority") == 0
                   ? 0
                   : command_fail(EX_USAGE, "--writes: '%.80s' is not a mode: use all or majority",
                                  arg);
    case OPTION_MIN_REPLICAS:
        return command_number("--min-replicas", arg, 1, REPLICAS_MAX, &own->min_replicas);
    case OPTION_MERGE:
        own->merge = true;
        return 0;
    default:
        change_option(&own->change, key);
        return 0;
    }
}

static int add_named(struct change *c, struct placement *p, const char *name, bool follower)
{
    const struct cluster_node *node = cluster_node_named(change_base(c), name);
    if (node == NULL || node->role != ROLE_PARTICIPANT)
        return task_fail(c, EX_USAGE,
                         "the cluster has no participant '%s': 'assent names participants' lists "
                         "them",
                         name);
    if (draft_lists(p, node->id))
        return task_fail(c, EX_USAGE,
                         "%s would be listed twice: name it once, in either --participants or "
                         "--followers",
                         name);
    if (!draft_add_replica(p, node->id, follower))
        return task_fail(c, EX_USAGE, "a prefix can have at most %d participants and followers",
                         REPLICAS_MAX);
    return 0;
}

static int add_list(struct change *c, struct placement *p, const char *list, bool follower)
{
    static const char separators[] = ", ";
    int rc = 0;
    while (rc == 0 && *(list += strspn(list, separators)) != '\0') {
        char name[2 * NAME_BYTES_MAX];
        const size_t len = strcspn(list, separators);
        snprintf(name, sizeof name, "%.*s", (int)len, list);
        rc = add_named(c, p, name, follower);
        list += len;
    }
    return rc;
}

/* A follower that --participants names stops being a follower. */
static int set_replicas(const struct prefix_call *own, struct change *c, struct placement *p)
{
    const struct placement was = *p;
    int rc = 0;
    p->followers = 0;
    if (own->participants != NULL) {
        p->replicas = 0;
        rc = add_list(c, p, own->participants, false);
    }
    if (rc == 0 && p->replicas == 0)
        rc = task_fail(c, EX_USAGE, "%s needs at least one participant: use --participants",
                       cluster_word_prefix(p->prefix).text);
    if (rc == 0 && own->followers != NULL)
        return add_list(c, p, own->followers, true);
    for (int i = 0; rc == 0 && i < was.followers; i++)
        if (!draft_lists(p, was.follower[i]))
            rc = add_named(c, p, cluster_node(change_base(c), was.follower[i])->name, true);
    return rc;
}

static int set_mode(const struct prefix_call *own, struct change *c, struct placement *p)
{
    const struct cluster_word prefix = cluster_word_prefix(p->prefix);
    p->merge |= own->merge;
    if (own->writes != NULL)
        p->majority = strcmp(own->writes, "majority") == 0;
    if (own->min_replicas != 0)
        p->least = (int)own->min_replicas;
    if (own->writes == NULL)
        receipts_fit_mode(p);
    if (p->merge && (own->writes != NULL || own->min_replicas != 0))
        return task_fail(c, EX_USAGE,
                         "each master of the multi-master prefix %s commits alone: leave out "
                         "--writes and --min-replicas",
                         prefix.text);
    if (p->majority && own->min_replicas > 1)
        return task_fail(c, EX_USAGE,
                         "%s would be written at a majority, which has no minimum to set: leave "
                         "out --min-replicas, or use --writes all",
                         prefix.text);
    if (!p->merge && p->majority && p->replicas < MAJORITY_MIN)
        return task_fail(c, EX_USAGE,
                         "%s would be written at a majority, which needs at least %d participants: "
                         "name more in --participants, or use --writes all",
                         prefix.text, MAJORITY_MIN);
    if (!p->merge && !p->majority && p->least > p->replicas)
        return task_fail(c, EX_USAGE,
                         "%s would have min-replicas %d, but only %d participant%s: name more in "
                         "--participants, or lower --min-replicas",
                         prefix.text, p->least, p->replicas, p->replicas == 1 ? "" : "s");
    return 0;
}

/* A new prefix begins with the settings that its keys have. */
static int edit_set(struct change *c, struct cluster *draft, void *arg)
{
    const struct prefix_call *own = arg;
    const struct placement *source = cluster_place(draft, own->prefix);
    struct placement p = source != NULL ? *source : (struct placement){.least = 1};
    p.prefix = own->prefix;
    int rc = set_replicas(own, c, &p);
    if (rc == 0)
        rc = set_mode(own, c, &p);
    *draft_placement(draft, own->prefix, true) = p;
    if (rc == 0)
        receipts_follow(c, draft);
    return rc;
}

static bool is_active(const struct change *c, struct bytes prefix)
{
    const struct placement *p = cluster_place(c->before, prefix);
    return p != NULL && p->prefix.len == prefix.len;
}

static int edit_remove(struct change *c, struct cluster *draft, void *arg)
{
    const struct prefix_call *own = arg;
    const struct cluster_word word = cluster_word_prefix(own->prefix);
    struct placement *p = draft_placement(draft, own->prefix, false);
    if (p != NULL && p->parent < 0)
        return task_fail(c, EX_USAGE,
                         "%s cannot be removed, because no shorter prefix could take over its "
                         "keys: move it with 'assent prefix set' instead",
                         word.text);
    if (p != NULL)
        draft_remove_placement(draft, p);
    else if (!is_active(c, own->prefix) && !history_mentions(c, word.text))
        return task_fail(c, EX_USAGE, "the cluster has no prefix %s: 'assent map' lists them",
                         word.text);
    return 0;
}

static int run(struct command_call *call)
{
    struct prefix_call *own = call->own;
    const char *fault = cluster_prefix_parse(call->word[0], &own->prefix);
    if (fault != NULL)
        return command_fail(EX_USAGE, "%s: the prefix %s", call->command->name, fault);
    return task_run(&own->change, call,
                    call->command == &command_prefix_set ? edit_set : edit_remove, own);
}

const struct command command_prefix_set = {
    .name = "prefix set",
    .words = "PREFIX",
    .words_min = 1,
    .words_max = 1,
    .summary = "Move a prefix, or change its replicas, followers or mode",
    .detail = "If PREFIX is new, the command splits it off from the prefix that holds its keys, "
              "and it begins with that prefix's settings. Options that you leave out keep their "
              "values. Write '' for the empty prefix, and \\xNN for a byte that is not printable "
              "ASCII. The keys stay available, apart from brief pauses. The command waits until "
              "the change is "
              "complete; if you interrupt it, the cluster continues.",
    .connects = true,
    .options = set_options,
    .option = option,
    .own_size = sizeof(struct prefix_call),
    .run = run,
};

const struct command command_prefix_remove = {
    .name = "prefix remove",
    .words = "PREFIX",
    .words_min = 1,
    .words_max = 1,
    .summary = "Return the keys of a prefix to the enclosing prefix",
    .detail = "No key is deleted. The keys move to the participants of the longest other prefix "
              "that PREFIX begins with, and take that prefix's settings. The command waits until "
              "the change is complete; if you interrupt it, the cluster continues.",
    .connects = true,
    .options = remove_options,
    .option = option,
    .own_size = sizeof(struct prefix_call),
    .run = run,
};
