#include "lib/daemon/outdated.h"

#include <inttypes.h>
#include <stdio.h>

#define SHOWN_MS (5 * 60 * UINT64_C(1000))

void outdated_note_client(struct outdated *o, const struct client_name *client, uint64_t now_us)
{
    snprintf(o->client.name, sizeof o->client.name, "client '%s'", client->text);
    o->client.refused_us = now_us;
}

void outdated_note_package(struct outdated *o, struct bytes package,
                           const struct client_name *gateway, uint64_t now_us)
{
    const int len = package.len < NAME_BYTES_MAX ? (int)package.len : NAME_BYTES_MAX;
    snprintf(o->package.name, sizeof o->package.name, "package '%.*s' at the gateway '%s'", len,
             (const char *)package.data, gateway->text);
    o->package.refused_us = now_us;
}

static void say(const char *kind, const struct outdated_program *p, uint64_t now_us,
                struct writer *text)
{
    const uint64_t age_ms = (now_us - p->refused_us) / 1000;
    if (p->name[0] != '\0' && age_ms < SHOWN_MS)
        writer_format(text, "outdated.%s %" PRIu64 " %s\n", kind, age_ms, p->name);
}

void outdated_status(const struct outdated *o, uint64_t now_us, struct writer *text)
{
    say("client", &o->client, now_us, text);
    say("package", &o->package, now_us, text);
}
