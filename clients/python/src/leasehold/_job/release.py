"""A release: the job that copies another's sealed amounts, and enqueues one transfer for each payee."""

from collections import defaultdict
from collections.abc import Callable
from decimal import Decimal, localcontext

from .. import _say as say
from .._db import outbox, sql, transfers
from .._db.transfers import Transfers
from .._errors import LeaseError, NotCommitted, Unsendable
from .._link.kafka import log
from .._outbox import Outbox
from .._wire import Json, fields
from .calendar import period_in
from .chunks import DONE, Chunk
from .entries import Name
from .findings import Unready, answer_of, digest_of_earlier, digests_in
from .record import PERIOD, PeriodState, Record, Row, create_table
from .result import PeriodResult
from .seal import Sealed
from .seal_faults import describe_fault, find_fault
from .transactions import Transactions
from .unheard import Unheard


class Release:
    def __init__(
        self,
        kind: str,
        name: str,
        after: str,
        to: str,
        approved: Callable[[PeriodResult], bool] | None,
        report: Callable[[str, Json], Json],
    ) -> None:
        """`report` takes the name of any period's lease."""
        self._kind, self._name, self._after, self._outbox = kind, name, after, Outbox(to)
        self._approved, self._report = approved, report
        self._compared = set[str]()
        """The seals that this call has compared with their rows."""
        if approved is None:
            log.warning(say.NO_APPROVAL(f"{kind}/{name}"))
        elif not callable(approved):
            raise TypeError(f"approved is a function that gets a period's result, not {approved!r}")

    def prepare(self, transactions: Transactions, unheard: Unheard) -> None:
        """Raises in a copy of the database, whose outbox is held, before the coordinator hears of it."""
        try:
            with transactions.begin() as opened:
                outbox.current().lock_sent(opened.connection, self._outbox.kind, [])
        except Exception as error:
            if sql.is_denied(error):
                raise LeaseError(say.OUTBOX_DENIED(f"{self._kind}/{self._name}", sql.message_of(error))) from error
            if not outbox.is_held(error):
                raise
            unheard.is_heard = True
            raise LeaseError(say.OUTBOX_HELD(f"{self._kind}/{self._name}", self._outbox.kind)) from error
        self._create_tables(transactions)
        if Record(f"{self._kind}/{self._name}").read_or_create(transactions) is not None:
            self._reopen_redone(transactions)

    def _create_tables(self, transactions: Transactions) -> None:
        """One error has all statements, so that a DBA is asked once."""
        refusals = []
        for table, columns in transfers.COLUMNS.items():
            try:
                create_table(transactions, transfers.name_of(table), columns, f"{self._kind}/{self._name}")
            except LeaseError as refusal:
                refusals.append(refusal)
        if refusals:
            raise LeaseError("; ".join(map(str, refusals))) from refusals[0].__cause__

    def _reopen_redone(self, transactions: Transactions) -> None:
        """Makes each released period owed again whose sealed job has finished it anew."""
        with transactions.begin() as (_, driver, _):
            own, earlier = (Record(f"{self._kind}/{job}").read_finished(driver) for job in (self._name, self._after))
        for period in own.keys() & earlier.keys():
            if digest_of_earlier(earlier[period]) not in digests_in(own[period].basis):
                record = Record(f"{self._kind}/{self._name}/{period}")
                row = record.read(transactions).get(PERIOD, Row())
                if row.state is PeriodState.FINISHED and row.fence == own[period].fence and "release" in row.plan:
                    record.replace(transactions, row, PeriodState.MUST_START_OVER, row.position)

    def is_ready(self, chunk: Chunk) -> bool:
        """A period without a usable seal is ready to fail, so that nobody is asked to approve it."""
        run, plan = self._run_of(chunk), self._read_earlier(chunk).plan
        if "seal" not in plan or "unsendable" in plan:
            return True
        if plan.get("doubts") and "doubts_dismissed_by" not in self._report(f"{self._after}/{chunk.period}", {}):
            raise Unready(say.RELEASE_IN_DOUBT(run))
        if self._approved is not None and not answer_of(
            self._approved(PeriodResult._of(chunk.period, plan)), "approved"
        ):
            raise Unready(say.AWAITING_APPROVAL(run, plan["seal"]))
        return True

    def copy(self, chunk: Chunk) -> object:
        """The copy is checked, not the output, so no edit can come between the check and a transfer."""
        driver, run, plan = sql.driver_of(chunk.connection), self._run_of(chunk), self._require_earlier(chunk)
        table, seal = Transfers(driver, run), plan["seal"]
        if not table.has_copy(seal):
            self._compare(Sealed(driver, run, plan, period_in(plan, chunk.period)), run, plan, table)
            for page in table.pages(seal):
                for payee, amount in page:
                    if fault := describe_fault(payee, 1, amount):
                        raise Unsendable(say.UNSENDABLE(run, fault))
        table.replace_earlier(seal)
        return DONE

    def enqueue(self, chunk: Chunk) -> object:
        """The last payee comes last and alone, so that its arrival shows that the outbox has sent them all.

        Any other who has been paid the same amount is left out, and so is never shown as waiting.
        """
        driver, run, plan = sql.driver_of(chunk.connection), self._run_of(chunk), self._require_earlier(chunk)
        table, seal = Transfers(driver, run), plan["seal"]
        if "seal_checked" not in plan and seal not in self._compared:  # release 0.6.0 may have made the copy
            sealed = Sealed(driver, run, plan, period_in(plan, chunk.period))
            if not isinstance(sealed.amount, Name):
                self._compare(sealed, run, plan, None)
        if not (page := table.page(seal, chunk.position)):
            return DONE
        by_amount, (last, last_amount), sent = defaultdict(list), page[-1], table.sent(page[0][0], page[-1][0])
        for payee, amount in page[:-1]:
            if sent.get(payee) != amount:
                by_amount[amount].append(payee)
        needs_last = sent.get(last) != last_amount or not table.page(seal, last)
        for amount, payees in [*by_amount.items(), *[(last_amount, [last])] * needs_last]:
            payload = {"amount": amount if Decimal(amount) else "0", "seal": seal}
            self._outbox.enqueue_all(chunk.connection, [f"{run}/{payee}" for payee in payees], payload)
        return last

    def conclude(self, chunk: Chunk) -> Json:
        """The members of the period's plan that its result publishes."""
        run, seal = self._run_of(chunk), self._require_earlier(chunk)["seal"]
        count, total, last = 0, Decimal(), None
        with localcontext() as exact:
            exact.prec = 2 * transfers.AMOUNT_CHARACTERS
            for page in Transfers(sql.driver_of(chunk.connection), run).pages(seal):
                amounts = list(filter(None, (Decimal(amount) for _, amount in page)))
                count, total, last = count + len(amounts), sum(amounts, total), page[-1][0]
        released = fields(kind=self._outbox.kind, prefix=f"{run}/", count=count, last=last)
        return {"transfers": released, "totals": {"amount": f"{total:f}"}}

    def _compare(self, sealed: Sealed, run: str, plan: Json, table: Transfers | None) -> None:
        """Raises unless the rows can be sent, and are those of the seal. With a table, it compares a new copy."""
        if fault := find_fault(sealed):
            raise Unsendable(say.UNSENDABLE(run, fault))
        if sealed.digest(table.copy(plan["seal"], *sealed.amounts()) if table else None) != plan["seal"]:
            may_be_wrong = "seal_checked" not in plan and sealed.is_aggregate
            change = say.SEAL_BROKEN_OR_WRONG if may_be_wrong else say.SEAL_BROKEN
            raise Unsendable(change(run, plan["sealing"]["table"]))
        self._compared.add(plan["seal"])

    def _run_of(self, chunk: Chunk) -> str:
        return f"{self._kind}/{self._after}/{chunk.period}"

    def _read_earlier(self, chunk: Chunk) -> Row:
        return Record(self._run_of(chunk)).read_in(sql.driver_of(chunk.connection)).get(PERIOD, Row())

    def _require_earlier(self, chunk: Chunk) -> Json:
        """The plan of the result that this attempt has found to be ready. Raises unless it has a usable seal."""
        own = Record(f"{self._kind}/{self._name}/{chunk.period}").read_in(sql.driver_of(chunk.connection))
        if digest_of_earlier(earlier := self._read_earlier(chunk)) not in digests_in(own.get(PERIOD, Row()).basis):
            raise NotCommitted(say.REDONE_IN_RELEASE(self._run_of(chunk)))
        plan = earlier.plan
        if "seal" not in plan:
            raise Unsendable(say.UNSEALED(self._run_of(chunk)))
        if "unsendable" in plan:
            raise Unsendable(say.UNSENDABLE(self._run_of(chunk), plan["unsendable"]))
        return plan
