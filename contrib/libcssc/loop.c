/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The descriptor. sd_event_get_fd() returns an epoll descriptor that is correct only while the loop is
 * prepared: then timers are armed, and messages that sd-bus has read but not processed count as a due
 * timer. So every function leaves the loop prepared. If an event is already pending then, which the epoll
 * descriptor does not show, an eventfd in it is made readable.
 */

#include <errno.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "internal.h"

/* Handlers never return errors, because sd-event would disable them. */
static int on_wake(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
    uint64_t count;

    (void)source, (void)events, (void)userdata;
    (void)!read(fd, &count, sizeof count);
    return 0;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
    struct cssc *c = userdata;

    (void)source, (void)usec;
    c->retry_armed = false;
    connection_maintain(c);
    return 0;
}

int loop_open(struct cssc *c)
{
    int r;

    r = sd_event_new(&c->event);
    if (r < 0) {
        return r;
    }
    c->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r = c->wake_fd < 0 ? -errno : 0;
    if (r >= 0) {
        r = sd_event_add_io(c->event, &c->wake_source, c->wake_fd, EPOLLIN, on_wake, c);
    }
    if (r >= 0) {
        r = sd_event_add_time(c->event, &c->timer, CLOCK_MONOTONIC, UINT64_MAX, 0, on_timer, c);
    }
    if (r >= 0) {
        r = sd_event_source_set_enabled(c->timer, SD_EVENT_OFF);
    }
    if (r < 0) {
        loop_close(c);
    }
    return r;
}

void loop_close(struct cssc *c)
{
    c->timer = sd_event_source_disable_unref(c->timer);
    c->wake_source = sd_event_source_disable_unref(c->wake_source);
    c->event = sd_event_unref(c->event);
    if (c->wake_fd >= 0) {
        (void)close(c->wake_fd);
        c->wake_fd = -1;
    }
}

/* Makes the descriptor readable. */
void loop_wake(struct cssc *c)
{
    uint64_t one = 1;

    (void)!write(c->wake_fd, &one, sizeof one);
}

/* Prepares the loop, so that its descriptor alone shows when to call again. */
void loop_update(struct cssc *c)
{
    /* If anything was armed since, the loop must be prepared again. */
    if (sd_event_get_state(c->event) == SD_EVENT_ARMED) {
        (void)sd_event_wait(c->event, 0);
    }
    if (sd_event_get_state(c->event) == SD_EVENT_INITIAL) {
        (void)sd_event_prepare(c->event);
    }
    if (sd_event_get_state(c->event) == SD_EVENT_PENDING || c->deliveries != NULL) {
        loop_wake(c);
    }
}

/* Handles the events that have arrived, at most EVENTS_MAX, without waiting. Returns their number. */
int events_read(struct cssc *c)
{
    int count;
    int r;

    for (count = 0; count < EVENTS_MAX; count++) {
        r = 0;
        if (sd_event_get_state(c->event) == SD_EVENT_INITIAL) {
            r = sd_event_prepare(c->event);
        }
        if (r >= 0 && sd_event_get_state(c->event) == SD_EVENT_ARMED) {
            r = sd_event_wait(c->event, 0);
        }
        if (r < 0) {
            return r;
        }
        if (sd_event_get_state(c->event) != SD_EVENT_PENDING) {
            return count;
        }
        r = sd_event_dispatch(c->event);
        if (r < 0) {
            return r;
        }
    }
    loop_wake(c);
    return count;
}

/* Calls connection_maintain() after a pause that grows with every failure. */
void retry_later(struct cssc *c)
{
    if (c->retry_armed) {
        return;
    }
    c->retry_armed = true;
    (void)sd_event_source_set_time_relative(c->timer, c->retry_delay);
    (void)sd_event_source_set_enabled(c->timer, SD_EVENT_ONESHOT);
    c->retry_delay = c->retry_delay * 2 < RETRY_LAST ? c->retry_delay * 2 : RETRY_LAST;
}

PUBLIC cssc_error_t cssc_fd(int *fd_out)
{
    struct cssc *c;
    cssc_error_t error;

    if (fd_out == NULL) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "descriptor: no place to put it");
    }
    error = context_enter(&c);
    if (error != CSSC_OK) {
        return error;
    }
    *fd_out = sd_event_get_fd(c->event);
    return context_leave(c, CSSC_OK);
}

PUBLIC cssc_error_t cssc_dispatch(int fd)
{
    struct cssc *c;
    unsigned int called = 0;
    uint64_t generation;
    cssc_error_t error;
    int r;

    error = context_enter(&c);
    if (error != CSSC_OK) {
        return error;
    }
    if (fd < 0 || fd != sd_event_get_fd(c->event)) {
        return context_leave(c, set_error(CSSC_EBADF, "dispatch: %d is not the descriptor of cssc_fd()", fd));
    }
    if (c->dispatching) {
        return context_leave(c, set_error(CSSC_ENOMSG, "dispatch: messages are being dispatched already"));
    }
    c->dispatching = true;
    generation = c->generation;
    r = events_read(c);
    if (r >= 0) {
        called = deliveries_run(c);
    }
    c->dispatching = false;
    if (c->generation != generation) {
        return context_leave(c, CSSC_OK); /* one of the functions has closed the library */
    }
    if (r < 0) {
        return context_leave(c, set_error(CSSC_ENOTSUP, "dispatch: the event loop fails with error %d", -r));
    }
    return context_leave(c, r > 0 || called > 0 ? CSSC_OK : set_error(CSSC_ENOMSG, "dispatch: no message has arrived"));
}
