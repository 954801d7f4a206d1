# SPDX-License-Identifier: Apache-2.0
"""The state of a client, and how received signals change it.

Signals are handled in the thread of the main context, in the order of receipt.
"""

from __future__ import annotations

import inspect
import logging
import threading
from collections import deque
from concurrent.futures import Future
from functools import partial
from typing import Any, Callable

from ._bus import DRIVER, MANAGER, plain
from ._deliver import Deliveries
from ._errors import Closed, NoSuchInvocation
from ._state import PRIMARY, Answer, ClosedTags, DesiredRegistration, HealthReport, Key, Link, OpenInvocation, Subscription, read_invocation
from ._types import LATER, SIGNALS, Event, Invocation, Sequence

log = logging.getLogger("cssc")

# The first pause between attempts, in seconds; the maximum is in _connection.py.
RETRY_FIRST = 0.05


class Dispatcher:
    """The state, and the handlers of received signals. Safe for use by every thread."""

    def __init__(self, agent: str, deliveries: Deliveries) -> None:
        # The name of the agent on the bus.
        self._agent = agent
        self._deliveries = deliveries
        # Guards all fields. It is never held while waiting for the bus.
        self._changed = threading.Condition(threading.RLock())
        self._link = Link(lost=True)
        self._closed = False
        self._registrations: dict[Key, DesiredRegistration] = {}
        # The newest report of each component, until the agent knows that it is well.
        self._health: dict[str, HealthReport] = {}
        self._open: dict[int, OpenInvocation] = {}
        self._closed_tags = ClosedTags()
        self._answers: deque[Answer] = deque()
        self._subscriptions: list[Subscription] = []
        self._canceled: Callable[[Sequence, int], Any] | None = None
        self._pause = RETRY_FIRST
        self._retry_at = 0.0

    def answer(self, tag: int, reason: str | None) -> "Future[None]":
        """Answer an invocation, None for success."""
        with self._changed:
            opened = self._open.get(tag)
            if opened is None and not self._closed and not self._link.lost:
                self._link.bus.call("Done", "tis", tag, -1, "canceled")  # it shows that the program does not hang
            if self._closed or opened is None or opened.answering:
                refused: Future[None] = Future()
                refused.set_exception(
                    Closed("the client is closed") if self._closed
                    else NoSuchInvocation(f"answer invocation {tag}: it is answered already, or void")
                )
                return refused
            opened.answering = True
            answer = Answer(tag, reason, opened)
            self._answers.append(answer)
            self._wake()
            return answer.future

    def _wake(self) -> None:
        """Let the thread continue at once after a change. The caller holds the lock."""
        self._retry_at, self._pause = 0.0, RETRY_FIRST
        self._changed.notify_all()

    def _received(self, link: Link, message: Any) -> None:
        if message is None:
            with self._changed:
                link.lost = True
                for tag, opened in list(self._open.items()):
                    if opened.link is link and not opened.answering:
                        self._discard(tag)  # the agent has seen us vanish
                self._owner_is(link, "")
            return
        sender, member = str(message.get_sender()), str(message.get_member())
        interface, path = str(message.get_interface()), str(message.get_path())
        if sender == DRIVER:
            if interface == DRIVER and member == "NameOwnerChanged":
                name, _, owner = (str(one) for one in message.get_args_list())
                if name == self._agent:
                    self._owner_is(link, owner)
            return
        with self._changed:
            # Messages of other senders than the owner of the agent's name are forged.
            if sender != link.owner or self._closed:
                return
            arguments = [plain(one) for one in message.get_args_list()]
            if interface == MANAGER and member == "Callback":
                if message.get_signature() == "tossita{sv}":
                    tag, _, *rest = arguments
                    self._take(link, (tag, *rest))
            elif interface == MANAGER and member == "SequenceCanceled":
                if message.get_signature() == "sia{sv}":
                    self._take_canceled(arguments[0], arguments[1])
            elif interface == MANAGER and len(SIGNALS.get(member, ())) == len(arguments) > 0:
                self._publish(Event(member, dict(zip(SIGNALS[member], arguments))))
            elif interface == "org.freedesktop.DBus.Properties" and len(arguments) == 3:
                fields = {"path": path, "interface": arguments[0], "changed": arguments[1]}
                self._publish(Event("PropertiesChanged", fields))

    def _owner_is(self, link: Link, owner: str) -> None:
        with self._changed:
            was, link.owner = link.owner, owner
            if was and was != owner:
                self._publish(Event("AgentLost", {}))
            if owner and was != owner:
                self._publish(Event("AgentFound", {}))
            self._wake()

    def _publish(self, event: Event) -> None:
        for one in self._subscriptions:
            if not one.names or event.name in one.names or event.name == "Missed":
                self._deliveries.put_event(partial(one.callback, event), partial(one.callback, Event("Missed", {})))

    def _take(self, link: Link, row: tuple[Any, ...]) -> None:
        """Queue an invocation for its callback, once for each tag. The caller holds the lock."""
        invocation = read_invocation(row, self.answer)
        if invocation is None:
            return
        registered = self._called(row)
        if registered is None or invocation.tag in self._closed_tags:
            return
        known = self._open.get(invocation.tag)
        if known is not None:
            known.link, known.owner = link, link.owner
            return
        for tag, older in list(self._open.items()):
            if older.key == registered.key and not older.answering:
                self._close_tag(tag)  # replaced: the agent waits for this one only
        may_be_of_init = registered.is_primary and invocation.sequence == Sequence.PROMOTE
        sequences = (Sequence.INIT, Sequence.PROMOTE) if may_be_of_init else (invocation.sequence,)
        self._open[invocation.tag] = OpenInvocation(registered.key, link, link.owner, invocation, sequences)
        self._deliveries.put(partial(_run_callback, registered.callback, invocation))

    def _called(self, row: tuple[Any, ...]) -> DesiredRegistration | None:
        """Return the registration that an invocation is for. The caller holds the lock."""
        _, component, sequence, level, _, info = row
        return self._primary(component) if info.get(PRIMARY) else self._registrations.get((component, sequence, level))

    def _primary(self, component: str) -> DesiredRegistration | None:
        return next((one for one in self._registrations.values() if one.is_primary and one.key[0] == component), None)

    def _take_canceled(self, word: str, last_level: int) -> None:
        for tag, opened in list(self._open.items()):
            if word in opened.sequences and not opened.answering:
                self._close_tag(tag)
        canceled = self._canceled
        if canceled is not None and word in set(Sequence):
            self._deliveries.put(partial(canceled, Sequence(word), last_level))

    def _close_tag(self, tag: int) -> None:
        """Drop an invocation that the agent has closed, and ignore its tag in older lists. The caller holds the lock."""
        self._discard(tag)
        self._closed_tags.add(tag)

    def _discard(self, tag: int) -> None:
        """Drop an invocation and mark it void. The caller holds the lock."""
        self._open.pop(tag).invocation.void.set()


def _run_callback(callback: Callable[[Invocation], Any], invocation: Invocation) -> None:
    """Run the callback and answer with its result."""
    if invocation.void.is_set():
        invocation.fail("canceled")
        return
    try:
        result = callback(invocation)
        if inspect.iscoroutine(result) or inspect.isgenerator(result):
            result.close()
            raise TypeError("an async function or a generator has not run; pass a plain function that waits for the work")
    except Exception as error:
        log.exception("%s at %s %s has failed", invocation.component, invocation.sequence, invocation.level_word)
        invocation.fail(str(error) or type(error).__name__)
    except BaseException as error:
        invocation.fail(type(error).__name__)
        raise
    else:
        if result is not LATER:
            invocation.done()
