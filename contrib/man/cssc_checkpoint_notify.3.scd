cssc_checkpoint_notify(3)

# NAME

cssc_checkpoint_notify - get a notification when a checkpoint changes

# SYNOPSIS

```
#include <cssc.h>

typedef void (*cssc_checkpoint_func_t)(const char *component_name, void *client_data);

cssc_error_t cssc_checkpoint_notify(cssc_checkpoint_func_t func, void *client_data);
```

# DESCRIPTION

After *cssc_checkpoint_notify*(), *cssc_dispatch*(3) calls the function whenever the checkpoint of any component has changed or was deleted. Quick changes may give one call. The name is NULL in the first call, and after each restart of the agent or the bus: changes may have been missed, so read the checkpoint.

A process has one such function. Another call replaces it, and NULL ends the notifications.

# RETURN VALUE

*CSSC_OK*
	The function is set.

# SEE ALSO

*libcssc*(3), *cssc_checkpoint_set*(3), *cssc_checkpoint_get*(3)
