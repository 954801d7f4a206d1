/* SPDX-License-Identifier: Apache-2.0 */
/* Invocations: their receipt, and their end. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

/* An invocation as the agent sends it. The strings belong to the message. */
struct announced {
    uint64_t tag;
    const char *component;
    cssc_sequence_t sequence;
    int level;
    uint64_t flags;
    cssc_node_info_t info;
    cssc_peer_t peer;
};

struct invocation *invocation_find(struct cssc *c, uintptr_t handle)
{
    struct invocation *i;

    for (i = c->invocations; i != NULL && i->handle != handle; i = i->next) {
    }
    return i;
}

static struct invocation *find_tag(struct cssc *c, uint64_t tag)
{
    struct invocation *i;

    for (i = c->invocations; i != NULL && i->tag != tag; i = i->next) {
    }
    return i;
}

/* Removes an invocation. If it was not delivered yet, it never will be. */
void invocation_remove(struct cssc *c, struct invocation *gone)
{
    struct invocation **at;

    for (at = &c->invocations; *at != NULL && *at != gone; at = &(*at)->next) {
    }
    if (*at == NULL) {
        return;
    }
    *at = gone->next;
    sd_bus_slot_unref(gone->slot);
    free(gone->component);
    free(gone->message);
    free(gone);
}

void invocations_free(struct cssc *c)
{
    while (c->invocations != NULL) {
        invocation_remove(c, c->invocations);
    }
}

static bool closed_tag_known(const struct cssc *c, uint64_t tag)
{
    size_t index;

    for (index = 0; index < CLOSED_TAGS_MAX; index++) {
        if (c->closed_tags[index] == tag && tag != 0) {
            return true;
        }
    }
    return false;
}

/* Ends an invocation that the agent no longer waits for. An older list may still contain it, and the program may still answer it. */
static void invocation_void(struct cssc *c, struct invocation *i)
{
    c->void_calls[i->handle % VOID_CALLS_MAX].handle = i->handle;
    c->void_calls[i->handle % VOID_CALLS_MAX].tag = i->tag;
    closed_tag_add(c, i->tag);
    invocation_remove(c, i);
}

static bool belongs_to(const struct invocation *i, const struct registration *r)
{
    bool is_same = i->primary_func != NULL ? r->extras.promote != NULL : i->sequence == r->sequence && i->level == r->level;

    return is_same && strcmp(i->component, r->component) == 0;
}

/* Voids an older invocation of the same registration. */
static void replace_older(struct cssc *c, const struct registration *r)
{
    struct invocation *i, *next;

    for (i = c->invocations; i != NULL; i = next) {
        next = i->next;
        if (i->state != ANSWERED && belongs_to(i, r)) {
            invocation_void(c, i);
        }
    }
}

/* Answers an invocation of a removed registration. connection_maintain() sends the answer, and
   the tag is recorded as usual, because an older list may still contain it. */
static void answer_unregistered(struct invocation *i)
{
    i->state = ANSWERED;
    i->status = CSSC_STATUS_DONE;
}

/* Creates an invocation, without a registration if that was removed. */
static struct invocation *invocation_new(struct cssc *c, const struct announced *a, const struct registration *r)
{
    struct invocation *i = calloc(1, sizeof *i);

    if (i == NULL) {
        return NULL;
    }
    i->component = strdup(a->component);
    if (i->component == NULL) {
        free(i);
        return NULL;
    }
    i->context = c;
    i->handle = ++c->next_handle;
    if (i->handle == 0) { /* NULL is not a valid tag */
        i->handle = ++c->next_handle;
    }
    i->tag = a->tag;
    i->owner = c->owner_number;
    if (r != NULL) {
        i->func = r->func;
        i->primary_func = a->sequence == CSSC_PROMOTE ? r->extras.promote : r->extras.demote;
        i->client_data = r->client_data;
    }
    i->sequence = a->sequence;
    i->level = a->level;
    i->flags = (unsigned int)(a->flags & (CSSC_FLAG_NOBOOT | CSSC_FLAG_FAILOVER | CSSC_FLAG_INITIAL | CSSC_FLAG_CATCH_UP | CSSC_FLAG_OWED));
    i->info = a->info;
    i->peer = a->peer;
    return i;
}

