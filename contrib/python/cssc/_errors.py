# SPDX-License-Identifier: Apache-2.0
"""The errors, by their D-Bus names."""

from __future__ import annotations

_OWN = "org.cssc.Agent1.Error."
_STANDARD = "org.freedesktop.DBus.Error."


class Error(Exception):
    """Base class of all errors of this package.

    ``name`` is the D-Bus name of the error, even if this version has no class for it.
    """

    name = _STANDARD + "Failed"

    def __init__(self, text: str, name: str | None = None) -> None:
        super().__init__(text)
        if name is not None:
            self.name = name


class AlreadyRegistered(Error):
    """The component is already registered for this level of this sequence."""

    name = _OWN + "AlreadyRegistered"


class OperationInProgress(Error):
    """Another operation runs; the text names its requester, start and step."""

    name = _OWN + "OperationInProgress"


class NoSuchRegistration(Error):
    """There is no such registration."""

    name = _OWN + "NoSuchRegistration"


class NoSuchInvocation(Error):
    """The invocation is void: answered, canceled, late, or from before a restart of the bus."""

    name = _OWN + "NoSuchInvocation"


class NoSuchNode(Error):
    """No node of the cluster has that name."""

    name = _OWN + "NoSuchNode"


class Unreachable(Error):
    """The agent of the requested node cannot be reached."""

    name = _OWN + "Unreachable"


class Refused(Error):
    """A precondition is not met; the text names each, with a remedy."""

    name = _OWN + "Refused"


class NotHeld(Error):
    """The sequence is not held at a level."""

    name = _OWN + "NotHeld"


class TryAgain(Error):
    """Not possible now, for a transient reason, for instance because no master is ready."""

    name = _OWN + "TryAgain"


class Busy(Error):
    """The agent is overloaded; try again."""

    name = _OWN + "Busy"


class InvalidArgs(Error):
    """An argument is invalid; the text names it and the allowed values."""

    name = _STANDARD + "InvalidArgs"


class LimitsExceeded(Error):
    """A size exceeds a limit of the interface."""

    name = _STANDARD + "LimitsExceeded"


class AccessDenied(Error):
    """The caller is not permitted to do this; call as root, or allow it in polkit."""

    name = _STANDARD + "AccessDenied"


class InteractiveAuthorizationRequired(AccessDenied):
    """This needs interactive authentication, which this package does not request."""

    name = _STANDARD + "InteractiveAuthorizationRequired"


class NotSupported(Error):
    """The agent cannot do this."""

    name = _STANDARD + "NotSupported"


class UnknownCall(Error):
    """The agent has another version, without this method, object or property."""

    name = _STANDARD + "UnknownMethod"


class Timeout(Error):
    """No reply arrived in time. The request may have been executed."""

    name = _STANDARD + "Timeout"


class NoAgent(Error):
    """cssc-agent is not running: its name on the bus has no owner."""

    name = _STANDARD + "ServiceUnknown"


class NoBus(Error):
    """The message bus cannot be reached. The state of the agent is unknown."""

    name = _STANDARD + "Disconnected"


class Closed(Error):
    """The client is closed."""

    name = "org.cssc.Client.Closed"


_OTHER_NAMES: dict[str, type[Error]] = {
    _STANDARD + "NameHasNoOwner": NoAgent,
    _STANDARD + "NoReply": Timeout,
    _STANDARD + "NoServer": NoBus,
    _STANDARD + "UnknownInterface": UnknownCall,
    _STANDARD + "UnknownObject": UnknownCall,
    _STANDARD + "UnknownProperty": UnknownCall,
}

# Transient errors: a call that is idempotent can be repeated.
TRANSIENT = (NoAgent, NoBus, Timeout, Busy, TryAgain)


def _classes(parent: type[Error]) -> list[type[Error]]:
    direct = parent.__subclasses__()
    return direct + [deeper for one in direct for deeper in _classes(one)]


def error_of(name: str, text: str) -> Error:
    """Return the error for a D-Bus name."""
    found = _OTHER_NAMES.get(name)
    for one in _classes(Error):
        if one.name == name:
            found = one
    if found is NoAgent:
        text = "cssc-agent is not running; start cssc-agent.service"
    if found is None:
        return Error(text or name, name)
    return found(text or name, name)
