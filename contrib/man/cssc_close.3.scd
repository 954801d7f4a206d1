cssc_close(3)

# NAME

cssc_close - close the connection and free all resources

# SYNOPSIS

```
#include <cssc.h>

void cssc_close(void);
```

# DESCRIPTION

*cssc_close*() closes the bus connection, which ends every registration as an exit does: a level still waits for a system service to register again, unless the service has called *cssc_unregister*(3). *cssc_close*() also closes the descriptor of *cssc_fd*(3) and frees all memory. Open invocations fail: the agent sees the connection end. Pending callbacks are not called.

The next call of any function connects again. A process that exits need not call it.

In a forked process it does nothing.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
