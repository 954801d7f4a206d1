/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CSSC_INTERNAL_H
#define CSSC_INTERNAL_H

/*
 * The design of the library.
 *
 * A process has one struct cssc, guarded by one lock. Every public function begins with
 * context_enter() and ends with context_leave(). In between it holds the lock, and no other thread uses
 * sd-bus or sd-event. No function of the program is called with the lock held: its calls are queued
 * (deliver.c), and cssc_dispatch() empties the queue.
 *
 * connection_maintain() compares the actual state with the required one and starts each missing step (a
 * connection, a synchronized agent, unsent answers) without waiting. It runs after each possible change,
 * and by a timer after a failure.
 *
 *   loop.c       the descriptor: sd-event, prepared by context_leave()
 *   link.c       the connection, the agent's owner name, connection_maintain()
 *   call.c       calls and their errors
 *   health.c     components that are unhealthy
 *   register.c   registrations; sync.c registers them with a new agent
 *   invoke.c     received invocations; done.c answers them
 *   deliver.c    queued calls of the program's functions
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-event.h>

#include "cssc.h"

#define PUBLIC __attribute__((visibility("default")))
#define PRINTF(text, first) __attribute__((format(printf, text, first)))

#define BUS_NAME "org.cssc.Agent1"
#define GROUP_BUS BUS_NAME ".Group."
#define GROUP_MAX 32 /* bytes of the name of a group */
#define ROOT_PATH "/org/cssc/Agent1"
#define MANAGER "org.cssc.Agent1.Manager"
#define DRIVER "org.freedesktop.DBus"
#define DRIVER_PATH "/org/freedesktop/DBus"

#define MESSAGE_MAX 1024    /* bytes of a reason; the interface's limit */
#define CLOSED_TAGS_MAX 1024 /* newest answered or void tags, which are not delivered again */
#define VOID_CALLS_MAX 64   /* newest void invocations whose late answer reaches the agent */
#define EVENTS_MAX 256      /* events that one cssc_dispatch() handles */
#define PATH_SIZE 64        /* size of the path of a registration */

#define RETRY_FIRST 50000U   /* microseconds between attempts, doubled up to RETRY_LAST */
#define RETRY_LAST 2000000U
#define REPLY_LIMIT 25000000U /* microseconds that a call waits for its reply */
#define DONE_LIMIT 5000000U   /* the same for an answer, which is repeated anyway */
#define WAIT_DEFAULT 10000    /* milliseconds to wait for an absent agent */

#define PRIMARY "primary"         /* takes the place of the sequence in the registration of a primary */
#define FLAG_PRIMARY (1ULL << 63) /* info_read() marks a call of a primary with it */

enum catch_up { CATCH_UP_DEFAULT, CATCH_UP_ALL, CATCH_UP_NONE };

/* What a registration has besides its cssc_regparam_t. */
struct extras {
    enum catch_up catch_up;
    cssc_primary_func_t promote, demote; /* NULL unless it is a primary, whose sequence is CSSC_PROMOTE */
};

/* A requested registration. */
struct registration {
    struct registration *next;
    struct cssc *context;
    char *component;
    cssc_sequence_t sequence;
    int level;
    cssc_callback_t func;
    void *client_data;
    uint64_t timeout_usec;
    cssc_policy_t on_failure;
    struct extras extras;
    bool busy;         /* a thread registers or unregisters it */
    bool acknowledged; /* by the agent, on this connection */
    bool expected;     /* acknowledged before the list was requested, so the list must have it */
    char path[PATH_SIZE];
    sd_bus_slot *slot; /* the open call that registers it with a new agent */
    char *failure;     /* why the component is unhealthy; kept at one of its registrations */
};

enum invocation_state {
    WAITING,   /* for cssc_dispatch() */
    DELIVERED, /* to the program */
    ANSWERED   /* by the program, not yet accepted by the agent */
};

