cssc_close(3)

# NAME

cssc_close - close the connection and free all resources

# SYNOPSIS

```
#include <cssc.h>

void cssc_close(void);
```

# DESCRIPTION

*cssc_close*() closes the bus connection and the descriptor of *cssc_fd*(3), and frees all memory. The effect on the registrations is that of an exit. Pending callbacks are not called.

The next call of any function connects again. A process that exits need not call it.

In a forked process it does nothing.

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
