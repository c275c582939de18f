#include "tools/cli/activity/screen.h"

#include <limits.h>
#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>
#include <wchar.h>

struct screen screen_open(bool paged)
{
    struct winsize size;
    setlocale(LC_CTYPE, "C.UTF-8");
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
        return (struct screen){INT_MAX, INT_MAX};
    return (struct screen){size.ws_col, paged && size.ws_row > 1 ? size.ws_row - 1 : INT_MAX};
}

/* Returns the bytes of the words that fit, or else of the characters that do, but at least one. */
static size_t fitting(const char *text, int columns)
{
    size_t at = 0, words = 0;
    while (text[at] != '\0') {
        wchar_t c = L'?';
        const int len = mbtowc(&c, text + at, MB_CUR_MAX);
        if (c == L' ' && at > 0 && text[at - 1] != ' ')
            words = at;
        columns -= abs(wcwidth(c));
        if (columns < 0 && at > 0)
            return words > 0 ? words : at;
        at += (size_t)MAX(len, 1);
    }
    return at;
}

void screen_line(struct screen *s, int indent, const char *format, ...)
{
    char line[4096];
    const char *rest = line;
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    for (int margin = 0; s->rows > 0; margin = MIN(indent, s->columns / 2)) {
        const size_t len = fitting(rest, s->columns - margin);
        printf("%*s%.*s\n", margin, "", (int)len, rest);
        s->rows--;
        rest += len + strspn(rest + len, " ");
        if (*rest == '\0')
            break;
    }
}
