#include "tools/cli/cluster/provision.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/daemon/database_password.h"
#include "lib/system/file.h"
#include "lib/system/process.h"
#include "tools/cli/join/link.h"

#define GATEWAY_PORT_FILE    "gateway.port"
#define GATEWAY_PORT_DEFAULT 7080

struct path {
    char text[PATH_MAX];
};

static struct path path_of(const struct provision *p, const char *name)
{
    struct path path;
    snprintf(path.text, sizeof path.text, "%s/%s", p->dir, name);
    return path;
}

struct name {
    char text[NAME_BYTES_MAX + 2];
};

static struct name name_of(const struct provision *p, int index)
{
    struct name name;
    const struct pasted_url *d = &p->database[index];
    if (d->url == d->argument)
        snprintf(name.text, sizeof name.text, "db%d", index + 1);
    else
        snprintf(name.text, sizeof name.text, "%.*s", (int)(d->url - d->argument - 1), d->argument);
    return name;
}

/* The directory is gone if the participant has moved to another machine. */
static int store_password(const struct provision *p, int index, const char *password)
{
    const struct path data = path_of(p, name_of(p, index).text);
    if (password == NULL || database_password_write(data.text, password) || errno == ENOENT)
        return 0;
    return command_fail(EX_CANTCREAT, "up: cannot store the password in %s: %s", data.text,
                        strerror(errno));
}

/* ---- a new cluster ---- */

static volatile sig_atomic_t caught;

static void on_signal(int signum)
{
    caught = signum;
}

static void handle_signals(void (*handler)(int))
{
    signal(SIGINT, handler);
    signal(SIGTERM, handler);
    if (signal(SIGHUP, SIG_IGN) != SIG_IGN) /* Otherwise it runs under nohup. */
        signal(SIGHUP, handler);
}

static bool check_port(uint16_t port, const char *option)
{
    char why[LINK_WHY_BYTES];
    const int listener = link_listen("127.0.0.1", port, why);
    if (listener < 0)
        command_fail(0, "up: cannot listen on port %u: %s: free it, or choose another with %s",
                     port, why, option);
    else
        close(listener);
    return listener >= 0;
}

static bool check_gateway_port(const struct provision *p, const struct cluster *cluster)
{
    const uint16_t port = p->gateway_port != 0 ? (uint16_t)p->gateway_port : GATEWAY_PORT_DEFAULT;
    for (const struct cluster_node *n = cluster->node; n < cluster->node + cluster->nodes; n++) {
        if (n->port == port) {
            command_fail(0, "up: port %u belongs to %s: choose another with --gateway-port", port,
                         n->name);
            return false;
        }
    }
    return check_port(port, "--gateway-port");
}

