cssc_checkpoint_get(3)

# NAME

cssc_checkpoint_get - read a checkpoint

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_checkpoint_get(const char *component_name, void *buffer, size_t capacity, size_t *size_out);
```

# DESCRIPTION

*cssc_checkpoint_get*() copies the newest checkpoint of the component into the buffer, and stores its size. It works on every node, and the master confirms the answer.

# RETURN VALUE

*CSSC_OK*
	The result is stored.

*CSSC_E2BIG*
	The buffer is too small. Only the size is stored.

*CSSC_EAGAIN*
	No master has answered.

*CSSC_ENOENT*
	The component has no checkpoint.

*CSSC_ENOTSUP*
	There is no majority.

# SEE ALSO

*libcssc*(3), *cssc_checkpoint_set*(3), *cssc_checkpoint_notify*(3)
