/* `assent-chaos links`: the main thread reads options and commands, the links run on their own.
 * Every command is answered by "ok" behind what it prints, or "error: ...", so that a program may
 * drive it. Ends with its input, `quit`, SIGINT or SIGTERM. */
#include <argp.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "chaos/proxy/link_command.h"
#include "lib/base/utf8.h"
#include "lib/cluster/cluster.h"

#define LINKS_MAX  256
#define HOST_BYTES 256

struct request {
    char listen_host[HOST_BYTES], host[HOST_BYTES];
    struct link_options options;
};

struct args {
    int n;
    struct request request[LINKS_MAX];
    uint64_t seed;
};

/* ---- options ---- */

enum {
    OPTION_LISTEN = 'l',
    OPTION_TO = 't',
    OPTION_DELAY = 'd',
    OPTION_JITTER = 'j',
    OPTION_BANDWIDTH = 'b',
    OPTION_SLOW_CLOSE = 'c',
    OPTION_SEED = 's'
};

static const struct argp_option options[] = {
    {"listen", OPTION_LISTEN, "[HOST:]PORT", 0,
     "Define a link that listens here (default HOST: 127.0.0.1; PORT 0 picks a free port). The "
     "options that follow, except --seed, apply to this link",
     0},
    {"to", OPTION_TO, "HOST:PORT", 0, "Forward the link's connections to this address", 0},
    {"delay", OPTION_DELAY, "TIME", 0, "One-way delay in each direction, such as 40ms", 0},
    {"jitter", OPTION_JITTER, "TIME", 0, "Add a random delay of up to TIME, without reordering", 0},
    {"bandwidth", OPTION_BANDWIDTH, "BYTES", 0, "Bytes per second in each direction, such as 10M",
     0},
    {"slow-close", OPTION_SLOW_CLOSE, "TIME", 0, "Delay the end of each stream by TIME", 0},
    {"seed", OPTION_SEED, "NUMBER", 0, "Seed for jitter and corruption (default: 1)", 0},
    {0},
};

/* Reads "port", "host:port" or "[address]:port". Unlike in a cluster file, the port may be 0. */
static bool listen_address_parse(const char *text, char host[HOST_BYTES], uint16_t *port)
{
    char address[HOST_BYTES + sizeof "[]:65535"];
    snprintf(address, sizeof address, "%s%s", strchr(text, ':') == NULL ? "127.0.0.1:" : "", text);
    char *colon = strrchr(address, ':');
    if (colon == NULL || strcmp(colon, ":0") != 0)
        return cluster_address_parse(address, 0, host, port);
    uint16_t unused;
    *colon = '\0';
    *port = 0;
    return cluster_address_parse(address, 1, host, &unused);
}

static void parse_listen(struct args *a, const char *text, struct argp_state *state)
{
    if (a->n == LINKS_MAX)
        argp_error(state, "more than %d links", LINKS_MAX);
    if (a->n > 0 && a->request[a->n - 1].host[0] == '\0')
        argp_error(state, "--listen %s: the previous link has no --to HOST:PORT", text);
    struct request *r = &a->request[a->n++];
    if (!listen_address_parse(text, r->listen_host, &r->options.listen_port))
        argp_error(state,
                   "--listen %s: must be PORT or HOST:PORT (write an IPv6 address as in [::1]:1)",
                   text);
}

static void parse_time(uint64_t *us, const char *name, const char *text, struct argp_state *state)
{
    if (!link_time_parse(text, us))
        argp_error(state, "--%s %s: must be a time such as 40ms (us, ms, s, m or h; at most 24h)",
                   name, text);
}

static void parse_of_link(struct request *r, int key, const char *text, struct argp_state *state)
{
    switch (key) {
    case OPTION_TO:
        if (!cluster_address_parse(text, 0, r->host, &r->options.port))
            argp_error(state, "--to %s: must be HOST:PORT (write an IPv6 address as in [::1]:1)",
                       text);
        break;
    case OPTION_DELAY:
        parse_time(&r->options.delay_us, "delay", text, state);
        break;
    case OPTION_JITTER:
        parse_time(&r->options.jitter_us, "jitter", text, state);
        break;
    case OPTION_SLOW_CLOSE:
        parse_time(&r->options.slow_close_us, "slow-close", text, state);
        break;
    default:
        if (!link_bytes_parse(text, &r->options.bandwidth) || r->options.bandwidth == 0)
            argp_error(state, "--bandwidth %s: must be bytes per second, such as 10M (k, M or G)",
                       text);
    }
}

static void parse_seed(struct args *a, const char *text, struct argp_state *state)
{
    char *end;
    errno = 0;
    a->seed = strtoull(text, &end, 10);
    if (*text < '0' || *text > '9' || *end != '\0' || errno != 0)
        argp_error(state, "--seed %s: must be a number", text);
}

