# SPDX-License-Identifier: Apache-2.0
"""The types of the interface: sequences, levels, roles and invocations."""

from __future__ import annotations

import enum
import threading
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any, Callable

LAST = -1
"""The level that comes after all others."""


class Sequence(enum.StrEnum):
    """A sequence, which a node runs level by level.

    The last three are none, and no run waits for their calls. MASTER_CHANGE (level 0) is called when a master is ready.
    RECONNECT is called when a new master has reached the level and this node's lower levels have answered. NODE_CHANGE
    (level 0) is called when another node joins or leaves the cluster.
    """

    INIT = "init"
    SHUT = "shut"
    PROMOTE = "promote"
    DEMOTE = "demote"
    DISQUALIFY = "disqualify"
    QUALIFY = "qualify"
    MASTER_CHANGE = "master-change"
    RECONNECT = "reconnect"
    NODE_CHANGE = "node-change"


class Role(enum.StrEnum):
    """The role of a node in its cluster."""

    MASTER = "master"
    VICE = "vice"
    SPARE = "spare"
    OFFLINE = "offline"
    NONE = "none"
    UNKNOWN = "unknown"

    @classmethod
    def _missing_(cls, value: object) -> "Role":
        return cls.UNKNOWN


class Policy(enum.StrEnum):
    """The effect of a failure on the run."""

    HOLD = "hold"
    ABORT = "abort"
    CONTINUE = "continue"
    FENCE = "fence"
    RETRY = "retry"


@dataclass(frozen=True)
class Checkpoint:
    """What the master's service has saved in ``term``. ``version`` rises with each write."""

    data: bytes
    version: int
    term: int


@dataclass(frozen=True)
class Replica:
    """The copy of a service's data on one node.

    ``lag_bytes`` is None if unknown. ``state`` is a short text for operators. An ``obstacle`` refuses a switchover to
    that node, but no failover.
    """

    node: str
    lag_bytes: int | None = None
    state: str = ""
    obstacle: str = ""


class Later(enum.Enum):
    """The type of LATER."""

    LATER = enum.auto()


LATER = Later.LATER
"""The result of a callback that answers later, by done() or fail() of its invocation."""


@dataclass(frozen=True)
class Info:
    """The state of the node at the start of the run.

    ``term`` rises with every change of master: send it with every message as a fencing token, and reject messages of
    an older one. ``master`` and ``vice`` are empty if there is none.
    """

    node: str
    cluster: str
    state: str
    role: Role
    term: int
    master: str
    vice: str


class PeerEvent(enum.StrEnum):
    """What has happened to another node: it has joined, has left in order, or is down or unreachable."""

    JOINED = "joined"
    LEFT = "left"
    LOST = "lost"


@dataclass(frozen=True)
class Peer:
    """The subject of a call for NODE_CHANGE. ``address`` is that of the node table, without a port."""

    node: str
    address: str
    event: PeerEvent


@dataclass(frozen=True)
class Event:
    """A broadcast signal of the agent. It is a hint: call status() for the present state.

    ``name`` is that of the signal in org.cssc.Agent1(5), or "PropertiesChanged" (fields path, interface, changed),
    "AgentLost" and "AgentFound" (no fields), or "Missed" when events were dropped because callbacks were too slow.
    """

    name: str
    fields: dict[str, Any]


def level_word(level: int) -> str:
    """Return the level as the commands show it: a number or "last"."""
    return "last" if level == LAST else str(level)


@dataclass(frozen=True, eq=False)
class Invocation:
    """One call of one registration. Safe for use by every thread.

    ``noboot`` says that no reboot follows the shutdown, ``failover`` (for PROMOTE, MASTER_CHANGE and RECONNECT) that
    the former master did not hand over, ``resume`` that the agent has restarted and repeats an earlier invocation.
    ``initial`` (for RECONNECT and NODE_CHANGE) says that the call describes the state at the registration. ``peer`` is set
    for NODE_CHANGE. ``void`` is set when the answer is no longer needed: the sequence was canceled, the level is invoked
    again, or the client was closed. Long work should check it.

    ``catch_up`` says that the node had passed the level when the component registered. A program that has lost its data
    in a restart can fail such a call, and the master then fails over. ``owed`` says that this demote was due in an
    earlier process, which was killed. Such a call cannot change a checkpoint.
    """

    tag: int
    component: str
    sequence: Sequence
    level: int
    noboot: bool
    resume: bool
    cookie: int
    info: Info
    void: threading.Event = field(default_factory=threading.Event, repr=False)
    failover: bool = False
    initial: bool = False
    peer: Peer | None = None
    catch_up: bool = False
    owed: bool = False
    _answer: Callable[[int, str | None], "Future[None]"] = field(repr=False, kw_only=True)

    @property
    def level_word(self) -> str:
        """The level as a number or "last"."""
        return level_word(self.level)

    def done(self) -> "Future[None]":
        """Report success. Never waits.

        The answer is repeated until an agent has accepted it, also after a restart of the agent. The future has the
        result: NoSuchInvocation if the invocation was void, Closed if the client was closed before.
        """
        return self._answer(self.tag, None)

    def fail(self, reason: str) -> "Future[None]":
        """Report a failure with its reason, of at most 1024 bytes. Otherwise like done()."""
        return self._answer(self.tag, reason)


# The broadcast signals of org.cssc.Agent1.Manager, and their arguments.
SIGNALS: dict[str, tuple[str, ...]] = {
    "MasterReady": ("node", "term", "info"),
    "CheckpointChanged": ("component", "version", "info"),
    "NodeDisqualified": ("node", "info"),
    "NodeQualified": ("node", "info"),
    "NodeJoined": ("node", "info"),
    "NodeLeft": ("node", "info"),
    "NodeFailed": ("node", "info"),
    "RoleChanged": ("node", "role", "old_role", "term", "info"),
    "SequenceStarted": ("run", "sequence", "cause", "info"),
    "LevelReached": ("run", "sequence", "level", "info"),
    "SequenceFinished": ("run", "sequence", "outcome", "info"),
    "ComponentFailed": ("component", "sequence", "level", "reason", "info"),
    "OperationNew": ("id", "operation_path", "node", "info"),
    "OperationRemoved": ("id", "operation_path", "node", "result", "info"),
}
