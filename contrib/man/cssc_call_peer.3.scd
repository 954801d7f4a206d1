cssc_call_peer(3)

# NAME

cssc_call_peer - get the node that has joined or left the cluster

# SYNOPSIS

```
#include <cssc.h>

typedef struct {
    char              node[CSSC_NAME_SIZE];
    char              address[CSSC_ADDRESS_SIZE];
    cssc_peer_event_t event;
} cssc_peer_t;

cssc_error_t cssc_call_peer(cssc_call_tag_t call_tag, cssc_peer_t *peer_out);
```

# DESCRIPTION

A callback that is registered for *CSSC_NODE_CHANGE* with *cssc_register*(3) is called when another node joins or leaves the cluster. *cssc_call_peer*() copies the subject of such a call to _peer_out_. Call it before you answer the invocation. It sends no message and never waits for the agent.

_node_
	The name of the other node.

_address_
	Its IP address or host name in the node table, without a port.

_event_
	*CSSC_PEER_JOINED*: its agent takes part in the cluster; its init may not be complete. *CSSC_PEER_LEFT*: it has left in order, or was removed from the node table. *CSSC_PEER_LOST*: it is down or unreachable.

The first calls have *CSSC_FLAG_INITIAL*. NOTIFICATIONS in *org.cssc.Agent1*(5) has the order of the calls, and says when a node counts as lost.

# RETURN VALUE

*CSSC_OK*
	_peer_out_ describes the node.

*CSSC_EINVAL*
	_peer_out_ is NULL, or the invocation is not one of *CSSC_NODE_CHANGE*.

*CSSC_ESRCH*
	No such invocation is open: it was answered, or is void.

# SEE ALSO

*libcssc*(3), *cssc_done*(3)
