libcssc(3)

# NAME

libcssc - C library for services in the levels of a cluster

# SYNOPSIS

```
#include <cssc.h>

cc $(pkg-config --cflags libcssc) … $(pkg-config --libs libcssc)
```

# DESCRIPTION

With this library, a service registers callbacks for levels of sequences, through *org.cssc.Agent1*(5).

[[ callbacks
:< *cssc_register_primary*(3), *cssc_register*(3), *cssc_register_catch_up*(3), *cssc_register_no_catch_up*(3), *cssc_unregister*(3), *cssc_done*(3), *cssc_fail*(3), *cssc_call_peer*(3), *cssc_notify_registration*(3)
|  event loop
:  *cssc_fd*(3), *cssc_dispatch*(3), *cssc_set_wait*(3), *cssc_close*(3)
|  health and replication
:  *cssc_report_health*(3), *cssc_report_replicas*(3), *cssc_insync_add*(3), *cssc_insync_remove*(3), *cssc_insync_has*(3)
|  state for the next master
:  *cssc_checkpoint_set*(3), *cssc_checkpoint_get*(3), *cssc_checkpoint_notify*(3)
|  the cluster
:  *cssc_op_request*(3), *cssc_master_ready*(3), *cssc_node_info*(3), *cssc_conf_get*(3)
|  errors
:  *cssc_strerror*(3), *cssc_error_text*(3)

# EVENT LOOP

Call *cssc_dispatch*(3) whenever the descriptor of *cssc_fd*(3) is readable:

```
struct pollfd watched = {.events = POLLIN};
cssc_regparam_t at_init = {
    .component_name = "naming", .callback_func = begin,
    .sequence = CSSC_INIT, .level = 3,
};

if (cssc_register_catch_up(&at_init) != CSSC_OK ||
    cssc_fd(&watched.fd) != CSSC_OK) {
    fprintf(stderr, "naming: %s\\n", cssc_error_text());
    return 1;
}
while (poll(&watched, 1, -1) >= 0 || errno == EINTR) {
    cssc_dispatch(watched.fd);
}
```

The descriptor also works in an *epoll*(7) or *sd-event*(3) loop, level-triggered. Register all callbacks before you send READY=1 to systemd, so that units which wait for this one start after the registration.

# THREADS

Every function can be called from any thread at any time; one lock protects the library. Calls that wait for the agent block the others, usually for milliseconds.

Only *cssc_dispatch*(3) calls the program's functions. It calls them one at a time, in the calling thread, without holding the lock. They can call every function of the library, and so can other threads meanwhile.

After *cssc_unregister*(3) or *cssc_close*(3) in another thread, a function that *cssc_dispatch*() is calling at this moment may still run.

A forked process can only execute another program: every function returns *CSSC_EACCES* in it. The descriptors are closed on exec. A daemon must fork first and then register. The library does not handle signals, and its functions are not async-signal-safe. sd-bus reads the environment, so do not call *setenv*(3) concurrently in another thread.

# RESTARTS

After a restart of the *agent*, *cssc_dispatch*(3) restores registrations and health reports, receives missed invocations once, and repeats every result until it is accepted.

After a restart of the *message bus*, it reconnects within two seconds, and registers again. Open invocations are canceled, and the agent repeats the level.

# NOT GUARANTEED

The rules under *Callbacks at levels* in *org.cssc.Agent1*(5) apply.

The library does not stop a service when its node loses its role; the agent does, see PRIMARIES in *org.cssc.Agent1*(5). A program that the agent does not kill, as in a login session, must check the term itself.

# ERRORS

These errors apply to every function that returns an error code:

- *CSSC_EACCES* in a forked process. A function that registers, answers, reports or changes something, or reads a checkpoint, also returns it to a caller that is neither root nor allowed by polkit, see ACCESS in *org.cssc.Agent1*(5).
- *CSSC_EAGAIN* if the function needs the agent, and that does not run or is still starting. Only the functions of *cssc_set_wait*(3) wait for it.
- *CSSC_EINVAL* if an argument is missing or invalid, or *CSSC_GROUP* cannot be the name of a group.
- *CSSC_ENOTSUP* if there is no message bus, the process is out of memory or descriptors, or another unrecoverable error occurs.

*cssc_error_text*(3) has the reason, and *errno*(3) the value of the same name, such as _ENOMSG_; the numbers differ.  After a failure, do not use the output arguments, unless the page says otherwise.

# NAMES OF OTHER INTERFACES

Nodes have names and no numbers. A program for an interface with a separate membership service (CMM) needs these changes:

[[ *there*
:< *here*
|  _cmm_nodeid_t_ of an operation
:  _node_id_ in *cssc_op_request*(3), a string
|  _cmm_nodeid_t_ of the master
:  _node_ in _cssc_master_t_, which also has the term
|  _nodeid_, _domainid_ (_cmm_domainid_t_)
:  _node_ and _cluster_ in _cssc_node_info_t_, strings
|  _sflag_
:  _state_ and _role_ in _cssc_node_info_t_
|  _cssc_result_t_ as a function
:  _cssc_result_func_t_
|  _cssc_notify_register_
:  *cssc_notify_registration*(3)
|  the registration for mastership at the CMM
:  *CSSC_MASTER_CHANGE* in *cssc_register*(3)

# ENVIRONMENT

*CSSC_GROUP*
	The _[[group]]_ that all calls concern; empty or _default_ for the default group. The services of a group have it set. It is read at the first call and after *cssc_close*(3), and ignored in a set-user-ID program. A group that does not exist looks like an agent that does not run.

*DBUS_SYSTEM_BUS_ADDRESS*
	The address of the bus, instead of the system bus.

# VERSIONS

The library is _libcssc.so.0_; its symbols have versions. A program works with every later library of that name. Structures never grow; additions get new names.

# SEE ALSO

*cssc-agent*(8), *cssc*(1), *cssc-units*(7), *cssc-safety*(7), *org.cssc.Agent1*(5), *sd-bus*(3), *sd-event*(3), *poll*(2)
