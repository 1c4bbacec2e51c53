"""Says in the log what a slow start or finish is doing."""

import contextlib
import threading
from collections.abc import Iterator

from .._link.kafka import log
from .._link.link import clock

EVERY_S = 3


class Activity:
    def __init__(self, label: str) -> None:
        self._label = label
        self.text = ""
        """Completes "… is", and may change while it is reported."""

    @contextlib.contextmanager
    def reporting(self, text: str) -> Iterator[None]:
        """On a thread of its own, because the caller's waits for the database."""
        self.text, began, ended = text, clock(), threading.Event()

        def report() -> None:
            while not ended.wait(EVERY_S):
                log.warning("%s is %s, after %d s", self._label, self.text, clock() - began)

        threading.Thread(target=report, name="leasehold-activity", daemon=True).start()
        try:
            yield
        finally:
            ended.set()
