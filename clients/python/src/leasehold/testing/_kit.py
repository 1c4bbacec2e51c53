"""The test kit. While it is entered, it is the package's backend."""

import contextlib
import functools
import itertools
import json
import sys
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from types import SimpleNamespace
from typing import Any, Self

from .. import _async, _backend, _frameworks
from .._attempt.attempt import Terms
from .._attempt.unmanaged import OBSERVERS
from .._batch import Batch
from .._client import Client
from .._db import sql
from .._errors import LeaseError, refusal
from .._handlers import Handler, adapt
from .._item import Item
from .._link.link import clock, credentials
from .._run import Run
from .._wire import Json, check_name, check_payload, fields, millis
from ._backend import LocalBackend
from ._basis import LocalBasis
from ._coordinator import CLOSED, Coordinator, Record, find_fault
from ._effects import Effects
from ._outbox import Outboxes
from ._rehearsal import Director, Rehearsal, Stage
from ._transport import LocalLink, LocalResults, Transport

_DAY = Terms(ttl=86400, timeout=86400, on_lost=None)  # so that no breakpoint costs a lease
_RUNNERS = ("_pytest.", "unittest.")


class Kit:
    """Inside its `with` block, every Client of the process talks to a coordinator in memory.

    Each item gets `attempts` before it is dead. Only code that pytest or unittest has called can enter a kit.
    """

    client: Client

    def __init__(self, *, attempts: int = 5) -> None:
        self.client = Client(name="test")
        self._coordinator = Coordinator(attempts, self._publish)
        self._links: dict[LocalLink, Client] = {}
        self._enqueued: dict[Item, tuple[str, str, Json]] = {}
        self._outboxes = Outboxes(self._coordinator, self._carry)
        self._edits, self._numbers = Counter[tuple[str, str]](), itertools.count(1)
        self._backend, self._outer = LocalBackend(self.expire), _backend.current
        self._backend.cluster = SimpleNamespace(link=self._link, results=self._results, enqueue=self._enqueue)
        self._backend.gate, self._backend.outboxes = Effects(), self._outboxes
        self._backend.basis = functools.partial(LocalBasis, self._edits)

    def __enter__(self) -> Self:
        callers = (frame.f_globals.get("__name__", "") for frame, _ in traceback.walk_stack(sys._getframe()))
        if not any(name.startswith(_RUNNERS) for name in callers):
            raise LeaseError("the test kit excludes no other process, so only pytest or unittest may enter it")
        _frameworks.present()  # an atomic() that began before the hooks would end unseen
        self._outer, _backend.current = _backend.current, self._backend
        return self

    def __exit__(self, *_: object) -> None:
        try:
            for link, client in self._links.items():
                for worker in [one for one in client._workers if one._link is link]:
                    worker.close(0)
                link.close()
                client._connections.pop(self._backend, None)
        finally:
            OBSERVERS.close()  # or the test's database could not be dropped
            _backend.current = self._outer

    def lease(self, kind: str, name: str) -> Record | None:
        """What became of a run or an item. None if nothing has started or requested it."""
        self._tick()
        return self._coordinator.records.get((kind, name))

    def state(self, kind: str, name: str) -> str | None:
        return record.state if (record := self.lease(kind, name)) else None

    def hold(self, kind: str, name: str, resources: Iterable[str] = ()) -> Run:
        """Starts a run as another process would, so that the code under test is refused."""
        return Client(name="other").run(kind, name, resources, ttl=_DAY.ttl, timeout=_DAY.timeout)

    def expire(self, kind: str, name: str) -> None:
        """Lets a held lease expire now. Its holder knows at once."""
        with self._coordinator.lock:
            if not (record := self._coordinator.records.get((kind, name))) or record.state != "held":
                raise ValueError(f"{kind}/{name} is not held")
            self._coordinator.expire(record)
        self._lose(kind, name)

    def cancel(self, kind: str, name: str) -> None:
        """Cancels a lease as an operator would. Its holder knows at once."""
        self._apply(kind, "cancel", name, {}, "cancelled")
        self._lose(kind, name)

    def retry(self, kind: str, name: str) -> None:
        """Reopens a run or an item that was cancelled, has failed or is dead, as `leasectl retry` would."""
        self._apply(kind, "retry", name, {}, "retried")

    def accept_change(self, kind: str, name: str, actor: str = "test") -> None:
        """Lets a period that a change has blocked go on, as `leasectl retry --accept-change` would."""
        self._apply(kind, "retry", name, {"accept": "change", "actor": actor}, "retried")

    def dismiss_changes(self, kind: str, name: str) -> None:
        """Answers the late changes that a finished period has reported, as `leasectl dismiss` would."""
        self._dismiss(kind, name, "late_rows")

    def dismiss_doubts(self, kind: str, name: str) -> None:
        """Lets a finished period be released despite its doubts, as `leasectl dismiss --doubts` would."""
        self._dismiss(kind, name, "doubts")

    def _dismiss(self, kind: str, name: str, what: str) -> None:
        seen = self._coordinator.seen_token(kind, name, what)
        self._apply(kind, "dismiss", name, {"what": what, "seen": seen, "actor": "test"}, "dismissed")

    def close_period(self, kind: str, name: str) -> None:
        """Tells a job that it no longer owes the period, named job/period, as `leasectl close` would."""
        self._apply(kind, "cancel", name, {"close": CLOSED}, "cancelled")
        self._lose(kind, name)

    def set_time(self, time: datetime) -> None:
        """Sets the clock by which calendars find the periods that are due. Leases keep the real one."""
        if time.tzinfo is None:
            raise ValueError("the time needs a zone, as in datetime(2026, 7, 1, tzinfo=timezone.utc)")
        self._backend.time = time

    def report(self, kind: str, name: str) -> str | None:
        """What a job has last said about a period that waits, is blocked or has changed since it finished."""
        return report.reason if (report := self._coordinator.reports.get((kind, name))) else None

    def change_basis(self, kind: str, name: str) -> None:
        """Acts as if a guarded row or a watched query of the run had changed, during an attempt or after it."""
        if not (record := self.lease(kind, name)) or record.is_item:
            raise ValueError(f"{kind}/{name} is not a run that has started")
        record._is_changed = True
        self._edits[kind, name] += 1
        if isinstance(basis := self._backend.attempts[kind, name][0].basis, LocalBasis):
            basis.is_changed = True

    def crash_after(self, kind: str, name: str, chunks: int) -> None:
        """Makes a job's run, named job/period, lose its lease and raise once it has committed that many chunks."""
        if chunks < 1:
            raise ValueError(f"chunks must be 1 or more, not {chunks}")
        self._backend.crashes[kind, name] = chunks

    def rehearse(
        self,
        reset: Callable[[], object],
        job: Callable[[], object],
        *,
        ignore: Iterable[str] = (),
        compare: Callable[[], object] | None = None,
        guarded: Iterable[str] | None = None,
        edits: bool = True,
    ) -> Rehearsal:
        """Raises AssertionError unless the job leaves the same tables after failures as without one.

        `reset` empties the test's database and fills it with data for a few chunks. `job` calls `settle`, as your
        timer would. `ignore` has tables, or columns as table.column. `compare` returns a further value to compare.
        Unless `edits` is false, it also edits the job's inputs. `guarded` has the tables that production guards.
        """
        stage = Stage(self._forget, self._force_start_over, self.expire, self.state)
        director = Director(stage, reset, job, [ignore] if isinstance(ignore, str) else ignore, compare)
        self._backend.rehearsal = director
        try:
            return director.rehearse(
                edits, [guarded] if isinstance(guarded, str) else None if guarded is None else list(guarded)
            )
        finally:
            self._backend.rehearsal = _backend.Backend()

    def covers(self, kind: str, resource_type: str) -> None:
        """As `leasectl kind set KIND --covers TYPE`. The kind cleanup covers file from the start."""
        self._coordinator.covers[kind] = resource_type

    def forward(self, kind: str) -> None:
        """Sends the kind's rows from the outbox whatever their delay, so that they can no longer be withdrawn."""
        self._tick(kind)

    def inside(self, connection: sql.Connection) -> None:
        """Names a connection whose transaction the test will roll back. Its savepoints then count as transactions.

        It is a SQLAlchemy Connection or a driver's. Django's TestCase needs no such call.
        """
        self._backend.enclosed.append(getattr(connection, "sync_connection", connection))

    def work(self, kind: str, handler: Any, *, batches: bool = False) -> Counter[str]:
        """Gives each waiting item one attempt, on this thread and whatever its delay. Returns the outcomes."""
        handle, loop = adapt(handler, batches)
        if loop and loop is _async.running_loop():
            raise LeaseError("work() would block the loop on which the handler runs: await awork() instead")
        return self._work(kind, handle, batches)

    async def awork(self, kind: str, handler: Any, *, batches: bool = False) -> Counter[str]:
        handle, _ = adapt(handler, batches)
        return await _async.in_thread(lambda: self._work(kind, handle, batches))

    def run(self, kind: str = "test", name: str = "test", resources: Iterable[str] = (), **options: Any) -> Run:
        """A run to pass to the function under test."""
        return self.client.run(kind, name, resources, **options)

    def item(self, payload: Json | None = None, *, kind: str = "test", name: str = "test", attempt: int = 1) -> Item:
        """An item to pass to a handler."""
        record = self._request(kind, name, payload)
        record.attempt = attempt - 1
        return self._grant([record], is_bundle=False)[0]

    def batch(self, items: Mapping[str, Json], *, kind: str = "test") -> Batch:
        """A batch of names and payloads to pass to a handler."""
        return Batch(self._grant([self._request(kind, *pair) for pair in items.items()], is_bundle=True)[0])

    def _forget(self) -> None:
        """Forgets all runs, and the records of jobs."""
        self._backend.forget_jobs()
        with self._coordinator.lock:
            self._coordinator.records = {key: one for key, one in self._coordinator.records.items() if one.is_item}

    def _force_start_over(self, kind: str, name: str) -> None:
        """As after a cancel, an edit and a retry, which start even a period over whose last chunk has committed."""
        self.change_basis(kind, name)
        self._coordinator.records[kind, name]._is_reopened = True

    def _apply(self, kind: str, verb: str, name: str, data: Json, expected: str) -> None:
        self._tick()
        if (answer := self._coordinator.apply(kind, verb, check_name(name), data))["outcome"] != expected:
            raise refusal({"kind": kind, "lease": name} | answer)

    def _request(self, kind: str, name: str, payload: Json | None) -> Record:
        self._apply(kind, "request", name, fields(payload=check_payload(payload), again=True), "requested")
        return self._coordinator.records[kind, name]

    def _grant(self, records: list[Record], is_bundle: bool) -> tuple[Item, list[Json]]:
        """Also returns the grant of each record."""
        with self._coordinator.lock:
            grants = [self._coordinator.grant(record, "test", _DAY.ttl * 1000) for record in records]
        grant = grants[-1] | {"payload": check_payload(grants[-1].get("payload")) or {}}
        if is_bundle:
            listed = [{"lease": record.name, "payload": check_payload(record.payload)} for record in records]
            grant |= {"lease": f"bundle-{grant['fence']}", "count": len(listed), "payload": {"items": listed}}
        item = Item(grant, clock(), _DAY)
        self._backend.attempts.update({(record.kind, record.name): (item._attempt, None) for record in records})
        return item, grants

    def _work(self, kind: str, handle: Handler, batches: bool) -> Counter[str]:
        self._tick(kind)
        ready, outcomes = self._coordinator.ready(kind), Counter[str]()
        for part in [ready] if batches else [[record] for record in ready]:
            if not (waiting := [record for record in part if record.state == "ready"]):
                continue
            item, grants = self._grant(waiting, batches)
            item._handle(handle)
            for position, grant in enumerate(grants):
                if item._verdict is None or (item._is("fail") and not item.held):
                    outcomes["lost"] += 1
                    continue
                verb, data = _ending_of(position, *item._verdict) if batches else item._verdict
                outcomes[self._coordinator.apply(kind, verb, grant["lease"], credentials(grant) | data)["outcome"]] += 1
            item._attempt.expire()
        return outcomes

    def _lose(self, kind: str, name: str) -> None:
        attempt, renewals = self._backend.attempts.get((kind, name), (None, None))
        if attempt and renewals:
            with renewals.link.lock:
                renewals.lose(attempt)
            renewals.link._run_callbacks()
        elif attempt:
            attempt.expire()

    def _link(self, client: Client) -> LocalLink:
        link = LocalLink(Transport(self._coordinator, self._tick), client._name, client._timeout)
        self._links[link] = client
        return link

    def _results(self, positions: Any, from_end: bool) -> LocalResults:
        return LocalResults(self._coordinator.results, positions, from_end)

    def _publish(self, is_grant: bool, record: Json) -> None:
        for link in list(self._links):
            if not link._is_closed and (not is_grant or record["holder"] == link.holder):
                link.transport.records.put((is_grant, json.loads(json.dumps(record))))

    def _enqueue(
        self, connection: sql.Connection, kind: str, name: str, text: str | None, delay: float | None, again: bool
    ) -> None:
        data = fields(payload=text and json.loads(text), delay_ms=millis(delay), again=again)
        if fault := find_fault("request", check_name(name), data):
            raise ValueError(f"cannot enqueue: {fault['field']}: {fault['detail']}")
        self._enqueued[self._carry(connection)] = kind, name, data

    def _carry(self, connection: sql.Connection) -> Item:
        """An item that nobody sees records an effect in the transaction, and so learns whether that commits."""
        grant = fields(kind="enqueue", lease=str(next(self._numbers)), holder="", fence=1, claim_id="", token="")
        carrier = Item(grant, clock(), _DAY)
        carrier._attempt.ledger.unmanaged.must_have_ended = True
        with contextlib.suppress(ValueError):  # autocommit, or a transaction whose end the client cannot see
            carrier.once(connection, "enqueue")
        return carrier

    def _tick(self, due_kind: str | None = None) -> None:
        with self._coordinator.lock:
            self._outboxes.tick(due_kind)
            for carrier, (kind, name, data) in list(self._enqueued.items()):
                if not carrier._attempt.ledger.objection():
                    del self._enqueued[carrier]
                    self._coordinator.apply(kind, "request", name, data)
            self._coordinator.tick()


def _ending_of(position: int, verb: str, data: Json) -> tuple[str, Json]:
    """That of one item of a bundle."""
    failures = [one for one in data.get("result", {}).get("failed", ()) if position in one["items"]]
    if failures:
        return "fail", {key: failures[0][key] for key in ("reason", "retry")}
    return verb, {} if verb == "finish" else data
