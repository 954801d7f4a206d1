cssc_conf_get(3)

# NAME

cssc_conf_get - get a value of the configuration

# SYNOPSIS

```
#include <cssc.h>

cssc_error_t cssc_conf_get(cssc_conf_t tag, ...);
```

# DESCRIPTION

The further arguments of *cssc_conf_get*() depend on the tag:

*CSSC_CONF_CHANNEL*, char \*_buffer_, int _size_
	The channel on which the events are published: a name on the system bus.

*CSSC_CONF_EVT_MASTER_READY*, char \*_buffer_, int _size_
	How to subscribe to the event that the master is ready: a match rule, as *sd_bus_add_match*(3) takes it. The signal's first argument is the name of the node, its second the term.

*CSSC_CONF_EVT_DISQUALIFY*, char \*_buffer_, int _size_
	The same for a node that may no longer hold a role; the first argument is its name.

*CSSC_CONF_EVT_QUALIFY*, char \*_buffer_, int _size_
	The same for a node that may hold a role again.

*CSSC_CONF_LEVELS*, cssc_sequence_t _sequence_, int \*_level_
	The highest numbered level of the sequence; *CSSC_LAST_LEVEL* follows it.

_buffer_ has room for _size_ bytes, including the terminating null byte; 256 are enough for all current values.

# RETURN VALUE

*CSSC_OK*
	The value is stored.

*CSSC_E2BIG*
	The value does not fit; *cssc_error_text*(3) says how much it needs. Nothing is stored.

*CSSC_EINVAL*
	The tag or the sequence is unknown, or the output pointer is NULL.

*CSSC_EAGAIN*
	The agent is not running.

# SEE ALSO

*libcssc*(3), *cssc_master_ready*(3), *org.cssc.Agent1*(5)
