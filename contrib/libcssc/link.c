/* SPDX-License-Identifier: Apache-2.0 */
/* The connection to the bus, the owner of the agent's name, and maintenance. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

/* add_match() appends the name of the agent. */
#define OWNER_MATCH "type='signal',sender='" DRIVER "',path='" DRIVER_PATH "',interface='" DRIVER "',member='NameOwnerChanged',arg0="
#define SIGNAL_MATCH(member) "type='signal',path='" ROOT_PATH "',interface='" MANAGER "',member='" member "',sender="

/* Reports whether a message is from the owner of the agent's name. Every client can send signals
   that look like the agent's. */
bool from_agent(struct cssc *c, sd_bus_message *m)
{
    const char *sender = sd_bus_message_get_sender(m);

    return c->owner != NULL && sender != NULL && strcmp(sender, c->owner) == 0;
}

static void set_owner(struct cssc *c, const char *name)
{
    char *copy = NULL;

    if (c->owner != NULL && strcmp(c->owner, name) == 0) {
        return;
    }
    if (*name != '\0') {
        copy = strdup(name);
        if (copy == NULL) {
            c->bus_closed = true; /* reset with the connection */
        }
    }
    free(c->owner);
    c->owner = copy;
    c->owner_number++;
    c->subscribed = false;
    c->retry_armed = false;
    c->retry_delay = RETRY_FIRST;
    if (c->owner != NULL) {
        checkpoint_changed(c, NULL);
    }
    connection_maintain(c);
}

static void on_owner_changed(struct cssc *c, sd_bus_message *m)
{
    const char *name, *former, *owner;

    if (sd_bus_message_read(m, "sss", &name, &former, &owner) > 0 && strcmp(name, c->bus_name) == 0) {
        set_owner(c, owner);
    }
}

/* The reply to GetNameOwner; an error means that the name has no owner. */
static int on_owner(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
    struct cssc *c = userdata;
    const char *owner = "";

    (void)error;
    if (sd_bus_message_is_method_error(m, NULL) > 0) {
        if (sd_bus_message_is_method_error(m, "org.freedesktop.DBus.Error.NameHasNoOwner") <= 0) {
            c->bus_closed = true;
        }
        return 0;
    }
    if (sd_bus_message_read(m, "s", &owner) > 0) {
        set_owner(c, owner);
    }
    return 0;
}

/* Without this match, a restart of the agent would go unnoticed. */
static int on_match(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
    struct cssc *c = userdata;

    (void)error;
    if (sd_bus_message_is_method_error(m, NULL) > 0) {
        c->bus_closed = true;
    }
    return 0;
}

/* Receives every message except replies. */
static int on_message(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
    struct cssc *c = userdata;
    const char *sender = sd_bus_message_get_sender(m);

    (void)error;
    if (sd_bus_message_is_signal(m, "org.freedesktop.DBus.Local", "Disconnected") > 0) {
        c->bus_closed = true;
    } else if (sd_bus_message_is_signal(m, DRIVER, "NameOwnerChanged") > 0) {
        if (sender != NULL && strcmp(sender, DRIVER) == 0) {
            on_owner_changed(c, m);
        }
    } else if (from_agent(c, m)) {
        if (sd_bus_message_is_signal(m, MANAGER, "Callback") > 0) {
            on_callback(c, m);
        } else if (sd_bus_message_is_signal(m, MANAGER, "SequenceCanceled") > 0) {
            on_canceled(c, m);
        } else if (sd_bus_message_is_signal(m, MANAGER, "OperationRemoved") > 0) {
            on_operation_removed(c, m);
        } else if (sd_bus_message_is_signal(m, MANAGER, "CheckpointChanged") > 0) {
            on_checkpoint(c, m);
        }
    }
    return 0;
}

static int add_match(struct cssc *c, const char *start)
{
    char rule[256];

    (void)snprintf(rule, sizeof rule, "%s'%s'", start, c->bus_name);
    return sd_bus_call_method_async(c->bus, NULL, DRIVER, DRIVER_PATH, DRIVER, "AddMatch", on_match, c, "s", rule);
}

/* Subscribes to the ends of operations, in order after earlier messages. */
void match_results(struct cssc *c)
{
    if (c->bus != NULL && !c->results_matched && add_match(c, SIGNAL_MATCH("OperationRemoved")) >= 0) {
        c->results_matched = true;
    }
}

/* The same for the changes of checkpoints, if the program wants them. */
void match_checkpoints(struct cssc *c)
{
    if (c->bus != NULL && c->checkpoint_func != NULL && !c->changes_matched) {
        c->changes_matched = add_match(c, SIGNAL_MATCH("CheckpointChanged")) >= 0;
    }
}

/* Starts a connection. Its first messages are queued until it is established. */
int link_open(struct cssc *c)
{
    int r;

    r = sd_bus_open_system(&c->bus);
    if (r < 0) {
        c->bus = NULL;
        return r;
    }
    c->bus_closed = false;
    r = sd_bus_attach_event(c->bus, c->event, SD_EVENT_PRIORITY_NORMAL);
    if (r >= 0) {
        r = sd_bus_add_filter(c->bus, NULL, on_message, c);
    }
    if (r >= 0) {
        r = add_match(c, OWNER_MATCH);
    }
    if (r >= 0) {
        r = sd_bus_call_method_async(c->bus, NULL, DRIVER, DRIVER_PATH, DRIVER, "GetNameOwner", on_owner, c, "s", c->bus_name);
    }
    if (r < 0) {
        link_drop(c, false);
        return r;
    }
    if (c->operations != NULL) {
        match_results(c);
    }
    match_checkpoints(c);
    return 0;
}

/* Closes a connection. The agent drops its registrations and invocations, and invokes the
   callbacks again when they are registered again. */
void link_drop(struct cssc *c, bool flush)
{
    invocations_free(c);
    registrations_reset(c);
    if (c->bus != NULL) {
        c->bus = flush ? sd_bus_flush_close_unref(c->bus) : sd_bus_close_unref(c->bus);
    }
    free(c->owner);
    c->owner = NULL;
    c->owner_number++;
    operations_disconnected(c);
    c->bus_closed = false;
    c->subscribed = false;
    c->results_matched = false;
    c->changes_matched = false;
    c->may_have_unlisted = false;
    c->syncing = false;
    c->synced_owner = 0;
}

/* Reports whether there is anything to send, or to keep over a restart of agent or bus. */
static bool connection_needed(const struct cssc *c)
{
    return c->registrations != NULL || c->invocations != NULL || c->notify != NULL || c->operations != NULL ||
           c->checkpoint_func != NULL || c->may_have_unlisted;
}

/* Starts missing steps without waiting. */
void connection_maintain(struct cssc *c)
{
    if (c->bus != NULL && (c->bus_closed || sd_bus_is_open(c->bus) <= 0)) {
        /* Not within a handler of this connection: the timer repeats the call. */
        if (sd_event_get_state(c->event) != SD_EVENT_RUNNING) {
            link_drop(c, false);
        }
        retry_later(c);
        return;
    }
    if (c->retry_armed || !connection_needed(c)) {
        return;
    }
    if (c->bus == NULL && link_open(c) < 0) {
        retry_later(c);
        return;
    }
    if (c->owner == NULL) {
        return;
    }
    if (c->synced_owner != c->owner_number && !c->syncing) {
        sync_start(c);
    }
    answers_send_all(c);
}