/* Queues an invocation, once for each tag. */
static int take(struct cssc *c, const struct announced *a)
{
    struct registration *r =
        (a->flags & FLAG_PRIMARY) != 0 ? primary_find(c, a->component) : registration_find(c, a->component, a->sequence, a->level);
    struct invocation *i = find_tag(c, a->tag);

    if (i != NULL) {
        i->owner = c->owner_number; /* sent again by a restarted agent */
        return 0;
    }
    if (closed_tag_known(c, a->tag)) {
        return 0;
    }
    if (r != NULL) {
        replace_older(c, r);
    }
    i = invocation_new(c, a, r);
    if (i == NULL) {
        return -ENOMEM;
    }
    if (r == NULL) {
        answer_unregistered(i);
    } else if (!delivery_enqueue(c, &(struct delivery){.kind = DELIVER_CALLBACK, .handle = i->handle})) {
        free(i->component);
        free(i);
        return -ENOMEM;
    }
    i->next = c->invocations;
    c->invocations = i;
    return 0;
}

/* The signal Callback. An invalid one is ignored. */
void on_callback(struct cssc *c, sd_bus_message *m)
{
    struct announced a;
    const char *registration, *sequence;

    if (sd_bus_message_read(m, "tossit", &a.tag, &registration, &a.component, &sequence, &a.level, &a.flags) <= 0 ||
        info_read(m, &a.info, &a.peer, &a.flags) < 0) {
        return;
    }
    a.sequence = sequence_of(sequence);
    if (take(c, &a) < 0) {
        c->synced_owner = 0; /* no memory: the list of open invocations has it too */
        retry_later(c);
    }
}

/* The signal SequenceCanceled, which voids the open invocations of the sequence. */
void on_canceled(struct cssc *c, sd_bus_message *m)
{
    struct invocation *i, *next;
    cssc_sequence_t sequence;
    const char *word;
    int last;

    if (sd_bus_message_read(m, "si", &word, &last) <= 0) {
        return;
    }
    sequence = sequence_of(word);
    if (sequence_word(sequence) == NULL) {
        return;
    }
    for (i = c->invocations; i != NULL; i = next) {
        next = i->next;
        /* The promote of a primary may belong to init. */
        if (i->sequence == sequence || (i->primary_func != NULL && i->sequence == CSSC_PROMOTE && sequence == CSSC_INIT)) {
            invocation_void(c, i);
        }
    }
    if (c->notify != NULL) {
        (void)delivery_enqueue(c, &(struct delivery){.kind = DELIVER_CANCELED, .sequence = sequence, .level = last});
    }
}

/* Removes the invocations of an earlier agent that this one does not know. */
static void invocations_drop_unlisted(struct cssc *c)
{
    struct invocation *i, *next;

    for (i = c->invocations; i != NULL; i = next) {
        next = i->next;
        if (i->owner != c->owner_number && i->state != ANSWERED) {
            invocation_remove(c, i);
        }
    }
}

/* The reply to GetPendingCallbacks: adds missed invocations, removes void ones. */
int on_pending(struct cssc *c, sd_bus_message *reply)
{
    const char *registration, *sequence;
    struct announced a;
    int r;

    r = sd_bus_message_enter_container(reply, 'a', "(tsosita{sv})");
    while (r >= 0 && (r = sd_bus_message_enter_container(reply, 'r', "tsosita{sv}")) > 0) {
        r = sd_bus_message_read(reply, "tsosit", &a.tag, &a.component, &registration, &sequence, &a.level, &a.flags);
        if (r >= 0) {
            r = info_read(reply, &a.info, &a.peer, &a.flags);
        }
        if (r >= 0) {
            r = sd_bus_message_exit_container(reply);
        }
        if (r >= 0) {
            a.sequence = sequence_of(sequence);
            r = take(c, &a);
        }
    }
    if (r >= 0) {
        invocations_drop_unlisted(c);
    }
    return r;
}

/* Answers the invocations of a removed registration that were not delivered yet. */
void invocations_cancel(struct cssc *c, const struct registration *r)
{
    struct invocation *i;

    for (i = c->invocations; i != NULL; i = i->next) {
        if (i->state == WAITING && belongs_to(i, r)) {
            answer_unregistered(i);
        }
    }
}

PUBLIC cssc_error_t cssc_call_peer(cssc_call_tag_t call_tag, cssc_peer_t *peer_out)
{
    const struct invocation *i;
    struct cssc *c;
    cssc_error_t error;

    if (peer_out == NULL) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "peer of a call: no place to put it");
    }
    error = context_enter(&c);
    if (error != CSSC_OK) {
        return error;
    }
    i = invocation_find(c, (uintptr_t)call_tag);
    if (i == NULL || i->state != DELIVERED) {
        error = set_error(CSSC_ESRCH, "peer of a call: no such invocation is open: it was answered, or is void");
    } else if (i->sequence != CSSC_NODE_CHANGE) {
        error = set_error(CSSC_EINVAL, "peer of a call: the invocation is one of %s, not of node-change", sequence_word(i->sequence));
    } else {
        *peer_out = i->peer;
    }
    return context_leave(c, error);
}
