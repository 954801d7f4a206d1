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

*cssc_done*() answers one invocation of a callback: *CSSC_STATUS_DONE*, or *CSSC_STATUS_ERROR*. To give a reason for an error, use *cssc_fail*(3).

Call the function once, from any thread of the invoked process. Call it for a canceled invocation too, when the work has ended.

The function waits for a running agent's reply, and not for a missing agent: *cssc_dispatch*(3) repeats the answer until the agent has accepted it.

# RETURN VALUE

*CSSC_OK*
	The answer is accepted, or will be repeated.

*CSSC_EACCES*
	polkit no longer allows the caller to answer. The invocation stays open.

*CSSC_EINVAL*
	The status is unknown.

*CSSC_ENOENT*
	This process has no registration.

*CSSC_ESRCH*
	No such invocation is open: it was answered before, or is void, see *cssc_register*(3). No action is needed.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