/* Ctrl-C does not reach the check, which could otherwise leave its test transaction prepared. */
static bool check_server(const struct provision *p, const char *name)
{
    static const char program[] = "assent-participant";
    char sibling[PATH_MAX];
    int status;
    const pid_t pid = fork();
    if (pid == 0) {
        setsid();
        dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
        execlp(process_sibling(program, sibling, sizeof sibling) ? sibling : program, program,
               "--check-config", "--log-level=error", "--cluster", path_of(p, "cluster.yaml").text,
               "--data", path_of(p, name).text, (char *)NULL);
    }
    if (pid <= 0)
        command_fail(0, "up: cannot run %s: %s: install that package", program, strerror(errno));
    if (pid == 0)
        _exit(EX_OSERR);
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

/* Continues after a problem, so that the user learns of all of them at once. */
static int check_all(const struct cluster *cluster, void *arg)
{
    const struct provision *p = arg;
    int rc = 0;
    for (int i = 0; rc == 0 && i < p->databases; i++)
        rc = store_password(p, i, p->database[i].password);
    if (rc != 0)
        return rc;
    bool good = true;
    for (int i = 0; good && i < cluster->nodes; i++)
        good = check_port(cluster->node[i].port, "--base-port");
    good &= check_gateway_port(p, cluster);
    for (int i = 0; !caught && i < p->databases; i++)
        good &= check_server(p, name_of(p, i).text);
    if (caught)
        return 128 + caught;
    return good ? 0
                : command_fail(EX_CONFIG, "up: no cluster was created: correct the problems above, "
                                          "and run the command again");
}

static int read_urls(struct provision *p)
{
    for (int i = 0; i < p->databases; i++) {
        const char *why = pasted_url_take(p->given[i], &p->database[i]);
        const struct name name = name_of(p, i);
        if (!cluster_name_valid(name.text))
            return command_fail(EX_USAGE,
                                "--database: write NAME=URL, where the name has 1 to %d characters "
                                "from a-z, 0-9, \"_\", \".\" and \"-\"",
                                NAME_BYTES_MAX);
        if (why != NULL)
            return command_fail(EX_USAGE, "--database %s: it %s", name.text, why);
        for (int other = 0; other < i; other++)
            if (strcmp(name_of(p, other).text, name.text) == 0)
                return command_fail(EX_USAGE, "--database: two databases are named %s: rename one",
                                    name.text);
    }
    return 0;
}

int provision_create(struct provision *p, const struct command_call *call)
{
    int rc = read_urls(p);
    if (rc == 0 && access(path_of(p, GATEWAY_PORT_FILE).text, F_OK) != 0 && p->databases > 0 &&
        access(path_of(p, INIT_UNFINISHED_FILE).text, F_OK) == 0)
        return command_fail(EX_CONFIG,
                            "up: the creation of the cluster in %s has not finished: if that "
                            "command was killed, remove the directory, and repeat the command",
                            p->dir);
    if (rc != 0 || access(path_of(p, "cluster.yaml").text, F_OK) == 0)
        return rc;
    if (p->databases == 0)
        return p->gateway_port == 0
                   ? 0
                   : command_fail(EX_USAGE,
                                  "--gateway-port: %s has no cluster.yaml: add --database to "
                                  "create a cluster, or run assent-gateway with credentials",
                                  p->dir);
    handle_signals(on_signal);
    rc = init_for_databases(call, &(struct init_request){p->dir, p->base_port, p->databases,
                                                         p->database, check_all, p});
    handle_signals(SIG_DFL);
    return rc;
}

/* ---- an existing cluster ---- */

/* PostgreSQL's schemes are synonyms, whereas those of MariaDB and MySQL differ in their TLS. */
static const char *without_synonyms(const char *url)
{
    return sql_dialect_of(url) == SQL_POSTGRESQL ? url + strcspn(url, "/") : url;
}

static int compare_database(const struct provision *p, const struct cluster *cluster, int index)
{
    const struct name name = name_of(p, index);
    const struct cluster_node *node = cluster_node_named(cluster, name.text);
    if (node == NULL || !cluster_has_database(node))
        return command_fail(EX_CONFIG,
                            "up: the cluster in %s has no database %s: start it without "
                            "--database, and add the database with 'assent node add'",
                            p->dir, name.text);
    if (strcmp(without_synonyms(node->database.url), without_synonyms(p->database[index].url)) != 0)
        return command_fail(
            EX_CONFIG,
            "up: the cluster in %s has %s at %s: start it without --database. If the database has "
            "moved, then run 'assent database resume %s --url URL'",
            p->dir, name.text, node->database.url, name.text);
    return 0;
}

/* A password that fails does not replace one that works. */
static int update_password(const struct provision *p, int index)
{
    char why[512], *stored;
    const struct name name = name_of(p, index);
    const char *given = p->database[index].password;
    database_password_read(path_of(p, name.text).text, &stored, why, sizeof why);
    const bool differs = given != NULL && stored != NULL && strcmp(given, stored) != 0;
    int rc = store_password(p, index, given);
    if (rc == 0 && differs && !check_server(p, name.text) &&
        (rc = store_password(p, index, stored)) == 0)
        rc = check_server(p, name.text)
                 ? command_fail(EX_CONFIG,
                                "up: %s works only with its stored password: correct the URL, or "
                                "leave out --database",
                                name.text)
                 : store_password(p, index, given);
    free(stored);
    return rc;
}

static void compare_base_port(const struct provision *p, const struct cluster *cluster)
{
    bool is_used = p->base_port == 0;
    for (int i = 0; i < cluster->nodes; i++)
        is_used |= cluster->node[i].port == p->base_port;
    if (!is_used)
        command_fail(0, "up: --base-port has no effect, because the nodes in %s keep their ports",
                     p->dir);
}

static int remember_gateway_port(struct provision *p, const struct cluster *cluster)
{
    char text[16] = "";
    const struct path path = path_of(p, GATEWAY_PORT_FILE);
    FILE *file = fopen(path.text, "re");
    const bool stored = file != NULL && fscanf(file, "%15s", text) == 1;
    if (file != NULL)
        fclose(file);
    if (p->gateway_port == 0 && stored)
        return command_number(path.text, text, 1, UINT16_MAX, &p->gateway_port);
    if (p->gateway_port == 0 && p->databases > 0)
        p->gateway_port = GATEWAY_PORT_DEFAULT;
    if (p->gateway_port == strtol(text, NULL, 10))
        return 0;
    if (!check_gateway_port(p, cluster))
        return EX_CONFIG;
    snprintf(text, sizeof text, "%d\n", (int)p->gateway_port);
    return file_put(path.text, 0644, bytes_of_text(text))
               ? 0
               : command_fail(EX_CANTCREAT, "up: %s: %s", path.text, strerror(errno));
}

int provision_resume(struct provision *p, const struct cluster *cluster)
{
    int rc = 0;
    for (int i = 0; rc == 0 && i < p->databases; i++)
        rc = compare_database(p, cluster, i);
    compare_base_port(p, cluster);
    handle_signals(on_signal);
    for (int i = 0; rc == 0 && i < p->databases; i++)
        rc = update_password(p, i);
    handle_signals(SIG_DFL);
    if (caught)
        return 128 + caught;
    return rc == 0 ? remember_gateway_port(p, cluster) : rc;
}

void provision_free(struct provision *p)
{
    for (int i = 0; i < p->databases; i++)
        pasted_url_free(&p->database[i]);
}
