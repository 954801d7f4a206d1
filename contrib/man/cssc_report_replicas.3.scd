cssc_report_replicas(3)

# NAME

cssc_report_replicas - report the lag and the state of a service's copies

# SYNOPSIS

```
#include <cssc.h>

typedef struct {
    const char *node;
    int64_t lag_bytes;
    const char *state;
    const char *obstacle;
} cssc_replica_t;

cssc_error_t cssc_report_replicas(const char *component_name, const cssc_replica_t *replicas, size_t count);
```

# DESCRIPTION

*cssc_report_replicas*() replaces what this node has reported about a component, for status and metrics on all nodes. ReportReplicas in *org.cssc.Agent1*(5) explains the fields.

_lag_bytes_ is *CSSC_LAG_UNKNOWN* if the service cannot measure it. Both texts may be NULL.

# RETURN VALUE

*CSSC_OK*
	The agent has accepted the report.

*CSSC_EINVAL*
	A node is unknown.

# SEE ALSO

*libcssc*(3), *cssc_insync_add*(3)
