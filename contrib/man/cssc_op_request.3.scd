cssc_op_request(3)

# NAME

cssc_op_request - request an operation

# SYNOPSIS

```
#include <cssc.h>

typedef enum {
    CSSC_RES_COMPLETED, CSSC_RES_FAILED, CSSC_RES_UNKNOWN
} cssc_result_t;

typedef void (*cssc_result_func_t)(cssc_result_t result, void *client_data);

typedef struct {
    cssc_op_t           operation;
    const char         *node_id;
    unsigned int        flags;
    cssc_result_func_t  result_func;
    void               *client_data;
    const char         *to;
    const char         *reason;
} cssc_opparam_t;

cssc_error_t cssc_op_request(const cssc_opparam_t *op_args);
```

# DESCRIPTION

*cssc_op_request*() asks for an operation on a node and returns when it is accepted or refused. Zero the structure, then set the fields that you need:

_operation_
	*CSSC_OP_DISQUALIFY*: as *cssc lock*. *CSSC_OP_QUALIFY*: as *cssc unlock*. *CSSC_OP_SHUTDOWN*: as *cssc shutdown*, with a reboot. *CSSC_OP_SWITCHOVER*: as *cssc switchover*.

_node_id_
	The name of the node; NULL or "" is this one, and the master for a switchover.

_flags_
	*CSSC_FLAG_NOBOOT*, for a shutdown: the cluster services stop, but the node does not reboot.

_result_func_, _client_data_
	Called by *cssc_dispatch*(3) when the operation has ended, with *CSSC_RES_COMPLETED*, or *CSSC_RES_FAILED*, which includes canceled, or *CSSC_RES_UNKNOWN* when the agent was restarted meanwhile and does not know the operation any more. NULL if the program does not need the result.

_to_
	For a switchover, the node that should take over.

_reason_
	A reason for operators and the history, within the LIMITS of *org.cssc.Agent1*(5).

# RETURN VALUE

*CSSC_OK*
	The operation is accepted.

*CSSC_EALREADY*
	Another operation is in progress; *cssc_error_text*(3) names it.

*CSSC_EINVAL*
	An argument is missing or unknown, or does not belong to the operation, or there is no such node.

*CSSC_EAGAIN*
	The agent is not running, or cannot reach the node, or gives no answer: then the operation may have been accepted. The library does not repeat it.

*CSSC_ENOTSUP*
	The operation is refused, because a precondition is not met.

# SEE ALSO

*libcssc*(3), *cssc*(1)
