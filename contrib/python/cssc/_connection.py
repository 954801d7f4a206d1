# SPDX-License-Identifier: Apache-2.0
"""The thread that establishes the requested state.

It compares the requested state with the actual one and takes the next missing step: connect, find the agent,
register, answer. It repeats a step after a transient error, after a pause or as soon as something changes.
"""

from __future__ import annotations

import threading
import time
from concurrent.futures import Future
from functools import partial
from typing import Any, Callable, TypeVar

import dbus

from . import _loop
from ._bus import CALL_SECONDS, DRIVER, ROOT_PATH, Bus
from ._deliver import Deliveries
from ._dispatcher import RETRY_FIRST, Dispatcher, log
from ._errors import TRANSIENT, AlreadyRegistered, Closed, Error, NoAgent, NoBus, NoSuchInvocation, NoSuchRegistration, Timeout
from ._state import PRIMARY, Answer, DesiredRegistration, HealthReport, Key, Link, Subscription, message_of
from ._types import Sequence, level_word

T = TypeVar("T")

# The maximum pause between attempts, in seconds.
RETRY_LAST = 2.0
# Limit for closing the connection, in seconds.
CLOSE_TIMEOUT = 10.0


class ConnectionManager(Dispatcher):
    """The background part of a client. Safe for use by every thread."""

    def __init__(self, address: str | None, agent: str, deliveries: Deliveries) -> None:
        super().__init__(agent, deliveries)
        self._address = address
        # The newest connection, also while it is being established.
        self._bus: Bus | None = None
        # Completes with the first attempt to connect.
        self.connected: Future[None] = Future()
        self._thread = threading.Thread(target=self._maintain, name="cssc-connection", daemon=True)
        self._thread.start()

    # ---- requests of the client

    def add(self, registered: DesiredRegistration) -> None:
        """Add a registration."""
        with self._changed:
            self._check_open()
            if registered.key in self._registrations or registered.is_primary and self._primary(registered.key[0]):
                raise AlreadyRegistered(f"register {_at(registered.key)}: this client has done so already")
            self._registrations[registered.key] = registered
            self._wake()

    def forget(self, registered: DesiredRegistration) -> None:
        """Drop a registration that was not acknowledged in time."""
        with self._changed:
            if registered.link is None:
                self._registrations.pop(registered.key, None)
            else:
                registered.leaving = True
            self._wake()

    def leave(self, key: Key) -> "Future[None]":
        """Remove a registration."""
        with self._changed:
            self._check_open()
            registered = self._registrations.get(key)
            if registered is None:
                raise NoSuchRegistration(f"unregister {_at(key)}: this client has not registered it")
            registered.leaving = True
            self._wake()
            return registered.left

    def report_health(self, report: HealthReport) -> None:
        """Replace the last report about a component."""
        with self._changed:
            self._check_open()
            if not self._has_registered(report.component):
                raise NoSuchRegistration(f"report health: this client has not registered {report.component}")
            replaced = self._health.get(report.component)
            self._health[report.component] = report
            self._wake()
        if replaced is not None:
            _end(replaced.future, None)

    def _has_registered(self, component: str) -> bool:
        return any(key[0] == component and not one.leaving for key, one in self._registrations.items())

    def subscribe(self, subscription: Subscription) -> None:
        """Start to deliver events."""
        with self._changed:
            self._check_open()
            self._subscriptions.append(subscription)
            self._wake()

    def unsubscribe(self, subscription: Subscription) -> None:
        """Stop delivering events."""
        with self._changed:
            if subscription in self._subscriptions:
                self._subscriptions.remove(subscription)

    def on_canceled(self, callback: Callable[[Sequence, int], Any] | None) -> None:
        """Set the function for cancellations."""
        with self._changed:
            self._canceled = callback

    def call(self, member: str, signature: str = "", *arguments: Any) -> "Future[list[Any]]":
        """Call the agent once, without repetition."""
        with self._changed:
            self._check_open()
            if self._link.lost:
                raise NoBus(f"call {member}: the message bus cannot be reached")
            return self._link.bus.call(member, signature, *arguments)

    def close(self) -> None:
        """Close the connection and fail all open futures. Idempotent."""
        why = Closed("the client is closed")
        with self._changed:
            if self._closed:
                return
            self._closed = True
            for opened in self._open.values():
                opened.invocation.void.set()
            bus = self._bus
            self._changed.notify_all()
        if bus is not None:
            try:
                _loop.wait(bus.close(why), CLOSE_TIMEOUT, "close")
            except Timeout:
                log.warning("the connection is not closed: the GLib main loop is busy")
        if self._thread is not threading.current_thread():
            self._thread.join(CLOSE_TIMEOUT)
        with self._changed:
            futures = [self.connected] + [answer.future for answer in self._answers]
            futures += [one.acknowledged for one in self._registrations.values()]
            futures += [one.left for one in self._registrations.values()]
            futures += [one.future for one in self._health.values()]
            futures += [one.started for one in self._subscriptions]
            self._open.clear()
        for future in futures:
            if not future.done():
                future.set_exception(why)

    def _check_open(self) -> None:
        if self._closed:
            raise Closed("the client is closed")

    # ---- the thread

    def _maintain(self) -> None:
        while True:
            with self._changed:
                if self._closed:
                    return
                step = self._next()
                now = time.monotonic()
                if step is None or now < self._retry_at:
                    self._changed.wait(None if step is None else self._retry_at - now)
                    continue
                # A change from here on sets this to 0, which skips the pause.
                self._retry_at = now + self._pause
            try:
                step()
            except TRANSIENT as error:
                log.debug("trying again: %s", error)
                with self._changed:
                    if self._retry_at:
                        self._retry_at = time.monotonic() + self._pause
                        self._pause = min(2 * self._pause, RETRY_LAST)
            except Closed:
                return
            except Error as error:
                log.warning("the agent refuses, trying again: %s", error)
                with self._changed:
                    self._retry_at = time.monotonic() + RETRY_LAST
            else:
                with self._changed:
                    self._retry_at, self._pause = 0.0, RETRY_FIRST

    def _next(self) -> Callable[[], None] | None:
        """Return the next missing step. The caller holds the lock."""
        link = self._link
        if link.lost:
            return self._connect
        if any(not link.events_matched for _ in self._subscriptions):
            return lambda: self._match_events(link)
        if any(not one.started.done() for one in self._subscriptions):
            return self._complete_subscriptions
        if not link.owner:
            return self._handle_agent_lost
        if link.settled != link.owner:
            owner = link.owner
            return lambda: self._resync(link, owner)
        for registered in self._registrations.values():
            if registered.leaving:
                return lambda: self._unregister(link, registered)
            if registered.link is not link and registered.refused_by != link.owner:
                return lambda: self._register(link, registered)
        for report in self._health.values():
            if report.received_by != (link, link.owner):
                return lambda: self._report(link, report)
        if self._answers:
            answer = self._answers[0]
            return lambda: self._send(link, answer)
        return None

    def _handle_agent_lost(self) -> None:
        """Answers to a lost bus are void, whether there is an agent or not."""
        with self._changed:
            stale = [one for one in self._answers if one.opened.link is not self._link]
        for answer in stale:
            self._settle(answer, NoSuchInvocation(f"answer invocation {answer.tag}: the message bus was restarted"))
        if not stale:
            raise NoAgent("cssc-agent is not running; start cssc-agent.service")

    def _connect(self) -> None:
        link = Link()
        try:
            bus = _request(Bus.open(self._address, self._agent, partial(self._received, link)), "connect to the message bus")
        except Error as error:
            _end(self.connected, error)
            raise
        with self._changed:
            if self._closed:
                bus.close(Closed("the client is closed"))
                return
            link.bus = self._bus = bus
        rule = f"type='signal',sender='{DRIVER}',interface='{DRIVER}',member='NameOwnerChanged',arg0='{self._agent}'"
        try:
            _request(bus.call_driver("AddMatch", rule), "watch the agent")
            _request(self._owner(link, bus), "check for the agent")
        except NoAgent:
            pass
        except Error as error:
            bus.close(error)
            _end(self.connected, error)
            raise
        with self._changed:
            self._link = link
        _end(self.connected, None)

    def _owner(self, link: Link, bus: Bus) -> "Future[None]":
        """Request the owner of the agent's name. The reply is handled in the thread of the main context, in order
        with the signals, so that it cannot replace a newer owner."""
        # A future wakes its waiters before it runs its callbacks. This one ends only when the owner is recorded.
        recorded: "Future[None]" = Future()

        def take(answered: "Future[list[Any]]") -> None:
            try:
                self._owner_is(link, str(answered.result()[0]))
            except Error as error:
                _end(recorded, error)
            else:
                _end(recorded, None)

        bus.call_driver("GetNameOwner", self._agent).add_done_callback(take)
        return recorded

    def _match_events(self, link: Link) -> None:
        rule = f"type='signal',sender='{self._agent}',path_namespace='{ROOT_PATH}'"
        _request(link.bus.call_driver("AddMatch", rule), "subscribe to events")
        with self._changed:
            link.events_matched = True

    def _complete_subscriptions(self) -> None:
        with self._changed:
            waiting = [one.started for one in self._subscriptions]
        for future in waiting:
            _end(future, None)

    def _resync(self, link: Link, owner: str) -> None:
        """Synchronize registrations and open invocations with a new owner of the agent's name."""
        mine = self._listed(link)
        with self._changed:
            for key, registered in self._registrations.items():
                if key in mine:
                    registered.link, registered.path = link, mine[key]
                elif registered.link is link:
                    registered.link = None
            wanted = [one for one in self._registrations.values() if not one.leaving]
        if wanted or self._canceled is not None:
            self._subscribe_cancellation(link, owner)
        for registered in wanted:
            if registered.link is not link:
                self._register(link, registered)
        rows = _request(link.bus.call("GetPendingCallbacks"), "list open invocations")[0]
        with self._changed:
            if link.owner != owner or self._closed:
                return
            listed = set()
            for tag, component, _, sequence, level, flags, info in rows:
                listed.add(tag)
                # The list marks each call as repeated, also a first one whose signal is still on its way.
                called = self._called((tag, component, sequence, level, flags, info))
                resume = called is not None and called.owner != owner
                self._take(link, (tag, component, sequence, level, flags, {**info, "resume": resume}))
            for tag, opened in list(self._open.items()):
                if tag not in listed and not opened.answering and opened.link is link and opened.owner != owner:
                    self._discard(tag)
            link.settled = owner

    def _listed(self, link: Link) -> dict[Key, str]:
        """Return the agent's registrations of this connection."""
        rows = _request(link.bus.call("ListRegistrations", "t", 0), "list registrations")[0]
        return {(row[1], "promote" if row[2] == PRIMARY else row[2], row[3]): row[8] for row in rows if row[4] == link.bus.name}

    def _subscribe_cancellation(self, link: Link, owner: str) -> None:
        if link.subscribed_to == owner:
            return
        try:
            _request(link.bus.call("SubscribeCancellation", "t", 0), "subscribe cancellation")
        except AlreadyRegistered:
            pass
        with self._changed:
            link.subscribed_to = owner

    def _register(self, link: Link, registered: DesiredRegistration) -> None:
        """Register. An error of the first attempt goes to the caller of register(), a later one to the log."""
        try:
            self._subscribe_cancellation(link, link.owner)
            path = self._register_now(link, registered)
        except Error as error:
            # The agent calls the limits of a client and of the node Busy too, but no wait ends them.
            if isinstance(error, TRANSIENT) and "limits.registrations" not in str(error):
                raise
            with self._changed:
                if registered.acknowledged.done():
                    log.error("%s; not registered any more", error)
                    registered.link, registered.refused_by = None, link.owner
                    return
                self._registrations.pop(registered.key, None)
            _end(registered.acknowledged, error)
            return
        with self._changed:
            registered.link, registered.owner, registered.path = link, link.owner, path
        _end(registered.acknowledged, None)

    def _register_now(self, link: Link, registered: DesiredRegistration) -> str:
        component, sequence, level = registered.key
        kinds = {"cookie": dbus.UInt64, "timeout-usec": dbus.UInt64, "on-failure": dbus.String, "catch-up": dbus.Boolean}
        options = {name: kinds[name](value, variant_level=1) for name, value in registered.options.items()}
        arguments = (component, PRIMARY if registered.is_primary else sequence, dbus.Int32(level), dbus.Dictionary(options, signature="sv"))
        try:
            call = link.bus.call("RegisterCallback", "ssia{sv}", *arguments)
            return str(_request(call, f"register {_at(registered.key)}")[0])
        except AlreadyRegistered:
            # It is ours if the reply to an earlier attempt was lost.
            mine = self._listed(link)
            if registered.key not in mine:
                raise
            return mine[registered.key]

    def _unregister(self, link: Link, registered: DesiredRegistration) -> None:
        if registered.link is link:
            try:
                path = dbus.ObjectPath(registered.path)
                _request(link.bus.call("UnregisterCallback", "o", path), f"unregister {_at(registered.key)}")
            except NoSuchRegistration:
                pass  # the answer to an earlier attempt was lost
        with self._changed:
            self._registrations.pop(registered.key, None)
            component = registered.key[0]
            report = None if self._has_registered(component) else self._health.pop(component, None)
        if report is not None:
            _end(report.future, NoSuchRegistration(f"report health: this client has unregistered {component}"))
        _end(registered.left, None)

    def _report(self, link: Link, report: HealthReport) -> None:
        owner = link.owner
        error: Error | None = None
        arguments = (report.component, dbus.Boolean(report.failure is None), report.failure or "")
        try:
            _request(link.bus.call("ReportHealth", "sbs", *arguments), f"report the health of {report.component}")
        except TRANSIENT:
            raise
        except Error as refused:
            log.debug("report the health of %s: %s", report.component, refused)
            error = refused
        with self._changed:
            report.received_by = link, owner
            if (error is not None or report.failure is None) and self._health.get(report.component) is report:
                self._health.pop(report.component)
        _end(report.future, error)

    def _send(self, link: Link, answer: Answer) -> None:
        error: Error | None = None
        if answer.opened.link is not link:
            error = NoSuchInvocation(f"answer invocation {answer.tag}: the message bus was restarted")
        else:
            status, text = (0, "") if answer.reason is None else (-1, message_of(answer.reason))
            call = link.bus.call("Done", "tis", dbus.UInt64(answer.tag), dbus.Int32(status), text)
            try:
                _request(call, f"answer invocation {answer.tag}")
            except NoSuchInvocation as refused:
                error = None if answer.lost else refused
            except TRANSIENT:
                answer.lost = True
                raise
            except Error as refused:
                error = refused
        self._settle(answer, error)

    def _settle(self, answer: Answer, error: Error | None) -> None:
        """Complete an answer."""
        with self._changed:
            if answer in self._answers:
                self._answers.remove(answer)
            self._open.pop(answer.tag, None)
            self._closed_tags.add(answer.tag)
        if error is not None:
            answer.opened.invocation.void.set()
            log.debug("invocation %d: %s", answer.tag, error)
        _end(answer.future, error)


def _request(future: "Future[T]", what: str) -> T:
    """Wait in the connection thread for a reply, which the thread of the main context receives."""
    try:
        return future.result(CALL_SECONDS + 5)
    except TimeoutError as error:
        raise Timeout(f"{what}: no answer in time; does the GLib main loop run?") from error


def _at(key: Key) -> str:
    return f"{key[0]} at {key[1]} {level_word(key[2])}"


def _end(future: "Future[None]", error: Error | None) -> None:
    if future.done():
        return
    if error is None:
        future.set_result(None)
    else:
        future.set_exception(error)
