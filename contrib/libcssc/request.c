/* SPDX-License-Identifier: Apache-2.0 */
/* Calls whose first argument is a component, and whose last one is flags. */

#include "internal.h"

/* Makes one attempt. Only the caller can decide whether a change is still right, so none is repeated. */
static cssc_error_t send_request(struct cssc *c, const struct request *request, sd_bus_message **reply)
{
    sd_bus_message *m = NULL;
    cssc_error_t error;

    error = call_connect(c, request->what).error;
    if (error != CSSC_OK) {
        return error;
    }
    if (new_call(c, request->method, &m) < 0 || sd_bus_message_append(m, "s", request->component) < 0 ||
        (request->append != NULL && request->append(m, request) < 0) || sd_bus_message_append(m, "t", (uint64_t)0) < 0) {
        error = set_error(CSSC_EINVAL, "%s: a name is missing or not UTF-8", request->what);
    } else {
        error = call(c, request->what, m, REPLY_LIMIT, reply).error;
    }
    sd_bus_message_unref(m);
    return error;
}

cssc_error_t request_perform(const struct request *request)
{
    sd_bus_message *reply = NULL;
    struct cssc *c;
    cssc_error_t error;

    if (request->component == NULL) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "%s: no component name", request->what);
    }
    error = context_enter(&c);
    if (error != CSSC_OK) {
        return error;
    }
    error = send_request(c, request, &reply);
    if (error == CSSC_OK && request->read != NULL) {
        error = request->read(reply, request);
    }
    sd_bus_message_unref(reply);
    return context_leave(c, error);
}
