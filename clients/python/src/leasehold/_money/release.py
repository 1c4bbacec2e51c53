"""A release: the job that copies another's sealed amounts, and enqueues one transfer for each payee."""

from collections.abc import Callable
from decimal import Decimal

from .. import _say as say
from .._db import outbox, sql
from .._errors import LeaseError, NotCommitted, Unsendable
from .._job.calendar import period_in
from .._job.chunks import DONE, Chunk
from .._job.output.entries import Name
from .._job.period.facts import Unready, answer_of, digest_of_earlier, digests_in
from .._job.store.job_store import PERIOD, PeriodState, Record, Row, create_table
from .._job.result import PeriodResult
from .._job.seal import Sealed
from .._job.sealing.seal_faults import describe_fault, find_fault
from .._job.transactions import Transactions
from .._job.early_failures import Unheard
from .._link.kafka import log
from .._message import extend, split
from .._outbox import Outbox
from .._wire import Json, encode, fields, reason_of
from . import names, redo_doubts, tables
from .preview import add_up
from .tables import Transfers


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
        self._approved, self._report, self._label = approved, report, f"{kind}/{name}"
        self._compared = set[str]()
        """The seals that this call has compared with their rows."""
        if approved is None:
            log.warning(say.NO_APPROVAL(self._label))
        elif not callable(approved):
            raise TypeError(f"approved is a function that gets a period's result, not {approved!r}")

    def prepare(self, transactions: Transactions, unheard: Unheard) -> None:
        """Raises in a copy of the database, whose outbox is held, before the coordinator hears of it."""
        try:
            with transactions.begin() as opened:
                outbox.current().lock_sent(opened.connection, self._outbox.kind, [])
        except Exception as error:
            if sql.is_denied(error):
                raise LeaseError(say.OUTBOX_DENIED(self._label, sql.message_of(error))) from error
            if not outbox.is_held(error):
                raise
            unheard.is_heard = True
            raise LeaseError(say.OUTBOX_HELD(self._label, self._outbox.kind)) from error
        self._create_tables(transactions)
        if Record(self._label).read_or_create(transactions) is not None:
            self._reopen_redone(transactions)

    def _create_tables(self, transactions: Transactions) -> None:
        """One error has all statements, so that a DBA is asked once. Only `leasectl apply` adds to older tables."""
        refusals, is_new = [], True
        for table, columns in tables.COLUMNS.items():
            try:
                if table != "return" or is_new:
                    was_missing = create_table(transactions, tables.name_of(table), columns, self._label)
                    is_new = was_missing or table != "transfer"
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
        self._refuse_late_doubt(chunk, plan)
        if plan.get("doubts") and "doubts_dismissed_by" not in self._report(f"{self._after}/{chunk.period}", {}):
            raise Unready(say.RELEASE_IN_DOUBT(run))
        if self._approved is not None and not answer_of(
            self._approved(PeriodResult._of(chunk.period, plan)), "approved"
        ):
            raise Unready(say.AWAITING_APPROVAL(run, plan["seal"]))
        return True

    def _refuse_late_doubt(self, chunk: Chunk, plan: Json) -> None:
        """A payment may have been recorded since the redo finished, or an older client may have finished it."""
        run, lease = self._run_of(chunk), f"{self._after}/{chunk.period}"
        known_codes = {split(doubt)[1] for doubt in plan.get("doubts", ())}
        found = redo_doubts.find(sql.driver_of(chunk.connection), run, plan)
        if not (doubts := [doubt for doubt in found if split(doubt)[1] not in known_codes]):
            return
        reason = say.REDO_IN_DOUBT(doubts[0])
        if "doubts_dismissed_by" not in self._report(lease, {"code": "blocked", "reason": reason_of(reason)}):
            raise Unready(extend(say.RELEASE_IN_DOUBT(run), f"; {split(reason)[0]}"))
        self._report(lease, {})  # This takes the report back.

    def copy(self, chunk: Chunk) -> object:
        """The copy is checked, not the output, so no edit can come between the check and a transfer."""
        driver, run, plan = sql.driver_of(chunk.connection), self._run_of(chunk), self._require_earlier(chunk)
        table, seal = Transfers(driver, run), plan["seal"]
        seals = table.read_seals()
        earlier = [one for one in seals if one != seal]
        if "currency" in plan["sealing"] and table.read(seal, "")[3]:
            raise LeaseError(say.RECORD_OUTDATED("a seal's currency"))
        if seal not in seals:
            self._compare(Sealed(driver, run, plan, period_in(plan, chunk.period)), run, plan, table)
            currencies = set()
            for page in table.pages(seal):
                for key, amount in page:
                    if fault := describe_fault(key, 1, amount):
                        raise Unsendable(say.UNSENDABLE(run, fault))
                    currencies.add(names.currency_of(key, plan) or "")
            _note(table, plan, currencies, bool(earlier))
        table.replace_earlier(seal, earlier)
        return DONE

    def enqueue(self, chunk: Chunk) -> object:
        """The last payee comes last, so that its arrival shows that the outbox has sent them all.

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
        last, sent = page[-1][0], table.sent(page[0][0], page[-1][0])
        payloads = {
            f"{run}/{key}": names.payload_of(amount, seal, names.currency_of(key, plan) if Decimal(amount) else None)
            for key, amount in page
            if sent.get(key) != amount or (key == last and not table.page(seal, last))
        }
        payload = payloads.pop(f"{run}/{last}", None)
        if texts := {name: encode(one).decode() for name, one in payloads.items()}:
            outbox.current().store_each(chunk.connection, self._outbox.kind, texts)
        if payload is not None:
            self._outbox.enqueue(chunk.connection, f"{run}/{last}", payload)
        return last

    def conclude(self, chunk: Chunk) -> Json:
        """The members of the period's plan that its result publishes."""
        run, plan = self._run_of(chunk), self._require_earlier(chunk)
        count, totals, last = 0, {} if "currency" in plan["sealing"] else {"amount": Decimal()}, None
        for page in Transfers(sql.driver_of(chunk.connection), run).pages(plan["seal"]):
            amounts = [(names.currency_of(key, plan), Decimal(amount)) for key, amount in page if Decimal(amount)]
            count, totals, last = count + len(amounts), add_up([*totals.items(), *amounts]), page[-1][0]
        released = fields(kind=self._outbox.kind, prefix=f"{run}/", count=count, last=last)
        return {"transfers": released, "totals": {name: f"{total:f}" for name, total in totals.items()}}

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


def _note(table: Transfers, plan: Json, currencies: set[str], is_redone: bool) -> None:
    """What outlasts a redo: the payee's column of the first payments, and all currencies. Release 0.6.0 had none."""
    _, last = table.read_plans()
    earlier = last.get("currencies", [""] * is_redone)
    payee = last.get("payee") if is_redone and table.may_have_paid() else plan["sealing"]["payee"]
    note = fields(payee=payee, currencies=sorted({*earlier, *currencies}), redone=is_redone)
    if last.get("marked"):
        note |= {"marked": last["marked"], "marked_since": last["marked_since"]}
    table.note_released(note, not last)
