cssc_checkpoint_set(3)

# NAME

cssc_checkpoint_set - save a little state for the next master

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_checkpoint_set(const char *component_name, uint64_t term, const void *data, size_t size);
```

# DESCRIPTION

*cssc_checkpoint_set*() replaces the checkpoint of the component by up to *CSSC_CHECKPOINT_SIZE* bytes. A size of 0 deletes it. _term_ is the one in which the service was promoted.

# RETURN VALUE

*CSSC_OK*
	A quorum has saved the checkpoint.

*CSSC_EAGAIN*
	The outcome is unknown. Repeat the call.

*CSSC_EINVAL*
	The checkpoints would exceed their limit.

*CSSC_ENOTSUP*
	This node is not the master of _term_.

# SEE ALSO

*libcssc*(3), *cssc_checkpoint_get*(3), *cssc_checkpoint_notify*(3)
