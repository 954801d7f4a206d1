cssc_set_wait(3)

# NAME

cssc_set_wait - how long to wait for the agent

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_set_wait(int milliseconds);
```

# DESCRIPTION

*cssc_set_wait*() sets how long *cssc_register*(3), *cssc_unregister*(3), *cssc_report_health*(3) and *cssc_notify_registration*(3) wait for a missing agent before they return *CSSC_EAGAIN*. The default is 10000, enough for a restart and an upgrade; with 0 they do not wait. It applies to the whole process, until *cssc_close*(3).

It does not change the time limit for the reply of a running agent: 25 seconds, and 5 for *cssc_done*(3).

# RETURN VALUE

*CSSC_OK*
	The time is set.

*CSSC_EINVAL*
	The time is negative.

# SEE ALSO

*libcssc*(3)
