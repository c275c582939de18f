#include "tools/gateway/tracing/settings.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/base/number.h"
#include "lib/base/text.h"
#include "lib/base/version.h"
#include "lib/system/log.h"
#include "tools/gateway/http/target.h"

#define NUMBER_MAX 1000000

struct variable {
    char name[64];
    const char *value; /* It is NULL if the variable is unset or empty. */
};

static struct variable variable(const char *prefix, const char *rest)
{
    struct variable v;
    snprintf(v.name, sizeof v.name, "OTEL_%s%s", prefix, rest);
    v.value = getenv(v.name);
    if (v.value != NULL && *v.value == '\0')
        v.value = NULL;
    return v;
}

static struct variable exporter_variable(const char *rest)
{
    const struct variable v = variable("EXPORTER_OTLP_TRACES_", rest);
    return v.value != NULL ? v : variable("EXPORTER_OTLP_", rest);
}

static bool is(struct variable v, const char *word)
{
    return v.value != NULL && strcasecmp(v.value, word) == 0;
}

/* The value can be a secret, so it is not logged. Returns false. */
static bool reject(struct variable v, const char *why)
{
    LOG(LOGGER_WARN, "gateway.tracing_setting", why, LOG_TEXT("variable", v.name));
    return false;
}

static uint32_t number(struct variable v, uint32_t otherwise)
{
    int64_t n;
    if (v.value == NULL)
        return otherwise;
    if (number_parse(bytes_of_text(v.value), &n) && n > 0 && n <= NUMBER_MAX)
        return (uint32_t)n;
    reject(v, "ignoring a variable that is not an integer from 1 to 1000000");
    return otherwise;
}

static char *trimmed(char *text)
{
    text += strspn(text, " \t");
    for (size_t len = strlen(text); len > 0 && strchr(" \t", text[len - 1]) != NULL;)
        text[--len] = '\0';
    return text;
}

/* Reads "name=value,name=value" with percent-encoded values. */
static json_t *pairs(struct variable v)
{
    json_t *all = json_object();
    char *copy = xstrdup(v.value == NULL ? "" : v.value);
    for (char *rest = copy; rest != NULL && *rest != '\0';) {
        char *encoded = strsep(&rest, ",");
        const char *name = trimmed(strsep(&encoded, "="));
        struct bytes value;
        if (encoded == NULL || *name == '\0' || !text_printable(bytes_of_text(name), false) ||
            !percent_decode(trimmed(encoded), &value) || !text_printable(value, false)) {
            reject(v, "ignoring a variable that is not a list of name=value pairs");
            json_object_clear(all);
            break;
        }
        json_object_set_new(all, name, json_string((const char *)value.data));
    }
    free(copy);
    return all;
}

static void read_sampler(struct tracing_settings *s)
{
    static const char parent[] = "parentbased_";
    struct variable sampler = variable("TRACES_SAMPLER", "");
    const struct variable argument = variable("TRACES_SAMPLER_ARG", "");
    s->ratio = 1;
    s->follows_parent =
        sampler.value == NULL || strncasecmp(sampler.value, parent, strlen(parent)) == 0;
    if (sampler.value == NULL)
        return;
    sampler.value += s->follows_parent ? strlen(parent) : 0;
    if (is(sampler, "always_off")) {
        s->ratio = 0;
    } else if (is(sampler, "traceidratio") && argument.value != NULL) {
        char *end;
        const double ratio = strtod(argument.value, &end);
        if (*end == '\0' && ratio >= 0 && ratio <= 1)
            s->ratio = ratio;
        else
            reject(argument, "ignoring a variable that is not a number from 0 to 1");
    } else if (!is(sampler, "always_on") && !is(sampler, "traceidratio")) {
        s->follows_parent = true;
        reject(sampler, "this sampler is not supported; using parentbased_always_on");
    }
}

static json_t *read_resource(void)
{
    json_t *resource =
        json_pack("{s:s, s:s}", "service.name", "assent-gateway", "service.version", version_text);
    json_t *name = json_string(variable("SERVICE_NAME", "").value);
    json_object_update_new(resource, pairs(variable("RESOURCE_ATTRIBUTES", "")));
    if (name != NULL)
        json_object_set_new(resource, "service.name", name);
    return resource;
}

bool tracing_settings_read(struct tracing_settings *out)
{
    const struct variable endpoint = exporter_variable("ENDPOINT"),
                          protocol = exporter_variable("PROTOCOL");
    const struct variable exporter = variable("TRACES_EXPORTER", "");
    struct writer url = {0};
    if (endpoint.value == NULL || is(variable("SDK_DISABLED", ""), "true") || is(exporter, "none"))
        return false;
    if (exporter.value != NULL && strcasestr(exporter.value, "otlp") == NULL)
        return reject(exporter,
                      "no spans are exported, because the only supported exporter is otlp");
    if (protocol.value != NULL && !is(protocol, "http/protobuf"))
        return reject(
            protocol,
            "no spans are exported, because the only supported protocol is http/protobuf");
    if (strncasecmp(endpoint.value, "http://", 7) != 0 &&
        strncasecmp(endpoint.value, "https://", 8) != 0)
        return reject(
            endpoint,
            "no spans are exported, because the endpoint does not begin with http:// or https://");
    writer_format(&url, "%s", endpoint.value);
    if (variable("EXPORTER_OTLP_TRACES_", "ENDPOINT").value == NULL)
        writer_format(&url, "%sv1/traces", endpoint.value[url.len - 1] == '/' ? "" : "/");
    writer_u8(&url, 0);
    *out = (struct tracing_settings){
        .url = (char *)url.data,
        .ca_file = exporter_variable("CERTIFICATE").value,
        .certificate_file = exporter_variable("CLIENT_CERTIFICATE").value,
        .key_file = exporter_variable("CLIENT_KEY").value,
        .headers = pairs(exporter_variable("HEADERS")),
        .resource = read_resource(),
        .timeout_ms = number(exporter_variable("TIMEOUT"), 10000),
        .delay_ms = number(variable("BSP_", "SCHEDULE_DELAY"), 5000),
        .queue_spans = number(variable("BSP_", "MAX_QUEUE_SIZE"), 2048),
        .batch_spans = number(variable("BSP_", "MAX_EXPORT_BATCH_SIZE"), 512),
    };
    out->batch_spans = MIN(out->batch_spans, out->queue_spans);
    read_sampler(out);
    return true;
}

void tracing_settings_free(struct tracing_settings *s)
{
    free(s->url);
    json_decref(s->headers);
    json_decref(s->resource);
}
