"""The entry point."""

import contextlib
import functools
import os
import threading
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Any, Self, Unpack, cast

from . import _async, _backend, _frameworks
from . import _messages as messages
from ._attempt.attempt import Terms
from ._attempt.unmanaged import OBSERVERS
from ._basis.basis import RunBasis
from ._basis.watch import Watches
from ._batch import Batch
from ._db.database import Source
from ._deleter import Deleter
from ._errors import LeaseError, Unanswered
from ._handlers import adapt
from ._item import Item
from ._job import inherited_calendar
from ._job.books.accounts import AccountQuery
from ._job.books.balance import Minimums
from ._job.calendar import Calendar, Period
from ._job.calendar_call import CalendarCall
from ._job.call import Host, Outcome, PeriodCall
from ._job.checks.name_check import NameCheck
from ._job.chunks import Part, Work
from ._job.early_failures import EarlyFailureReporter
from ._job.loop.positions import position_text
from ._job.output.entries import entries_of
from ._job.result import PeriodResult, read_result
from ._job.seal import Seal
from ._job.shutdown import Calls
from ._job.spec import NAME_BYTES, JobSpec, ReleaseHooks, checks_of, for_period, part_counts_of, steps_of, watch_of
from ._job.transactions import Transactions
from ._link import disabled
from ._link.kafka import Kafka, log
from ._link.link import Abandoned, Link
from ._money import differences, redo_doubts
from ._money.release import Release
from ._money.release_approval import ReleaseApproval
from ._money.release_preparation import ReleasePreparation
from ._money.sealed_list import SealedList, read_list
from ._outbox import Outbox
from ._results import Results
from ._run import Run, Runs
from ._sender import Sender
from ._start import start as start_run
from ._types import DatabaseSource, OutputColumn
from ._wire import Json, check_name, check_payload, fields, millis, reason_of, split
from ._worker import Worker, WorkerOptions

RELEASE_TIMEOUT_S = 3600  # One chunk of a release may take this long, because its first one copies all amounts.
RELEASE_WAIT_S = 60


