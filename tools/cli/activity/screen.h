/* Prints lines on standard output, wrapped to the width of its terminal. */
#ifndef TOOLS_CLI_ACTIVITY_SCREEN_H
#define TOOLS_CLI_ACTIVITY_SCREEN_H

#include <stdbool.h>

struct screen {
    int columns; /* It is INT_MAX without a terminal. */
    int rows;    /* Only this many more rows are printed. */
};

/* With `paged`, the output is limited to the height of the terminal. */
struct screen screen_open(bool paged);
/* Prints UTF-8 text without control characters. Its further rows begin with `indent` spaces. */
__attribute__((format(printf, 3, 4))) void screen_line(struct screen *s, int indent,
                                                       const char *format, ...);

#endif
