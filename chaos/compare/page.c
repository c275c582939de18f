#include <errno.h>
#include <string.h>

#include "chaos/report/json.h"
#include "chaos/report/page.h"
#include "chaos/compare/techniques.h"
#include "lib/base/version.h"

static json_t *distances(const struct technique_terms *t)
{
    json_t *rows = json_array();
    for (int a = 0; a < t->datacenters; a++) {
        json_t *row = json_array();
        for (int b = 0; b < t->datacenters; b++)
            json_array_append_new(row, json_integer(t->rtt_ms[a * t->datacenters + b]));
        json_array_append_new(rows, row);
    }
    return rows;
}

json_t *techniques_json(const struct technique_result *r, int n, const char *command)
{
    const struct technique_terms *t = r[0].terms;
    json_t *rows = json_array(), *names = json_array();
    for (int i = 0; i < n; i++)
        json_array_append_new(rows, technique_json(&r[i]));
    for (int i = 0; i < t->datacenters; i++)
        json_array_append_new(names, json_string(t->datacenter[i]));
    return json_pack("{s:s, s:o, s:o, s:o, s:i, s:i, s:i, s:i, s:o}", "assent", version_text,
                     "command", report_json_text(command), "datacenters", names, "rtt_ms",
                     distances(t), "clients", t->clients, "calm_ms", (int)t->calm_ms,
                     "backup_every_ms", (int)t->backup_every_ms, "step_us", TECHNIQUE_STEP_US,
                     "techniques", rows);
}

bool techniques_write_html(const json_t *json, const char *path)
{
    static const char mark[] = "@DATA@";
    const char *at = strstr(techniques_page, mark);
    FILE *out = fopen(path, "w");
    bool good = out != NULL && at != NULL;
    if (good) {
        fwrite(techniques_page, 1, (size_t)(at - techniques_page), out);
        report_page_data(json, out);
        fputs(at + sizeof mark - 1, out);
        good = !ferror(out);
    }
    if (out != NULL)
        good = fclose(out) == 0 && good;
    if (!good)
        fprintf(stderr, "assent-chaos: cannot write the page %s: %s\n", path, strerror(errno));
    return good;
}
