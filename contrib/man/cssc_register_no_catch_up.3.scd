cssc_register_no_catch_up(3)

# NAME

cssc_register_no_catch_up - register a callback, but never for a level that has passed

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_register_no_catch_up(const cssc_regparam_t *reg_args);
```

# DESCRIPTION

*cssc_register_no_catch_up*() registers a callback like *cssc_register*(3). A program that starts late, or restarts, does not get the calls that make a master, so it must read its role with *cssc_node_info*(3). Use it for all callbacks of a component.

# RETURN VALUE

As for *cssc_register*(3).

# SEE ALSO

*libcssc*(3), *cssc_register_catch_up*(3)
