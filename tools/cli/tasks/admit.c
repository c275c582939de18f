#include "tools/cli/tasks/admit.h"

#include <errno.h>
#include <stdarg.h>
#include <uv.h>

#include "lib/system/clock.h"
#include "lib/system/file.h"
#include "lib/system/utc.h"
#include "tools/cli/join/link.h"
#include "tools/cli/join/secret.h"
#include "tools/common/interrupt.h"
#include "tools/common/show.h"

#define TURN_MS     100u
#define PATIENCE_US 3000000u /* A machine's nodes take a moment to start. */
#define LINE_BYTES  768

/* What was last reported about a machine. */
struct report {
    char text[LINE_BYTES];
    bool done;
};

/* Prints a line about the machine on stderr, unless it is the same as the last one. */
__attribute__((format(printf, 3, 4))) static void tell(struct report *r, const struct machine *m,
                                                       const char *format, ...)
{
    char text[LINE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (strcmp(text, r->text) != 0)
        command_print_line(stderr, "%s: %s", m->name, text);
    memcpy(r->text, text, sizeof text);
}

static void tell_failure(struct report *r, const struct machine *m, enum link_result result,
                         const char *why)
{
    if (result == LINK_OTHER_TOKEN && m->token.expires_ms == JOIN_SECRET_EXPIRY)
        tell(r, m, "'assent join' runs there with another join secret or another ADDRESS");
    else if (result == LINK_OTHER_TOKEN)
        tell(r, m, "'assent join' runs there with another token: stop it, and use the token above");
    else if (result == LINK_NODE)
        tell(r, m, "another node is running at that address: stop it before you run 'assent join'");
    else if (result == LINK_OK)
        tell(r, m,
             "'assent join' has failed there: correct the cause that it shows, and repeat it");
    else if (r->text[0] == '\0' || strstr(why, strerror(ECONNREFUSED)) == NULL)
        tell(r, m, "waiting for 'assent join' (%s)", why);
}

static void say_interruptible(const struct change *c)
{
    char line[256];
    snprintf(line, sizeof line,
             "\nassent: %s: interrupted: run the same command again to continue; the tokens "
             "remain valid until they expire\n",
             c->call->command->name);
    interrupt_says(EXIT_INTERRUPTED, line);
}

static bool has_keys(const struct intake *in, int machine)
{
    return intake_first_of(in, machine)->node.keys > 0;
}

/* ---- tokens ---- */

static int show_token(const struct intake *in, const struct change *c, int machine)
{
    char token[JOIN_TOKEN_TEXT_BYTES], time[UTC_TEXT], address[300], path[PATH_MAX];
    const struct machine *m = &in->machine[machine];
    const struct cluster_node *node = &intake_first_of(in, machine)->node;
    const bool v6 = strchr(node->host, ':') != NULL;
    snprintf(address, sizeof address, "%s%s%s:%u", v6 ? "[" : "", node->host, v6 ? "]" : "",
             node->port);
    if (m->token.expires_ms == JOIN_SECRET_EXPIRY) { /* Such a token must stay out of logs. */
        if (c->call->output == OUTPUT_JSON)
            command_json_print(json_pack("{s:s, s:s}", "machine", m->name, "address", address));
        else
            printf("The machine of %s must be running this command, with the join secret:\n  "
                   "assent join %s%s%s\n",
                   m->name, v6 ? "'" : "", address, v6 ? "'" : "");
        return 0;
    }
    join_token_text(&m->token, token);
    utc_text(m->token.expires_ms, time);
    if (in->token_dir != NULL) {
        char line[sizeof token + 1];
        snprintf(line, sizeof line, "%s\n", token);
        snprintf(path, sizeof path, "%s/%s.token", in->token_dir, m->name);
        if (!file_make_directories(in->token_dir, 0700) ||
            !file_put(path, 0600, bytes_of_text(line)))
            return task_fail(c, EX_CANTCREAT, "%s: %s", path, strerror(errno));
    }
    if (c->call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:s, s:s, s:s, s:s}", "machine", m->name, "address", address,
                                     "token", token, "expires", time));
    else
        printf("On the machine of %s, run this command%s%s:\n  assent join %s%s%s %s\n", m->name,
               has_keys(in, machine) ? ", unless it is running" : " before ",
               has_keys(in, machine) ? "" : time, v6 ? "'" : "", address, v6 ? "'" : "", token);
    return 0;
}

