/* `assent load`: a file of rows into keys. All of it is read and checked before the first row is
 * stored, so that a file is refused as a whole; then it is read again. */
#include "tools/cli/bulk/load.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/limits.h"
#include "lib/system/clock.h"
#include "lib/system/progress.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"

#define PER_TXN_DEFAULT 100
#define CLIENTS_DEFAULT 8
#define CLIENTS_MOST    1000
#define BAR_WIDTH       30
/* rows checked between two looks at the clock */
#define CHECK_ROWS 4096u

enum {
    OPTION_PREFIX = 256,
    OPTION_FORMAT,
    OPTION_PER_TXN,
    OPTION_CLIENTS,
    OPTION_KEY,
    OPTION_VALUE,
    OPTION_ENCODING,
    OPTION_SEPARATOR,
    OPTION_SKIP,
    OPTION_KEEP,
    OPTION_NAMES,
    OPTION_SPACES,
    OPTION_HEX,
    OPTION_DRY_RUN
};

struct load_call {
    struct load load;
    struct rows_options rows;
    bool dry_run;
};

static const struct argp_option options[] = {
    {"prefix", OPTION_PREFIX, "P", 0,
     "Prepend P to every key. In the output of 'assent scan', P replaces the prefix that was "
     "scanned",
     0},
    {"format", OPTION_FORMAT, "csv|jsonl", 0,
     "The file format (default: jsonl if the name ends in .jsonl, .ndjson or .json, or if the "
     "content begins like JSON; otherwise csv)",
     0},
    {"key", OPTION_KEY, "COLUMN", 0,
     "The column or JSON member that holds the key (default: a column with a name such as id or "
     "order_id, otherwise the first column; in JSON, the member 'key')",
     0},
    {"value", OPTION_VALUE, "COLUMN", 0,
     "The column or JSON member that holds the value (default: the whole row, as a JSON object)",
     0},
    {"separator", OPTION_SEPARATOR, "C", 0,
     "The column separator: one character, or 'tab' (default: detect a comma, semicolon, tab or |)",
     0},
    {"encoding", OPTION_ENCODING, "NAME", 0,
     "The character encoding, such as windows-1252 or UTF-16 (default: UTF-8)", 0},
    {"skip", OPTION_SKIP, "LINES", 0,
     "Skip these lines of a table, such as titles or totals (example: 1-2,90)", 0},
    {"keep", OPTION_KEEP, "LINES", 0, "Load these lines even if they do not look like data", 0},
    {"names", OPTION_NAMES, "NAME,...", 0, "The column names, for a table without a header row", 0},
    {"spaces", OPTION_SPACES, "trim|keep", 0,
     "Trim or keep the spaces around the fields of a table (default: keep them in values, trim "
     "them from column names, and reject keys that have them)",
     0},
    {"hex", OPTION_HEX, "bytes|text", 0,
     "Store a JSON value such as {\"hex\": \"00ff\"} as the bytes that it encodes, or as text", 0},
    {"dry-run", OPTION_DRY_RUN, 0, 0, "Show the keys and values without storing them", 0},
    {"per-txn", OPTION_PER_TXN, "K", 0, "Maximum rows per transaction (default: 100)", 0},
    {"clients", OPTION_CLIENTS, "N", 0, "Concurrent transactions (default: 8)", 0},
    {0},
};

/* ---- options ---- */

/* The number of the word that arg is, from 1 on. */
static int one_of(const char *name, const char *arg, const char *first, const char *second,
                  int *out)
{
    *out = strcmp(arg, first) == 0 ? 1 : strcmp(arg, second) == 0 ? 2 : 0;
    return *out > 0 ? 0
                    : command_fail(EX_USAGE, "%s: '%.80s' is neither %s nor %s", name, arg, first,
                                   second);
}

static int separator(const char *arg, char *out)
{
    bool tab = strcmp(arg, "tab") == 0 || strcmp(arg, "\\t") == 0;
    *out = tab ? '\t' : arg[0];
    if ((tab || strlen(arg) == 1) && strchr("\"\r\n", *out) == NULL)
        return 0;
    return command_fail(
        EX_USAGE, "--separator: '%.80s' is not a separator; give one character, or 'tab'", arg);
}

