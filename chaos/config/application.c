#include "chaos/config/application.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/config/given_url.h"
#include "chaos/config/members.h"
#include "lib/base/text.h"
#include "lib/cluster/cluster.h"

#define LOWER  "abcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"

static const char *const kinds[] = {
    [SERVER_POSTGRESQL] = "postgresql", [SERVER_MARIADB] = "mariadb", [SERVER_MYSQL] = "mysql"};
static const char *const limit_names[LIMITS] = {
#define LIMIT_TEXT(name, text) text,
    LIMIT_MAP(LIMIT_TEXT)
#undef LIMIT_TEXT
};

const char *limit_text(enum limit limit)
{
    return limit_names[limit];
}

bool limit_is_time(enum limit limit)
{
    return limit >= LIMIT_PAUSE && limit <= LIMIT_TOOK;
}

/* ---- reading ---- */

/* The entry of the file that is being read. */
struct entry {
    struct scenario *s;
    struct complaint *c;
    enum scenario_key key;
    int index;
};

static bool read_text(struct entry e, const char *name, const char *text, char *out, size_t size)
{
    if (text == NULL)
        return true;
    if (text[strspn(text, " \n")] == '\0')
        return complain(e.c, e.key, e.index, "%s is empty: give it a value, or remove it", name);
    if (strlen(text) >= size)
        return complain(e.c, e.key, e.index, "%s is too long: use at most %zu bytes", name,
                        size - 1);
    char *plain = xstrdup(text);
    for (char *tab = plain; (tab = strchr(tab, '\t')) != NULL;)
        *tab = ' ';
    bool printable = text_printable(bytes_of_text(plain), true);
    free(plain);
    snprintf(out, size, "%s", text);
    return printable || complain(e.c, e.key, e.index, "%s has a control character", name);
}

static bool read_datacenter(struct entry e, const char *name, const char *text, int *out)
{
    for (*out = 0; *out < e.s->datacenters; ++*out)
        if (strcmp(e.s->datacenter[*out], text) == 0)
            return true;
    return complain(e.c, e.key, e.index, "%s: \"%.40s\" is not a datacenter of this scenario", name,
                    text);
}

/* The name becomes a part of variables, and the name of a scratch database. */
static bool read_name(struct entry e, const char *name, struct scenario_server *out)
{
    if (!read_text(e, "name", name, out->name, sizeof out->name))
        return false;
    if (strchr(LOWER, name[0]) == NULL || name[strspn(name, LOWER DIGITS "_")] != '\0')
        return complain(e.c, e.key, e.index,
                        "name \"%s\" is not valid: use a-z, 0-9 and \"_\", beginning with a letter",
                        name);
    bool is_taken = strcmp(name, "assent") == 0 || strcmp(name, "app") == 0;
    for (int i = 0; i < e.index; i++)
        is_taken |= strcmp(e.s->server[i].name, name) == 0;
    for (int i = 0; i < e.s->datacenters; i++)
        is_taken |= strcmp(e.s->datacenter[i], name) == 0;
    return !is_taken ||
           complain(e.c, e.key, e.index, "the name \"%s\" is already in use: choose another", name);
}

static bool read_shared(struct entry e, const struct scenario_document_database *from,
                        struct scenario_server *out)
{
    for (int i = 0; i < e.index && from->kind == NULL && from->url == NULL; i++) {
        const struct scenario_server *first = &e.s->server[i];
        if (strcmp(first->name, from->server) != 0 || first->url[0] != '\0' || first->shares != 0)
            continue;
        out->kind = first->kind;
        out->shares = i + 1;
        return strcmp(e.s->datacenter[first->in], from->in) == 0 ||
               complain(e.c, e.key, e.index, "%s: it must be in %s, as its server is", out->name,
                        e.s->datacenter[first->in]);
    }
    return complain(e.c, e.key, e.index,
                    "%s: server must name an earlier database that has a kind, and replaces the "
                    "keys kind and url",
                    out->name);
}

static bool read_source(struct entry e, const struct scenario_document_database *from,
                        struct scenario_server *out)
{
    if (from->server != NULL)
        return read_shared(e, from, out);
    if ((from->kind == NULL) == (from->url == NULL))
        return complain(e.c, e.key, e.index,
                        "%s: give either a kind, for a scratch server, or the url of your own",
                        out->name);
    if (from->url != NULL) {
        struct given_url url;
        if (!read_text(e, "url", from->url, out->url, sizeof out->url))
            return false;
        const char *refusal = given_url_read(out->url, &url);
        out->kind = url.is_postgresql ? SERVER_POSTGRESQL : SERVER_MARIADB;
        return refusal == NULL ||
               complain(e.c, e.key, e.index, "%s: its url %s", out->name, refusal);
    }
    for (out->kind = 0; out->kind < sizeof kinds / sizeof kinds[0]; out->kind++)
        if (strcmp(kinds[out->kind], from->kind) == 0)
            return true;
    return complain(e.c, e.key, e.index,
                    "%s: kind \"%.40s\" is unknown: it must be postgresql, mariadb or mysql",
                    out->name, from->kind);
}

