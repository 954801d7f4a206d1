cssc_register(3)

# NAME

cssc_register - register a callback at a level of a sequence

# SYNOPSIS

```
#include <cssc.h>

typedef void (*cssc_callback_t)(const cssc_callparam_t *call_args,
                                cssc_call_tag_t call_tag);

typedef struct {
    const char      *component_name;
    cssc_callback_t  callback_func;
    cssc_sequence_t  sequence;
    int              level;
    void            *client_data;
    uint64_t         timeout_usec;
    cssc_policy_t    on_failure;
} cssc_regparam_t;

typedef struct {
    cssc_sequence_t         sequence;
    int                     level;
    unsigned int            flags;
    void                   *client_data;
    const cssc_node_info_t *node_info;
} cssc_callparam_t;

cssc_error_t cssc_register(const cssc_regparam_t *reg_args);
```

# DESCRIPTION

*cssc_register*() registers _callback_func_ for a level of a sequence on this node, and returns when the agent has acknowledged it. The structure and the name are copied. Zero the structure, then set the fields that you need:

_component_name_
	The name that status and journal show, the same on every node; see LIMITS in *org.cssc.Agent1*(5).

_sequence_, _level_
	Sequences are *CSSC_INIT*, *CSSC_SHUT*, *CSSC_PROMOTE*, *CSSC_DEMOTE*, *CSSC_DISQUALIFY*, *CSSC_QUALIFY*; levels are 0 to N, as reported by *cssc_conf_get*(3), and *CSSC_LAST_LEVEL*, which follows N. For the other values of _sequence_, see *Notifications* below.

_client_data_
	Passed to the function; may be NULL.

_timeout_usec_
	How long one call may take, in microseconds, at most a day; 0 is the configured time.

_on_failure_
	The failure policy: *CSSC_POLICY_HOLD*, *CSSC_POLICY_ABORT*, *CSSC_POLICY_CONTINUE*, *CSSC_POLICY_FENCE*, *CSSC_POLICY_RETRY*, or *CSSC_POLICY_CONFIGURED*.

A component may be registered at many levels, once at each. The registration ends with *cssc_unregister*(3), *cssc_close*(3), or the exit of the process. Do not unregister before an exit; see *A service that restarts* in *org.cssc.Agent1*(5).

## The callback

*cssc_dispatch*(3) calls the function, with the sequence, the level and the client data of the registration, and with

_flags_
	*CSSC_FLAG_NOBOOT*, *CSSC_FLAG_FAILOVER*, *CSSC_FLAG_INITIAL* and *CSSC_FLAG_CATCH_UP*, as in the signal Callback of *org.cssc.Agent1*(5), and *CSSC_FLAG_OWED* for its info _owed_.

_node_info_
	This node as of the start of the run: see *cssc_node_info*(3). It is valid until the function returns, and may be copied.

_call_tag_
	Identifies this invocation; tags never repeat.

The function should start the work and return; report the end of the work with *cssc_done*(3) or *cssc_fail*(3), from the function itself or later, from any thread.

An invocation becomes void when its sequence is canceled (*cssc_notify_registration*(3)), when a newer one for the same registration arrives, and when the message bus is restarted. End its work before you answer the next one; *org.cssc.Agent1*(5) says why.

## Notifications

*CSSC_MASTER_CHANGE*, *CSSC_RECONNECT* and *CSSC_NODE_CHANGE* are the NOTIFICATIONS of *org.cssc.Agent1*(5). Register the levels of *CSSC_RECONNECT* in ascending order; the other two have only level 0. *cssc_call_peer*(3) says which node has joined or left.

# RETURN VALUE

*CSSC_OK*
	The callback is registered.

*CSSC_EALREADY*
	This process, or another one, has registered the component at this level.

*CSSC_EINVAL*
	An argument is missing or invalid, such as a level above N.

*CSSC_EAGAIN*
	The agent did not appear in time, or has reached its limit of registrations. Nothing is registered.

# NOTES

Of the levels that the node has already passed, a program gets only the calls that make a master. *cssc_register_catch_up*(3) asks for all, and *cssc_register_no_catch_up*(3) for none. A primary needs only *cssc_register_primary*(3).

# SEE ALSO

*libcssc*(3)
