"""Renewal in the background."""

import math
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import Any

from .. import _backend
from .._link.kafka import log
from .._link.link import Command, Link
from .._wire import millis, split
from .attempt import TRUSTED, Attempt, Phase


class Renewals:
    """Renews a link's attempts and reports each loss once. Used under the link's lock."""

    def __init__(self, link: Link, on_lost: Callable[[Any], None] | None = None) -> None:
        self.link = link
        self.leases: dict[Attempt, object] = {}
        """The run or item of each, for the callbacks."""
        self._on_lost = on_lost
        self._next = math.inf
        link.timers.append(self._tick)

    def add(self, attempt: Attempt, lease: object) -> None:
        self.leases[attempt] = lease
        _backend.current.note_grant(attempt, self)
        self._next = min(self._next, attempt.renew_at)

    def remove(self, attempt: Attempt) -> object:
        attempt.expire()
        return self.leases.pop(attempt, None)

    def lose(self, attempt: Attempt) -> None:
        if (lease := self.remove(attempt)) and attempt.phase < Phase.REPORTING:
            log.warning("lost %s", attempt)
            self.link.notify(attempt.terms.on_lost, lease)
            if self._on_lost:
                self._on_lost(lease)

    def _tick(self, now: float) -> None:
        if now < self._next:
            return
        due = defaultdict(list)
        for one in list(self.leases):
            ttl = one.terms.ttl
            if not one.held:
                self.lose(one)
            elif now >= one.renew_at - ttl / 24:  # slightly early, to share a message
                one.renew_at = now + ttl / 6
                if one.phase is Phase.REPORTING or now - one.progressed < one.terms.timeout:
                    due[one.kind, ttl].append((one, one.name, {"lease": one.name, **one.credentials}))
        self._next = min((min(one.renew_at, one.deadline) for one in self.leases), default=math.inf)
        for (kind, ttl), entries in due.items():
            for part, items in split(entries):
                data = {"holder": self.link.holder, "ttl_ms": millis(ttl), "items": items}
                self.link.ask(kind, "renew", self.link.holder, data, partial(self._answered, part), lifetime=ttl)

    def _answered(self, attempts: list[Attempt], command: Command) -> None:
        assert command.result
        for one, answer in zip(attempts, command.result.get("items", ()), strict=False):
            if answer["outcome"] == "renewed" and one.held:
                one.deadline = max(one.deadline, command.sent + one.terms.ttl * TRUSTED)
                one.renew_at = max(one.renew_at, command.sent + one.terms.ttl / 3)
                one.basis.note_renewal(True)
            elif answer["outcome"] != "busy":
                one.basis.note_renewal(False)
                self.lose(one)
