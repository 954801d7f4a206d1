cssc_fail(3)

# NAME

cssc_fail - report the failure of an invocation, with its reason

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_fail(cssc_call_tag_t call_tag, const char *reason);
```

# DESCRIPTION

*cssc_fail*() is *cssc_done*(3) with *CSSC_STATUS_ERROR* and a reason, which *cssc status* and the journal show. The reason is truncated to 1024 bytes. Line breaks become spaces; control characters and bytes that are not UTF-8 become question marks. Pass NULL to give no reason.

# RETURN VALUE

*CSSC_OK*
	The answer is accepted, or will be repeated.

*CSSC_ENOENT*
	This process has no registration.

*CSSC_ESRCH*
	No such invocation is open, see *cssc_done*(3).

# SEE ALSO

*libcssc*(3)
