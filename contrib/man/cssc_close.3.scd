cssc_close(3)

# NAME

cssc_close - close the connection and free all resources

# SYNOPSIS

```
#include <cssc.h>

void cssc_close(void);
```

# DESCRIPTION

*cssc_close*() closes the bus connection and the descriptor of *cssc_fd*(3), and frees all memory. As at an exit, the registrations end, open invocations fail, and a level still waits for a system service that has not called *cssc_unregister*(3). Pending callbacks are not called.

The next call of any function connects again. A process that exits need not call it.

In a forked process it does nothing.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
