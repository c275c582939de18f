#include "participant/kv/kv_say.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *kv_quote_cell(const struct kv_cell *cell, char *out)
{
    return cell->live ? quote_bytes(cell->value, out) : memcpy(out, "nothing", sizeof "nothing");
}

void kv_say(struct kv_say *say, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(say->text, sizeof say->text, format, args);
    va_end(args);
}

struct blob *kv_said(const struct kv_say *say)
{
    return say->text[0] == '\0' ? NULL : blob_new(bytes_of_text(say->text));
}
