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

*cssc_call_peer*() stores the node that a call for *CSSC_NODE_CHANGE* concerns. Call it before you answer the invocation. It sends no message and never waits for the agent.

_event_ is *CSSC_PEER_JOINED*, *CSSC_PEER_LEFT* or *CSSC_PEER_LOST*; NOTIFICATIONS in *org.cssc.Agent1*(5) explains these and the other fields. A node that has joined may not have completed its init.

# RETURN VALUE

*CSSC_OK*
	_peer_out_ describes the node.

*CSSC_EINVAL*
	The invocation is not one of *CSSC_NODE_CHANGE*.

*CSSC_ESRCH*
	No such invocation is open: it was answered, or is void.

# SEE ALSO

*libcssc*(3), *cssc_done*(3)
