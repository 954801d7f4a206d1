/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CSSC_H
#define CSSC_H

/*
 * libcssc: the client library for services, over the system bus.
 *
 * A program registers callbacks for levels of sequences and waits with poll(2) for the descriptor of
 * cssc_fd(). When it is readable, cssc_dispatch() calls the callbacks. cssc_done() answers each
 * invocation. See libcssc(3), and the manual page of each function for its errors.
 *
 * All calls concern the group that the environment variable CSSC_GROUP names, or the default one.
 *
 * Every function may be called from any thread. Only cssc_dispatch() calls functions of the program,
 * in its thread and one after another. They may call every function of the library.
 */

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/** The last level, after all numbered ones. */
#define CSSC_LAST_LEVEL (-1)

/** No reboot follows the shutdown. */
#define CSSC_FLAG_NOBOOT 0x001U

/** In a callback of CSSC_PROMOTE, CSSC_MASTER_CHANGE or CSSC_RECONNECT: the former master did not hand over. */
#define CSSC_FLAG_FAILOVER 0x002U

/** In a callback of CSSC_RECONNECT or CSSC_NODE_CHANGE: the state at the registration, and no change. */
#define CSSC_FLAG_INITIAL 0x004U

/** The node had passed the level at the registration. */
#define CSSC_FLAG_CATCH_UP 0x008U

/** In a callback of CSSC_DEMOTE: it was due in an earlier process, which was killed. It cannot change a checkpoint. */
#define CSSC_FLAG_OWED 0x010U

/** Status values of cssc_done(). */
#define CSSC_STATUS_DONE 0
#define CSSC_STATUS_ERROR (-1)

/** Size of the name of a node or a cluster, with the final zero. */
#define CSSC_NAME_SIZE 129

/** Size of the IP address or host name of a node, with the final zero. */
#define CSSC_ADDRESS_SIZE 256

/** Return values. The manual page of each function lists its own. */
typedef enum {
    CSSC_OK = 0,       /* done */
    CSSC_EALREADY = 1, /* already registered */
    CSSC_EACCES = 2,   /* permission denied */
    CSSC_EINVAL = 3,   /* invalid argument */
    CSSC_ENOENT = 4,   /* no such registration */
    CSSC_ESRCH = 5,    /* no such invocation is open */
    CSSC_EAGAIN = 6,   /* not now; the same call may succeed later */
    CSSC_EBADF = 7,    /* not the descriptor of cssc_fd() */
    CSSC_ENOMSG = 8,   /* no message has arrived */
    CSSC_E2BIG = 9,    /* the value does not fit into the buffer */
    CSSC_ENOTSUP = 10  /* any other error; see cssc_error_text() */
} cssc_error_t;

/** The sequences. */
typedef enum {
    CSSC_INIT = 1,       /* the node starts */
    CSSC_SHUT = 2,       /* the node stops */
    CSSC_PROMOTE = 3,    /* the node has become master or vice */
    CSSC_DEMOTE = 4,     /* the node is about to lose its role */
    CSSC_DISQUALIFY = 5, /* the node may no longer hold a role */
    CSSC_QUALIFY = 6,    /* the node may hold a role again */
    /* No run waits for the following calls. */
    CSSC_MASTER_CHANGE = 7, /* a master is ready, on any node; the level is 0 */
    CSSC_RECONNECT = 8,     /* a new master has reached the level, and the lower levels have answered */
    CSSC_NODE_CHANGE = 9    /* another node has joined or left, see cssc_call_peer(); the level is 0 */
} cssc_sequence_t;

/** The states of a node. */
typedef enum {
    CSSC_STATE_UNKNOWN = 0,
    CSSC_STATE_DOWN = 1,
    CSSC_STATE_JOINING = 2,
    CSSC_STATE_INITIALIZING = 3,
    CSSC_STATE_UP = 4,
    CSSC_STATE_SHUTTING_DOWN = 5,
    CSSC_STATE_LEAVING = 6
} cssc_state_t;

/** The roles of a node. */
typedef enum {
    CSSC_ROLE_UNKNOWN = 0,
    CSSC_ROLE_MASTER = 1,
    CSSC_ROLE_VICE = 2,
    CSSC_ROLE_SPARE = 3,
    CSSC_ROLE_OFFLINE = 4, /* locked */
    CSSC_ROLE_NONE = 5     /* not eligible */
} cssc_role_t;