class Client:
    """A thread-safe connection to Leasehold, opened on first use.

    `brokers` and `topic_prefix` default to LEASE_BROKERS and LEASE_TOPIC_PREFIX. `name` begins the holder names.
    `kafka` has librdkafka properties. A call raises Unanswered after `answer_timeout` seconds without a result.
    `database` is the default for runs. Methods with the prefix a are the asyncio forms of the others.
    `enabled` defaults to LEASEHOLD_ENABLED in Django's settings or the environment. If it is false, the client never
    connects: a job returns STOPPED without running, a worker gets no items, and other commands raise LeaseError.
    """

    def __init__(
        self,
        brokers: str | None = None,
        *,
        name: str = "python",
        topic_prefix: str | None = None,
        kafka: Mapping[str, Any] | None = None,
        answer_timeout: float = 30,
        database: DatabaseSource = None,
        enabled: bool | None = None,
    ) -> None:
        brokers = brokers or os.environ.get("LEASE_BROKERS", "localhost:9092")
        prefix = os.environ.get("LEASE_TOPIC_PREFIX", "") if topic_prefix is None else topic_prefix
        self._kafka = Kafka({"bootstrap.servers": brokers, **(kafka or {})}, prefix)
        self._name, self._timeout = check_name(name, 150), answer_timeout
        self._database = database
        self._is_enabled = disabled.is_enabled(enabled)
        self._lock = threading.Lock()
        self._connections: dict[_backend.Backend, Runs] = {}
        self._pid: int | None = None
        self._workers: weakref.WeakSet[Worker] = weakref.WeakSet()
        self._calls = Calls()
        self._is_closed = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    @property
    def holder(self) -> str:
        """The holder of this client's runs."""
        return self._connect().link.holder

    def run(
        self,
        kind: str,
        name: str,
        resources: Iterable[str] = (),
        *,
        payload: Json | None = None,
        wait: float = 0,
        again: bool = False,
        resume: bool = False,
        afresh: bool = False,
        transactional: bool = False,
        min_hold: float | None = None,
        expect_every: float | None = None,
        scheduled: bool = False,
        require_guarded: bool | None = None,
        database: DatabaseSource = None,
        watch: Watches = None,
        compare_sparingly: bool = False,
        ttl: float = 30,
        timeout: float = 3600,
        on_lost: Callable[[Run], object] | None = None,
    ) -> Run:
        """Starts a run over all the resources, queueing for up to `wait` seconds, or raises Refused.

        With `again`, each start is a new generation, unless `resume` is set and the last one is unfinished.
        `afresh` declares that the work discards or redoes all that earlier attempts wrote, so the basis starts here.
        `transactional` declares that it writes only in transactions that the client sees, so that an attempt that
        committed none has left nothing.
        The run is reported as overdue if `expect_every` seconds pass without a finish.
        `scheduled` says that no person sees a refusal, so that `leasectl stuck` lists it.
        `database` has the guarded rows: a Django alias, a SQLAlchemy engine or a function that opens a connection.
        Without one, Django's default database is used if it has a guard of one of the resources. False prevents that.
        A start is refused if it cannot pin a type that a set-up file guards. `require_guarded=False` allows that, and
        True refuses every type without a guard.
        `watch` is a query, a Watch or a list of them, whose results must not change. They are read before each
        commit, or with `compare_sparingly` before the first, at the finish, and for a tenth of the time in between.
        The lease is renewed until the run ends or `timeout` seconds pass without a `check`.
        """
        data = fields(payload=check_payload(payload), again=again or None, require_guarded=require_guarded)
        data |= fields(min_hold_ms=millis(min_hold), recurring=(again and not resume) or None, afresh=afresh or None)
        data |= fields(expect_every_ms=millis(expect_every), scheduled=scheduled or None)
        terms, source = Terms(ttl, timeout, on_lost), self._database if database is None else database
        basis_of = functools.partial(_backend.current.basis or RunBasis, source, watch)
        return start_run(
            self._connect(), kind, name, resources, data, wait, terms, basis_of, transactional, compare_sparingly
        )

    @contextlib.asynccontextmanager
    async def arun(self, kind: str, name: str, resources: Iterable[str] = (), **options: Any) -> AsyncIterator[Run]:
        """`run` for `async with`. If the task is cancelled, the start leaves the queue or releases its lease."""
        started: list[Run] = []
        try:
            await _async.in_thread(lambda: started.append(self.run(kind, name, resources, **options)))
        except BaseException:
            if started:
                await _async.in_thread(lambda: started[0]._abandon(waits=True))
            raise
        async with started[0] as run:
            yield run

    def settle(
        self,
        name: str,
        period: str | Calendar,
        work: Work | Mapping[str, Work],
        *,
        reads: str | Iterable[str] | Callable[[Period], str | Iterable[str]] | None = None,
        watch: Watches | Callable[[Period], Watches] | Sequence[Watches | Callable[[Period], Watches]] = None,
        output: OutputColumn | Sequence[OutputColumn] | None = None,
        seal: Seal | None = None,
        keep: str | Iterable[str] = (),
        allow_empty: bool = False,
        exempt: str | Iterable[str] = (),
        check: Work | Mapping[str, Work] | None = None,
        totals: Work | None = None,
        ready: Work | None = None,
        version: int = 0,
        after: str | None = None,
        discard: Work | None = None,
        start: Any = 0,
        parts: int | Mapping[str, int] = 1,
        dispatch: Callable[[list[Part]], object] | None = None,
        database: DatabaseSource = None,
        guard_database: DatabaseSource = None,
        expect_every: float | None = None,
        kind: str = "settlement",
        wait: float = 60,
        ttl: float = 30,
        timeout: float = 3600,
    ) -> Outcome:
        """Does a job's work for a period exactly once, however often and on however many hosts it is called.

        The functions `work`, `ready`, `check`, `totals` and `discard` each get a Chunk. Durations are in seconds.

        **The job and its work**

        - `name`: the job's name, of at most 100 bytes and without a slash.
        - `period`: a period's name, such as "2026-Q2", or a Calendar. With a Calendar, the call settles each period
          that is owed, oldest first.
        - `work`: writes in the chunk's transaction, and returns the position for the next call, or DONE. A dict of
          names and such functions is a sequence of steps.
        - `start`: the first position. The default is 0.
        - `kind`: the kind of the job's runs. The default is "settlement".

        **What the job reads**

        - `reads`: the guarded resources, such as `contract/*`, or a function of a Period that returns them. Edits of
          these rows are blocked while the job runs. A job needs `reads` or `watch`, or else `reads=[]`.
        - `watch`: a query, a Watch or a list of them, whose results must not change. `watch`, or a member of the list,
          may also be a function of a Period.
        - `version`: a whole number, 0 by default. Raise it if your formula changes outside your code, as in a view.
        - `exempt`: the tables that chunks may read unprotected, or that starting over may leave unchanged.

        **What the job writes**

        If the job's input, code or `version` has changed after a failed attempt, the job starts over. It first deletes
        the period's output, or calls `discard`.

        - `output`: an entry for each table that the job fills. An entry is the period's column, such as
          "payout.period", a condition on the period, or a foreign key to an earlier table.
        - `discard`: replaces the deletion of the output when the job starts over. The function must delete the output,
          and undo the job's other writes. A job with `after` never deletes its output by itself.
        - `keep`: the output rows that block a start-over, such as "payout WHERE status = 'PAID'".
        - `seal`: a Seal that names the output's payees and amounts. The method `release` can then send the amounts.

        **When a period starts and finishes**

        - `ready`: the period waits until this function returns true.
        - `after`: the name of another job. The period waits until the other job has finished the same period.
        - `check`: the period finishes only if this function returns true. A dict of names and functions gives several
          checks.
        - `allow_empty`: lets a period finish without output rows. By default, an empty period does not finish.
        - `totals`: returns a dict of numbers for the published result.

        **Parallel work**

        - `parts`: the number of a step's parts, from 1 (the default) to 1,000. The parts run on threads. A job with
          several steps gives a dict, such as `{"pay": 4}`.
        - `dispatch`: gets a list of Parts, has other processes run the parts, and waits for them all.

        **Databases**

        - `database`: the database of the output: a Django alias, a SQLAlchemy engine or a function that opens a
          connection. The default is the client's database, or else Django's default database.
        - `guard_database`: the database of the guarded rows. The default is `database`.

        **Time limits**

        - `wait`: how long the call queues for the guarded rows. The default is 60.
        - `ttl`: how long the lease lasts without a renewal, and so how long the rows stay frozen after a crash. The
          default is 30.
        - `timeout`: how long one chunk or one `dispatch` may take. The default is 3600.
        - `expect_every`: the job is reported as overdue if no period finishes for this long. Use this option for
          periods that you name yourself.
        """
        if reads is None and watch is None:
            raise TypeError(f"the job {name} must say what it depends on, with reads or watch")
        source, calendar = self._database_of_job(database), _calendar_of(period)
        steps = steps_of(work)
        part_counts = part_counts_of(parts, steps)
        entries = entries_of(output, calendar)
        job = JobSpec(
            kind=kind,
            name=check_name(name, NAME_BYTES),
            calendar=calendar,
            steps=steps,
            part_counts=part_counts,
            start=position_text(start),
            discard=discard,
            dispatch=dispatch,
            watch=watch_of(watch),
            guard_database=guard_database or source,
            output=entries,
            keep=tuple(_listed(keep)),
            allow_empty=allow_empty,
            exempt=tuple(_listed(exempt)),
            checks=checks_of(check),
            totals=totals,
            ready=ready,
            version=version,
            after=after,
            seal_columns=seal._columns_in(entries) if seal else None,
            minimums=Minimums.of(seal.minimum, has_currency=seal.currency is not None) if seal else None,
            accounts=AccountQuery.of(seal.account) if seal else None,
            holds_on_change=bool(calendar and seal and seal.hold_on_change),
            redo_check=redo_doubts.find,
            has_paid=redo_doubts.has_paid,
        )
        if self._skips_job(name):
            return Outcome.STOPPED
        reads = () if reads is None else reads
        terms = Terms(ttl, timeout, on_lost=None)
        return self._call(job, period, source, reads=reads, terms=terms, wait=wait, expect_every=expect_every)

    def release(
        self,
        name: str,
        period: str | Calendar | None = None,
        *,
        after: str,
        to: str,
        approved: Callable[[PeriodResult], bool] | None = None,
        approve_within: float | timedelta | None = None,
        first: str | None = None,
        database: DatabaseSource = None,
        kind: str | None = None,
        ttl: float = 30,
    ) -> Outcome:
        """A job that enqueues a transfer for each payee that the job `after` has sealed. Call it on a timer.

        A period waits until three things are true: the period is finished, every doubt about the period is dismissed,
        and `approved` returns true. If the rows differ from the seal, the call raises Unsendable and enqueues nothing.
        A period that is redone is released again, after a new approval.

        **What is sent**

        - `name`: this job's own name, of at most 100 bytes and without a slash.
        - `after`: the name of the job that has sealed the payees and amounts.
        - `to`: the kind of the transfers. The worker of this kind has a Sender.

        **Which periods**

        - `period`: a period's name without a slash, or a Calendar. Without `period`, the release takes the calendar and
          the kind of the job `after`.
        - `first`: a later period to begin with, if the earlier periods were paid by other means. Passing both `first`
          and `period` raises ValueError.
        - `kind`: the kind of both jobs. With `period`, the default is "settlement".

        **Approval**

        - `approved`: required. Gets the period's PeriodResult, and returns true if the period may be sent. If you want
          no approval, pass `lambda _: True`.
        - `approve_within`: seconds or a timedelta, of at most 400 days. A period that has waited this long for approval
          is reported as late. The default is seven days.

        **Database and lease**

        - `database`: the database of the sealed output. The default is the client's database, or else Django's default
          database.
        - `ttl`: the seconds for which the lease lasts without a renewal. The default is 30.
        """
        if not callable(approved):  # Python's own error for a missing argument would not say what to write.
            raise TypeError(messages.APPROVAL_MISSING(name))
        if self._skips_job(name):
            return Outcome.STOPPED
        source = self._database_of_job(database)
        if period is None:
            kind, period = self._inherit_calendar(source, kind, check_name(name, NAME_BYTES), after, first)
        elif first is not None:
            raise ValueError("first is for a release that takes its job's calendar: leave out the period")
        kind, calendar = kind or "settlement", _calendar_of(period)
        if not calendar and "/" in str(period):
            raise ValueError(f"invalid period {period!r}: the name of a period that is released has no slash")
        label, sealed_job = f"{kind}/{check_name(name, NAME_BYTES)}", f"{kind}/{after}"
        report = functools.partial(self._report, kind)
        approval = ReleaseApproval(sealed_job, approved, report, keeps_order=calendar is not None)
        release = Release(label, sealed_job, Outbox(to), approval)
        within_s = approve_within.total_seconds() if isinstance(approve_within, timedelta) else approve_within
        job = JobSpec(
            kind=kind,
            name=name,
            calendar=calendar,
            steps={"copy": release.copy, "enqueue": release.enqueue},
            part_counts={"copy": 1, "enqueue": 1},
            start=position_text(""),
            discard=lambda _: None,  # A transfer that is enqueued twice is sent once, so there is nothing to undo.
            guard_database=source,
            ready=None,
            after=check_name(after, NAME_BYTES),
            redo_check=redo_doubts.find,
            has_paid=redo_doubts.has_paid,
            release=ReleaseHooks(
                find_obstacle=approval.find_obstacle,
                conclude=release.conclude,
                approve_within_s=within_s,
            ),
        )
        terms = Terms(ttl, RELEASE_TIMEOUT_S, on_lost=None)
        preparation = ReleasePreparation(label, sealed_job, transfer_kind=to)
        outcome = self._call(job, period, source, reads=[], terms=terms, wait=RELEASE_WAIT_S, preparation=preparation)
        with contextlib.closing(Transactions(source)) as transactions:
            differences.report(sealed_job, transactions, approval.report_on)
        return outcome

    def result_of(
        self, name: str, period: str, *, database: DatabaseSource = None, kind: str = "settlement"
    ) -> PeriodResult | None:
        """What the job has recorded of that period, for an approval. None unless it has finished. Needs no Kafka."""
        return read_result(self._database_of_job(database), f"{kind}/{name}", period)

    def sealed_list(
        self, name: str, period: str, *, database: DatabaseSource = None, kind: str = "settlement"
    ) -> SealedList | None:
        """Whom that period pays, and how much. None unless it has finished. Needs no Kafka.

        Raises Unsendable if the period has no seal, or if its rows differ from the seal.
        """
        return read_list(self._database_of_job(database), f"{kind}/{name}", period)

    def _skips_job(self, name: str) -> bool:
        """Says so if the client is disabled. The test kit needs no connection, so it runs the job all the same."""
        if self._is_enabled or _backend.current.cluster:
            return False
        log.warning(messages.DISABLED_JOB(name, disabled.SETTING))
        return True

    def _database_of_job(self, database: Source) -> Source:
        if not (source := database or self._database or _frameworks.default_database()):
            raise ValueError("a job needs the database of its output: pass database= to the client or the job")
        return source

    def _report(self, kind: str, lease: str, data: Json) -> Json:
        return self._connect().link.call(kind, "report", lease, data | {"holder": self.holder}, "reported")

    def _failure_reporter(self, kind: str, job: str, period: str) -> EarlyFailureReporter:
        def tell(data: Json) -> None:
            self._connect().link.tell(kind, "report", f"{job}/{period}", data)

        return EarlyFailureReporter(f"{kind}/{job}", functools.partial(self._report, kind, f"{job}/{period}"), tell)

    def _inherit_calendar(
        self, source: Source, kind: str | None, name: str, after: str, first: str | None
    ) -> tuple[str, Calendar]:
        _frameworks.drop_unusable()
        failures = self._failure_reporter(kind or "settlement", name, "first")
        with contextlib.closing(Transactions(source)) as transactions, failures.watching(transactions):
            return inherited_calendar.find(transactions, kind=kind, release=name, job=after, first=first)

    def _call(
        self,
        job: JobSpec,
        period: str | Calendar,
        source: Source,
        *,
        reads: Any,
        terms: Terms,
        wait: float,
        expect_every: float | None = None,
        preparation: ReleasePreparation | None = None,
    ) -> Outcome:
        start_fields = fields(job=job.name, afresh=True, require_guarded=True, expect_every_ms=millis(expect_every))
        declared_reads = reads if callable(reads) else _listed(reads)
        failures = self._failure_reporter(job.kind, job.name, period.first if isinstance(period, Calendar) else period)

        def report(period_name: str, data: Json) -> Json:
            failures.end_preparation()
            name_check.require(period_name)
            return self._report(job.kind, f"{job.name}/{period_name}", data)

        def start(owed: Period, more_fields: Json, gives_up: Callable[[Json], bool], stored_basis: str | None) -> Run:
            watch = for_period(job.watch, owed)

            def basis_of(resources: list[str]) -> RunBasis:
                basis = (_backend.current.basis or RunBasis)(job.guard_database, watch, resources)
                basis.prefers_fast_digests = job.prefers_fast_digests(stored_basis)
                return basis

            resources = _listed(for_period(declared_reads, owed))
            failures.end_preparation()
            name_check.require(owed.name)
            return start_run(
                self._connect(),
                kind=job.kind,
                name=f"{job.name}/{owed}",
                resources=resources,
                data=start_fields | more_fields,
                wait=wait,
                terms=terms,
                basis_of=basis_of,
                is_transactional=True,
                is_sparing=True,
                gives_up=gives_up,
            )

        _frameworks.drop_unusable()
        if not isinstance(period, Calendar):
            check_name(period, NAME_BYTES)
        with (
            self._calls.running() as stop,
            contextlib.closing(Transactions(source)) as transactions,
            failures.watching(transactions),
        ):
            if preparation:
                preparation.prepare(transactions, failures)
            name_check = NameCheck(job, transactions, functools.partial(self._report, job.kind))
            host = Host(holder=lambda: self.holder, start=start, report=report, stop=stop)
            try:
                if isinstance(period, Calendar):
                    reopen_periods = preparation.reopen_redone_periods if preparation else None
                    return CalendarCall(job, period, host, transactions).settle(reopen_periods)
                if preparation:
                    preparation.reopen_redone_periods(transactions, only=period)
                return PeriodCall(job, Period(period), host, transactions).settle()
            except Abandoned as abandoned:
                log.warning("%s", abandoned)
                return Outcome.STOPPED

    def worker(
        self,
        kind: str,
        handler: Callable[[Item], Json | None | Awaitable[Json | None]] | Deleter,
        **options: Unpack[WorkerOptions],
    ) -> Worker:
        """Starts calling `handler` on `concurrency` threads, and claims `prefetch` more items in advance.

        Without `prefetch`, a Sender's worker claims in advance only the transfers that it can begin at once.
        A lease is renewed until the handler returns or `timeout` seconds pass without a `check`.
        A coroutine function runs on the caller's event loop, or without one on a loop of the client's.
        """
        return self._start_worker(kind, handler, False, options)

    def batch_worker(
        self, kind: str, handler: Callable[[Batch], Awaitable[None] | None], **options: Unpack[WorkerOptions]
    ) -> Worker:
        """Like `worker`, but the handler gets all the items of a bundle at once."""
        return self._start_worker(kind, handler, True, options)

    def request(
        self, kind: str, name: str, payload: Json | None = None, *, delay: float | None = None, again: bool = False
    ) -> None:
        """Adds an item unless it is already waiting. Raises Held if a worker has it, and Final if it has ended."""
        data = fields(payload=check_payload(payload), delay_ms=millis(delay), again=again or None)
        self._connect().link.call(kind, "request", name, data, "requested")

    def request_many(
        self, kind: str, items: Iterable[str] | Mapping[str, Json], *, delay: float | None = None, again: bool = False
    ) -> dict[str, str]:
        """Adds names, or names with payloads, up to 1,000 per message. Returns the outcomes of the refused names."""
        if isinstance(items, str):
            raise TypeError("items must be a list of names, not one string")
        pairs = items.items() if isinstance(items, Mapping) else ((name, None) for name in items)
        link, refused = self._connect().link, dict[str, str]()

        def valid() -> Iterator[tuple[None, str, Json]]:
            for name, payload in pairs:
                try:
                    yield None, check_name(name), fields(lease=name, payload=check_payload(payload))
                except (TypeError, ValueError) as error:
                    log.warning("%s item %r was not requested: %s", kind, name, error)
                    refused[str(name)] = "malformed"

        for _, part in split(valid()):
            data = fields(items=part, delay_ms=millis(delay), again=again or None)
            result = link.call(kind, "request", link.holder, data, "answered")
            if "original" in result:
                raise Unanswered(messages.BULK_RESULT_LOST(kind))
            refused |= {
                one["lease"]: one["outcome"] for one in result.get("items", ()) if one["outcome"] != "requested"
            }
        return refused

    def cancel(self, kind: str, name: str, reason: str | None = None) -> None:
        """Cancels an item or run, so that its holder becomes stale. Raises Final if it has ended."""
        data = fields(actor=self.holder, reason=reason_of(reason) if reason else None)
        self._connect().link.call(kind, "cancel", name, data, "cancelled")

    async def arequest(self, kind: str, name: str, payload: Json | None = None, **options: Any) -> None:
        await _async.in_thread(lambda: self.request(kind, name, payload, **options))

    async def arequest_many(
        self, kind: str, items: Iterable[str] | Mapping[str, Json], **options: Any
    ) -> dict[str, str]:
        return await _async.in_thread(lambda: self.request_many(kind, items, **options))

    async def acancel(self, kind: str, name: str, reason: str | None = None) -> None:
        await _async.in_thread(lambda: self.cancel(kind, name, reason))

    async def aclose(self) -> None:
        await _async.in_thread(self.close)

    def send(self, kind: str, command: str, subject: str, data: Json | None = None) -> str:
        """Sends any command and returns its id once Kafka has it, without waiting for the result."""
        link = self._connect().link
        sent = link.ask(kind, command, subject, data or {})
        try:
            link.wait(sent, lambda: sent.is_delivered)
        finally:
            link.forget(sent)
        return sent.id

    def results(self, positions: Mapping[int, Sequence[int]] | None = None, *, from_end: bool = False) -> Results:
        """Reads the results of all holders, from `positions` or else from the topic's beginning or end."""
        if cluster := _backend.current.cluster:
            return cast(Results, cluster.results(positions or {}, from_end))
        if not self._is_enabled:
            raise LeaseError(messages.DISABLED(disabled.SETTING))
        return Results(self._kafka, positions or {}, from_end, self._timeout)

    def close(self) -> None:
        """Stops the jobs at their next chunk, drains the workers and disconnects.

        Other open runs are lost, and left to expire as they may still be writing.
        A run whose ending waits for a transaction keeps the connection until then. In a forked child, does nothing.
        """
        if self._pid not in (None, os.getpid()):
            return
        with self._lock:
            workers = list(self._workers)
        for worker in workers:
            worker._stop_claiming()
        self._calls.stop()
        for worker in workers:
            worker.close()
        with self._lock:
            self._is_closed = True
        if runs := self._connections.get(_backend.current):
            runs.close()
        OBSERVERS.close()

    def _check_usable(self) -> None:
        if self._is_closed:
            raise LeaseError("the client is closed")
        self._pid = os.getpid()

    def _check_process(self) -> None:
        """Comes before the lock, which another thread may have held at the fork."""
        if self._pid not in (None, os.getpid()):
            raise LeaseError("the client was used before this process was forked; create one in each process")

    def _new_link(self) -> Link:
        cluster = _backend.current.cluster
        link_class = Link if self._is_enabled else disabled.DisabledLink
        return cluster.link(self) if cluster else link_class(self._kafka, self._name, self._timeout)

    def _start_worker(self, kind: str, handler: Any, bundles: bool, options: WorkerOptions) -> Worker:
        deleter = handler if isinstance(handler, Deleter) else None
        looks_ahead = isinstance(handler, Sender) and "prefetch" not in options
        rechecks = None
        # A subclass may prepare what `hold` needs, and a test kit has no rows to postpone.
        if type(handler) is Sender and _backend.current.outboxes is None:
            handler, rechecks = handler._with_rechecks(kind)
        handler, loop = adapt(handler, bundles)
        self._check_process()
        if deleter:
            self._check_usable()
            deleter._start(kind, self._kafka)
        with self._lock:
            self._check_usable()
            worker = Worker(self._new_link, kind, handler, loop, looks_ahead, **options)
            self._workers.add(worker)
            if rechecks:
                worker._on_drain = rechecks.stop
                rechecks.start(worker._link)
        if deleter and _backend.current.outboxes is None:  # for `leasectl doctor`, and so not in a test kit
            worker._link.tell(kind, "report", "deleter", fields(code="deleter"))
        return worker

    def _connect(self) -> Runs:
        self._check_process()
        with self._lock:
            self._check_usable()
            if _backend.current not in self._connections:
                self._connections[_backend.current] = Runs(self._new_link())
            return self._connections[_backend.current]


def _listed(names: str | Iterable[str]) -> list[str]:
    return [names] if isinstance(names, str) else list(names)


def _calendar_of(period: object) -> Calendar | None:
    if not isinstance(period, str | Calendar):
        raise TypeError(f"a job's period is a leasehold.Calendar or a name, not {type(period).__name__}")
    return period if isinstance(period, Calendar) else None