static int option(struct command_call *call, int key, char *arg)
{
    struct load_call *own = call->own;
    struct rows_options *rows = &own->rows;
    int rc, word;
    switch (key) {
    case OPTION_PREFIX:
        rows->prefix = arg;
        return 0;
    case OPTION_FORMAT:
        rows->format = strcmp(arg, "csv") == 0 ? ROWS_CSV : ROWS_JSONL;
        if (rows->format == ROWS_CSV || strcmp(arg, "jsonl") == 0)
            return 0;
        return command_fail(EX_USAGE, "--format: '%.80s' is not a format; use csv or jsonl", arg);
    case OPTION_KEY:
        rows->key_column = arg;
        return 0;
    case OPTION_VALUE:
        rows->value_column = arg;
        return 0;
    case OPTION_ENCODING:
        rows->encoding = arg;
        return 0;
    case OPTION_SEPARATOR:
        return separator(arg, &rows->separator);
    case OPTION_SKIP:
    case OPTION_KEEP:
        if (table_lines_parse(arg, key == OPTION_SKIP ? &rows->skip : &rows->keep))
            return 0;
        return command_fail(EX_USAGE,
                            "--%s: '%.80s' is not a list of line numbers; write it like 1-2,90",
                            key == OPTION_SKIP ? "skip" : "keep", arg);
    case OPTION_NAMES:
        rows->names = arg;
        return 0;
    case OPTION_SPACES:
        rc = one_of("--spaces", arg, "keep", "trim", &word);
        rows->spaces = word == 1 ? ROWS_SPACES_KEEP : ROWS_SPACES_TRIM;
        return rc;
    case OPTION_HEX:
        rc = one_of("--hex", arg, "bytes", "text", &word);
        rows->hex = word == 1 ? ROWS_HEX_BYTES : ROWS_HEX_TEXT;
        return rc;
    case OPTION_DRY_RUN:
        own->dry_run = true;
        return 0;
    case OPTION_PER_TXN:
        return command_number("--per-txn", arg, 1, OPS_MAX, &own->load.per_txn);
    default:
        return command_number("--clients", arg, 1, CLIENTS_MOST, &own->load.clients);
    }
}

/* ---- showing ---- */

void load_clear_progress(const struct load *l)
{
    if (l->shows_progress)
        progress_clear();
}

int load_fail(const struct load *l, int rc, const char *sentence)
{
    load_clear_progress(l);
    return command_fail(rc, "%s: %s: %s", l->call->command->name, l->path, sentence);
}

static double done_of_file(const struct load *l)
{
    return l->size == 0 ? 0 : (double)rows_bytes(l->rows) / (double)l->size;
}

static enum rows_result next_of_file(struct load *l, struct row *row, char *why, size_t why_size)
{
    return rows_next(l->rows, row, why, why_size);
}

void load_show_progress(const struct load *l, const char *what, uint64_t n)
{
    double seconds = (double)(clock_now_us() - l->began_us) / 1e6;
    double done = l->done(l);
    int filled = (int)(done * BAR_WIDTH);
    char bar[BAR_WIDTH + 1];
    for (int i = 0; i < BAR_WIDTH; i++)
        bar[i] = i < filled ? '#' : '.';
    bar[BAR_WIDTH] = '\0';
    progress_show("%3.0f %%  %" PRIu64 " %s, %.0f/s  [%s]", done * 100, n, what,
                  seconds > 0 ? (double)n / seconds : 0, bar);
}

static void summary(const struct load *load)
{
    double seconds = (double)(clock_now_us() - load->began_us) / 1e6;
    load_clear_progress(load);
    if (load->call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:I, s:I, s:I, s:f}", "rows", (json_int_t)load->loaded,
                                     "transactions", (json_int_t)load->transactions, "retries",
                                     (json_int_t)load->retries, "seconds", seconds));
    else
        printf("loaded %llu rows in %llu transactions, %llu retries, %.2f s (%.0f rows/s)\n",
               (unsigned long long)load->loaded, (unsigned long long)load->transactions,
               (unsigned long long)load->retries, seconds,
               seconds > 0 ? (double)load->loaded / seconds : 0);
}

/* ---- the file ---- */

static bool ends_with(const char *text, const char *end)
{
    size_t n = strlen(text), m = strlen(end);
    return n >= m && strcasecmp(text + n - m, end) == 0;
}

static enum rows_format format_of(const char *path)
{
    return ends_with(path, ".jsonl") || ends_with(path, ".ndjson") || ends_with(path, ".json")
               ? ROWS_JSONL
               : ROWS_BY_CONTENT;
}

