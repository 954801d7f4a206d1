# SPDX-License-Identifier: Apache-2.0
"""The data of a client: its connection, registrations, invocations and answers.

The client's lock guards all of it unless noted.
"""

from __future__ import annotations

from collections import OrderedDict
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any, Callable

from ._bus import Bus
from ._types import Event, Info, Invocation, Peer, PeerEvent, Policy, Role, Sequence

Callback = Callable[[Invocation], Any]

# component, sequence, level
Key = tuple[str, str, int]

# Takes the place of the sequence in the registration of a primary, whose key has promote.
PRIMARY = "primary"

# Maximum number of closed tags to remember.
MAX_CLOSED_TAGS = 4096
MAX_MESSAGE = 1024


@dataclass(eq=False)
class Link:
    """One connection. After a loss the client creates another one."""

    lost: bool = False
    # The owner of the agent's name, or empty.
    owner: str = ""
    # The owner with which the state was synchronized last.
    settled: str = ""
    # The owner that has received SubscribeCancellation.
    subscribed_to: str = ""
    events_matched: bool = False
    # Set before the first signal arrives.
    bus: Bus = field(init=False)


@dataclass(eq=False)
class DesiredRegistration:
    """A registration that is kept until its removal."""

    key: Key
    callback: Callback
    options: dict[str, Any]
    is_primary: bool = False
    # The connection on which the agent has acknowledged it, or None.
    link: Link | None = None
    # The owner that has acknowledged it.
    owner: str = ""
    path: str = ""
    leaving: bool = False
    # The owner that rejects this registration, which an earlier one had accepted.
    refused_by: str = ""
    # acknowledged completes with the agent's first reply, left with the removal.
    acknowledged: "Future[None]" = field(default_factory=Future)
    left: "Future[None]" = field(default_factory=Future)


@dataclass(eq=False)
class HealthReport:
    """The last report about a component."""

    component: str
    # Why it is unhealthy; None if it is healthy.
    failure: str | None
    # The connection and the owner of the agent's name that have received it last.
    received_by: tuple[Link, str] | None = None
    # Completes with the agent's first reply, or with a newer report.
    future: "Future[None]" = field(default_factory=Future)


@dataclass(eq=False)
class OpenInvocation:
    """An accepted invocation without an answer."""

    key: Key
    link: Link
    owner: str
    invocation: Invocation
    # The sequences whose cancellation makes it void.
    sequences: tuple[str, ...]
    answering: bool = False


@dataclass(eq=False)
class Answer:
    """An answer that is being sent."""

    tag: int
    reason: str | None
    opened: OpenInvocation
    # After a lost reply, "no such invocation" means that the answer had arrived.
    lost: bool = False
    future: "Future[None]" = field(default_factory=Future)


@dataclass(eq=False)
class Subscription:
    """A subscription to events."""

    callback: Callable[[Event], Any]
    names: frozenset[str]
    started: "Future[None]" = field(default_factory=Future)


class ClosedTags:
    """The newest tags that were answered or became void, which are not delivered again."""

    def __init__(self) -> None:
        self._tags: OrderedDict[int, None] = OrderedDict()

    def __contains__(self, tag: int) -> bool:
        return tag in self._tags

    def add(self, tag: int) -> None:
        """Add a tag, and drop the oldest one beyond the limit."""
        self._tags[tag] = None
        if len(self._tags) > MAX_CLOSED_TAGS:
            self._tags.popitem(last=False)


def read_invocation(row: tuple[Any, ...], answer: Callable[[int, str | None], "Future[None]"]) -> Invocation | None:
    """Return the invocation of the arguments, or None if they are invalid."""
    try:
        tag, component, sequence, level, flags, info = row
        return Invocation(
            tag=int(tag),
            component=component,
            sequence=Sequence(sequence),
            level=int(level),
            noboot=bool(flags & 1),
            failover=bool(flags & 2),
            initial=bool(flags & 4),
            catch_up=bool(flags & 8),
            owed=bool(info.get("owed", False)),
            peer=Peer(str(info["peer"]), str(info.get("peer-address", "")), PeerEvent(info.get("peer-event", "")))
            if "peer" in info
            else None,
            resume=bool(info.get("resume", False)),
            cookie=int(info.get("cookie", 0)),
            info=Info(
                node=str(info.get("node", "")),
                cluster=str(info.get("cluster", "")),
                state=str(info.get("state", "")),
                role=Role(info.get("role", "")),
                term=int(info.get("term", 0)),
                master=str(info.get("master", "")),
                vice=str(info.get("vice", "")),
            ),
            _answer=answer,
        )
    except (AttributeError, TypeError, ValueError):
        return None


def message_of(reason: str) -> str:
    """Return a valid reason: printable, at most MAX_MESSAGE bytes, cut between characters."""
    text = "".join(letter if letter.isprintable() else " " for letter in reason).strip() or "no reason given"
    if len(text.encode("utf-8", "replace")) <= MAX_MESSAGE:
        return text.encode("utf-8", "replace").decode()
    cut = text.encode("utf-8", "replace")[: MAX_MESSAGE - len("…".encode())]
    return cut.decode("utf-8", "ignore") + "…"


def options_of(cookie: int, timeout: float | None, on_failure: Policy | str | None, catch_up: bool | None) -> dict[str, Any]:
    """Return the options of a registration; raises ValueError for invalid ones."""
    options: dict[str, Any] = {}
    if not 0 <= cookie < 1 << 64:
        raise ValueError(f"cookie {cookie}: want 0 to 2**64-1")
    if cookie:
        options["cookie"] = cookie
    if timeout is not None:
        if not 0 < timeout <= 86400:
            raise ValueError(f"timeout {timeout}: want seconds, more than 0 and at most 86400")
        options["timeout-usec"] = max(1, round(timeout * 1_000_000))
    if on_failure is not None:
        options["on-failure"] = str(Policy(on_failure))
    if catch_up is not None:
        options["catch-up"] = bool(catch_up)
    return options