/* An open invocation. */
struct invocation {
    struct invocation *next;
    struct cssc *context;
    uintptr_t handle; /* the program's cssc_call_tag_t */
    uint64_t tag;     /* the agent's */
    uint64_t owner;   /* owner_number of the agent that sent it last */
    enum invocation_state state;
    char *component;
    cssc_callback_t func;
    cssc_primary_func_t primary_func; /* is called instead of func, unless it is NULL */
    void *client_data;
    cssc_sequence_t sequence;
    int level;
    unsigned int flags;
    cssc_node_info_t info;
    cssc_peer_t peer;
    int status; /* of the answer */
    char *message;
    sd_bus_slot *slot; /* the open call that repeats the answer */
};

/* An operation with a result function. */
struct operation {
    struct operation *next;
    uint64_t id;
    bool expected; /* accepted before the list was requested, so the list must have it */
    bool listed;   /* found in the agent's list */
    char agent[32]; /* unique name that will signal its end on this connection, or empty */
    cssc_result_func_t func;
    void *client_data;
};

enum delivery_kind { DELIVER_CALLBACK, DELIVER_CANCELED, DELIVER_RESULT, DELIVER_CHECKPOINT };

/* A call of a function of the program. */
struct delivery {
    struct delivery *next;
    enum delivery_kind kind;
    uintptr_t handle; /* of the invocation */
    cssc_sequence_t sequence;
    int level;
    cssc_result_t result;
    cssc_result_func_t func;
    void *client_data;
    char *text;
};

/* The state of the library. */
struct cssc {
    uint64_t generation; /* rises with cssc_close() */
    int wait_msec;
    char bus_name[sizeof GROUP_BUS + GROUP_MAX]; /* of the group that CSSC_GROUP selects */

    sd_event *event;
    sd_event_source *timer;
    sd_event_source *wake_source;
    int wake_fd; /* an eventfd, readable while work is pending that no other descriptor shows */
    bool dispatching;

    sd_bus *bus;
    bool bus_closed;       /* the bus has closed the connection */
    bool was_connected;    /* since the context was created */
    bool retry_armed;      /* the timer is armed: no attempt before */
    uint64_t retry_delay;  /* microseconds before the next attempt after a failure */
    char *owner;           /* unique name of the agent, or NULL */
    uint64_t owner_number; /* rises with every change of owner */
    bool subscribed;       /* to cancellation, at this owner */
    bool results_matched;  /* OperationRemoved reaches this connection */
    bool changes_matched;  /* CheckpointChanged does */

    bool may_have_unlisted; /* the agent may have a registration that is not in the table */
    bool syncing;
    bool sync_had_unlisted; /* may_have_unlisted at the start of this sync */
    bool sync_failed;
    unsigned int outstanding; /* expected replies of this sync */
    uint64_t sync_owner;      /* owner_number at its start */
    uint64_t synced_owner;    /* owner_number of the last complete sync, or 0 */

    struct registration *registrations;
    struct invocation *invocations;
    struct operation *operations;
    struct delivery *deliveries;
    struct delivery **deliveries_end;
    cssc_notify_t notify;
    cssc_checkpoint_func_t checkpoint_func;
    void *checkpoint_data;
    uintptr_t next_handle;
    uint64_t closed_tags[CLOSED_TAGS_MAX];
    size_t closed_tags_next;
    struct {
        uintptr_t handle;
        uint64_t tag;
    } void_calls[VOID_CALLS_MAX]; /* indexed by the remainder of the handle */
};

/* The result of a call. */
struct outcome {
    cssc_error_t error;
    bool transient; /* a repetition may succeed */
};

/* A call whose first argument is a component. append and read may be NULL, and use the fields below them. */
struct request {
    const char *what, *method, *component;
    int (*append)(sd_bus_message *m, const struct request *request); /* the arguments between component and flags */
    cssc_error_t (*read)(sd_bus_message *reply, const struct request *request);
    uint64_t term;
    const char *node;
    const cssc_replica_t *replicas;
    const void *data;
    size_t count;
    void *result;
    size_t *size_out;
};

/* request.c */
cssc_error_t request_perform(const struct request *request);

/* checkpoint.c */
void checkpoint_changed(struct cssc *c, const char *component);
void on_checkpoint(struct cssc *c, sd_bus_message *m);

/* context.c */
cssc_error_t context_enter(struct cssc **out);
cssc_error_t context_leave(struct cssc *c, cssc_error_t error);
void context_lock(void);
void context_unlock(void);

