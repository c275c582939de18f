/* The load of the operations tests: bank PREFIX...
 *
 * The program opens four accounts of 1000 under each prefix, and moves money between all of them
 * until it gets SIGTERM. Each transfer also adds 1 to "bank-transfers". Between transfers, it
 * checks the total. At the end, it prints its counts, and exits with status 0 if every total was
 * right and the counter agrees with the transfers that were acknowledged. It connects with
 * $ASSENT_CREDENTIALS, and keeps its handle throughout. */
#include <assent/assent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PER_PREFIX   4
#define ACCOUNTS_MAX 32
#define BALANCE      1000
#define COUNTER      "bank-transfers"

static volatile sig_atomic_t stop;
static char account[ACCOUNTS_MAX][64];
static int accounts;
static unsigned seed = 1;
static int64_t total, counted;

static void on_signal(int signum)
{
    stop = signum;
}

static assent_status add(assent_txn *t, const char *key, int64_t delta)
{
    return assent_add(t, key, strlen(key), delta, NULL);
}

static assent_status open_accounts(assent_txn *t, void *arg)
{
    (void)arg;
    assent_status s = assent_put(t, COUNTER, strlen(COUNTER), "0", 1);
    for (int i = 0; s == ASSENT_OK && i < accounts; i++)
        s = assent_put(t, account[i], strlen(account[i]), "1000", 4);
    return s;
}

static assent_status transfer(assent_txn *t, void *arg)
{
    (void)arg;
    const int from = rand_r(&seed) % accounts, amount = 1 + rand_r(&seed) % 50;
    const int to = (from + 1 + rand_r(&seed) % (accounts - 1)) % accounts;
    assent_status s = add(t, account[from], -amount);
    if (s == ASSENT_OK)
        s = add(t, account[to], amount);
    return s == ASSENT_OK ? add(t, COUNTER, 1) : s;
}

static assent_status read_number(assent_txn *t, const char *key, int64_t *sum)
{
    char text[32];
    assent_list *list;
    const assent_status s = assent_txn_get(t, key, strlen(key), &list);
    if (s != ASSENT_OK)
        return s;
    const assent_entry *entry = assent_list_entry(list, 0);
    if (entry->found) {
        snprintf(text, sizeof text, "%.*s", (int)entry->value_len, (const char *)entry->value);
        *sum += strtoll(text, NULL, 10);
    }
    assent_list_free(list);
    return s;
}

static assent_status audit(assent_txn *t, void *arg)
{
    (void)arg;
    total = counted = 0;
    assent_status s = read_number(t, COUNTER, &counted);
    for (int i = 0; s == ASSENT_OK && i < accounts; i++)
        s = read_number(t, account[i], &total);
    return s;
}

static assent_status run(assent *db, assent_build build)
{
    return assent_run(db, build, NULL, 0, NULL);
}

int main(int argc, char **argv)
{
    long committed = 0, unknown = 0, audits = 0, wrong = 0;
    assent *db;
    signal(SIGTERM, on_signal);
    for (; accounts < (argc - 1) * PER_PREFIX && accounts < ACCOUNTS_MAX; accounts++)
        snprintf(account[accounts], sizeof account[0], "%s%d", argv[1 + accounts / PER_PREFIX],
                 accounts % PER_PREFIX);
    if (accounts == 0 || assent_open(&db, &(assent_options){.timeout_ms = 5000}) != ASSENT_OK) {
        printf("cannot open the cluster: %s\n", assent_error());
        return 1;
    }
    while (!stop && run(db, open_accounts) != ASSENT_OK)
        usleep(100000);
    for (int turn = 1; !stop; turn++) {
        const assent_status s = run(db, transfer);
        committed += s == ASSENT_OK;
        unknown += s == ASSENT_UNKNOWN || s == ASSENT_EXPIRED;
        if (turn % 5 == 0 && run(db, audit) == ASSENT_OK) {
            audits++;
            wrong += total != accounts * BALANCE;
        }
        usleep(20000);
    }
    assent_status last = ASSENT_UNREACHABLE;
    for (int attempt = 0; attempt < 12 && last != ASSENT_OK; attempt++)
        last = run(db, audit);
    printf(
        "%ld transfers, %ld unknown, %lld counted; %ld totals, %ld wrong; last total %lld (%s)\n",
        committed, unknown, (long long)counted, audits, wrong, (long long)total,
        assent_status_name(last));
    assent_close(db);
    const bool right = last == ASSENT_OK && total == accounts * BALANCE && wrong == 0;
    return right && committed > 0 && counted >= committed && counted <= committed + unknown ? 0 : 1;
}
