#include "chaos/application/sql_session.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "chaos/cluster/site.h"

#define END_ROW     "assent-chaos: end of rows"
#define CHUNK_BYTES 65536
#define ERROR_BYTES 300

static void disconnect(struct sql_session *s)
{
    process_kill(&s->process);
    if (s->socket != 0)
        close(s->socket);
    s->socket = 0;
}

static bool has_ended(const struct writer *text)
{
    const size_t len = strlen(END_ROW "\n");
    return text->len >= len && memcmp(text->data + text->len - len, END_ROW "\n", len) == 0;
}

/* It sends and receives in turn, so that neither side waits for the other. */
static bool exchange(struct sql_session *s, const char *statements, uint64_t end_us)
{
    char *request = format_text("%s;\nSELECT '" END_ROW "';\n", statements), chunk[CHUNK_BYTES];
    size_t sent = 0, len = strlen(request);
    s->text.len = 0;
    for (uint64_t now_us; !has_ended(&s->text) && (now_us = chaos_now_us()) < end_us;) {
        struct pollfd waiting = {s->socket, POLLIN | (sent < len ? POLLOUT : 0), 0};
        poll(&waiting, 1, (int)((end_us - now_us) / 1000 + 1));
        ssize_t n = send(s->socket, request + sent, len - sent, MSG_NOSIGNAL | MSG_DONTWAIT);
        sent += n > 0 ? (size_t)n : 0;
        n = recv(s->socket, chunk, sizeof chunk, MSG_DONTWAIT);
        if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
            break;
        writer_raw(&s->text, chunk, n > 0 ? (size_t)n : 0);
    }
    free(request);
    const bool good = has_ended(&s->text);
    s->text.len -= good ? strlen(END_ROW "\n") : 0;
    writer_u8(&s->text, '\0');
    return good;
}

/* The first exchange takes the client's warnings out of the way. */
static bool connect_client(struct sql_session *s, uint64_t end_us)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return false;
    s->socket = ends[0];
    s->client.input = s->client.output = ends[1];
    s->process.program = &s->client;
    const bool started = process_start(&s->process);
    close(ends[1]);
    return started && exchange(s, "SELECT 1", end_us);
}

char *sql_session_run(struct sql_session *s, const char *statements, uint32_t timeout_ms)
{
    const uint64_t end_us = chaos_now_us() + (uint64_t)timeout_ms * 1000;
    if ((s->socket != 0 || connect_client(s, end_us)) && exchange(s, statements, end_us))
        return (char *)s->text.data;
    disconnect(s);
    return NULL;
}

const char *sql_session_error(struct sql_session *s)
{
    if (s->text.len <= 1)
        return "the server does not answer";
    char *text = (char *)s->text.data, *error = strstr(text, "ERROR");
    text = error != NULL ? error : text;
    size_t len = strcspn(text, "\n");
    text[len < ERROR_BYTES ? len : ERROR_BYTES] = '\0';
    return text;
}

char *sql_next_row(char **text)
{
    char *row = *text, *end = strchr(row, '\n');
    if (end == NULL)
        return NULL;
    *end = '\0';
    *text = end + 1;
    return row;
}

void sql_session_free(struct sql_session *s)
{
    disconnect(s);
    program_free(&s->client);
    writer_free(&s->text);
}
