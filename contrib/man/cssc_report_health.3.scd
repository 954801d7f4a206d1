cssc_report_health(3)

# NAME

cssc_report_health - report that a component is unhealthy or has recovered

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_report_health(const char *component_name, const char *failure);
```

# DESCRIPTION

With *cssc_report_health*(), a service that runs but cannot do its work tells the agent so. _failure_ is the reason, which *cssc status* and the journal show. It is shortened as in *cssc_fail*(3). NULL means that the component has recovered.

This process must have registered the component with *cssc_register*(3). ReportHealth in *org.cssc.Agent1*(5) has the effect.

# RETURN VALUE

*CSSC_OK*
	The agent has accepted the report.

*CSSC_EAGAIN*
	The agent did not appear within the time set by *cssc_set_wait*(3). The earlier report stays.

*CSSC_EINVAL*
	The component name is missing.

*CSSC_ENOENT*
	This process has not registered the component.

# SEE ALSO

*libcssc*(3), *cssc.toml*(5)