/* error.c */
cssc_error_t set_errno(cssc_error_t error);
cssc_error_t set_error(cssc_error_t error, const char *format, ...) PRINTF(2, 3);
void set_error_text(const char *text);
struct outcome outcome_from(int r, const sd_bus_error *error);

/* loop.c */
int loop_open(struct cssc *c);
void loop_close(struct cssc *c);
void loop_wake(struct cssc *c);
int events_read(struct cssc *c);
void loop_update(struct cssc *c);
void retry_later(struct cssc *c);

/* link.c */
int link_open(struct cssc *c);
void link_drop(struct cssc *c, bool flush);
void connection_maintain(struct cssc *c);
bool from_agent(struct cssc *c, sd_bus_message *m);
void match_results(struct cssc *c);
void match_checkpoints(struct cssc *c);

/* call.c */
struct outcome call_connect(struct cssc *c, const char *what);
int new_call(struct cssc *c, const char *method, sd_bus_message **out);
struct outcome call(struct cssc *c, const char *what, sd_bus_message *m, uint64_t limit, sd_bus_message **reply);
struct outcome call_simple(struct cssc *c, const char *what, const char *method, sd_bus_message **reply,
                           const char *types, ...);
int call_async(struct cssc *c, sd_bus_slot **slot, sd_bus_message *m, sd_bus_message_handler_t handler, void *userdata);
cssc_error_t retry_until_done(struct cssc *c, struct outcome (*attempt)(struct cssc *c, void *subject), void *subject);

/* register.c */
struct registration *registration_find(struct cssc *c, const char *component, cssc_sequence_t sequence, int level);
struct registration *primary_find(struct cssc *c, const char *component);
int registration_message(struct cssc *c, const struct registration *r, sd_bus_message **out);
void registration_acknowledge(struct registration *r, const char *path);
void registrations_reset(struct cssc *c);
void registrations_free(struct cssc *c);
struct outcome subscribe(struct cssc *c);
struct outcome attempt_register(struct cssc *c, void *subject);

/* health.c */
struct registration *component_find(struct cssc *c, const char *component);
int health_message(struct cssc *c, const char *component, const char *failure, sd_bus_message **out);

/* sync.c: brings the agent and this process to the same view */
void sync_start(struct cssc *c);
void sync_step(struct cssc *c, bool failed);

/* invoke.c */
void on_callback(struct cssc *c, sd_bus_message *m);
void on_canceled(struct cssc *c, sd_bus_message *m);
int on_pending(struct cssc *c, sd_bus_message *reply);
struct invocation *invocation_find(struct cssc *c, uintptr_t handle);
void invocation_remove(struct cssc *c, struct invocation *i);
void invocations_free(struct cssc *c);
void invocations_cancel(struct cssc *c, const struct registration *r);

/* done.c */
void answers_send_all(struct cssc *c);
void closed_tag_add(struct cssc *c, uint64_t tag);
char *copy_reason(const char *reason);

/* deliver.c */
bool delivery_enqueue(struct cssc *c, const struct delivery *template);
unsigned int deliveries_run(struct cssc *c);
void deliveries_free(struct cssc *c);

/* operation.c */
void on_operation_removed(struct cssc *c, sd_bus_message *m);
void operations_expect(struct cssc *c);
void operations_disconnected(struct cssc *c);
int operations_sync(struct cssc *c, sd_bus_message *reply);
void operations_free(struct cssc *c);

/* info.c */
int info_read(sd_bus_message *m, cssc_node_info_t *info, cssc_peer_t *peer, uint64_t *flags);
void copy_name(char out[CSSC_NAME_SIZE], const char *name);

/* enums.c: NULL and 0 for what has no word */
const char *sequence_word(cssc_sequence_t sequence);
cssc_sequence_t sequence_of(const char *word);
const char *policy_word(cssc_policy_t policy);
const char *operation_word(cssc_op_t operation);
cssc_state_t state_of(const char *word);
cssc_role_t role_of(const char *word);
cssc_peer_event_t peer_event_of(const char *word);

#endif
