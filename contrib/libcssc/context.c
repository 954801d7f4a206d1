/* SPDX-License-Identifier: Apache-2.0 */
/* The context of the process: its lock, creation and end. */

#ifndef _GNU_SOURCE
#define _GNU_SOURCE /* for secure_getenv() */
#endif

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "internal.h"

static struct cssc context = {.wait_msec = WAIT_DEFAULT, .wake_fd = -1, .retry_delay = RETRY_FIRST};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* The process that uses the library, 0 before the first call. A forked child must not use the
   inherited context, and must not even take the lock, which a thread of the parent may have
   held. */
static pid_t owner_process;

void context_lock(void) { (void)pthread_mutex_lock(&lock); }

void context_unlock(void) { (void)pthread_mutex_unlock(&lock); }

/* Sets the name of the agent on the bus. Fails if the text cannot name a group. */
static bool select_group(struct cssc *c, const char *group)
{
    if (group == NULL || *group == '\0' || strcmp(group, "default") == 0) {
        memcpy(c->bus_name, BUS_NAME, sizeof BUS_NAME);
        return true;
    }
    return *group >= 'a' && group[strspn(group, "abcdefghijklmnopqrstuvwxyz0123456789_-")] == '\0' &&
           snprintf(c->bus_name, sizeof c->bus_name, GROUP_BUS "%s", group) < (int)sizeof c->bus_name;
}

/* Enters the library: takes the lock and creates the event loop if there is none. */
cssc_error_t context_enter(struct cssc **out)
{
    struct cssc *c = &context;
    pid_t process = __atomic_load_n(&owner_process, __ATOMIC_RELAXED);
    int r;

    set_error_text("");
    if (process != 0 && process != getpid()) {
        return set_error(CSSC_EACCES, "this process was forked from the one that uses libcssc; execute a program, or register there");
    }
    context_lock();
    if (c->event == NULL) {
        if (!select_group(c, secure_getenv("CSSC_GROUP"))) {
            context_unlock();
            return set_error(CSSC_EINVAL, "CSSC_GROUP is not the name of a group; want 1 to %d lower-case letters, digits, '_' or '-', "
                                          "beginning with a letter", GROUP_MAX);
        }
        r = loop_open(c);
        if (r < 0) {
            context_unlock();
            return set_error(CSSC_ENOTSUP, "make an event loop: %s", strerror(-r));
        }
        __atomic_store_n(&owner_process, getpid(), __ATOMIC_RELAXED);
    }
    *out = c;
    return CSSC_OK;
}

/* Leaves the library: starts missing steps, and updates the descriptor. */
cssc_error_t context_leave(struct cssc *c, cssc_error_t error)
{
    if (c->event != NULL) {
        connection_maintain(c);
        loop_update(c);
    }
    context_unlock();
    return set_errno(error);
}

PUBLIC cssc_error_t cssc_set_wait(int milliseconds)
{
    struct cssc *c;
    cssc_error_t error;

    if (milliseconds < 0) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "wait for the agent: %d ms is negative", milliseconds);
    }
    error = context_enter(&c);
    if (error != CSSC_OK) {
        return error;
    }
    c->wait_msec = milliseconds;
    return context_leave(c, CSSC_OK);
}

PUBLIC void cssc_close(void)
{
    struct cssc *c = &context;
    pid_t process = __atomic_load_n(&owner_process, __ATOMIC_RELAXED);
    uint64_t generation;
    bool dispatching;

    if (process != getpid()) {
        return;
    }
    context_lock();
    registrations_free(c);
    link_drop(c, true);
    operations_free(c);
    deliveries_free(c);
    loop_close(c);
    generation = c->generation + 1;
    dispatching = c->dispatching;
    memset(c, 0, sizeof *c);
    c->generation = generation;
    c->dispatching = dispatching; /* its thread will see the new generation */
    c->wait_msec = WAIT_DEFAULT;
    c->wake_fd = -1;
    c->retry_delay = RETRY_FIRST;
    __atomic_store_n(&owner_process, 0, __ATOMIC_RELAXED);
    context_unlock();
}
