/* Requests that pass through a coordinator: lib/wire/relay and the client's bypass. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "clients/c/request/bypass.h"
#include "lib/base/mutant.h"
#include "lib/wire/relay.h"

enum { OWNER = 11, CONN = 7, INCARNATION = 3, ALL = 7, SECOND = 1000000 };

enum mutant mutant_active;
static struct roster roster;

static void connect_all(void)
{
    roster = (struct roster){.coordinators = 3, .coordinator = {1, 2, 3}};
    for (node_id id = 1; id <= 3; id++)
        roster.node[id] = (struct roster_node){.role = ROLE_COORDINATOR, .up = true};
    roster.node[OWNER] = (struct roster_node){.role = ROLE_PARTICIPANT, .up = true};
}

static struct msg *wrapped(enum msg_type type, node_id participant, uint64_t route)
{
    struct msg *m = msg_new(type, NULL);
    struct msg *relay = relay_wrap(m, participant, route);
    msg_unref(m);
    return relay;
}

/* Returns what the coordinator passes on from the client "app", which claims to be "admin". */
static struct msg *forwarded_request(void)
{
    struct addr to;
    struct msg *in = wrapped(MSG_STATUS, OWNER, 99);
    in->relay.client = (struct client_name){"admin"};
    struct msg *out =
        relay_forward(in, (struct addr){0, CONN}, &(struct client_name){"app"}, INCARNATION, &to);
    msg_unref(in);
    assert_int_equal(to.node, OWNER);
    return out;
}

static bool the_authenticated_name_is_passed_on(void)
{
    struct msg *out = forwarded_request();
    const bool holds = strcmp(out->relay.client.text, "app") == 0;
    msg_unref(out);
    return holds;
}

static bool answer_arrives(uint32_t incarnation)
{
    struct addr to = {0};
    struct msg *request = forwarded_request();
    struct msg *answer = wrapped(MSG_STATUS_RESULT, 0, request->relay.route);
    struct msg *out = relay_forward(answer, addr_node(OWNER), NULL, incarnation, &to);
    const bool arrives =
        out != NULL && to.node == 0 && to.conn == CONN && out->relay.participant == OWNER;
    msg_unref(request);
    msg_unref(answer);
    msg_unref(out);
    return arrives;
}

static bool the_client_tries_all_after_the_last_good_coordinator(void)
{
    struct bypass b = {0};
    connect_all();
    roster.node[OWNER].silent = true;
    roster.node[OWNER].via = 2;
    return bypass_step(&b, &roster, OWNER, SECOND) == 2 &&
           bypass_step(&b, &roster, OWNER, b.due_us - 1) == 0 &&
           bypass_step(&b, &roster, OWNER, b.due_us) == ALL;
}

static bool rules_hold(void)
{
    return the_authenticated_name_is_passed_on() && answer_arrives(INCARNATION) &&
           !answer_arrives(INCARNATION + 1) &&
           the_client_tries_all_after_the_last_good_coordinator();
}

static void the_rules_hold_and_each_mutant_is_found(void **state)
{
    (void)state;
    assert_true(rules_hold());
#define FIND(name, what)                                                                           \
    mutant_active = MUTANT_##name;                                                                 \
    assert_false(rules_hold());
    RELAY_MUTANT_MAP(FIND)
    mutant_active = 0;
}

static bool is_unwrapped(enum msg_type type, enum role receiver)
{
    struct msg *relay = wrapped(type, OWNER, 0), *m = relay_unwrap(relay, receiver);
    const bool accepted = m != NULL && m->type == type;
    msg_unref(relay);
    msg_unref(m);
    return accepted;
}

static void only_questions_and_their_answers_are_accepted(void **state)
{
    (void)state;
    assert_true(is_unwrapped(MSG_STATUS, ROLE_PARTICIPANT));
    assert_true(is_unwrapped(MSG_READ_RESULT, ROLE_CLIENT));
    assert_false(is_unwrapped(MSG_STATUS, ROLE_CLIENT));
    assert_false(is_unwrapped(MSG_FORCE, ROLE_PARTICIPANT));
    assert_false(is_unwrapped(MSG_LEASE, ROLE_PARTICIPANT));
}

static void a_working_link_costs_no_message_and_no_timer(void **state)
{
    struct bypass b = {0};
    (void)state;
    connect_all();
    assert_int_equal(bypass_step(&b, &roster, OWNER, SECOND), 0);
    assert_int_equal(b.due_us, UINT64_MAX);
    roster.node[OWNER].silent = true;
    assert_int_equal(bypass_step(&b, &roster, OWNER, SECOND + 1), ALL);
}

static void a_first_handshake_gets_some_time(void **state)
{
    struct bypass b = {0};
    (void)state;
    connect_all();
    roster.node[OWNER].up = false;
    assert_int_equal(bypass_step(&b, &roster, OWNER, SECOND), 0);
    assert_int_equal(bypass_step(&b, &roster, OWNER, b.due_us), ALL);
}

static void silent_and_disconnected_coordinators_and_refusals_are_respected(void **state)
{
    struct bypass b = {0};
    (void)state;
    connect_all();
    roster.node[OWNER] = (struct roster_node){.role = ROLE_PARTICIPANT, .failing = true};
    roster.node[1].silent = true;
    roster.node[2].up = false;
    assert_int_equal(bypass_step(&b, &roster, OWNER, SECOND), 4);
    roster.node[OWNER].cause = CONNECT_DISOWNED;
    assert_int_equal(bypass_step(&b, &roster, OWNER, b.due_us), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rules_hold_and_each_mutant_is_found),
        cmocka_unit_test(only_questions_and_their_answers_are_accepted),
        cmocka_unit_test(a_working_link_costs_no_message_and_no_timer),
        cmocka_unit_test(a_first_handshake_gets_some_time),
        cmocka_unit_test(silent_and_disconnected_coordinators_and_refusals_are_respected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
