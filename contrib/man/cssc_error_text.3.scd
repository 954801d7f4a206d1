cssc_error_text(3)

# NAME

cssc_error_text - why the last call failed

# SYNOPSIS

```
#include <cssc.h>

const char *cssc_error_text(void);
```

# DESCRIPTION

*cssc_error_text*() returns the error message of the last library call in this thread, for users and logs: what was attempted, why it failed, and what to do. It is empty after a call that succeeded. In the result function of *cssc_op_request*(3), it says why the operation failed.

The text is at most 1023 bytes and stays valid until the next call in the same thread. Programs should branch on the error code, not on the text.

# SEE ALSO

*libcssc*(3), *cssc_strerror*(3)
