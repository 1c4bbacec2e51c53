"""A worker's claims. Used under the link's lock."""

import math

from .._errors import LeaseError, refusal
from .._wire import Json, fields, millis
from .kafka import log
from .link import Command, Link, clock

CLAIMS_KEPT = 4096  # a grant that names an older claim is released
SILENCE_S = 3600  # far below the setting demand_keep, after which the coordinator forgets a worker's totals
GRACE_S = 0.3  # grants and results are on different topics, so grants may follow the last claim's result
DELIVERY_S = 1  # A Kafka that works has taken a claim by then.
OUTAGE_S = 10  # After so long without an answer, a closing worker does not wait for Kafka to come back.


class Demand:
    def __init__(self, link: Link, kind: str, ttl: float) -> None:
        self._link, self._kind, self._ttl = link, kind, ttl
        self._asked = self._granted = self._refresh = 0
        self._claims: dict[int, Command] = {}
        self._claimed_at = -math.inf
        self._closed_at = math.inf
        self._unanswered_since = math.inf
        self._is_closing = False
        self._granted_when_empty: int | None = None
        self.waited_at = -math.inf
        """When the coordinator last had no item for a claim."""

    @property
    def error(self) -> LeaseError | None:
        return self._claims[self._refresh].error if self._claims else None

    @property
    def is_closed(self) -> bool:
        if self._is_closing and self._is_cut_off():
            return True
        return self._asked == self._granted or clock() >= self._closed_at or self.error is not None

    def keep_open(self, room: int, now: float) -> None:
        wanted = max(self._asked, self._granted + room)
        if wanted > self._asked or now - self._claimed_at >= (self._ttl / 6 if wanted > self._granted else SILENCE_S):
            self._asked = wanted
            self._claim(self._ttl / 3)

    def close(self) -> None:
        self._is_closing = True
        if all(claim.sent == math.inf for claim in self._claims.values()):
            self._asked = self._granted
        self._claim(0)

    def abandon(self) -> None:
        self._closed_at = -math.inf
        if self._is_closing and self._is_cut_off():
            self._link.forget(self._claims[self._refresh])

    def take(self, grant: Json) -> float:
        """Counts the grant and returns when its claim was sent."""
        self._unanswered_since = math.inf
        self._granted = min(self._granted + 1, self._asked)
        claim = self._claims.get(grant["refresh"])
        return claim.sent if claim else -math.inf

    def _is_cut_off(self) -> bool:
        is_undeliverable = not self._claims[self._refresh].is_delivered and clock() - self._claimed_at > DELIVERY_S
        return is_undeliverable and clock() - self._unanswered_since > OUTAGE_S

    def _claim(self, wait: float) -> None:
        if self._claims:
            self._link.forget(self._claims[self._refresh])
        self._refresh += 1
        self._claimed_at = clock()
        self._unanswered_since = min(self._unanswered_since, self._claimed_at)
        data = fields(credit_total=self._asked, refresh=self._refresh, bundles=True)
        data |= {"wait_ms": millis(wait), "ttl_ms": millis(self._ttl)}
        self._claims[self._refresh] = self._link.ask(self._kind, "claim", self._link.holder, data, self._answered)
        self._claims.pop(self._refresh - CLAIMS_KEPT, None)

    def _answered(self, claim: Command) -> None:
        assert claim.result
        self._unanswered_since = math.inf
        if self._is_closing:
            self._closed_at = clock() + GRACE_S
        elif claim.outcome == "waiting":
            self.waited_at = clock()
        elif claim.outcome == "malformed":
            claim.error = refusal(claim.result)
            log.error("claims are refused: %s", claim.error)
        elif claim.outcome == "empty" and self._granted_when_empty == self._granted < self._asked:
            log.warning("%d grants never arrived; claiming again", self._asked - self._granted)
            self._granted = self._asked
        self._granted_when_empty = self._granted if claim.outcome == "empty" else None
        claim.result = {"outcome": claim.outcome}  # thousands of claims are kept
