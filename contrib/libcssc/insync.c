/* SPDX-License-Identifier: Apache-2.0 */
/* The in-sync set of a replicated service, and reports about its replicas. */

#include <stdlib.h>
#include <string.h>

#include "internal.h"

static int append_change(sd_bus_message *m, const struct request *request)
{
    if (request->node == NULL) {
        return sd_bus_message_append(m, "tas", request->term, 0);
    }
    return sd_bus_message_append(m, "tas", request->term, 1, request->node);
}

static int append_replica(sd_bus_message *m, const cssc_replica_t *replica)
{
    char *state = copy_reason(replica->state != NULL ? replica->state : "");
    char *obstacle = copy_reason(replica->obstacle != NULL ? replica->obstacle : "");
    int r = -1;

    if (state != NULL && obstacle != NULL && replica->node != NULL) {
        r = sd_bus_message_append(m, "(sxss)", replica->node, replica->lag_bytes, state, obstacle);
    }
    free(state);
    free(obstacle);
    return r;
}

static int append_replicas(sd_bus_message *m, const struct request *request)
{
    size_t index;
    int r;

    r = sd_bus_message_open_container(m, 'a', "(sxss)");
    for (index = 0; r >= 0 && index < request->count; index++) {
        r = append_replica(m, &request->replicas[index]);
    }
    return r < 0 ? r : sd_bus_message_close_container(m);
}

/* Stores whether the reply lists the node of the request. */
static cssc_error_t read_membership(sd_bus_message *reply, const struct request *request)
{
    const char *member;
    int found = 0, r = sd_bus_message_enter_container(reply, 'a', "s");

    while (r >= 0 && (r = sd_bus_message_read(reply, "s", &member)) > 0) {
        found = found || strcmp(member, request->node) == 0;
    }
    if (r < 0) {
        return set_error(CSSC_ENOTSUP, "%s: %s", request->what, strerror(-r));
    }
    *(int *)request->result = found;
    return CSSC_OK;
}

static cssc_error_t change(const char *what, const char *method, const char *component, uint64_t term, const char *node)
{
    const struct request request = {
        .what = what, .method = method, .component = component, .append = append_change, .term = term, .node = node};

    return request_perform(&request);
}

PUBLIC cssc_error_t cssc_insync_add(const char *component_name, uint64_t term, const char *node)
{
    return change("add to the in-sync set", "AddInSync", component_name, term, node);
}

PUBLIC cssc_error_t cssc_insync_remove(const char *component_name, uint64_t term, const char *node)
{
    return change("remove from the in-sync set", "RemoveInSync", component_name, term, node);
}

PUBLIC cssc_error_t cssc_insync_has(const char *component_name, const char *node, int *is_member_out)
{
    const struct request request = {.what = "read the in-sync set",
                                    .method = "GetInSync",
                                    .component = component_name,
                                    .read = read_membership,
                                    .result = is_member_out,
                                    .node = node};

    if (node == NULL || is_member_out == NULL) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "%s: no node, or no place for the result", request.what);
    }
    return request_perform(&request);
}

PUBLIC cssc_error_t cssc_report_replicas(const char *component_name, const cssc_replica_t *replicas, size_t count)
{
    const struct request request = {.what = "report replicas",
                                    .method = "ReportReplicas",
                                    .component = component_name,
                                    .append = append_replicas,
                                    .replicas = replicas,
                                    .count = count};

    if (replicas == NULL && count > 0) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "%s: no replicas", request.what);
    }
    return request_perform(&request);
}
