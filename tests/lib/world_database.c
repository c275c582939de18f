#include "tests/lib/world_database.h"

#include <stdio.h>

#include "lib/protocol/sm.h"
#include "lib/wire/ops_codec.h"
#include "participant/core/core.h"
#include "tests/lib/say.h"

static const uint8_t cluster[SQL_CLUSTER_BYTES];
static struct world_database *stepping;

struct world_database *world_database_new(const char *name, node_id id, const char *flavour,
                                          struct writer *const *trace)
{
    struct world_database *d = xcalloc(1, sizeof *d);
    snprintf(d->name, sizeof d->name, "%s", name);
    d->id = id;
    d->trace = trace;
    server_init(&d->server, strcmp(flavour, "mariadb") == 0 ? SERVER_MARIADB : SERVER_POSTGRESQL,
                cluster);
    return d;
}

void world_database_crash(struct world_database *d)
{
    if (d == NULL)
        return;
    adapter_free(d->adapter);
    d->adapter = NULL;
}

void world_database_free(struct world_database *d)
{
    world_database_crash(d);
    if (d != NULL)
        server_free(&d->server);
    free(d);
}

static struct participant *core(void *arg)
{
    return ((struct world_database *)arg)->core;
}

static void step(void *arg, const struct event *e, struct effects *effects)
{
    participant_step(core(arg), e, effects);
}

static void submit(struct job *job)
{
    struct world_database *d = stepping;
    TAILQ_INSERT_TAIL(&d->submitted, job, link);
}

static struct job *done(void)
{
    struct world_database *d = stepping;
    struct job *job = d->done;
    d->done = NULL;
    return job;
}

static void cut(struct job *job)
{
    job_too_slow(job);
}

static const char *node_name(node_id node)
{
    const struct world_database *d = stepping;
    return node == d->id ? d->name : NULL;
}

static void warn(const char *event, const char *sentence)
{
    const struct world_database *d = stepping;
    (void)sentence;
    say(*d->trace, "  %s warns %s\n", d->name, event);
}

void world_database_open(struct world_database *d, struct participant *participant)
{
    const struct adapter_config config = {.self = d->id,
                                          .dialect = server_dialect(d->server.flavour)};
    const struct adapter_host host = {.arg = d,
                                      .step = step,
                                      .submit = submit,
                                      .done = done,
                                      .cut = cut,
                                      .node_name = node_name,
                                      .warn = warn,
                                      .core = core};
    TAILQ_INIT(&d->submitted);
    stepping = d;
    d->core = participant;
    d->adapter = adapter_new(&config, &host);
}

static void trace_move(const struct sm_table *table, const struct txid *about, int from, int to)
{
    (void)about;
    if (strcmp(table->name, "adapter") == 0)
        say(*stepping->trace, "  %s adapter %s > %s\n", stepping->name, sm_name(table, from),
            sm_name(table, to));
}

void world_database_step(struct world_database *d, const struct event *e, struct effects *effects)
{
    stepping = d;
    sm_listener = trace_move;
    adapter_step(d->adapter, e, effects);
    sm_listener = NULL;
}

bool world_database_serve(struct world_database *d)
{
    static const char *const fates[] = {"unknown", "committed", "rolled back"};
    static const char *const proofs[] = {"prepared", "prepared, proof by journal row",
                                         "prepared, proof by transaction id"};
    struct job *job = d->adapter == NULL ? NULL : TAILQ_FIRST(&d->submitted);
    if (job == NULL)
        return false;
    TAILQ_REMOVE(&d->submitted, job, link);
    job->connection = 1;
    server_execute(&d->server, d->id, job);
    if (job_finishes(job))
        say(*d->trace, "  %s server %s: %s\n", d->name, job_name(job->kind),
            fates[job_finish(job)->fate]);
    else if (job->branch)
        say(*d->trace, "  %s server LOOKUP: %s\n", d->name,
            job->prepared ? proofs[job->proof.kind] : "absent");
    d->done = job;
    return true;
}

void world_database_act(struct world_database *d, const char *verb, uint64_t wall_ms)
{
    if (strcmp(verb, "name") == 0)
        d->branch = sql_branch_id(wall_ms, SQL_BRANCH_MS_DEFAULT, d->id);
    const struct sql_name name = sql_name_of(cluster, d->id, &d->branch);
    bool good = true;
    if (strcmp(verb, "prepare") == 0)
        good = server_prepare(&d->server, name.text, d->server.flavour == SERVER_MARIADB, NULL);
    else if (strcmp(verb, "rollback") == 0)
        good = server_finish(&d->server, name.text, false);
    say(*d->trace, "  %s%s\n", name.text, good ? "" : " is refused");
}

struct blob *world_database_op(const struct world_database *d, enum op_kind kind,
                               const struct txid *value)
{
    struct sql_id id = {.body = "b0d1", .keep_ms = 60000};
    memset(id.hash, '1', SQL_ID_HASH_DIGITS);
    const struct sql_key key = sql_id_attach(sql_key_of(d->name), &id);
    const struct op op = {
        .kind = kind, .key = bytes_of_text(key.text), .value = bytes_of(value->b, TXID_BYTES)};
    return ops_encode(&op, 1);
}
