#include "tests/sim/steps.h"

#include "tests/sim/rig.h"

#define TIMES_MAX 12u

struct await {
    enum step_kind kind;
    int what;            /* a message type, or a record kind */
    enum vote_kind vote; /* of VOTE */
    uint32_t times;      /* 0 if nothing is awaited. */
    void (*reached)(struct machine *m, struct machine *other);
    struct machine *machine, *other;
    struct sim_timer over; /* the event of the step */
};

static struct steps {
    struct machine_watch watch;
    struct await await[STEPS_MAX];
    unsigned next;
} steps;

static void on_over(void *arg)
{
    struct await *a = arg;
    a->reached(a->machine, a->other);
}

static void taken(struct await *a, struct machine *m, struct machine *other)
{
    if (--a->times > 0)
        return;
    a->machine = m;
    a->other = other;
    rig_after(&a->over, 0, on_over, a);
}

/* ---- between the machines and their watch ---- */

static void on_sent(void *arg, struct machine *m, struct addr to, const struct msg *msg)
{
    steps.watch.sent(arg, m, to, msg);
    for (int i = 0; i < STEPS_MAX; i++) {
        struct await *a = &steps.await[i];
        bool is = a->times > 0 && a->kind == STEP_MESSAGE && a->what == (int)msg->type;
        if (is && (msg->type != MSG_VOTE || msg->vote.vote.kind == a->vote))
            taken(a, m, to.node == 0 ? NULL : rig_machine(to.node));
    }
}

static void on_durable(void *arg, struct machine *m, const struct record *record)
{
    steps.watch.durable(arg, m, record);
    for (int i = 0; i < STEPS_MAX; i++) {
        struct await *a = &steps.await[i];
        if (a->times > 0 && a->kind == STEP_RECORD && a->what == (int)record->kind)
            taken(a, m, NULL);
    }
}

/* ---- waiting ---- */

void steps_watch(void)
{
    /* All machines have the same watch. */
    steps = (struct steps){.watch = rig.machine[0].watch};
    for (int i = 0; i < rig.machines; i++) {
        rig.machine[i].watch.sent = on_sent;
        rig.machine[i].watch.durable = on_durable;
    }
}

void steps_clear(void)
{
    for (int i = 0; i < STEPS_MAX; i++) {
        steps.await[i].times = 0;
        sim_clear(&rig.sim, &steps.await[i].over);
    }
}

void steps_await(enum step_kind kind, void (*reached)(struct machine *m, struct machine *other))
{
    static const struct {
        enum msg_type type;
        enum vote_kind vote;
    } messages[] = {
        {MSG_PREPARE, VOTE_NONE},
        {MSG_VOTE, VOTE_PREPARED},
        {MSG_VOTE, VOTE_ABORTED},
        {MSG_ACCEPTED, VOTE_NONE},
        {MSG_DECIDE, VOTE_NONE},
        {MSG_DECIDED, VOTE_NONE},
        {MSG_INQUIRE, VOTE_NONE},
        {MSG_PROMISE, VOTE_NONE},
        {MSG_PROPOSE, VOTE_NONE},
        {MSG_RESULT, VOTE_NONE},
        {MSG_FORGET, VOTE_NONE},
        {MSG_SETTLED, VOTE_NONE},
        /* more often: only memory knows of it */
        {MSG_VOTE, VOTE_ABORTED},
        {MSG_VOTE, VOTE_ABORTED},
        {MSG_VOTE, VOTE_ABORTED},
    };
    static const enum record_kind records[] = {RECORD_ACCEPT,    RECORD_PROMISE, RECORD_FINISHED,
                                               RECORD_PREPARED,  RECORD_ABORTED, RECORD_APPLIED,
                                               RECORD_COMMITTED, RECORD_CEILING, RECORD_WATERMARK};
    struct await *a = &steps.await[steps.next++ % STEPS_MAX];
    sim_clear(&rig.sim, &a->over);
    a->kind = kind;
    a->reached = reached;
    a->times = sim_one_in(&rig.sim, 2) ? 1 : (uint32_t)sim_between(&rig.sim, 2, TIMES_MAX);
    if (kind == STEP_MESSAGE) {
        size_t which = sim_below(&rig.sim, sizeof messages / sizeof messages[0]);
        a->what = (int)messages[which].type;
        a->vote = messages[which].vote;
    } else {
        a->what = (int)records[sim_below(&rig.sim, sizeof records / sizeof records[0])];
    }
}
