#include "tools/common/fail.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/cluster/credentials.h"
#include "tools/common/show.h"

const char *command_fail_prefix = "assent: ";

int command_fail(int code, const char *format, ...)
{
    char text[4096];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    credentials_mask(text);
    for (char *c = text; *c != '\0'; c++)
        if (*c == '\n')
            *c = ' ';
    fflush(stdout);
    command_print_line(stderr, "%s%s", command_fail_prefix, text);
    return code;
}

int command_exit_of(assent_status status)
{
    if (assent_maybe_committed(status))
        return status == ASSENT_MIXED ? EXIT_MIXED : EXIT_MAYBE;
    switch (status) {
    case ASSENT_OK:
        return EXIT_SUCCESS;
    case ASSENT_BEHIND:
        return EXIT_BEHIND;
    case ASSENT_INVALID:
    case ASSENT_SEALED:
        return EX_USAGE;
    case ASSENT_UNREACHABLE:
    case ASSENT_NOT_SENT:
    case ASSENT_READ_TIMED_OUT:
    case ASSENT_REFUSED:
    case ASSENT_CLOSED:
        return EX_UNAVAILABLE;
    case ASSENT_SYSTEM:
    case ASSENT_NO_MEMORY:
        return EX_OSERR;
    case ASSENT_CONFIG:
    case ASSENT_KEY_FILE:
    case ASSENT_MISMATCH:
        return EX_CONFIG;
    default:
        return EXIT_ABORTED;
    }
}
