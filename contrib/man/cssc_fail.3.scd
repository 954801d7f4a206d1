cssc_fail(3)

# NAME

cssc_fail - report the failure of an invocation, with its reason

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_fail(cssc_call_tag_t call_tag, const char *reason);
```

# DESCRIPTION

*cssc_fail*() is *cssc_done*(3) with *CSSC_STATUS_ERROR* and a reason, which *cssc status* and the journal show. Describe what was attempted, on what, why it failed, and what to do. The reason is truncated to 1024 bytes. Line breaks become spaces; control characters and bytes that are not UTF-8 become question marks. Pass NULL to give no reason.

# RETURN VALUE

*CSSC_OK*
	The agent has accepted the answer, or the library will repeat it until the agent does.

*CSSC_EACCES*
	polkit no longer allows the caller to answer. The invocation stays open. Or the process was forked from the one that was invoked.

*CSSC_ENOENT*
	This process has no registration.

*CSSC_ESRCH*
	No such invocation is open: it was answered before, canceled, replaced by a newer one, or its bus was restarted. No action is needed.

*CSSC_ENOTSUP*
	There is no message bus, or another unrecoverable error occurred; *cssc_error_text*(3) has the reason.

# SEE ALSO

*libcssc*(3), *cssc_done*(3)
