cssc_insync_has(3)

# NAME

cssc_insync_has - ask whether a node is in sync

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_insync_has(const char *component_name, const char *node, int *is_member_out);
```

# DESCRIPTION

*cssc_insync_has*() stores 1 if the node is in the in-sync set of the component, and 0 if it is not or there is no set. It works on every node, and the master confirms the answer.

# RETURN VALUE

*CSSC_OK*
	The result is stored.

*CSSC_EAGAIN*
	No master has answered.

*CSSC_ENOTSUP*
	There is no majority.

# SEE ALSO

*libcssc*(3), *cssc_insync_add*(3), *cssc_insync_remove*(3)
