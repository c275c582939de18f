/* The pure state machine of one request about a caller's id (docs/internals/outcomes.md).
 *
 * The id cannot be the txid, because COMMIT is sent only once for each txid. Each attempt therefore
 * has a txid of its own, and the id names a key, its receipt.
 *
 * 1. Every attempt checks that the receipt is absent, and writes it. Transactions are serializable,
 *    so at most one commits, whichever gateways send them, and whenever.
 * 2. An abort is reported only after it has been stored under rule 1. Otherwise a copy of the
 *    request that is still on its way could commit.
 * 3. A loss can discard a receipt, so an inquiry decides what a missing one means.
 * 4. Under overload, a request that can have no earlier copy is turned away without an outcome.
 *    For any other one, an abort is stored, unless that would use up an id that the caller chose.
 * 5. A block also follows the rules of blocks/decisions.h.
 * 6. A commit is answered when its databases have confirmed it, or when its time has run out.
 * 7. A request that settles is the repeat of a commit, which stores an abort instead of committing.
 *
 *     COMMITTING, ABORTING --success--> (CONFIRMING) --> DONE
 *       ^    | failure                        ^
 *       |    v                                |
 *       |  READING --receipt or evidence--> (FETCHING)
 *       |    | neither        ^
 *       |    v                | evidence
 *       +- (FETCHING) --> (INQUIRING) --> PAUSING or DONE
 *
 * Each state names what the host must do. The host then calls id_step() with the result. */
#ifndef TOOLS_GATEWAY_IDS_MACHINE_H
#define TOOLS_GATEWAY_IDS_MACHINE_H

#include "lib/protocol/retry.h"
#include "tools/common/receipt.h"
#include "tools/gateway/blocks/decisions.h"
#include "tools/gateway/ids/inquiry.h"

enum id_state : int {
    ID_NEW,
    ID_COMMITTING, /* Commit the request together with a receipt. */
    ID_ABORTING,   /* Commit only a receipt, with the reason in `abort`. */
    ID_READING,    /* Read the receipt at the strong level. */
    ID_FETCHING,   /* Fetch the complete history of maps. */
    /* Ask for evidence of the id: the databases and services of the request, or all of them if it
     * has no body. Pass each answer to inquiry_hear(). For a stale id, also ask all nodes whether
     * an outcome has been forced since the id was generated. */
    ID_INQUIRING,
    /* Ask facts.parts about facts.txid, and pass each answer to id_hear_part(). With
     * `may_be_forced`, also ask all nodes for their accounts of it. */
    ID_CONFIRMING,
    ID_PAUSING, /* Wait for pause_us. */
    ID_DONE,
};

enum id_answer {
    ID_JUDGED,      /* `verdict` has the outcome. */
    ID_NO_OUTCOME,  /* An ID_GET has found none. */
    ID_REUSED,      /* Another body has the outcome in `verdict`. */
    ID_EXISTS,      /* The id has committed, and the request has `only_if_absent`. */
    ID_UNRESOLVED,  /* The receipt is missing, and `finding` says why nothing follows from that. */
    ID_FAILED,      /* The last attempt has failed with `failure`, and no outcome is stored. */
    ID_TURNED_AWAY, /* The same, but nothing was done, and retry.overload says why (rule 4). */
    ID_OUTAGE,      /* The same, for a block. */
    ID_UNREADABLE,  /* The receipt could not be read. */
};

enum id_abort {
    ID_ABORT_NONE,
    ID_ABORT_CANCELLED,
    ID_ABORT_REFUSED,  /* The cluster has refused the transaction itself, with `failure`. */
    ID_ABORT_OUTDATED, /* See INQUIRY_OUTDATED. */
};

/* The requests of a gateway share it. Its owner frees recorded.loss. */
struct known_losses {
    struct losses_recorded recorded;
    uint32_t map;    /* The map whose history they come from, or 0. */
    uint64_t due_us; /* When to fetch them again even if no newer map has been heard of. */
};

/* What the gateway knows at the time of a step. */
struct id_context {
    uint64_t now_us, wall_ms;
    const struct cluster *cluster;
    uint32_t map; /* The newest that it has heard of. */
    uint64_t map_made_ms;
    struct known_losses *losses;
    bool stopping;
    enum block_outage outage;
};

struct id_result {
    enum id_state of;
    assent_status status;
    struct txid txid; /* These two are the version of a receipt that was written or read. */
    hlc_ts ts;
    struct participants databases; /* These databases and services have a part in that commit. */
    struct {
        bool too_slow;     /* A statement or a call itself has caused ASSENT_TIMED_OUT. */
        bool is_final;     /* See ABORT_FINAL. */
        bool lacks_branch; /* ASSENT_SQL_FAILED did not come from the server. */
        bool lacks_quorum; /* No coordinator could lead it. */
        bool finished;     /* All of `databases` have applied their parts. */
        node_id undone;
        bool grouped;
        struct overload overload;
    } attempt;
    struct {
        bool committed;
        bool same_body; /* A cancellation matches every body. */
        enum receipt_origin origin;
    } receipt;
    bool forced;  /* The accounts show that an operator has forced an outcome. */
    uint32_t map; /* These two are the history. */
    struct bytes history;
};

struct id_machine {
    struct id_request request;
    struct retry retry;
    enum id_state state;
    enum id_abort abort;
    assent_status failure; /* That of the last attempt, or of the gateway's own refusal. */
    bool too_slow;
    struct block_progress block;
    bool awaits_part; /* A participant has not confirmed its part, but may still do so. */
    struct overload overload;
    bool has_read;         /* It has looked for the receipt since its last pause. */
    uint64_t inquired_ms;  /* When a read last found no receipt. At first, the request's time. */
    uint32_t inquired_map; /* The map whose losses the last inquiry has weighed. */
    uint64_t pause_us;
    struct inquiry inquiry;
    enum inquiry_finding finding;
    bool replayed;      /* The facts are those of an earlier request. */
    bool is_other_body; /* That request had another body. */
    bool may_be_forced;
    bool knows_losses;
    node_id suspect; /* It has not applied some member of this request's group, or it is 0. */
    struct outcome_facts facts;

    enum id_answer answer;
    struct verdict verdict; /* Its loss lives until the next step of any request. */
};

/* The host fills `request` and `retry` in a zeroed machine, which owns no memory. Its first result
 * is that of ID_NEW. */
void id_step(struct id_machine *m, const struct id_context *now, const struct id_result *result);
void id_hear_part(struct id_machine *m, node_id node, assent_status answer);
/* Returns how long the host may take for the present state. It is at least 1 ms. */
uint32_t id_timeout_ms(const struct id_machine *m, uint64_t now_us);
/* Returns whether `failure` is a refusal of the transaction itself, which no retry would change. */
bool id_is_refused(const struct id_machine *m);

#endif