static int issue_tokens(struct intake *in, const struct change *c)
{
    const uint64_t now_ms = clock_wall_ms();
    for (int m = 0; m < in->machines; m++) {
        char why[LINK_WHY_BYTES];
        struct join_token *token = &in->machine[m].token;
        const struct cluster_node *first = &intake_first_of(in, m)->node;
        if (has_keys(in, m))
            continue;
        if (join_secret_is_set() && in->token_dir == NULL) {
            if (!join_secret_token(first->host, first->port, token, why, sizeof why))
                return task_fail(c, EX_NOINPUT, "%s", why);
        } else if (token->expires_ms <= now_ms || token->expires_ms == JOIN_SECRET_EXPIRY) {
            *token = join_token_new(now_ms + in->ttl_ms);
        }
    }
    int rc = intake_save(in, c);
    for (int m = 0; rc == 0 && m < in->machines; m++)
        if (c->before == NULL || !intake_is_member(c->before, intake_first_of(in, m)))
            rc = show_token(in, c, m);
    if (rc == 0)
        task_step("TOKENS");
    return rc;
}

/* ---- requests ---- */

/* `file` is the cluster file to install, or NULL to ask for the keys. */
static enum link_result call(const struct intake *in, int machine, const struct writer *file,
                             json_t **reply, char why[LINK_WHY_BYTES])
{
    const struct cluster_node *first = &intake_first_of(in, machine)->node;
    json_t *names = json_array(), *request = json_pack("{s:o}", "nodes", names);
    for (int i = 0; i < in->newcomers; i++)
        if (in->newcomer[i].machine == machine)
            json_array_append_new(names, json_string(in->newcomer[i].node.name));
    if (file != NULL)
        json_object_set_new(request, "file", json_stringn((const char *)file->data, file->len));
    const enum link_result result =
        link_call(first->host, first->port, &in->machine[machine].token, request, reply, why);
    json_decref(request);
    return result;
}

/* Takes all of the machine's keys, or none. */
static bool take_keys(struct intake *in, int machine, const json_t *keys)
{
    size_t k = 0;
    bool good = true;
    for (struct newcomer *n = in->newcomer; n < in->newcomer + in->newcomers; n++) {
        if (n->machine != machine)
            continue;
        const char *hex = json_string_value(json_array_get(keys, k++));
        good = good && hex != NULL && bytes_from_hex(hex, n->node.key[0], NOISE_KEY_BYTES);
    }
    for (struct newcomer *n = in->newcomer; good && n < in->newcomer + in->newcomers; n++)
        if (n->machine == machine)
            n->node.keys = 1;
    return good;
}

static int ask_for_keys(struct intake *in, const struct change *c, int machine, struct report *r)
{
    char why[LINK_WHY_BYTES];
    json_t *reply;
    const struct machine *m = &in->machine[machine];
    const enum link_result result = call(in, machine, NULL, &reply, why);
    const bool expired = clock_wall_ms() >= m->token.expires_ms;
    const bool taken = !expired && take_keys(in, machine, json_object_get(reply, "keys"));
    json_decref(reply);
    if (expired)
        return task_fail(c, EX_NOPERM,
                         "the token of %s expired before that machine joined: run the same command "
                         "again to get a new one",
                         m->name);
    if (!taken) {
        tell_failure(r, m, result, why);
        return 0;
    }
    task_step("KEYS_RECEIVED");
    const int rc = intake_save(in, c);
    tell(r, m, "has created its keys");
    task_step("KEYS_SAVED");
    return rc;
}

