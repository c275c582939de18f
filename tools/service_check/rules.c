#include "tools/service_check/rules.h"

#define FIX_RACE                                                                                   \
    "Do not read the reservation's status and then write it. Insert a row with a unique key for "  \
    "the id and the step, and change the stock in the same database transaction, only if the row " \
    "was new."

const struct rule_text rule_texts[RULES] = {
    [RULE_ABORT] = {"abort-after-prepare", "An abort releases the reservation.",
                    "Undo everything that the prepare did, and respond with 200. If the state "
                    "counts aborted reservations or calls, leave those counts out of it."},
    [RULE_DUPLICATE_PREPARE] = {"duplicate-prepare",
                                "A second prepare only returns the first result.",
                                "Store the id and the result in the database transaction that "
                                "reserves. If the id is already stored, return its result."},
    [RULE_DUPLICATE_ABORT] = {"duplicate-abort", "A second abort only confirms.",
                              "Record the abort in the database transaction that releases. If it "
                              "is already recorded, change nothing and respond with 200."},
    [RULE_ABORT_BEFORE_PREPARE] = {"abort-before-prepare",
                                   "An abort of an unknown id only confirms.",
                                   "If no prepare with this id has succeeded, release nothing, "
                                   "record the id as aborted, and respond with 200."},
    [RULE_PREPARE_AFTER_ABORT] = {"prepare-after-abort", "A prepare after an abort is refused.",
                                  "Keep the id of every abort, even if nothing was reserved. "
                                  "Respond to a prepare with such an id with 409, and reserve "
                                  "nothing, because no further abort will follow."},
    [RULE_MISSING_SIGNATURE] = {"missing-signature", "A call without a signature gets 401.",
                                "Verify the signature of every call before you do anything else. "
                                "If a webhook header is missing, respond with 401."},
    [RULE_WRONG_SIGNATURE] = {"wrong-signature", "A call with a wrong signature gets 401.",
                              "Compute the HMAC-SHA256 of the webhook-id, the webhook-timestamp "
                              "and the raw body. If no signature equals it, respond with 401."},
    [RULE_STALE_SIGNATURE] = {"stale-signature", "A call with a stale timestamp gets 401.",
                              "If webhook-timestamp differs from your clock by more than five "
                              "minutes in either direction, respond with 401."},
    [RULE_SEVERAL_SIGNATURES] = {"several-signatures",
                                 "One valid signature among several suffices.",
                                 "Split webhook-signature at spaces, and accept the call if any "
                                 "part matches. Otherwise the secret cannot be rotated."},
    [RULE_CONCURRENT_PREPARES] = {"concurrent-prepares", "Concurrent prepares reserve once.",
                                  FIX_RACE},
    [RULE_CONCURRENT_ABORTS] = {"concurrent-aborts", "Concurrent aborts release once.", FIX_RACE},
    [RULE_PREPARE_DURING_ABORT] = {"prepare-during-abort",
                                   "A prepare that races an abort leaves nothing.",
                                   "Make both steps insert the same unique key first, so that the "
                                   "database orders them. Release only if the prepare inserted "
                                   "it, and refuse the prepare if the abort did."},
    [RULE_COMMIT] = {"commit-after-prepare", "A commit is confirmed.",
                     "Make the reservation permanent, and respond with 200. Check everything that "
                     "can fail in the prepare."},
    [RULE_DUPLICATE_COMMIT] = {"duplicate-commit", "A second commit only confirms.",
                               "Record the commit in the database transaction that applies it. If "
                               "it is already recorded, change nothing and respond with 200."},
    [RULE_PREPARE_AFTER_COMMIT] = {"prepare-after-commit",
                                   "A prepare after the commit only returns the first result.",
                                   "Keep the id and the result after the commit, and answer a "
                                   "later prepare from them."},
    [RULE_CONCURRENT_COMMITS] = {"concurrent-commits", "Concurrent commits take effect once.",
                                 FIX_RACE},
    [RULE_LATE_DUPLICATES] = {"late-duplicates", "Finished reservations are remembered.",
                              "Keep the ids of finished reservations in your database for days. "
                              "A cache of recent ids is not enough."},
    [RULE_LATE_COMMIT] = {"late-commit", "A reservation waits for its commit.",
                          "Do not let a reservation expire, and release it only for an abort with "
                          "its own id."},
};
