cssc_insync_remove(3)

# NAME

cssc_insync_remove - prevent the promotion of a node that falls behind

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_insync_remove(const char *component_name, uint64_t term, const char *node);
```

# DESCRIPTION

*cssc_insync_remove*() removes a node from the in-sync set of a component. RemoveInSync in *org.cssc.Agent1*(5) has the rule for writes. It is not an error if the node is not in the set.

*cssc_insync_add*(3) says what _term_ and a _node_ of NULL mean, and how long the call may take.

# RETURN VALUE

*CSSC_OK*
	The node can no longer be promoted.

*CSSC_EAGAIN*
	The outcome is not known yet. Repeat the call.

*CSSC_EINVAL*
	The node is the master.

*CSSC_ENOTSUP*
	This node is not the master of the term.

# SEE ALSO

*libcssc*(3), *cssc_insync_has*(3)