static bool read_ids(struct entry e, const char *ids, struct scenario_server *out)
{
    static const char allowed[] = LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "_.";
    if (ids == NULL)
        return true;
    const char *dot = strrchr(ids, '.');
    if (dot == NULL || ids[0] == '.' || dot[1] == '\0' || ids[strspn(ids, allowed)] != '\0')
        return complain(e.c, e.key, e.index,
                        "%s: ids \"%.60s\" is not valid: write TABLE.COLUMN, as in transfer.id",
                        out->name, ids);
    return read_text(e, "ids", ids, out->ids, sizeof out->ids);
}

static bool read_server(struct entry e, const struct scenario_document_database *from)
{
    struct scenario_server *server = &e.s->server[e.index];
    if (!read_name(e, from->name, server) || !read_source(e, from, server) ||
        !read_ids(e, from->ids, server) || !read_datacenter(e, "in", from->in, &server->in))
        return false;
    for (; server->standbys < (int)from->standbys.n; server->standbys++)
        if (!read_datacenter(e, "standbys", from->standbys.text[server->standbys],
                             &server->standby_in[server->standbys]))
            return false;
    return true;
}

static bool read_application(struct entry e, const struct scenario_document_application *from)
{
    struct scenario_application *a = &e.s->application;
    if (from->run == NULL)
        return true;
    if (e.s->servers == 0)
        return complain(e.c, e.key, -1, "an application needs databases: add that key");
    a->in = from->in.n == 0 ? (UINT32_C(1) << e.s->datacenters) - 1 : 0;
    for (unsigned i = 0; i < from->in.n; i++) {
        int datacenter;
        if (!read_datacenter(e, "in", from->in.text[i], &datacenter))
            return false;
        a->in |= UINT32_C(1) << datacenter;
    }
    if (from->check == NULL && !scenario_has_ids(e.s))
        return complain(e.c, e.key, -1,
                        "nothing could judge the application: give it a check command, or give the "
                        "databases ids");
    return read_text(e, "setup", from->setup, a->setup, sizeof a->setup) &&
           read_text(e, "run", from->run, a->run, sizeof a->run) &&
           read_text(e, "separately", from->separately, a->separately, sizeof a->separately) &&
           read_text(e, "check", from->check, a->check, sizeof a->check);
}

static bool parse_limit(enum limit limit, const char *text, uint32_t *out)
{
    size_t whole = strspn(text, DIGITS);
    size_t part = text[whole] == '.' ? 1 + strspn(text + whole + 1, DIGITS) : 0;
    if (strcmp(text, "none") == 0) {
        *out = LIMIT_NONE;
        return true;
    }
    if (limit_is_time(limit))
        return duration_parse(text, out) && *out != LIMIT_NONE;
    if (limit == LIMIT_ROUND_TRIPS) {
        bool good = whole > 0 && whole < 6 && part != 1 && part < 5 && text[whole + part] == '\0';
        *out = good ? (uint32_t)(strtod(text, NULL) * 1000 + 0.5) : 0;
        return good;
    }
    *out = (uint32_t)strtoul(text, NULL, 10);
    return whole > 0 && whole < 10 && text[whole] == '\0';
}

static bool read_limits(struct entry e, const struct scenario_document_limits *from,
                        uint32_t out[LIMITS])
{
    for (enum limit limit = 0; limit < LIMITS; limit++) {
        const char *text = from->text[limit], *name = limit_names[limit];
        if (text == NULL)
            continue;
        if (!scenario_has_application(e.s))
            return complain(e.c, e.key, e.index, "limits apply to an application: add that key");
        if (limit == LIMIT_ROUND_TRIPS && e.key == KEY_FAULTS)
            return complain(e.c, e.key, e.index,
                            "%s are counted without faults: move that limit to the top level",
                            name);
        if (!parse_limit(limit, text, &out[limit]))
            return complain(e.c, e.key, e.index, "limits: %s \"%.40s\" must be %s, or none", name,
                            text,
                            limit_is_time(limit)         ? "a time such as 5s"
                            : limit == LIMIT_ROUND_TRIPS ? "a number such as 4.5"
                                                         : "a whole number");
    }
    return true;
}

