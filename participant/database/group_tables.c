#include "participant/database/server.h"

#define PASSED_US 1000000u

/* Sets the table's place, and returns whether its last inspection still holds. */
static bool has_passed(const struct group_tables *all, struct group_table *t)
{
    for (t->place = 0; t->place < all->passed; t->place++)
        if (all->inspection[t->place].hash == t->name.hash)
            return all->now_us < all->inspection[t->place].until_us;
    return false;
}

static bool is_listed(const struct group_tables *all, const struct sql_target *name)
{
    for (const struct group_table *t = all->table; t < all->table + all->n; t++)
        if (t->name.hash == name->hash && bytes_equal(t->name.written, name->written))
            return true;
    return false;
}

bool group_tables_read(struct group_tables *all, enum sql_dialect dialect, const struct job *run,
                       uint64_t now_us)
{
    const struct run_job *sql = job_run(run);
    bool known = true;
    all->n = 0;
    all->too_many = false;
    all->now_us = now_us;
    for (uint32_t i = 0; sql->group && i < sql->statements && !all->too_many; i++) {
        if (i > 0 && bytes_equal(sql->statement[i].text, sql->statement[i - 1].text))
            continue;
        const struct sql_target name = sql_target_of(dialect, sql->statement[i].text);
        if (is_listed(all, &name))
            continue;
        all->too_many = all->n == GROUP_TABLES_MAX;
        if (!all->too_many)
            all->table[all->n++] = (struct group_table){.name = name, .statement = i};
        known = known && !all->too_many && has_passed(all, &all->table[all->n - 1]);
    }
    return known;
}

void group_tables_inspect(const struct server *server, struct connection *c)
{
    struct group_tables *all = &c->tables;
    if (all->too_many)
        job_fail(c->job, ASSENT_OVERLOADED, "a group can write at most %u tables",
                 GROUP_TABLES_MAX);
    if (all->passed + all->n > GROUP_TABLES_MAX)
        all->passed = 0;
    for (uint32_t i = 0; i < all->n && c->job->status == ASSENT_OK; i++) {
        struct group_table *t = &all->table[i];
        if (has_passed(all, t))
            continue;
        if (t->name.hash == 0 || !server->is_independent(c, t)) {
            all->passed = 0;
            job_uncombinable(c->job, t->statement + 1);
            return;
        }
        all->passed += t->place == all->passed;
        all->inspection[t->place] = (struct inspection){t->name.hash, all->now_us + PASSED_US};
    }
}

void group_tables_confirm(struct group_tables *all)
{
    for (const struct group_table *t = all->table; t < all->table + all->n; t++)
        all->inspection[t->place].until_us = all->now_us + PASSED_US;
}

void group_tables_changed(struct connection *c, uint32_t index)
{
    c->tables.passed = 0;
    job_fail_at(c->job, c->tables.table[index].statement + 1, ASSENT_OVERLOADED,
                "the definition of its table has changed");
}
