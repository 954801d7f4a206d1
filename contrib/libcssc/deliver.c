/* SPDX-License-Identifier: Apache-2.0 */
/* Calls of the program's functions, in order and without the lock. */

#include <stdlib.h>

#include "internal.h"

/* Queues a copy; false without memory. It always takes ownership of the text. */
bool delivery_enqueue(struct cssc *c, const struct delivery *template)
{
    struct delivery *d = malloc(sizeof *d);

    if (d == NULL) {
        free(template->text);
        return false;
    }
    *d = *template;
    d->next = NULL;
    if (c->deliveries == NULL) {
        c->deliveries_end = &c->deliveries;
    }
    *c->deliveries_end = d;
    c->deliveries_end = &d->next;
    return true;
}

static struct delivery *delivery_pop(struct cssc *c)
{
    struct delivery *d = c->deliveries;

    if (d != NULL) {
        c->deliveries = d->next;
    }
    return d;
}

void deliveries_free(struct cssc *c)
{
    struct delivery *d;

    while ((d = delivery_pop(c)) != NULL) {
        free(d->text);
        free(d);
    }
}

/* Calls a callback unless its invocation is void by now. */
static bool call_back(struct cssc *c, uintptr_t handle)
{
    struct invocation *i = invocation_find(c, handle);
    cssc_callparam_t args;
    cssc_node_info_t info;
    cssc_callback_t func;
    cssc_primary_func_t primary_func;
    cssc_call_tag_t tag = (cssc_call_tag_t)handle; /* NOLINT(performance-no-int-to-ptr) */
    const char *failure;

    if (i == NULL || i->state != WAITING) {
        return false;
    }
    i->state = DELIVERED;
    func = i->func;
    primary_func = i->primary_func;
    info = i->info;
    args = (cssc_callparam_t){
        .sequence = i->sequence, .level = i->level, .flags = i->flags, .client_data = i->client_data, .node_info = &info};
    context_unlock();
    if (primary_func == NULL) {
        func(&args, tag);
    } else {
        failure = primary_func(&args);
        (void)(failure == NULL ? cssc_done(tag, CSSC_STATUS_DONE) : cssc_fail(tag, failure));
    }
    context_lock();
    return true;
}

static bool call_notify(struct cssc *c, const struct delivery *d)
{
    cssc_notify_t notify = c->notify;

    if (notify == NULL) {
        return false;
    }
    context_unlock();
    notify(d->sequence, d->level);
    context_lock();
    return true;
}

static bool call_result(const struct delivery *d)
{
    context_unlock();
    set_error_text(d->text != NULL ? d->text : "");
    d->func(d->result, d->client_data);
    context_lock();
    return true;
}

static bool call_checkpoint(struct cssc *c, const struct delivery *d)
{
    cssc_checkpoint_func_t func = c->checkpoint_func;
    void *client_data = c->checkpoint_data;

    if (func == NULL) {
        return false;
    }
    context_unlock();
    func(d->text, client_data);
    context_lock();
    return true;
}

/* Empties the queue and returns the number of called functions. If one of them closes the
   library, no other is called. */
unsigned int deliveries_run(struct cssc *c)
{
    uint64_t generation = c->generation;
    unsigned int called = 0;
    struct delivery *d;
    bool did = false;

    while (c->generation == generation && (d = delivery_pop(c)) != NULL) {
        switch (d->kind) {
        case DELIVER_CALLBACK:
            if (called > 0) { /* the sequence may have been canceled while the last function ran */
                (void)events_read(c);
            }
            did = call_back(c, d->handle);
            break;
        case DELIVER_CANCELED:
            did = call_notify(c, d);
            break;
        case DELIVER_RESULT:
            did = call_result(d);
            break;
        case DELIVER_CHECKPOINT:
            did = call_checkpoint(c, d);
            break;
        }
        called += did ? 1U : 0U;
        free(d->text);
        free(d);
    }
    return called;
}