bool application_read(const struct scenario_document *d, struct scenario *s, struct complaint *c)
{
    for (; s->servers < (int)d->databases; s->servers++)
        if (!read_server((struct entry){s, c, KEY_DATABASES, s->servers}, &d->database[s->servers]))
            return false;
    for (enum limit limit = 0; limit < LIMITS; limit++)
        s->limit[limit] = limit == LIMIT_LATE ? 0 : LIMIT_NONE;
    return read_application((struct entry){s, c, KEY_APPLICATION, -1}, &d->application) &&
           read_limits((struct entry){s, c, KEY_LIMITS, -1}, &d->limits, s->limit);
}

bool application_read_fault(const struct scenario_document *d, int index, struct scenario *s,
                            struct complaint *c)
{
    const struct entry e = {s, c, KEY_FAULTS, index};
    struct scenario_fault *f = &s->fault[index];
    memcpy(f->limit, s->limit, sizeof f->limit);
    return read_text(e, "run", d->fault[index].run, f->run, sizeof f->run) &&
           read_limits(e, &d->fault[index].limits, f->limit);
}

/* ---- checking faults ---- */

static bool is_between(int member, int first, int end)
{
    return member >= first && member < end;
}

static bool connects(const struct scenario *s, const char *from, const char *to)
{
    const int a = member_find(s, from), b = member_find(s, to);
    if (is_between(b, MEMBER_SERVER(0), MEMBER_OWNER(0)))
        return is_between(a, MEMBER_APP(0), MEMBER_SERVER(0)) ||
               (participant_database(s, from) >= 0 &&
                member_server_of(s, participant_database(s, from)) == b);
    if (is_between(b, MEMBER_GATEWAY(0), MEMBER_APP(0)))
        return is_between(a, MEMBER_APP(0), MEMBER_SERVER(0));
    return !is_between(b, MEMBER_APP(0), MEMBER_SERVER(0)) &&
           !is_between(a, MEMBER_APP(0), MEMBER_OWNER(0));
}

bool application_has_link(const struct scenario *s, const char *one, const char *other)
{
    for (int i = 0; i < s->datacenters; i++)
        if (strcmp(s->datacenter[i], one) == 0 || strcmp(s->datacenter[i], other) == 0)
            return true;
    return connects(s, one, other) || connects(s, other, one);
}

/* A shared server has the name of its first database, and not of the later ones. */
static bool check_server_name(const struct scenario *s, int index, const char *name,
                              struct complaint *c)
{
    char own[MEMBER_NAME_BYTES], shared[MEMBER_NAME_BYTES];
    for (int i = 0; i < s->servers; i++) {
        member_name(s, MEMBER_SERVER(i), own);
        if (s->server[i].shares == 0 || strcmp(own, name) != 0)
            continue;
        member_name(s, member_server_of(s, i), shared);
        return complain(c, KEY_FAULTS, index,
                        "%s: there is no \"%s\", because %s shares a server: write \"%s\"",
                        fault_text(s->fault[index].kind), name, s->server[i].name, shared);
    }
    return true;
}

static bool check_database_target(const struct scenario *s, int index, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[index];
    const char *kind = fault_text(f->kind);
    const int database = participant_database(s, f->target);
    if (f->kind != FAULT_HANDOVER && scenario_changes(s))
        return complain(c, KEY_FAULTS, index,
                        "%s: it cannot be combined with replace, add, move or follow", kind);
    if (f->target[0] == '\0' && f->kind != FAULT_DRAIN)
        return complain(c, KEY_FAULTS, index, "%s: name a database as the target", kind);
    if (f->target[0] == '\0')
        return true;
    if (database < 0 ||
        (f->kind != FAULT_LOSE_DISK && strcmp(s->server[database].name, f->target) != 0))
        return complain(c, KEY_FAULTS, index, "%s: target \"%s\": name a database%s", kind,
                        f->target, f->kind == FAULT_LOSE_DISK ? "'s participant" : "");
    if (f->kind != FAULT_DRAIN && s->server[database].standbys == 0)
        return complain(c, KEY_FAULTS, index, "%s: %s needs standbys: add that key to it", kind,
                        s->server[database].name);
    return true;
}

static bool check_commit_target(const struct scenario *s, int index, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[index];
    return (is_between(member_find(s, f->target), MEMBER_APP(0), MEMBER_SERVER(0)) &&
            (f->peer[0] == '\0' ||
             is_between(member_find(s, f->peer), MEMBER_SERVER(0), MEMBER_OWNER(0)))) ||
           complain(c, KEY_FAULTS, index,
                    "%s: its target must be DATACENTER-app, and any peer DATABASE-server",
                    fault_text(f->kind));
}

