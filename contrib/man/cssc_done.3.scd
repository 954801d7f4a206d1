cssc_done(3)

# NAME

cssc_done - report the end of an invocation

# SYNOPSIS

```
#include <cssc.h>

#define CSSC_STATUS_DONE  0
#define CSSC_STATUS_ERROR (-1)

cssc_error_t cssc_done(cssc_call_tag_t call_tag, int status);
```

# DESCRIPTION

*cssc_done*() answers one invocation of a callback: *CSSC_STATUS_DONE*, or *CSSC_STATUS_ERROR*. The effect of an error depends on the sequence and the configuration; *cssc_fail*(3) reports one with its reason.

Call the function once, from any thread of the invoked process. Call it for a canceled invocation too, when the work has ended: the agent otherwise takes the program for hung.

The function waits for a running agent's reply, and not for a missing agent: *cssc_dispatch*(3) repeats the answer until the agent has accepted it.

# RETURN VALUE

*CSSC_OK*
	The agent has accepted the answer, or the library will repeat it until the agent does.

*CSSC_EACCES*
	polkit no longer allows the caller to answer. The invocation stays open.

*CSSC_EINVAL*
	The status is neither *CSSC_STATUS_DONE* nor *CSSC_STATUS_ERROR*.

*CSSC_ENOENT*
	This process has no registration.

*CSSC_ESRCH*
	No such invocation is open: it was answered before, canceled, replaced by a newer one, or its bus was restarted. No action is needed.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
