/* SPDX-License-Identifier: Apache-2.0 */
/* Answers. An answer that the agent could not accept is kept, and connection_maintain() repeats
   it until an agent has replied, so that a lost reply does no harm. */

#include <stdlib.h>
#include <string.h>

#include "internal.h"

/* Records a tag that was answered or became void. */
void closed_tag_add(struct cssc *c, uint64_t tag)
{
    c->closed_tags[c->closed_tags_next] = tag;
    c->closed_tags_next = (c->closed_tags_next + 1) % CLOSED_TAGS_MAX;
}

static int answer_message(struct cssc *c, const struct invocation *i, sd_bus_message **out)
{
    int r;

    r = new_call(c, "Done", out);
    if (r < 0) {
        return r;
    }
    return sd_bus_message_append(*out, "tis", i->tag, i->status, i->message != NULL ? i->message : "");
}

/* The reply to a repeated answer. Every permanent result ends it: accepted now, accepted before,
   or void. No caller waits for it. */
static int on_answered(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
    struct invocation *i = userdata;
    struct cssc *c = i->context;
    const sd_bus_error *problem = sd_bus_message_get_error(m);

    (void)error;
    i->slot = sd_bus_slot_unref(i->slot);
    if (problem != NULL && outcome_from(0, problem).transient) {
        retry_later(c);
        return 0;
    }
    closed_tag_add(c, i->tag);
    invocation_remove(c, i);
    return 0;
}

/* Repeats the answers that no agent has accepted yet. */
void answers_send_all(struct cssc *c)
{
    struct invocation *i;
    sd_bus_message *m;

    for (i = c->invocations; i != NULL; i = i->next) {
        if (i->state != ANSWERED || i->slot != NULL) {
            continue;
        }
        m = NULL;
        if (answer_message(c, i, &m) < 0 || call_async(c, &i->slot, m, on_answered, i) < 0) {
            retry_later(c);
        }
        sd_bus_message_unref(m);
    }
}

/* Reads one character of UTF-8. Returns its size in bytes, or 0 if sd-bus would refuse it. */
static size_t read_character(const unsigned char *text, uint32_t *character)
{
    static const uint32_t smallest[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t size, at;

    if (text[0] < 0x80) {
        *character = text[0];
        return 1;
    }
    size = text[0] >= 0xF0 ? 4 : text[0] >= 0xE0 ? 3 : 2;
    if (text[0] < 0xC0 || text[0] > 0xF4) {
        return 0;
    }
    *character = text[0] & (0x7FU >> size);
    for (at = 1; at < size; at++) {
        if ((text[at] & 0xC0U) != 0x80U) {
            return 0; /* also the end of the text */
        }
        *character = *character << 6 | (text[at] & 0x3FU);
    }
    if (*character < smallest[size] || *character > 0x10FFFF || (*character & 0xFFFFF800U) == 0xD800 ||
        (*character >= 0xFDD0 && *character <= 0xFDEF) || (*character & 0xFFFEU) == 0xFFFE) {
        return 0;
    }
    return size;
}

/* Copies a reason as one line of valid UTF-8 with at most MESSAGE_MAX bytes. Line breaks become
   spaces; control characters and invalid bytes become question marks. */
char *copy_reason(const char *reason)
{
    const unsigned char *from = (const unsigned char *)reason;
    char *copy = malloc(MESSAGE_MAX + 1);
    size_t length = 0, size;
    uint32_t character;

    if (copy == NULL) {
        return NULL;
    }
    while (*from != '\0') {
        size = read_character(from, &character);
        if (length + (size > 0 ? size : 1) > MESSAGE_MAX) {
            break;
        }
        if (size > 0 && (character == '\t' || (character >= 0x20 && character < 0x7F) || character >= 0xA0)) {
            memcpy(copy + length, from, size);
            length += size;
        } else {
            copy[length++] = size > 0 && (character == '\n' || character == '\r') ? ' ' : '?';
        }
        from += size > 0 ? size : 1;
    }
    copy[length] = '\0';
    return copy;
}

/* Sends an answer once. Returns the agent's result, or CSSC_OK if the answer is kept. */
static cssc_error_t answer_send(struct cssc *c, struct invocation *i)
{
    sd_bus_message *m = NULL;
    struct outcome outcome;
    int r;

    if (c->bus == NULL || c->bus_closed || sd_bus_is_open(c->bus) <= 0) {
        return CSSC_OK; /* context_leave() drops the connection and its invocations */
    }
    r = answer_message(c, i, &m);
    if (r < 0) {
        i->state = DELIVERED;
        sd_bus_message_unref(m);
        return set_error(CSSC_ENOTSUP, "done: out of memory");
    }
    outcome = call(c, "done", m, DONE_LIMIT, NULL);
    sd_bus_message_unref(m);
    if (outcome.transient) {
        retry_later(c);
        set_error_text("");
        return CSSC_OK;
    }
    if (outcome.error == CSSC_OK || outcome.error == CSSC_ESRCH) {
        closed_tag_add(c, i->tag);
        invocation_remove(c, i);
    } else {
        i->state = DELIVERED; /* the program may try again */
    }
    return outcome.error;
}

/* Answers a void invocation once, which tells the agent that the program does not hang. */
static void answer_void(struct cssc *c, uintptr_t handle)
{
    const size_t index = handle % VOID_CALLS_MAX;
    sd_bus_message *m = NULL;

    if (handle == 0 || c->void_calls[index].handle != handle || c->bus == NULL) {
        return;
    }
    c->void_calls[index].handle = 0;
    if (new_call(c, "Done", &m) >= 0 && sd_bus_message_append(m, "tis", c->void_calls[index].tag, CSSC_STATUS_ERROR, "canceled") >= 0 &&
        sd_bus_message_set_expect_reply(m, 0) >= 0) {
        (void)sd_bus_send(c->bus, m, NULL);
    }
    sd_bus_message_unref(m);
}

static cssc_error_t answer(cssc_call_tag_t call_tag, int status, const char *reason)
{
    struct invocation *i;
    struct cssc *c;
    cssc_error_t error;

    error = context_enter(&c);
    if (error != CSSC_OK) {
        return error;
    }
    answer_void(c, (uintptr_t)call_tag);
    i = invocation_find(c, (uintptr_t)call_tag);
    if (i == NULL && c->registrations == NULL) {
        return context_leave(c, set_error(CSSC_ENOENT, "done: this process has registered no callback"));
    }
    if (i == NULL || i->state != DELIVERED) {
        return context_leave(c, set_error(CSSC_ESRCH, "done: no such invocation is open: answered before, cancelled, or void since the agent or the bus was restarted"));
    }
    i->status = status;
    free(i->message);
    i->message = NULL;
    if (reason != NULL) {
        i->message = copy_reason(reason);
        if (i->message == NULL) {
            return context_leave(c, set_error(CSSC_ENOTSUP, "done: out of memory"));
        }
    }
    i->state = ANSWERED;
    return context_leave(c, answer_send(c, i));
}

PUBLIC cssc_error_t cssc_done(cssc_call_tag_t call_tag, int status)
{
    if (status != CSSC_STATUS_DONE && status != CSSC_STATUS_ERROR) {
        set_error_text("");
        return set_error(CSSC_EINVAL, "done: status %d, want CSSC_STATUS_DONE or CSSC_STATUS_ERROR", status);
    }
    return answer(call_tag, status, NULL);
}

PUBLIC cssc_error_t cssc_fail(cssc_call_tag_t call_tag, const char *reason)
{
    return answer(call_tag, CSSC_STATUS_ERROR, reason);
}
