#include "tools/cli/tasks/database_list.h"

#include <stdio.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/database_url.h"

#define BLANKS " \t"

/* Returns the next word, or NULL at the end of the line or at a comment. */
static const char *next_word(char **rest)
{
    char *word = *rest + strspn(*rest, BLANKS);
    if (*word == '\0' || *word == '#')
        return NULL;
    *rest = word + strcspn(word, BLANKS);
    if (**rest != '\0')
        *(*rest)++ = '\0';
    return word;
}

/* Returns what is wrong with the line, or NULL. `subject` precedes that. */
static const char *add_line(struct database_list *list, char *line, const char **subject)
{
    struct listed_database d = {.name = next_word(&line)};
    if (d.name == NULL)
        return NULL;
    d.url = next_word(&line);
    for (const char *word; (word = next_word(&line)) != NULL; d.machine[d.machines++] = word)
        if (d.machines == 1 + SQL_STANDBYS_MAX)
            return "has more than seven standbys";
    if (d.machines == 0)
        return "is not NAME URL DATACENTER=ADDRESS, followed by the machines for standbys";
    if (!cluster_name_valid(d.name))
        return "has an invalid name: use a-z, 0-9, \"_\", \".\" and \"-\"";
    for (int i = 0; i < list->n; i++)
        if (strcmp(list->database[i].name, d.name) == 0)
            return "repeats the name of an earlier line";
    if (list->n == NODES_MAX)
        return "is more than a cluster can have";
    const char *refusal = database_url_refusal(d.url);
    *subject = refusal == NULL ? "" : "has a URL that ";
    list->database = xrealloc(list->database, (size_t)(list->n + 1) * sizeof d);
    list->database[list->n++] = d;
    return refusal;
}

bool database_list_read(struct bytes text, struct database_list *out, char *why, size_t why_size)
{
    *out = (struct database_list){.text = xcalloc(text.len + 1, 1)};
    if (text.len > 0)
        memcpy(out->text, text.data, text.len);
    char *line = out->text;
    for (int number = 1; *line != '\0'; number++) {
        char *end = line + strcspn(line, "\r\n");
        char *next = end + (strncmp(end, "\r\n", 2) == 0 ? 2 : *end != '\0');
        *end = '\0';
        const char *subject = "", *fault = add_line(out, line, &subject);
        if (fault != NULL) {
            snprintf(why, why_size, "line %d %s%s", number, subject, fault);
            return false;
        }
        line = next;
    }
    snprintf(why, why_size, "it lists no database");
    return out->n > 0;
}

void database_list_free(struct database_list *list)
{
    free(list->text);
    free(list->database);
}
