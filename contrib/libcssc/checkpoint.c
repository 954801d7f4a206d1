/* SPDX-License-Identifier: Apache-2.0 */
/* Checkpoints, and the notification of their changes. */

#include <string.h>

#include "internal.h"

static int append_checkpoint(sd_bus_message *m, const struct request *request)
{
    int r = sd_bus_message_append(m, "t", request->term);

    return r < 0 ? r : sd_bus_message_append_array(m, 'y', request->data, request->count);
}

PUBLIC cssc_error_t cssc_checkpoint_set(const char *component_name, uint64_t term, const void *data, size_t size)
{
    const struct request request = {.what = "save the checkpoint",
                                    .method = "SetCheckpoint",
                                    .component = component_name,
                                    .append = append_checkpoint,
                                    .term = term,
                                    .data = data,
                                    .count = size};

    if ((data == NULL && size > 0) || size > CSSC_CHECKPOINT_SIZE) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "%s: no data, or more than %d bytes", request.what, CSSC_CHECKPOINT_SIZE);
    }
    return request_perform(&request);
}

static cssc_error_t read_checkpoint(sd_bus_message *reply, const struct request *request)
{
    const void *data;
    int r = sd_bus_message_read_array(reply, 'y', &data, request->size_out);

    if (r < 0) {
        return set_error(CSSC_ENOTSUP, "%s: %s", request->what, strerror(-r));
    }
    if (*request->size_out == 0) {
        return set_error(CSSC_ENOENT, "%s: %s has none", request->what, request->component);
    }
    if (*request->size_out > request->count) {
        return set_error(CSSC_E2BIG, "%s: it has %zu bytes, the buffer %zu", request->what, *request->size_out, request->count);
    }
    memcpy(request->result, data, *request->size_out);
    return CSSC_OK;
}

PUBLIC cssc_error_t cssc_checkpoint_get(const char *component_name, void *buffer, size_t capacity, size_t *size_out)
{
    const struct request request = {.what = "read the checkpoint",
                                    .method = "GetCheckpoint",
                                    .component = component_name,
                                    .read = read_checkpoint,
                                    .result = buffer,
                                    .count = capacity,
                                    .size_out = size_out};

    if (buffer == NULL || size_out == NULL) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "%s: no place for the result", request.what);
    }
    return request_perform(&request);
}

/* Queues a call of the program's function. component is NULL if changes may have been missed. */
void checkpoint_changed(struct cssc *c, const char *component)
{
    if (c->checkpoint_func != NULL) {
        (void)delivery_enqueue(c, &(struct delivery){.kind = DELIVER_CHECKPOINT, .text = component != NULL ? strdup(component) : NULL});
    }
}

/* The signal CheckpointChanged. */
void on_checkpoint(struct cssc *c, sd_bus_message *m)
{
    const char *component;

    if (sd_bus_message_read(m, "s", &component) > 0) {
        checkpoint_changed(c, component);
    }
}

PUBLIC cssc_error_t cssc_checkpoint_notify(cssc_checkpoint_func_t func, void *client_data)
{
    struct cssc *c;
    cssc_error_t error = context_enter(&c);

    if (error != CSSC_OK) {
        return error;
    }
    c->checkpoint_func = func;
    c->checkpoint_data = client_data;
    match_checkpoints(c);
    if (c->owner != NULL) {
        checkpoint_changed(c, NULL); /* otherwise when the agent is found */
    }
    return context_leave(c, CSSC_OK);
}
