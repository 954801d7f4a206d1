/* The middle tier. It answers /logic by itself, and passes other requests to the store. */
#include <arpa/inet.h>
#include <cssc.h>
#include <err.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

static _Atomic uint64_t primary_term; /* 0 on a standby */

static void change_role(const cssc_callparam_t *call, cssc_call_tag_t tag) {
    int is_master = call->node_info->role == CSSC_ROLE_MASTER;
    char work[100];

    snprintf(work, sizeof work, "work logic %s %s %" PRIu64, (char *)call->client_data, is_master ? "master" : "standby", call->node_info->term);
    if (system(work) != 0) {
        cssc_fail(tag, "the work has failed");
        return;
    }
    primary_term = is_master && call->sequence != CSSC_DEMOTE ? call->node_info->term : 0;
    cssc_done(tag, CSSC_STATUS_DONE);
}

static void ask_store(int client) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8001), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int store = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char response[1024] = "";

    if (connect(store, (struct sockaddr *)&address, sizeof address) == 0) {
        dprintf(store, "GET / HTTP/1.0\r\n\r\n");
        recv(store, response, sizeof response - 1, MSG_WAITALL);
        dprintf(client, "%s", response);
    }
    close(store);
}

static void *serve(void *node) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8002)};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 128) != 0)
        err(1, "listen");
    for (;;) {
        int client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        char request[1024] = "";

        recv(client, request, sizeof request - 1, 0);
        uint64_t term = primary_term;
        if (term == 0)
            dprintf(client, "HTTP/1.0 503 Standby\r\n\r\n");
        else if (strstr(request, "GET /logic "))
            dprintf(client, "HTTP/1.0 200 OK\r\n\r\n%s %" PRIu64, (char *)node, term);
        else
            ask_store(client);
        close(client);
    }
}

static void add_callback(cssc_sequence_t sequence, char *name) {
    cssc_regparam_t callback = {.component_name = "logic", .callback_func = change_role, .sequence = sequence, .level = 5, .client_data = name};

    if (cssc_register_catch_up(&callback) != CSSC_OK)
        errx(1, "%s", cssc_error_text());
}

int main(void) {
    struct pollfd watched = {.events = POLLIN};
    char node[CSSC_NAME_SIZE];
    pthread_t server;

    if (gethostname(node, sizeof node) != 0 || pthread_create(&server, NULL, serve, node) != 0)
        errx(1, "cannot start the server");
    add_callback(CSSC_DEMOTE, "demote");
    add_callback(CSSC_INIT, "init");
    add_callback(CSSC_PROMOTE, "promote");
    if (cssc_fd(&watched.fd) != CSSC_OK)
        errx(1, "%s", cssc_error_text());
    sd_notify(0, "READY=1");
    for (;;)
        if (poll(&watched, 1, -1) > 0)
            cssc_dispatch(watched.fd);
}
