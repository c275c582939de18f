#include "chaos/cluster/sweeper.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "chaos/cluster/process.h"
#include "lib/wire/random.h"

#define START_MS 60000

/* A subshell does not inherit the signal for its parent's death. A process may start another while
 * it is being killed, so the search is repeated. */
static const char script[] =
    "exec 3<&0; (read -r _ <&3; for _ in 1 2 3; do"
    " for file in $(grep -slxzF \"$0\" /proc/[0-9]*/environ); do"
    " pid=${file#/proc/}; kill -9 \"${pid%/environ}\"; done; sleep 1; done; rm -rf -- \"$@\") &";

bool sweeper_start(struct sweeper *s, const struct words *directories)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        perror("assent-chaos: cannot create a pipe");
        return false;
    }
    struct program shell = {.input = ends[0], .log = format_text("/dev/null")};
    struct process p = {.program = &shell};
    snprintf(s->mark, sizeof s->mark, "ASSENT_CHAOS_RUN=%016" PRIx64, random_bits());
    s->pipe = ends[1];
    words_add_all(&shell.argv, "/bin/sh -c");
    words_add(&shell.argv, "%s", script);
    words_add(&shell.argv, "%s", s->mark);
    for (int i = 0; i < directories->n; i++)
        words_add(&shell.argv, "%s", directories->word[i]);
    const bool good = process_start(&p) && process_wait(&p, START_MS);
    if (!good)
        fprintf(stderr, "assent-chaos: cannot start /bin/sh\n");
    close(ends[0]);
    program_free(&shell);
    return good;
}

void sweeper_free(struct sweeper *s)
{
    if (s->pipe != 0)
        close(s->pipe);
    *s = (struct sweeper){0};
}