bool application_check_fault(const struct scenario *s, int index, struct complaint *c)
{
    const struct scenario_fault *f = &s->fault[index];
    const char *kind = fault_text(f->kind);
    const int member = member_find(s, f->target);
    if (fault_needs_application(f->kind) && !scenario_has_application(s))
        return complain(c, KEY_FAULTS, index, "%s: it needs the key application", kind);
    if ((f->kind == FAULT_COMMAND) != (f->run[0] != '\0'))
        return complain(c, KEY_FAULTS, index, "%s: the kind command, and no other, has the key run",
                        kind);
    if (!check_server_name(s, index, f->target, c) || !check_server_name(s, index, f->peer, c))
        return false;
    if (f->kind == FAULT_KILL_AT_COMMIT)
        return check_commit_target(s, index, c);
    if (fault_target(f->kind) == TARGET_DATABASE)
        return check_database_target(s, index, c);
    if (!is_between(member, SITE_NODES_MAX, MEMBER_OWNER(0)) ||
        fault_target(f->kind) != TARGET_NODE)
        return true;
    if (!fault_of_processes(f->kind))
        return complain(c, KEY_FAULTS, index, "%s: target \"%s\": name a node", kind, f->target);
    return member_is_process(s, member) ||
           complain(c, KEY_FAULTS, index,
                    "%s: the harness never stops a given server: cut its links instead", kind);
}

/* ---- writing ---- */

static void write_text(const char *before, const char *text, const char *after, FILE *out)
{
    if (text[0] == '\0')
        return;
    fprintf(out, "%s\"", before);
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        if (*at == '\n' || *at == '\t') {
            fputs(*at == '\n' ? "\\n" : "\\t", out);
        } else if (*at >= 0xe0 && *at < 0xf0) { /* YAML gives some of these another meaning. */
            fprintf(out, "\\u%04x", (at[0] & 15u) << 12 | (at[1] & 63u) << 6 | (at[2] & 63u));
            at += 2;
        } else {
            fprintf(out, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
        }
    }
    fprintf(out, "\"%s", after);
}

static void write_limits(const uint32_t value[LIMITS], enum limit end, FILE *out)
{
    for (enum limit limit = 0; limit < end; limit++) {
        fprintf(out, "%s%s: ", limit == 0 ? "limits: {" : ", ", limit_names[limit]);
        if (value[limit] == LIMIT_NONE)
            fputs("none", out);
        else if (limit == LIMIT_ROUND_TRIPS)
            fprintf(out, "%" PRIu32 ".%03" PRIu32, value[limit] / 1000, value[limit] % 1000);
        else
            fprintf(out, "%" PRIu32 "%s", value[limit], limit_is_time(limit) ? "ms" : "");
    }
    fputs("}", out);
}

static void write_server(const struct scenario *s, const struct scenario_server *server, FILE *out)
{
    fprintf(out, "  - {name: %s, in: %s", server->name, s->datacenter[server->in]);
    if (server->shares != 0)
        fprintf(out, ", server: %s", s->server[server->shares - 1].name);
    else if (server->url[0] == '\0')
        fprintf(out, ", kind: %s", kinds[server->kind]);
    write_text(", url: ", server->url, "", out);
    write_text(", ids: ", server->ids, "", out);
    for (int i = 0; i < server->standbys; i++)
        fprintf(out, "%s%s", i == 0 ? ", standbys: [" : ", ", s->datacenter[server->standby_in[i]]);
    fputs(server->standbys > 0 ? "]}\n" : "}\n", out);
}

void application_write(const struct scenario *s, FILE *out)
{
    const struct scenario_application *a = &s->application;
    fputs(s->servers > 0 ? "\ndatabases:\n" : "", out);
    for (int i = 0; i < s->servers; i++)
        write_server(s, &s->server[i], out);
    if (!scenario_has_application(s))
        return;
    fputs("\napplication:\n  in: ", out);
    scenario_write_datacenters(s, a->in, out);
    fputs("\n", out);
    write_text("  setup: ", a->setup, "\n", out);
    write_text("  run: ", a->run, "\n", out);
    write_text("  separately: ", a->separately, "\n", out);
    write_text("  check: ", a->check, "\n", out);
    fputs("\n", out);
    write_limits(s->limit, LIMITS, out);
    fputs("\n", out);
}

void application_write_fault(const struct scenario_fault *f, FILE *out)
{
    write_text(", run: ", f->run, "", out);
    fputs(", ", out);
    write_limits(f->limit, LIMIT_ROUND_TRIPS, out);
}
