# SPDX-License-Identifier: Apache-2.0
"""GLib's default main context, which python3-dbus needs.

All calls of libdbus run in the thread that iterates it.
"""

from __future__ import annotations

import atexit
import threading
from concurrent.futures import Future
from concurrent.futures import TimeoutError as FutureTimeout
from typing import Any, Callable, TypeVar

from gi.repository import GLib

from ._errors import Timeout

T = TypeVar("T")

# Each round of the main context handles one message of the bus.
MAX_CATCH_UP = 256


def post(call: Callable[[], Any]) -> None:
    """Call a function in the thread of the main context, soon."""

    def once() -> bool:
        call()
        return False

    GLib.idle_add(once, priority=GLib.PRIORITY_DEFAULT)


def catch_up() -> None:
    """Handle what has arrived, without waiting. A source that is always ready ends this after MAX_CATCH_UP rounds."""
    context = GLib.MainContext.default()
    for _ in range(MAX_CATCH_UP):
        if not context.iteration(False):
            return


def wait(future: "Future[T]", seconds: float, what: str) -> T:
    """Wait for a future, and iterate the main context if no other thread does.

    Raises Timeout after this number of seconds.
    """
    context = GLib.MainContext.default()
    if context.acquire():  # ours already, or nobody's: then nothing would ever come without us
        try:
            _iterate(context, future, seconds)
        finally:
            context.release()
        seconds = 0
    try:
        return future.result(seconds)
    except FutureTimeout as error:
        if future.done():
            raise
        raise Timeout(f"{what}: no answer in time") from error


def _iterate(context: Any, future: "Future[T]", seconds: float) -> None:
    over = threading.Event()

    def end() -> bool:
        over.set()
        return False

    timer = GLib.timeout_add(max(1, int(seconds * 1000)), end)
    future.add_done_callback(lambda _: context.wakeup())
    while not future.done() and not over.is_set():
        context.iteration(True)
    if not over.is_set():
        GLib.source_remove(timer)


class MainLoopThread:
    """A thread that iterates the main context while it has users."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._users = 0
        self._loop: Any = None
        self._thread: threading.Thread | None = None

    def acquire(self) -> None:
        """Start the thread with its first user."""
        with self._lock:
            self._users += 1
            if self._thread is None:
                self._loop = GLib.MainLoop()
                self._thread = threading.Thread(target=self._loop.run, name="cssc-bus", daemon=True)
                self._thread.start()

    def release(self) -> None:
        """Stop the thread after its last user."""
        with self._lock:
            self._users -= 1
            if self._users > 0 or self._thread is None:
                return
            loop, thread = self._loop, self._thread
            self._loop = self._thread = None
        post(loop.quit)  # a loop that has not begun to run would not hear quit()
        if thread is not threading.current_thread():
            thread.join(10)

    def end(self) -> None:
        """Stop the thread at the end of the interpreter, even if it has users."""
        with self._lock:
            self._users = min(self._users, 1)
        if self._users:
            self.release()


MAIN_LOOP_THREAD = MainLoopThread()
atexit.register(MAIN_LOOP_THREAD.end)
