cssc_register_primary(3)

# NAME

cssc_register_primary - make a program primary on the master

# SYNOPSIS

```
#include <cssc.h>

typedef const char *(*cssc_primary_func_t)(const cssc_callparam_t *call_args);

cssc_error_t cssc_register_primary(const char *component_name, int level, cssc_primary_func_t promote, cssc_primary_func_t demote,
                                   void *client_data);
```

# DESCRIPTION

*cssc_register_primary*() asks for the calls of _promote_ and _demote_ under PRIMARIES in *org.cssc.Agent1*(5). The program must start as a standby, and both functions must be safe to run twice; see _levels.md_.

*cssc_dispatch*(3) calls the functions, with the arguments that *cssc_register*(3) describes. A function returns NULL when its work is done, or else the reason of the failure. The library copies the reason, and answers the agent.

A component has at most one primary. *cssc_unregister*(3) knows it by *CSSC_PROMOTE* and _level_.

# RETURN VALUE

As for *cssc_register*(3).

# SEE ALSO

*libcssc*(3), *cssc_register*(3)
