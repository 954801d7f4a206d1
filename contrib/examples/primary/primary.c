/* SPDX-License-Identifier: Apache-2.0 */
/* A primary in C. It keeps the file open in its working directory while its node is master. */

#include <cssc.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>

/* The door is in the unit's RuntimeDirectory, so it ends with the process. */
static const char door[] = "open";

static const char *promote(const cssc_callparam_t *call)
{
    FILE *file = fopen(door, "w");

    if (file == NULL) {
        return strerror(errno);
    }
    fprintf(file, "term %" PRIu64 "\n", call->node_info->term);
    return fclose(file) == 0 ? NULL : strerror(errno);
}

static const char *demote(const cssc_callparam_t *call)
{
    (void)call;
    return remove(door) == 0 || errno == ENOENT ? NULL : strerror(errno);
}

int main(void)
{
    struct pollfd watched = {.events = POLLIN};

    if (cssc_register_primary("door", 3, promote, demote, NULL) != CSSC_OK || cssc_fd(&watched.fd) != CSSC_OK) {
        fprintf(stderr, "door: %s\n", cssc_error_text());
        return 1;
    }
    sd_notify(0, "READY=1");
    while (poll(&watched, 1, -1) >= 0 || errno == EINTR) {
        cssc_dispatch(watched.fd);
    }
    perror("door: poll");
    return 1;
}