/** The effect of a failed callback. */
typedef enum {
    CSSC_POLICY_CONFIGURED = 0, /* as configured for the component, level or sequence */
    CSSC_POLICY_HOLD = 1,
    CSSC_POLICY_ABORT = 2,
    CSSC_POLICY_CONTINUE = 3,
    CSSC_POLICY_FENCE = 4,
    CSSC_POLICY_RETRY = 5
} cssc_policy_t;

/** A node. May be copied; holds no pointers. */
typedef struct {
    char node[CSSC_NAME_SIZE];    /* name of the node */
    char cluster[CSSC_NAME_SIZE]; /* name of the cluster */
    char master[CSSC_NAME_SIZE];  /* name of the master, empty if unknown */
    char vice[CSSC_NAME_SIZE];    /* name of the vice, empty if there is none */
    cssc_state_t state;
    cssc_role_t role;
    uint64_t term; /* number of the mastership; the fencing token */
} cssc_node_info_t;

/** Identifies one invocation for cssc_done(); never reused. */
typedef void *cssc_call_tag_t;

/** The arguments of a callback; valid until it returns. */
typedef struct {
    cssc_sequence_t sequence;
    int level;          /* 0 and up, or CSSC_LAST_LEVEL */
    unsigned int flags; /* CSSC_FLAG_NOBOOT, CSSC_FLAG_FAILOVER, CSSC_FLAG_INITIAL, CSSC_FLAG_CATCH_UP, CSSC_FLAG_OWED */
    void *client_data;
    const cssc_node_info_t *node_info; /* this node at the start of the run */
} cssc_callparam_t;

/** A callback. It starts the work, and cssc_done() reports the end. */
typedef void (*cssc_callback_t)(const cssc_callparam_t *call_args, cssc_call_tag_t call_tag);

/** Promotes or demotes a primary. Returns NULL when the work is done, or else the reason, which the library copies. */
typedef const char *(*cssc_primary_func_t)(const cssc_callparam_t *call_args);

/** What has happened to another node. */
typedef enum {
    CSSC_PEER_JOINED = 1,
    CSSC_PEER_LEFT = 2, /* in order */
    CSSC_PEER_LOST = 3  /* down or unreachable */
} cssc_peer_event_t;

/** The subject of a call of CSSC_NODE_CHANGE. May be copied; holds no pointers. */
typedef struct {
    char node[CSSC_NAME_SIZE];
    char address[CSSC_ADDRESS_SIZE]; /* as in the node table, without a port */
    cssc_peer_event_t event;
} cssc_peer_t;

/** A registration. Zero it, then set the needed fields. */
typedef struct {
    const char *component_name; /* 1 to 128 letters, digits and @._:- */
    cssc_callback_t callback_func;
    cssc_sequence_t sequence;
    int level;             /* 0 and up, or CSSC_LAST_LEVEL */
    void *client_data;     /* passed to the callback */
    uint64_t timeout_usec; /* microseconds for one call, at most a day; 0 = as configured */
    cssc_policy_t on_failure;
} cssc_regparam_t;

/** Called when a sequence was canceled; its open invocations are void. */
typedef void (*cssc_notify_t)(cssc_sequence_t canceled_sequence, int last_level);

/** The operations. */
typedef enum {
    CSSC_OP_DISQUALIFY = 1, /* the node releases its role and holds none */
    CSSC_OP_QUALIFY = 2,    /* the node may hold a role again */
    CSSC_OP_SHUTDOWN = 3,   /* the node leaves, and reboots unless CSSC_FLAG_NOBOOT */
    CSSC_OP_SWITCHOVER = 4  /* the master hands its role over */
} cssc_op_t;

/** How an operation ended. */
typedef enum {
    CSSC_RES_COMPLETED = 0,
    CSSC_RES_FAILED = 1, /* failed or canceled; see cssc_error_text() */
    CSSC_RES_UNKNOWN = 2 /* unknown to the agent after a restart */
} cssc_result_t;

/** Called when an operation has ended. */
typedef void (*cssc_result_func_t)(cssc_result_t result, void *client_data);