/* What can be read only once, in a file without a name. NULL with errno. */
static FILE *kept(FILE *from)
{
    const char *directory = getenv("TMPDIR");
    char path[4096];
    uint8_t chunk[64 * 1024];
    size_t n;
    snprintf(path, sizeof path, "%s/assent-load-XXXXXX",
             directory == NULL || *directory == '\0' ? "/tmp" : directory);
    int fd = mkstemp(path);
    if (fd < 0)
        return NULL;
    unlink(path);
    FILE *file = fdopen(fd, "w+");
    while ((n = fread(chunk, 1, sizeof chunk, from)) > 0)
        if (fwrite(chunk, 1, n, file) != n)
            break;
    if (ferror(from) == 0 && fflush(file) == 0 && n == 0) {
        rewind(file);
        return file;
    }
    int error = errno;
    fclose(file);
    errno = error;
    return NULL;
}

static FILE *open_file(struct load *l)
{
    struct stat about;
    bool standard = strcmp(l->path, "-") == 0;
    FILE *file = standard ? stdin : fopen(l->path, "r");
    if (file == NULL) {
        command_fail(EX_NOINPUT, "load: cannot open %s: %s", l->path, strerror(errno));
        return NULL;
    }
    if (fstat(fileno(file), &about) != 0 || !S_ISREG(about.st_mode) || ftello(file) != 0) {
        FILE *copy = kept(file);
        if (copy == NULL)
            command_fail(EX_NOINPUT,
                         "load: cannot copy %s to a temporary file: %s; check the input, and the "
                         "free space in TMPDIR (default: /tmp)",
                         l->path, strerror(errno));
        if (!standard)
            fclose(file);
        file = copy;
    }
    if (file != NULL && fstat(fileno(file), &about) == 0)
        l->size = (uint64_t)about.st_size;
    return file;
}

/* Reads all rows, and says what is wrong with the first that does not do. */
static int check(struct load *l)
{
    char why[1024], text[1200];
    struct row row;
    enum rows_result got;
    while ((got = rows_next(l->rows, &row, why, sizeof why)) == ROWS_ROW) {
        blob_unref(row.key);
        blob_unref(row.value);
        if (l->shows_progress && row.number % CHECK_ROWS == 0)
            load_show_progress(l, "rows checked", row.number);
    }
    load_clear_progress(l);
    const char *encoding = ((const struct load_call *)l->call->own)->rows.encoding;
    /* In the wrong byte order or width, a whole table reads as one long header. */
    if (got == ROWS_END && row.number == 1 && row.line == 1 && encoding != NULL &&
        l->size > sizeof(uint32_t))
        return load_fail(l, EX_DATAERR,
                         "the text has no line break in this encoding: check --encoding, "
                         "including its byte order, as in UTF-16BE");
    if (got == ROWS_END) {
        const char *remark = rows_remark(l->rows);
        if (remark != NULL || row.number == 1)
            load_fail(l, 0, remark != NULL ? remark : "the file has no rows");
        return 0;
    }
    snprintf(text, sizeof text, "row %llu, line %llu: %s; nothing is loaded",
             (unsigned long long)row.number, (unsigned long long)row.line, why);
    return load_fail(l, EX_DATAERR, text);
}

static int run(struct command_call *call)
{
    struct load_call *own = call->own;
    struct load *load = &own->load;
    load->call = call;
    load->path = call->word[0];
    load->next = next_of_file;
    load->done = done_of_file;
    load->per_txn = load->per_txn == 0 ? PER_TXN_DEFAULT : load->per_txn;
    load->clients = load->clients == 0 ? CLIENTS_DEFAULT : load->clients;
    load->shows_progress = isatty(STDERR_FILENO) != 0;
    if (own->rows.format == ROWS_BY_CONTENT)
        own->rows.format = format_of(load->path);
    FILE *file = open_file(load);
    if (file == NULL)
        return EX_NOINPUT;
    load->rows = rows_open(file, &own->rows);
    load->began_us = clock_now_us();
    int rc = check(load);
    rows_rewind(load->rows);
    if (rc == 0)
        rc = own->dry_run ? load_dry_run(load) : load_commit(load);
    if (!own->dry_run)
        summary(load);
    rows_close(load->rows);
    if (file != stdin)
        fclose(file);
    return rc;
}

const struct command command_load = {
    .name = "load",
    .words = "FILE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Import a CSV or JSON Lines file",
    .detail =
        "FILE may be - for standard input. The output of 'assent scan -o csv' and 'assent "
        "scan -o json' is loaded as exactly the original keys and values. The command "
        "validates the whole file before it stores anything. If several rows differ but have "
        "the same key, the last one wins, but a CSV file is rejected unless you give --key or the "
        "key column is named id, _id, key or k. If a transaction fails, the command stops "
        "and reports the rows and lines that were not loaded.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct load_call),
    .run = run,
};
