cssc_register_catch_up(3)

# NAME

cssc_register_catch_up - register a callback, also for a level that has passed

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_register_catch_up(const cssc_regparam_t *reg_args);
```

# DESCRIPTION

*cssc_register_catch_up*() registers a callback like *cssc_register*(3). If the node has passed the level on its way to its present role, the callback is called all the same, with *CSSC_FLAG_CATCH_UP* in _flags_. Use it for all callbacks of a component, in the order that CATCH-UP in *org.cssc.Agent1*(5) gives.

# RETURN VALUE

As for *cssc_register*(3).

# SEE ALSO

*libcssc*(3), *cssc_fail*(3)