/** An operation. Zero it, then set the needed fields. */
typedef struct {
    cssc_op_t operation;
    const char *node_id;            /* NULL or "": this node; of a switchover, the master */
    unsigned int flags;             /* CSSC_FLAG_NOBOOT, of a shutdown */
    cssc_result_func_t result_func; /* NULL: no result */
    void *client_data;              /* passed to result_func */
    const char *to;                 /* successor in a switchover; NULL or "": any */
    const char *reason;             /* shown and recorded, at most 1024 bytes; may be NULL */
} cssc_opparam_t;

/** The master that is ready for service. */
typedef struct {
    char node[CSSC_NAME_SIZE];
    uint64_t term; /* number of its mastership; the fencing token */
} cssc_master_t;

/** The lag of a replica that the service cannot measure. */
#define CSSC_LAG_UNKNOWN (-1)

/** The copy of a service's data on one node. Zero it, then set the needed fields. */
typedef struct {
    const char *node;
    int64_t lag_bytes;    /* how far it is behind the master's, or CSSC_LAG_UNKNOWN */
    const char *state;    /* a short text such as "streaming"; may be NULL */
    const char *obstacle; /* why no switchover should go there; may be NULL */
} cssc_replica_t;

/** The values of cssc_conf_get(), with the arguments after the tag. */
typedef enum {
    CSSC_CONF_CHANNEL = 1,          /* char *buffer, int size */
    CSSC_CONF_EVT_MASTER_READY = 2, /* char *buffer, int size */
    CSSC_CONF_EVT_DISQUALIFY = 3,   /* char *buffer, int size */
    CSSC_CONF_EVT_QUALIFY = 4,      /* char *buffer, int size */
    CSSC_CONF_LEVELS = 5            /* cssc_sequence_t sequence, int *level */
} cssc_conf_t;

/** The largest checkpoint, in bytes. */
#define CSSC_CHECKPOINT_SIZE 8192

/** Called when a checkpoint has changed. The name is NULL if changes may have been missed. */
typedef void (*cssc_checkpoint_func_t)(const char *component_name, void *client_data);

/* Levels. */
cssc_error_t cssc_register_primary(const char *component_name, int level, cssc_primary_func_t promote, cssc_primary_func_t demote,
                                   void *client_data);
cssc_error_t cssc_register(const cssc_regparam_t *reg_args);
cssc_error_t cssc_register_catch_up(const cssc_regparam_t *reg_args);
cssc_error_t cssc_register_no_catch_up(const cssc_regparam_t *reg_args);
cssc_error_t cssc_unregister(const char *component_name, cssc_sequence_t sequence, int level);
cssc_error_t cssc_done(cssc_call_tag_t call_tag, int status);
cssc_error_t cssc_fail(cssc_call_tag_t call_tag, const char *reason);
cssc_error_t cssc_call_peer(cssc_call_tag_t call_tag, cssc_peer_t *peer_out);
cssc_error_t cssc_notify_registration(cssc_notify_t notify_func);
cssc_error_t cssc_report_health(const char *component_name, const char *failure);

/* Replication. */
cssc_error_t cssc_insync_add(const char *component_name, uint64_t term, const char *node);
cssc_error_t cssc_insync_remove(const char *component_name, uint64_t term, const char *node);
cssc_error_t cssc_insync_has(const char *component_name, const char *node, int *is_member_out);
cssc_error_t cssc_report_replicas(const char *component_name, const cssc_replica_t *replicas, size_t count);

/* Checkpoints. */
cssc_error_t cssc_checkpoint_set(const char *component_name, uint64_t term, const void *data, size_t size);
cssc_error_t cssc_checkpoint_get(const char *component_name, void *buffer, size_t capacity, size_t *size_out);
cssc_error_t cssc_checkpoint_notify(cssc_checkpoint_func_t func, void *client_data);

/* Receiving. */
cssc_error_t cssc_fd(int *fd_out);
cssc_error_t cssc_dispatch(int fd);

/* Requests. */
cssc_error_t cssc_op_request(const cssc_opparam_t *op_args);
cssc_error_t cssc_master_ready(cssc_master_t *master_out);
cssc_error_t cssc_node_info(cssc_node_info_t *info_out);
cssc_error_t cssc_conf_get(cssc_conf_t tag, ...);

/* The connection. */
cssc_error_t cssc_set_wait(int milliseconds);
void cssc_close(void);

/* Error texts. */
const char *cssc_strerror(cssc_error_t error);
const char *cssc_error_text(void);

#ifdef __cplusplus
}
#endif

#endif
