/* `assent shell`: commands one after another, from a terminal or a script on standard input. */
#include "tools/cli/shell/shell.h"

#include <errno.h>
#include <locale.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/base/utf8.h"
#include "tools/cli/subcommands.h"
#include "tools/common/output.h"

enum { OPTION_KEEP_GOING = 'k', OPTION_INTERACTIVE = 'i' };

/* a line: a value of which every byte is written \xNN, and its key */
#define LINE_BYTES_MAX (4 * (VALUE_BYTES_MAX + KEY_BYTES_MAX) + 4096u)

struct shell_options {
    bool keep_going;
    bool interactive;
};

static const struct argp_option options[] = {
    {"keep-going", OPTION_KEEP_GOING, NULL, 0, "Continue a script after an error", 0},
    {"interactive", OPTION_INTERACTIVE, NULL, 0,
     "Prompt even if standard input is not a terminal, and continue after errors", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct shell_options *own = call->own;
    (void)arg;
    if (key == OPTION_KEEP_GOING)
        own->keep_going = true;
    else
        own->interactive = true;
    return 0;
}

int shell_fail(struct shell *s, int code, const char *format, ...)
{
    char text[4096], where[64];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    snprintf(where, sizeof where, "assent: line %lu: ", s->line_number);
    command_fail_prefix = s->interactive ? "" : where;
    command_fail(code, "%s", text);
    command_fail_prefix = "assent: ";
    shell_json_failed(s, text);
    return code;
}

/* ---- lines that do not come from a terminal ---- */

struct script {
    struct writer text;
    size_t taken; /* of text: lines that were given away */
    bool begun, ended;
    char *line;
};

enum script_result { SCRIPT_LINE, SCRIPT_END, SCRIPT_INTERRUPTED, SCRIPT_BAD };

/* Reads on until there is a line, its end left out; `line` is valid until the next call. */
static enum script_result script_line(struct script *p, struct bytes *line, const char **why)
{
    for (;;) {
        struct bytes rest = bytes_of(p->text.data + p->taken, p->text.len - p->taken);
        const uint8_t *end = rest.len == 0 ? NULL : memchr(rest.data, '\n', rest.len);
        if (end != NULL || (p->ended && rest.len > 0)) {
            size_t len = end == NULL ? rest.len : (size_t)(end - rest.data);
            *line = bytes_of(rest.data, len);
            p->taken += len + (end != NULL);
            return SCRIPT_LINE;
        }
        if (p->ended)
            return SCRIPT_END;
        *why = "the line is too long for any command: split it";
        if (rest.len > LINE_BYTES_MAX)
            return SCRIPT_BAD;
        if (rest.len > 0)
            memmove(p->text.data, rest.data, rest.len);
        p->text.len = rest.len;
        p->taken = 0;
        writer_reserve(&p->text, 65536);
        if (!shell_wait_readable(STDIN_FILENO))
            return SCRIPT_INTERRUPTED;
        ssize_t n = read(STDIN_FILENO, p->text.data + p->text.len, 65536);
        if (n < 0 && errno != EINTR && errno != EAGAIN) {
            *why = strerror(errno);
            return SCRIPT_BAD;
        }
        p->ended = n == 0;
        p->text.len += n > 0 ? (size_t)n : 0;
        if (!p->begun)
            p->taken = p->text.len - utf8_without_mark(writer_view(&p->text)).len;
        p->begun = true;
    }
}

/* ---- one line ---- */

static void failed(struct shell *s, int rc)
{
    if (s->rc == 0 && !s->interactive)
        s->rc = rc;
    if (!s->interactive && (!s->keep_going || rc == SHELL_EXIT_INTERRUPTED))
        s->quits = true;
}

/* Runs its commands up to the first that fails. */
static void run_line(struct shell *s, struct bytes text)
{
    char why[512];
    int rc = 0;
    while (rc == 0 && !s->quits) {
        struct shell_line line;
        shell_json_begin(s);
        enum shell_read got = shell_line_read(&text, &line, why, sizeof why);
        if (got == SHELL_BAD)
            rc = shell_fail(s, EX_USAGE, "%s", why);
        else if (got == SHELL_READ)
            rc = shell_run(s, &line);
        shell_json_end(s, got != SHELL_NOTHING);
        if (got == SHELL_NOTHING)
            return;
        shell_line_free(&line);
    }
    if (rc != 0)
        failed(s, rc);
}

static void prompt_text(const struct shell *s, char *out, size_t size)
{
    snprintf(out, size, "%s%s> ", s->datacenter, s->txn != NULL ? "*" : "");
}

/* ---- the loops ---- */

static void run_terminal(struct shell *s)
{
    struct shell_edit *edit = shell_edit_open(s);
    while (!s->quits) {
        char prompt[NAME_BYTES_MAX + 8];
        shell_calls_tell(s->calls);
        prompt_text(s, prompt, sizeof prompt);
        fflush(stdout);
        const char *line = shell_edit_line(edit, prompt);
        if (line == NULL)
            break;
        run_line(s, bytes_of_text(line));
        s->quits |= !command_output_flush();
    }
    shell_edit_close(edit);
}

static void run_script(struct shell *s)
{
    struct script p = {0};
    bool prompts = s->interactive && s->call->output != OUTPUT_JSON;
    while (!s->quits) {
        char prompt[NAME_BYTES_MAX + 8];
        const char *why = "";
        struct bytes line = {0};
        if (s->interactive)
            shell_calls_tell(s->calls);
        if (prompts) {
            prompt_text(s, prompt, sizeof prompt);
            fputs(prompt, stdout);
        }
        fflush(stdout);
        enum script_result got = script_line(&p, &line, &why);
        if (got == SCRIPT_END) {
            printf("%s", prompts ? "\n" : "");
            break;
        }
        s->line_number++;
        if (got == SCRIPT_LINE)
            run_line(s, line);
        else if (got == SCRIPT_BAD)
            failed(s, shell_fail(s, EX_NOINPUT, "%s", why));
        else if (!s->interactive)
            failed(s, shell_fail(s, SHELL_EXIT_INTERRUPTED, "interrupted"));
        if (got == SCRIPT_BAD)
            break;
        s->quits |= !command_output_flush();
        if (!s->interactive && !s->quits && shell_interrupted())
            failed(s, shell_fail(s, SHELL_EXIT_INTERRUPTED, "interrupted"));
    }
    writer_free(&p.text);
}

/* The transaction that the input ended in. */
static void end_txn(struct shell *s)
{
    if (s->txn == NULL)
        return;
    assent_txn_free(s->txn);
    s->txn = NULL;
    if (s->interactive && s->call->output != OUTPUT_JSON)
        printf("rolled back\n");
    else if (!s->interactive && s->rc == 0)
        s->rc = shell_fail(s, EX_USAGE,
                           "the script ends inside a transaction, which is rolled back: end it "
                           "with commit or rollback");
}

/* ---- the subcommand ---- */

static int open_cluster(struct shell *s)
{
    int rc = command_open(s->call, &s->db);
    if (rc != 0)
        return rc;
    s->cluster = admin_opened(s->db).cluster;
    s->datacenter = s->cluster->datacenter[admin_opened(s->db).datacenter];
    s->session = assent_session_new(s->db);
    s->reading.session = s->session;
    return 0;
}

static int run(struct command_call *call)
{
    const struct shell_options *own = call->own;
    bool terminal = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1;
    struct shell s = {
        .call = call,
        .terminal = terminal,
        .interactive = terminal || own->interactive,
        .keep_going = own->keep_going,
    };
    int rc = open_cluster(&s);
    if (rc != 0)
        return rc;
    /* In the C locale, the line editor silently drops every character that is not ASCII. */
    const char *locale = setlocale(LC_CTYPE, "");
    if (locale == NULL || strcmp(locale, "C") == 0 || strcmp(locale, "POSIX") == 0)
        setlocale(LC_CTYPE, "C.UTF-8");
    s.calls = shell_calls_open();
    (terminal ? run_terminal : run_script)(&s);
    end_txn(&s);
    /* ends the calls that nobody waits for; they may still use the session until then */
    assent_close(s.db);
    shell_calls_close(s.calls);
    assent_session_free(s.session);
    return s.rc;
}

const struct command command_shell = {
    .name = "shell",
    .words = "",
    .summary = "Run transactions and reads interactively or from a script",
    .detail =
        "Type help in the shell to list its commands. On a terminal, the arrow keys recall earlier "
        "lines, and Tab completes commands and keys. The history is stored in "
        "$XDG_STATE_HOME/assent/shell_history (by default under ~/.local/state). Ctrl-C clears the "
        "line or stops waiting for a reply. To leave, type exit or quit, or press Ctrl-D.\n\n"
        "A script stops at the first error, which is reported with its line number and determines "
        "the exit status. With --keep-going, the exit status is the same.\n\n"
        "  printf 'begin; get hello; put hello again; commit' | assent shell\n\n"
        "With -o json, every command prints one JSON object on one line. Its members are command "
        "(absent after a syntax error), status and, after a failure, message. The status is ok, "
        "committed, aborted, unknown or failed; outcome can also return pending or expired. "
        "Commits add the members of txn. Combine -o json with --interactive to drive the shell "
        "from a program.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct shell_options),
    .run = run,
};
