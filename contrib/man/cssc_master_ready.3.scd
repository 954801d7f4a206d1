cssc_master_ready(3)

# NAME

cssc_master_ready - where the master is, and whether it is ready

# SYNOPSIS

```
#include <cssc.h>

typedef struct {
    char     node[CSSC_NAME_SIZE];
    uint64_t term;
} cssc_master_t;

cssc_error_t cssc_master_ready(cssc_master_t *master_out);
```

# DESCRIPTION

*cssc_master_ready*() stores the name of the master and the term of its mastership, once it has completed the last level of init or promote.

# RETURN VALUE

*CSSC_OK*
	A master is ready.

*CSSC_EINVAL*
	The output pointer is NULL.

*CSSC_EAGAIN*
	No master is ready, or the agent is not running. Try again at the event of *CSSC_CONF_EVT_MASTER_READY*, see *cssc_conf_get*(3).

# SEE ALSO

*libcssc*(3), *cssc_node_info*(3)
