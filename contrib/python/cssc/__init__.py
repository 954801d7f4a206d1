# SPDX-License-Identifier: Apache-2.0
"""Take part in the levels of a cluster that cssc coordinates.

    import signal
    import cssc

    def promote(call: cssc.Invocation) -> None:
        ...                                      # an exception reports a failure

    def demote(call: cssc.Invocation) -> None:
        ...

    with cssc.Client() as client:
        client.register_primary("shop", 3, promote, demote)
        cssc.notify("READY=1")
        signal.pause()

A callback must return when its work is done, not when it has started. It may be called twice for one level of one
term. Send the term with each message as a fencing token. See contrib/examples/primary for a complete service,
docs/levels.md for a tutorial, and org.cssc.Agent1(5) for the D-Bus interface.

Needs python3-dbus and python3-gi of the distribution, and Python 3.11 or later. Logs to the logger "cssc". Times are
in seconds.
"""

from ._client import Client, notify
from ._errors import (
    AccessDenied,
    AlreadyRegistered,
    Busy,
    Closed,
    Error,
    InteractiveAuthorizationRequired,
    InvalidArgs,
    LimitsExceeded,
    NoAgent,
    NoBus,
    NoSuchInvocation,
    NoSuchNode,
    NoSuchRegistration,
    NotHeld,
    NotSupported,
    OperationInProgress,
    Refused,
    Timeout,
    TryAgain,
    UnknownCall,
    Unreachable,
)
from ._types import LAST, LATER, Checkpoint, Event, Info, Invocation, Peer, PeerEvent, Policy, Replica, Role, Sequence
from ._version import __version__ as __version__

__all__ = [
    "LAST",
    "LATER",
    "AccessDenied",
    "AlreadyRegistered",
    "Busy",
    "Checkpoint",
    "Client",
    "Closed",
    "Error",
    "Event",
    "Info",
    "InteractiveAuthorizationRequired",
    "InvalidArgs",
    "Invocation",
    "LimitsExceeded",
    "NoAgent",
    "NoBus",
    "NoSuchInvocation",
    "NoSuchNode",
    "NoSuchRegistration",
    "NotHeld",
    "NotSupported",
    "OperationInProgress",
    "Peer",
    "PeerEvent",
    "Policy",
    "Refused",
    "Replica",
    "Role",
    "Sequence",
    "Timeout",
    "TryAgain",
    "UnknownCall",
    "Unreachable",
    "notify",
]
