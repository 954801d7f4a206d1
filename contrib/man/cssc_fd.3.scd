cssc_fd(3)

# NAME

cssc_fd - get the descriptor that signals messages

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_fd(int *fd_out);
```

# DESCRIPTION

*cssc_fd*() stores the one descriptor that becomes readable when *cssc_dispatch*(3) has something to do, including timers.

It stays the same until *cssc_close*(3), across restarts of the agent and of the bus, and belongs to the library: do not read from it and do not close it.

# RETURN VALUE

*CSSC_OK*
	The descriptor is stored.

*CSSC_EINVAL*
	The output pointer is NULL.

# SEE ALSO

*libcssc*(3), *poll*(2)