int admit_collect_keys(struct intake *in, const struct change *c)
{
    struct report *report = xcalloc((size_t)in->machines + 1, sizeof *report);
    say_interruptible(c);
    int rc = issue_tokens(in, c);
    for (bool waits = true; rc == 0 && waits;) {
        waits = false;
        for (int m = 0; rc == 0 && m < in->machines; m++) {
            if (!has_keys(in, m))
                rc = ask_for_keys(in, c, m, &report[m]);
            waits |= !has_keys(in, m);
        }
        if (waits)
            uv_sleep(TURN_MS);
    }
    interrupt_forget();
    free(report);
    return rc;
}

/* Returns the first of the machine's nodes that does not answer, or NULL. */
static const struct newcomer *silent_node(const struct intake *in, const struct change *c,
                                          int machine, char why[LINK_WHY_BYTES])
{
    for (const struct newcomer *n = in->newcomer; n < in->newcomer + in->newcomers; n++)
        if (n->machine == machine &&
            !link_probe(c->next->id, &n->node, n->node.host, n->node.port, why))
            return n;
    return NULL;
}

/* Once the cluster has the node, --restart plans it again only if it replaces a coordinator. */
static void tell_silence(struct report *r, const struct machine *m, const struct change *c,
                         const struct newcomer *n)
{
    char remedy[128] = "run this command again with --restart";
    if (n->replaces != n->node.id && intake_is_member(c->before, n))
        snprintf(remedy, sizeof remedy, "interrupt this command, and run 'assent node replace %s'",
                 n->node.name);
    tell(r, m,
         "waiting for %s to start: repeat 'assent join' on its machine. If the machine has lost "
         "its data, %s",
         n->node.name, remedy);
}

static int install_at(const struct intake *in, const struct change *c, int machine,
                      struct report *r, bool patient)
{
    char why[LINK_WHY_BYTES], unused[LINK_WHY_BYTES];
    json_t *reply = NULL;
    const struct machine *m = &in->machine[machine];
    const struct newcomer *silent = silent_node(in, c, machine, why);
    if (silent == NULL) {
        r->done = true;
        tell(r, m, "is running");
        return 0;
    }
    /* A running node would log each attempt as a stranger's. */
    const bool listens = silent == intake_first_of(in, machine);
    const enum link_result result =
        listens ? call(in, machine, &c->text, &reply, unused) : LINK_FAILED;
    const bool used = json_is_true(json_object_get(reply, "used"));
    const bool installed = json_is_true(json_object_get(reply, "installed"));
    json_decref(reply);
    if (used)
        return task_fail(
            c, EX_NOPERM,
            "the token of %s was presented again, without the keys that were created "
            "with it, and was refused. If that machine has lost them, run this command "
            "again with --restart",
            m->name);
    if (installed)
        task_step("INSTALLED");
    else if (result == LINK_OK || result == LINK_OTHER_TOKEN)
        tell_failure(r, m, result, why);
    else if (!patient)
        tell_silence(r, m, c, silent);
    return 0;
}

int admit_install(struct intake *in, const struct change *c)
{
    struct report *report = xcalloc((size_t)in->machines + 1, sizeof *report);
    const uint64_t start_us = clock_now_us();
    int rc = 0;
    say_interruptible(c);
    for (bool waits = true; rc == 0 && waits;) {
        waits = false;
        for (int m = 0; rc == 0 && m < in->machines; m++) {
            if (!report[m].done)
                rc = install_at(in, c, m, &report[m], clock_now_us() - start_us < PATIENCE_US);
            waits |= !report[m].done;
        }
        if (waits)
            uv_sleep(TURN_MS);
    }
    interrupt_forget();
    free(report);
    if (rc == 0)
        task_step("RUNNING");
    return rc;
}
