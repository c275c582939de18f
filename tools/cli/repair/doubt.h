/* What the commands for transactions in doubt share: asking, showing, and being sure. */
#ifndef TOOLS_CLI_REPAIR_DOUBT_H
#define TOOLS_CLI_REPAIR_DOUBT_H

#include <jansson.h>
#include "clients/c/admin.h"
#include "tools/common/command.h"

/* How long nodes have for one answer. */
uint32_t doubt_timeout_ms(const struct command_call *call);
/* These return 0, or an exit status after saying why. Free *out in any case. */
int doubt_ask(const struct command_call *call, assent *db, struct doubts_query query,
              struct doubts *out);
int doubt_txid(const struct command_call *call, const char *text, struct txid *out);
/* Has `word` typed on the terminal, unless `given` (of --confirm, or NULL) is that. */
int doubt_confirm(const struct command_call *call, const char *what, const char *word,
                  const char *given);
/* Sends ACCEPT_LOSS to the node. `map` is the rescue that readmits a coordinator, or 0. */
int doubt_accept_loss(const struct command_call *call, assent *db, node_id node, uint32_t map);

const char *doubt_node_name(const struct doubts *d, node_id node);
/* "committed", "aborted"; NULL for none. */
const char *doubt_outcome_word(enum outcome_kind outcome);
/* A paragraph on stdout. */
void doubt_print(const struct doubts *d, const struct evidence *e);
/* The same paragraph without its advice. */
void doubt_print_state(const struct doubts *d, const struct evidence *e);
/* A line for each node that has not answered, and one if that leaves no majority. */
void doubt_print_silent(const struct doubts *d);
/* Where a database has a part in doubt: what the databases warn of. */
void doubt_print_databases(const struct command_call *call, assent *db, const struct doubts *d);
json_t *doubt_json_lock(const struct doubt_lock *lock);
json_t *doubt_json(const struct doubts *d, const struct evidence *e, bool keys);
/* {"transactions", "more", "not_answering"} */
json_t *doubt_json_all(const struct doubts *d, bool keys);
/* For a transaction that has committed. If it may not be whole, this prints a warning, or adds it
 * to `json` unless that is NULL. Returns whether the transaction is mixed. */
bool doubt_warn_unless_whole(assent *db, const struct txid *txid, json_t *json);

#endif
