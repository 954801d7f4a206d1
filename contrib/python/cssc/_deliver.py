# SPDX-License-Identifier: Apache-2.0
"""Calls of the callbacks, one after another, in the order of the agent."""

from __future__ import annotations

import logging
import threading
from collections import deque
from typing import Any, Callable

from . import _loop

log = logging.getLogger("cssc")

# Maximum number of queued events.
MAX_EVENTS = 1024


class Deliveries:
    """A queue of calls, which a separate thread runs or, in a GLib program, its main loop.

    Safe for use by every thread; put() never blocks. Invocations need no limit, because the agent has at most one
    open for each registration.
    """

    def __init__(self, in_loop: bool) -> None:
        self._changed = threading.Condition()
        self._queue: deque[tuple[bool, Callable[[], Any]]] = deque()
        self._events = 0
        self._missed = False
        self._closed = False
        self._delivering = False
        self._thread: threading.Thread | None = None
        if not in_loop:
            self._thread = threading.Thread(target=self._run, name="cssc-callbacks", daemon=True)
            self._thread.start()

    def put(self, call: Callable[[], Any]) -> None:
        """Queue a call."""
        self._put(False, call)

    def put_event(self, call: Callable[[], Any], missed: Callable[[], Any]) -> None:
        """Queue the call of an event, or drop it; after a drop, missed is called first."""
        with self._changed:
            if self._events >= MAX_EVENTS:
                self._missed = True
                return
            missed_before, self._missed = self._missed, False
        if missed_before:
            self._put(True, missed)
        self._put(True, call)

    def _put(self, event: bool, call: Callable[[], Any]) -> None:
        with self._changed:
            if self._closed:
                return
            self._queue.append((event, call))
            self._events += event
            self._changed.notify()
        if self._thread is None:
            _loop.post(self._one)

    def _take(self) -> Callable[[], Any] | None:
        if self._closed or not self._queue:
            return None
        event, call = self._queue.popleft()
        self._events -= event
        return call

    def _one(self) -> None:
        """Run queued calls in the main loop, but not within a callback that waits."""
        if self._delivering:
            return
        self._delivering = True
        try:
            while True:
                with self._changed:
                    may_be_void = bool(self._queue) and not self._queue[0][0]
                if may_be_void:  # the sequence may have been canceled while the loop was busy
                    _loop.catch_up()
                with self._changed:
                    call = self._take()
                if call is None:
                    return
                _guarded(call)
        finally:
            self._delivering = False

    def _run(self) -> None:
        while True:
            with self._changed:
                while not self._queue and not self._closed:
                    self._changed.wait()
                call = self._take()
            if call is None:
                return
            _guarded(call)

    def close(self, seconds: float) -> None:
        """Stop the delivery and wait for the running call, unless it is the caller."""
        with self._changed:
            self._closed = True
            self._queue.clear()
            self._changed.notify()
        if self._thread is not None and self._thread is not threading.current_thread():
            self._thread.join(seconds)


def _guarded(call: Callable[[], Any]) -> None:
    """Run a call and log its exception, so that the others still run."""
    try:
        call()
    except BaseException:
        log.exception("a callback of cssc has raised an exception")