static error_t parse(int key, char *text, struct argp_state *state)
{
    struct args *a = state->input;
    switch (key) {
    case OPTION_LISTEN:
        parse_listen(a, text, state);
        return 0;
    case OPTION_SEED:
        parse_seed(a, text, state);
        return 0;
    case OPTION_TO:
    case OPTION_DELAY:
    case OPTION_JITTER:
    case OPTION_BANDWIDTH:
    case OPTION_SLOW_CLOSE:
        if (a->n == 0)
            argp_error(state, "begin every link with --listen PORT; its other options follow");
        else
            parse_of_link(&a->request[a->n - 1], key, text, state);
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "unexpected argument '%s': commands are read from standard input", text);
        return 0;
    case ARGP_KEY_END:
        if (a->n == 0)
            argp_error(state, "no link: give at least --listen PORT --to HOST:PORT");
        else if (a->request[a->n - 1].host[0] == '\0')
            argp_error(state, "the last link has no --to HOST:PORT");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static bool open_all(struct links *s, struct args *a)
{
    for (int i = 0; i < a->n; i++) {
        struct request *r = &a->request[i];
        char why[512];
        r->options.listen_host = r->listen_host;
        r->options.host = r->host;
        r->options.seed = a->seed + (uint64_t)i;
        if (links_add(s, &r->options, why, sizeof why) < 0) {
            fprintf(stderr, "assent-chaos links: link %d: %s\n", i + 1, why);
            return false;
        }
    }
    for (int i = 0; i < a->n; i++) {
        struct request *r = &a->request[i];
        printf("%d  %s:%u -> %s:%u\n", i + 1, r->listen_host, link_port(links_at(s, i)), r->host,
               r->options.port);
    }
    return true;
}

/* ---- commands ---- */

struct console {
    struct links *links;
    int signals; /* a descriptor that is readable when it is time to end */
    bool over;
    int lines, refused;
    char line[LINK_COMMAND_BYTES_MAX + 2]; /* a longer one is cut, and refused for its length */
    size_t bytes;
    bool returned; /* the last byte was a CR, which ended its line: a LF behind it ends none */
};

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void console_wait(struct console *c, uint64_t us)
{
    uint64_t end = now_ms() + (us + 999) / 1000, now;
    while (!c->over && (now = now_ms()) < end) {
        struct pollfd poll_for = {.fd = c->signals, .events = POLLIN};
        uint64_t left = end - now;
        if (poll(&poll_for, 1, left > 60000 ? 60000 : (int)left) > 0)
            c->over = true;
    }
}

/* What editors put into text without showing it: a byte-order mark, spaces that do not break. */
static void tidy_line(struct console *c)
{
    static const char space[] = "\u00a0";
    const struct bytes line = bytes_of_text(c->line);
    memset(c->line, ' ', line.len - utf8_without_mark(line).len);
    for (char *at = c->line; (at = strstr(at, space)) != NULL;)
        memset(at, ' ', strlen(space));
}

static void console_line(struct console *c)
{
    struct link_command command;
    struct writer answer = {0};
    char why[512];
    c->line[c->bytes] = '\0';
    bool whole = strlen(c->line) == c->bytes; /* no zero byte in it */
    c->bytes = 0;
    c->lines++;
    tidy_line(c);
    if (!whole)
        snprintf(why, sizeof why,
                 "the input contains a zero byte: save the commands as UTF-8, not UTF-16");
    bool good =
        whole && link_command_parse(c->line, links_count(c->links), &command, why, sizeof why);
    if (good && command.verb == LINK_VERB_NOTHING)
        return;
    if (good && command.verb == LINK_VERB_QUIT)
        c->over = true;
    else if (good && command.verb == LINK_VERB_WAIT)
        console_wait(c, command.wait_us);
    else if (good)
        good = link_command_run(c->links, &command, &answer, why, sizeof why);
    if (answer.len > 0)
        fwrite(answer.data, 1, answer.len, stdout);
    if (good)
        printf("ok\n");
    else
        printf("error: line %d: %s\n", c->lines, why);
    c->refused += !good;
    writer_free(&answer);
    if (fflush(stdout) != 0)
        c->over = true;
}

static void console_take(struct console *c, const char *data, size_t n)
{
    for (size_t i = 0; i < n && !c->over; i++) {
        bool ended = c->returned && data[i] == '\n';
        c->returned = data[i] == '\r';
        if (ended)
            continue;
        if (data[i] == '\n' || data[i] == '\r')
            console_line(c);
        else if (c->bytes < sizeof c->line - 1)
            c->line[c->bytes++] = data[i];
    }
}

static void console_run(struct console *c)
{
    char data[4096];
    while (!c->over) {
        struct pollfd poll_for[] = {{.fd = c->signals, .events = POLLIN},
                                    {.fd = STDIN_FILENO, .events = POLLIN}};
        if (poll(poll_for, 2, -1) < 0 && errno != EINTR)
            return;
        if (poll_for[0].revents != 0)
            return;
        if (poll_for[1].revents == 0)
            continue;
        ssize_t n = read(STDIN_FILENO, data, sizeof data);
        if (n > 0) {
            console_take(c, data, (size_t)n);
        } else if (n == 0 || (errno != EINTR && errno != EAGAIN)) {
            if (c->bytes > 0)
                console_line(c);
            return;
        }
    }
}

int links_main(int argc, char **argv)
{
    static const struct argp argp = {
        options,
        parse,
        NULL,
        "Run TCP proxies that add delays and faults. Any program can use one by connecting to the "
        "link's port instead of its target.\v"
        "The program reads one command per line from standard input, and exits at the end of the "
        "input. Type 'help' for a list of commands.",
        NULL,
        NULL,
        NULL};
    static struct args args = {.seed = 1};
    sigset_t end;
    argv[0] = (char[]){"assent-chaos links"}; /* the name in usage and errors */
    argp_parse(&argp, argc, argv, 0, NULL, &args);
    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&end);
    sigaddset(&end, SIGINT);
    sigaddset(&end, SIGTERM);
    sigprocmask(SIG_BLOCK, &end, NULL);
    struct console console = {.links = links_new(), .signals = signalfd(-1, &end, SFD_CLOEXEC)};
    int status = EX_UNAVAILABLE;
    if (open_all(console.links, &args)) {
        links_start(console.links);
        if (isatty(STDIN_FILENO))
            printf("Type help for a list of commands.\n");
        fflush(stdout);
        console_run(&console);
        status = console.refused > 0 ? EX_DATAERR : EX_OK;
    }
    links_free(console.links);
    close(console.signals);
    return status;
}
