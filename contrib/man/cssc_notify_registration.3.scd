cssc_notify_registration(3)

# NAME

cssc_notify_registration - register for notification of canceled sequences

# SYNOPSIS

```
#include <cssc.h>

typedef void (*cssc_notify_t)(cssc_sequence_t canceled_sequence, int last_level);

cssc_error_t cssc_notify_registration(cssc_notify_t notify_func);
```

# DESCRIPTION

*cssc_notify_registration*() registers _notify_func_, which is called when a sequence is canceled on this node: some of its callbacks were invoked, and the rest will not be. *cssc-units*(7) has the causes, under Precedence.

*cssc_dispatch*(3) calls the function with the sequence and with the level at which callbacks were last invoked. The open invocations of the sequence are void by then. The next run begins after this notification was sent.

A process can have one such function. It survives restarts like a registration.

# RETURN VALUE

*CSSC_OK*
	The function will be called.

*CSSC_EALREADY*
	This process has already registered a function.

*CSSC_EINVAL*
	_notify_func_ is NULL.

*CSSC_EAGAIN*
	The agent did not appear within the time of *cssc_set_wait*(3). Nothing is registered.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
