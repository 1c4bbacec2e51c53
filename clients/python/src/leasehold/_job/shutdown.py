"""Stops a client's jobs between two chunks, on SIGTERM or when the client closes, so that their rows thaw at once."""

import contextlib
import os
import signal
import threading
from collections.abc import Iterator
from types import FrameType

from .._errors import LeaseError
from .._link.link import job_must_stop

GRACE_S = 20  # An open chunk gets this long. Kubernetes and systemd kill a process after 30 s or more.


class Stopped(LeaseError):
    """Ends a part between two chunks."""


class Stop:
    """Tells one call of a job to stop. It takes no lock, because a signal's handler sets it."""

    is_asked = False


class Calls:
    """A client's running calls of jobs. Thread-safe."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._threads: dict[Stop, threading.Thread] = {}

    @contextlib.contextmanager
    def running(self) -> Iterator[Stop]:
        stop = Stop()
        with self._changed:
            self._threads[stop] = threading.current_thread()
        outer = job_must_stop.set(lambda: stop.is_asked)
        try:
            with _catching_sigterm(stop):
                yield stop
        finally:
            job_must_stop.reset(outer)
            with self._changed:
                del self._threads[stop]
                self._changed.notify_all()

    def stop(self) -> None:
        """Asks all calls to stop, and waits for those of other threads."""
        with self._changed:
            for stop in self._threads:
                stop.is_asked = True
            self._changed.wait_for(lambda: set(self._threads.values()) <= {threading.current_thread()}, GRACE_S)


@contextlib.contextmanager
def _catching_sigterm(stop: Stop) -> Iterator[None]:
    """The application's own handler runs at once. Without one, the process ends after the call or a second signal."""
    previous = signal.getsignal(signal.SIGTERM)
    if threading.current_thread() is not threading.main_thread() or previous in (signal.SIG_IGN, None):
        yield
        return
    pid = os.getpid()
    is_caught = False
    deadline = threading.Timer(GRACE_S, os.kill, [pid, signal.SIGTERM])
    deadline.daemon = True

    def restore() -> None:
        deadline.cancel()
        if signal.getsignal(signal.SIGTERM) is handle:
            signal.signal(signal.SIGTERM, previous)
        if is_caught:
            signal.raise_signal(signal.SIGTERM)

    def handle(number: int, frame: FrameType | None) -> None:
        nonlocal is_caught
        stop.is_asked = True
        if callable(previous):
            previous(number, frame)
            return
        must_end_now = is_caught or os.getpid() != pid  # A forked child has no call to wait for.
        is_caught = True
        if must_end_now:
            restore()
        else:
            deadline.start()

    signal.signal(signal.SIGTERM, handle)
    try:
        yield
    finally:
        restore()
