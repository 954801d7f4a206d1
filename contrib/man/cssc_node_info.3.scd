cssc_node_info(3)

# NAME

cssc_node_info - get the current state of this node

# SYNOPSIS

```
#include <cssc.h>

typedef struct {
    char         node[CSSC_NAME_SIZE];
    char         cluster[CSSC_NAME_SIZE];
    char         master[CSSC_NAME_SIZE];
    char         vice[CSSC_NAME_SIZE];
    cssc_state_t state;
    cssc_role_t  role;
    uint64_t     term;
} cssc_node_info_t;

cssc_error_t cssc_node_info(cssc_node_info_t *info_out);
```

# DESCRIPTION

*cssc_node_info*() stores the names of this node and of its cluster, and:

_master_, _vice_
	Names of the nodes that hold these roles; empty while none does, or none is known.

_state_
	*CSSC_STATE_DOWN*, *CSSC_STATE_JOINING*, *CSSC_STATE_INITIALIZING*, *CSSC_STATE_UP*, *CSSC_STATE_SHUTTING_DOWN*, *CSSC_STATE_LEAVING*.

_role_
	*CSSC_ROLE_MASTER*, *CSSC_ROLE_VICE*, *CSSC_ROLE_SPARE*, *CSSC_ROLE_OFFLINE* (locked), *CSSC_ROLE_NONE* (never eligible).

_term_
	See *The term* in *cssc-safety*(7).

A value from a newer agent that the library does not know is reported as *CSSC_STATE_UNKNOWN* or *CSSC_ROLE_UNKNOWN*. The structure holds no pointers and may be copied.

# RETURN VALUE

*CSSC_OK*
	The node is stored.

*CSSC_EINVAL*
	The output pointer is NULL.

*CSSC_EAGAIN*
	The agent is not running.

# NOTES

The result may be outdated as soon as the function returns. Act as master only on callbacks, which the agent orders, and use the term as a fencing token.

# SEE ALSO

*libcssc*(3), *cssc_register*(3), *cssc_master_ready*(3)
