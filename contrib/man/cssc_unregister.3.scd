cssc_unregister(3)

# NAME

cssc_unregister - remove a registration

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_unregister(const char *component_name, cssc_sequence_t sequence,
                             int level);
```

# DESCRIPTION

*cssc_unregister*() removes a registration that this process made with *cssc_register*(3), and returns when the agent has acknowledged that. The callback is not called afterwards; an invocation that was not delivered yet is answered with done. One that was delivered must still be answered with *cssc_done*(3).

# RETURN VALUE

*CSSC_OK*
	The registration is gone.

*CSSC_ENOENT*
	This process has not registered the component at this level.

*CSSC_EINVAL*
	There is no component name.

*CSSC_EAGAIN*
	The agent did not appear within the time set by *cssc_set_wait*(3). The registration stays.

# SEE ALSO

*libcssc*(3)
