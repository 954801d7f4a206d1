cssc_insync_add(3)

# NAME

cssc_insync_add - let the cluster promote a node that has caught up

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_insync_add(const char *component_name, uint64_t term, const char *node);
```

# DESCRIPTION

*cssc_insync_add*() adds a node to the in-sync set of a component. The service must keep the rules of AddInSync in *org.cssc.Agent1*(5) and of _replication.md_.

_term_ is that in which the service was promoted, from *cssc_node_info_t*. A _node_ of NULL only creates the set. The call may take 10 seconds, during which other threads wait for the library. It is not repeated.

# RETURN VALUE

*CSSC_OK*
	The node is in the set.

*CSSC_EAGAIN*
	The agent cannot reach the node, or the outcome is not known yet. Repeat the call.

*CSSC_EINVAL*
	The node is unknown or not eligible.

*CSSC_ENOTSUP*
	This node is not the master of the term.

# SEE ALSO

*libcssc*(3), *cssc_insync_has*(3), *cssc_report_replicas*(3)
