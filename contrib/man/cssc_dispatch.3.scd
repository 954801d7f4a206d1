cssc_dispatch(3)

# NAME

cssc_dispatch - read messages and call the program's functions

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_dispatch(int fd);
```

# DESCRIPTION

*cssc_dispatch*() reads the received messages, maintains the connection, and calls the functions of the program: callbacks, the notification of a cancellation, results of operations. It never waits. _fd_ is the descriptor of *cssc_fd*(3).

The functions are called in the order of the agent's messages. A slow function delays the others: start the work and return.

# RETURN VALUE

*CSSC_OK*
	Messages were handled.

*CSSC_EBADF*
	_fd_ is not the descriptor of *cssc_fd*(3).

*CSSC_ENOMSG*
	Nothing had arrived. Also returned for a call from within one of the functions, or while another thread is in *cssc_dispatch*(). Keep waiting.

*CSSC_ENOTSUP*
	The event loop fails.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
