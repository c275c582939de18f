#include "tools/sinks/kafka_settings.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

#include "lib/system/text_file.h"
#include "tools/common/fail.h"

#define FILE_BYTES_MAX (1024u * 1024u)
#define VARIABLE       "ASSENT_KAFKA_SET_"

/* Returns the new setting, or NULL if the text is not NAME=VALUE. */
static struct setting *add(struct settings *s, const char *text)
{
    const char *sign = strchr(text, '=');
    if (sign == NULL || sign == text)
        return NULL;
    s->setting = xrealloc(s->setting, (s->n + 1) * sizeof *s->setting);
    struct setting *added = &s->setting[s->n++];
    added->name = xstrdup(text);
    added->value = added->name + (sign - text) + 1;
    added->value[-1] = '\0';
    return added;
}

int settings_add_argument(struct settings *s, char *argument)
{
    static const char *const secret[] = {"password", "secret", "key.pem", "oauthbearer.config"};
    const struct setting *added = add(s, argument);
    if (added == NULL)
        return command_fail(EX_USAGE, "kafka: an argument of --set is not NAME=VALUE");
    for (size_t i = 0; i < sizeof secret / sizeof secret[0]; i++)
        if (strstr(added->name, secret[i]) != NULL)
            memset(argument + strlen(added->name) + 1, 'x', strlen(added->value));
    return 0;
}

/* As in Kafka's property files, spaces may surround the = sign. Trailing ones are in the value. */
static bool add_line(struct settings *s, char *line)
{
    line[strcspn(line, "\r")] = '\0';
    line += strspn(line, " \t");
    if (*line == '\0' || *line == '#')
        return true;
    struct setting *added = add(s, line);
    if (added == NULL)
        return false;
    added->name[strcspn(added->name, " \t")] = '\0';
    added->value += strspn(added->value, " \t");
    return true;
}

int settings_add_file(struct settings *s, const char *path)
{
    char why[512];
    struct writer text = {};
    int rc = 0;
    if (!text_file_read(path, FILE_BYTES_MAX, "a file of settings", &text, why, sizeof why))
        rc = command_fail(EX_CONFIG, "kafka: --set-file: %s", why);
    writer_u8(&text, 0);
    char *rest = (char *)text.data;
    for (int line = 1; rc == 0 && rest != NULL; line++)
        if (!add_line(s, strsep(&rest, "\n")))
            rc = command_fail(EX_CONFIG, "kafka: --set-file: line %d of %s is not NAME=VALUE", line,
                              path);
    writer_free(&text);
    return rc;
}

void settings_add_environment(struct settings *s)
{
    for (char **variable = environ; *variable != NULL; variable++) {
        if (strncmp(*variable, VARIABLE, strlen(VARIABLE)) != 0)
            continue;
        const struct setting *added = add(s, *variable + strlen(VARIABLE));
        for (size_t i = 0; added != NULL && added->name[i] != '\0'; i++)
            added->name[i] = added->name[i] == '_' ? '.' : (char)tolower((uint8_t)added->name[i]);
    }
}

void settings_free(struct settings *s)
{
    for (size_t i = 0; i < s->n; i++)
        free(s->setting[i].name);
    free(s->setting);
    *s = (struct settings){0};
}
