#include "tools/gateway/monitor/page.h"

#define FILES(X)                                                                                   \
    X(index, "html", "text/html")                                                                  \
    X(style, "css", "text/css")                                                                    \
    X(main, "js", "text/javascript")                                                               \
    X(activity, "js", "text/javascript")                                                           \
    X(alarms, "js", "text/javascript")                                                             \
    X(rates, "js", "text/javascript")                                                              \
    X(sections, "js", "text/javascript")                                                           \
    X(dom, "js", "text/javascript")                                                                \
    X(units, "js", "text/javascript")

#define EMBED(name, extension, type)                                                               \
    extern const char page_file_##name[];                                                          \
    __asm__(".pushsection .rodata\n"                                                               \
            ".global page_file_" #name "\npage_file_" #name ":\n"                                  \
            ".incbin \"tools/gateway/monitor/page/" #name "." extension "\"\n"                     \
            ".byte 0\n"                                                                            \
            ".popsection\n");
FILES(EMBED)

#define ENTRY(name, extension, type)                                                               \
    {#name "." extension, type "; charset=utf-8", page_file_##name},
static const struct file {
    const char *name, *type, *text;
} files[] = {FILES(ENTRY)};

/* The page shares its origin with an API that writes: no text may ever become markup or script. */
#define POLICY                                                                                     \
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " \
    "base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'"

void page_get(struct request *r)
{
    const struct file *file = r->target.path.len == 1 ? &files[0] : NULL;
    struct refusal no = {0};
    for (size_t i = 1; i < sizeof files / sizeof *files; i++)
        if (bytes_compare(r->rest, bytes_of_text(files[i].name)) == 0)
            file = &files[i];
    if (file == NULL) {
        refuse(&no, 404, "NO_ROUTE", "the live page has no such file; open / instead");
        request_refuse(r, &no);
        return;
    }
    request_set_header(r, "Content-Security-Policy", POLICY);
    request_answer(r, 200, file->type, bytes_of_text(file->text));
}
