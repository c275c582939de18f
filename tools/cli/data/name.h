/* Finds the transaction behind the name of a prepared transaction, which is all that a DBA sees. */
#ifndef TOOLS_CLI_DATA_NAME_H
#define TOOLS_CLI_DATA_NAME_H

#include "lib/protocol/sql/manifest.h"
#include "tools/cli/subcommands.h"

struct name_finding {
    /* NAME_UNUSED is the word of a quorum. NAME_OPEN also stands for too few answers. */
    enum name_fate fate;
    bool has_answer, has_quorum; /* One coordinator has answered, or enough of them. */
    bool has_txid;
    bool is_branch; /* An aborted transaction may then leave it to another one. */
    struct txid txid;
};

/* Returns whether the word has the form of such a name, of any cluster. */
bool name_is_meant(const char *word);
/* Asks the coordinators. Returns 0, or an exit status after it has printed why. */
int name_find(const struct command_call *call, assent *db, const char *word,
              struct name_finding *out);
/* Says why a finding has no txid. */
const char *name_without_txid(const struct name_finding *finding);

#endif
