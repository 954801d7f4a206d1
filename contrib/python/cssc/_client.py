# SPDX-License-Identifier: Apache-2.0
"""The client, which services use."""

from __future__ import annotations

import json
import os
import socket
import time
from concurrent.futures import Future
from typing import Any, Callable

import dbus

from . import _loop
from ._bus import CALL_SECONDS, bus_name_of
from ._connection import ConnectionManager
from ._deliver import Deliveries
from ._dispatcher import log
from ._errors import TRANSIENT, Closed, Error, NoBus, Timeout
from ._state import Callback, DesiredRegistration, HealthReport, Key, Subscription, message_of, options_of
from ._types import Checkpoint, Event, Invocation, Policy, Replica, Sequence

# Limit in seconds for connecting, for registering, and for the end of a callback.
DEFAULT_WAIT = 30.0

_OPERATION_PATH = "/org/cssc/Agent1/operation/"
_MAX_REPLICA_TEXT = 200


class Client:
    """A connection to the agent of this node, for a service that takes part in levels.

    It reconnects when the bus was lost, and registers again after a restart of the agent or of the bus.

    *Threads.* Every method may be called from every thread. Callbacks run one after another, in the order of the
    agent, in a separate thread of the client or, with ``glib=True``, in the program's GLib main loop. A callback in
    the thread may take long, but delays the following ones; one in the main loop must not block.

    *Waiting.* A method that waits has a limit. In the thread of the main loop it iterates the loop while it waits, so
    that other sources run; callbacks of this client are delayed.

    *Not guaranteed.* A callback may be called again for the same level of the same term, with another tag: after a
    restart of the bus, and when a failed level is retried. So it must be idempotent by (term, sequence, level). A
    service that starts late gets the calls that make a master, and others only with ``catch_up``: see register().
    """

    def __init__(self, *, address: str | None = None, glib: bool = False, group: str | None = None) -> None:
        """Connect to the bus, or raise NoBus. The agent need not run.

        ``address`` is a D-Bus address, None for $DBUS_SYSTEM_BUS_ADDRESS or the system bus. ``glib`` says that this
        program runs GLib's default main loop itself. Otherwise a thread does, shared by all clients of the process,
        and the program must not run it. Each connect blocks the loop until the bus has replied.

        ``group`` selects a [[group]], or "default". Without it $CSSC_GROUP does, which is set for the services of a
        group. A malformed name raises InvalidArgs; a group that does not exist looks like an agent that does not run.
        """
        agent = bus_name_of(group)
        self._glib = glib
        if not glib:
            _loop.MAIN_LOOP_THREAD.acquire()
        self._deliveries = Deliveries(in_loop=glib)
        self._connection = ConnectionManager(address, agent, self._deliveries)
        self._closed = False
        try:
            _loop.wait(self._connection.connected, DEFAULT_WAIT, "connect to the message bus")
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connection. It does not unregister, so the agent waits for a service that restarts. Idempotent.

        Invocations become void. A running callback is awaited, at most 30 seconds. An answer that was not sent yet is
        lost: wait for its future first.
        """
        if self._closed:
            return
        self._closed = True
        self._connection.close()
        self._deliveries.close(DEFAULT_WAIT)
        if not self._glib:
            _loop.MAIN_LOOP_THREAD.release()

    # ---- levels

    def register_primary(
        self,
        component: str,
        level: int,
        promote: Callback,
        demote: Callback,
        *,
        timeout: float | None = None,
        on_failure: Policy | str | None = None,
        wait: float = DEFAULT_WAIT,
    ) -> None:
        """Make this program primary on the master. It must start as a standby.

        ``promote`` is called when the node becomes master, or already is, and ``demote`` when it ceases to be. Both must
        be safe to run twice. A primary of a lower ``level`` is promoted earlier, and demoted later. A component has at
        most one primary, which unregister() knows by PROMOTE and its level. All else is as in register().
        """

        def callback(call: Invocation) -> Any:
            return promote(call) if call.sequence == Sequence.PROMOTE else demote(call)

        key = self._key(component, Sequence.PROMOTE, level)
        self._register(DesiredRegistration(key, callback, options_of(0, timeout, on_failure, None), is_primary=True), wait)

    def register(
        self,
        component: str,
        sequence: Sequence | str,
        level: int,
        callback: Callback,
        *,
        cookie: int = 0,
        timeout: float | None = None,
        on_failure: Policy | str | None = None,
        catch_up: bool | None = None,
        wait: float = DEFAULT_WAIT,
    ) -> None:
        """Register for one level of one sequence (LAST for the last one).

        ``component`` is the displayed name, the same on every node. The callback gets an Invocation. Its return
        reports success; an exception reports a failure, with the exception's text as the reason. A callback that
        returns LATER answers by the invocation's done() or fail(), from any thread. Such work must have ended before the
        component answers its next call, or a canceled promote could make it primary after its demote.

        ``catch_up`` asks for the call even if the node has passed the level on its way to its present role. Set it on all
        registrations of a component, and register demote and shut first, then init, then the others. By default, only the
        calls that make a master are repeated; False refuses those too. See CATCH-UP in org.cssc.Agent1(5).

        ``cookie`` is part of every invocation. ``timeout``, in seconds, and ``on_failure`` override the
        configuration. The agent may call before this method returns.

        Returns when the agent has acknowledged, or raises its error: InvalidArgs, AlreadyRegistered, AccessDenied,
        LimitsExceeded, or Busy past a limit of registrations. Without an agent it waits at most ``wait`` seconds and
        then raises Timeout, and nothing is registered. With 0 it returns at once, and an error is only logged.
        """
        options = options_of(cookie, timeout, on_failure, catch_up)
        self._register(DesiredRegistration(self._key(component, sequence, level), callback, options), wait)

    def _register(self, registered: DesiredRegistration, wait: float) -> None:
        component, sequence, level = registered.key
        self._connection.add(registered)
        if wait <= 0:
            registered.acknowledged.add_done_callback(_log_refusal)
            return
        try:
            _loop.wait(registered.acknowledged, wait, f"register {component} at {sequence} {level}")
        except Timeout:
            self._connection.forget(registered)
            raise

    def unregister(self, component: str, sequence: Sequence | str, level: int, *, wait: float = DEFAULT_WAIT) -> None:
        """Remove a registration. Raises NoSuchRegistration, and Timeout after ``wait`` seconds; it is still removed
        as soon as possible."""
        left = self._connection.leave(self._key(component, sequence, level))
        _loop.wait(left, wait, f"unregister {component} at {sequence} {level}")

    def report_health(self, component: str, failure: str | None, *, wait: float = DEFAULT_WAIT) -> None:
        """Report that a component is unhealthy and why, or with None that it is healthy again.

        The client must have registered the component. One that is registered for promote or demote counts like a
        failed unit of the node's role, so a master hands over. The client repeats the report after restarts of agent
        and bus, until the component is well or unregistered.

        Raises NoSuchRegistration, AccessDenied or InvalidArgs, and Timeout after ``wait`` seconds; it is still
        reported as soon as possible.
        """
        report = HealthReport(component, None if failure is None else message_of(failure))
        self._connection.report_health(report)
        _loop.wait(report.future, wait, f"report the health of {component}")

    @staticmethod
    def _key(component: str, sequence: Sequence | str, level: int) -> Key:
        if not -1 <= level < 1 << 31:
            raise ValueError(f"level {level}: want 0, 1, … or LAST")
        return component, str(Sequence(sequence)), level

    def on_canceled(self, callback: Callable[[Sequence, int], Any] | None) -> None:
        """Call a function in the order of the callbacks when a sequence was canceled; the invocations of that
        sequence are then void. It gets the level whose callbacks were invoked last. Only a client with a
        registration is notified."""
        self._connection.on_canceled(callback)

    def subscribe(self, callback: Callable[[Event], Any], *names: str, wait: float = DEFAULT_WAIT) -> Callable[[], None]:
        """Call a function with every event, or with those of these names and with "Missed".

        Returns when the subscription has started, or raises Timeout after ``wait`` seconds. The subscription
        continues after restarts of agent and bus, until the returned function is called.
        """
        subscription = Subscription(callback, frozenset(names))
        self._connection.subscribe(subscription)

        def end() -> None:
            self._connection.unsubscribe(subscription)

        try:
            _loop.wait(subscription.started, wait, "subscribe to events")
        except Error:
            end()
            raise
        return end

    # ---- requests

    def _request(self, member: str, signature: str = "", *arguments: Any, wait: float = CALL_SECONDS) -> list[Any]:
        return _loop.wait(self._connection.call(member, signature, *arguments), wait, member)

    def master_ready(self) -> tuple[str, int]:
        """Return the ready master and its term; raises TryAgain if there is none.

        This and the other requests raise NoAgent, NoBus and Timeout, and wait at most 23 seconds. They are not
        repeated.
        """
        node, term = self._request("MasterReady")
        return node, term

    def config(self, key: str) -> Any:
        """Return one configuration value, for instance "levels.init", the highest numbered level of init. Raises
        InvalidArgs for an unknown key."""
        return self._request("GetConfig", "s", key)[0]

    def status(self) -> dict[str, Any]:
        """Return the document of "cssc status --json".

        It has the state of this node: ``role``, ``term``, ``ready`` (init is
        complete), and ``run``, the active run, whose remaining levels will still be called.
        """
        found: dict[str, Any] = json.loads(self._request("GetStatus", "t", 0)[0])
        return found

    # ---- replication

    def in_sync(self, component: str) -> list[str]:
        """Return the nodes that have every acknowledged write of a component, or none if it has no in-sync set.

        The master confirms the answer, so this raises TryAgain or Refused without one.
        """
        return list(self._request("GetInSync", "st", component, 0)[0])

    def add_in_sync(self, component: str, term: int, *nodes: str) -> list[str]:
        """Let the cluster promote nodes that have caught up, and return the members of the in-sync set.

        Without nodes it only creates the set, with the master as its member. From the start of the call, whatever its
        result, acknowledge no write without these nodes, until remove_in_sync() has returned. Raises Refused unless
        this node is the master of ``term``. After TryAgain or Timeout, repeat the call.
        """
        return list(self._request("AddInSync", "stast", component, term, list(nodes), 0)[0])

    def remove_in_sync(self, component: str, term: int, *nodes: str) -> list[str]:
        """Prevent the promotion of nodes, and return the members of the in-sync set.

        Only after it has returned may the service acknowledge writes without them. Raises like add_in_sync().
        """
        return list(self._request("RemoveInSync", "stast", component, term, list(nodes), 0)[0])

    def report_replicas(self, component: str, *replicas: Replica) -> None:
        """Replace what this node has reported about a component, for status and metrics. It expires after 30 seconds.

        The master's service may report on every node, any other one only on its own.
        """
        rows = [(r.node, -1 if r.lag_bytes is None else r.lag_bytes, _short(r.state), _short(r.obstacle)) for r in replicas]
        self._request("ReportReplicas", "sa(sxss)t", component, rows, 0)

    # ---- checkpoints

    def set_checkpoint(self, component: str, term: int, data: bytes) -> int:
        """Replace the checkpoint of a component by up to 8 KiB, and return its version. Empty data delete it.

        Returns when the next master is sure to read it. Raises Refused unless this node is the master of ``term``.
        After TryAgain or Timeout it may have been saved; repeat the call.
        """
        return int(self._request("SetCheckpoint", "stayt", component, term, dbus.ByteArray(data), 0)[0])

    def checkpoint(self, component: str) -> Checkpoint | None:
        """Return the newest checkpoint of a component, if it has one. The event "CheckpointChanged" announces the next.

        The master confirms the answer, so this raises TryAgain or Refused without one.
        """
        data, version, term = self._request("GetCheckpoint", "st", component, 0)
        return Checkpoint(bytes(data), version, term) if version else None

    # ---- operations

    def request_operation(
        self,
        operation: str,
        node: str = "",
        *,
        mode: str = "",
        to: str = "",
        reason: str = "",
        force: bool = False,
    ) -> int:
        """Request an operation, and return its number when the agent has accepted it.

        ``operation`` is disqualify (lock), qualify (unlock), shutdown, switchover, start, or for all nodes
        cluster-shutdown, rolling-reboot. ``node`` is empty for this node, and for the master. ``mode`` (reboot,
        poweroff, halt, noboot, standalone, soft-reboot) is for shutdown, ``to``, the next master, for switchover. Raises
        OperationInProgress, Refused, NoSuchNode, Unreachable, AccessDenied, InvalidArgs.
        """
        options: dict[str, Any] = {}
        for name, text in (("mode", mode), ("to", to), ("reason", reason)):
            if text:
                options[name] = dbus.String(text, variant_level=1)
        if force:
            options["force"] = dbus.Boolean(True, variant_level=1)
        flags = dbus.UInt64(1 if mode == "noboot" else 0)
        path = self._request("RequestOperation", "ssta{sv}", operation, node, flags, dbus.Dictionary(options, signature="sv"))[0]
        return int(str(path).removeprefix(_OPERATION_PATH))

    def wait_operation(self, number: int, timeout: float) -> dict[str, Any]:
        """Wait until an operation has ended, at most ``timeout`` seconds, and return its entry of status():
        ``result`` is done, failed or canceled, ``error`` the reason.

        Continues after a restart of the agent. Raises Timeout, and NoBus when the bus is lost, which also happens
        when the node ends.
        """
        ends_at = time.monotonic() + timeout
        events: list[Future[None]] = []

        def check(_: Event) -> None:
            if events and not events[0].done():
                events[0].set_result(None)

        end = self.subscribe(check, "OperationRemoved", "AgentFound", wait=timeout)
        try:
            while True:
                events[:] = [Future()]
                found = self._operation(number)
                if found is not None and found.get("result") != "running":
                    return found
                left = ends_at - time.monotonic()
                if left <= 0:
                    raise Timeout(f"wait for operation {number}: it has not ended in {timeout} s")
                try:
                    _loop.wait(events[0], min(left, 1.0), "wait for events")
                except Timeout:
                    pass  # events are hints, so check again
        finally:
            end()

    def _operation(self, number: int) -> dict[str, Any] | None:
        try:
            operations = self.status().get("operations") or []
        except NoBus:
            raise
        except TRANSIENT:
            return None
        for one in operations:
            if one.get("id") == number:
                found: dict[str, Any] = one
                return found
        raise Error(f"wait for operation {number}: the agent does not know it any more")


def _short(text: str) -> str:
    return message_of(text)[:_MAX_REPLICA_TEXT] if text else ""


def _log_refusal(acknowledged: "Future[None]") -> None:
    error = acknowledged.exception()
    if error is not None and not isinstance(error, Closed):
        log.error("%s", error)


def notify(state: str = "READY=1") -> bool:
    """Report the state of this service to systemd as sd_notify(3) does, for units of Type=notify.

    A level that starts such a unit waits until it is ready, so call this after all registrations. Returns False if
    systemd expects no notification; raises OSError.
    """
    address = os.environ.get("NOTIFY_SOCKET")
    if not address:
        return False
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as to:
        to.connect("\0" + address[1:] if address.startswith("@") else address)
        to.sendall(state.encode())
    return True
