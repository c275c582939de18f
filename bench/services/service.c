/* service PORT: the cheapest possible service, which answers every call at once with status 204. */
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include <microhttpd.h>

static enum MHD_Result on_request(void *response, struct MHD_Connection *connection,
                                  const char *url, const char *method, const char *version,
                                  const char *data, size_t *len, void **state)
{
    (void)url;
    (void)method;
    (void)version;
    (void)data;
    if (*state != NULL && *len == 0)
        return MHD_queue_response(connection, MHD_HTTP_NO_CONTENT, response);
    *state = response;
    *len = 0;
    return MHD_YES;
}

int main(int argc, char **argv)
{
    if (argc != 2)
        return EXIT_FAILURE;
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10)),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct MHD_Response *response =
        MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
    if (MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_TURBO, 0, NULL, NULL, on_request,
                         response, MHD_OPTION_SOCK_ADDR, &address, MHD_OPTION_END) == NULL)
        return EXIT_FAILURE;
    pause();
}
