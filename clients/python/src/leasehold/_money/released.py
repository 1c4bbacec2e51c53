"""Reads what the releases of a period have copied and paid. It writes nothing."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from .. import _messages as messages
from .._db import sql
from .._job.store import job_table, release_note
from .._job.store.job_table import name_of
from .._job.store.plan import Plan
from .._job.store.schema import can_read
from .._link.kafka import log
from . import names
from .preview import ZERO, Payment, TransferBalance
from .states import PAID, PERHAPS_PAID, State
from .transfer import UNEXPORTED
from .transfer_row import TransferRow


class ReleasedPeriod:
    """One period of the sealed job, in the driver's open transaction. Amounts are by the keys of names.py."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver, self._run = driver, run

    def can_read(self) -> bool:
        return can_read(self._driver, name_of("due")) and can_read(self._driver, name_of("transfer"))

    def read_seal(self) -> str | None:
        """Returns the seal of the latest release, or None if there was none or this login may not know."""
        if self.can_read():
            return self._select("min(seal)", "due")[0][0] or None
        if release_note.read(self._driver, self._run).exists:
            log.warning(messages.TRANSFERS_UNREADABLE(self._run))
        return None

    def has_records(self) -> bool:
        return self.can_read() and bool(self._select("payee", "transfer"))

    def read_amounts(self) -> dict[str, Decimal]:
        """Returns the amounts of the latest release."""
        return {key: Decimal(amount) for key, amount in self._select("payee, amount", "due")}

    def read_paid(self, key: str) -> Decimal | None:
        """Returns the amount that the payee has got, or None if the transfer is unpaid or waits for a batch file."""
        if not can_read(self._driver, name_of("transfer")):
            return None
        query = f"SELECT state, amount, receipt FROM {name_of('transfer')} WHERE run = %s AND payee = %s"
        for state, amount, receipt in sql.texts(self._driver, query, job_table.key_of(self._run), key):
            if State(state) in PAID and receipt != UNEXPORTED:
                return Decimal(amount)
        return None

    def read_balances(self, plan: Plan, sealed: Mapping[str, Decimal]) -> list[TransferBalance]:
        """Returns a balance for each transfer that is in the plan's sealed amounts, or has a record."""
        released = self.read_amounts()
        first = ReleasedPeriod(self._driver, release_note.run_of(self._run)).read_amounts() or released
        rows = self._select("payee, state, amount, receipt, verdict", "transfer")
        records = {
            key: TransferRow(State(state), amount, receipt=receipt, verdict=verdict)
            for key, state, amount, receipt, verdict in rows
        }
        note = release_note.read(self._driver, self._run)
        balances = []
        for key in sealed.keys() | records.keys():
            currency = names.currency_of(key, plan) if key in sealed else names.released_currency_of(key, note)
            payment = Payment(f"{self._run}/{key}", names.payee_of(key, currency), sealed.get(key, ZERO), currency)
            row = records.get(key, TransferRow())
            state, recorded = _state_at_bank(row), Decimal(row.amount)
            if state in PERHAPS_PAID and not recorded:  # A restore has lost the amount.
                recorded = released.get(key) or payment.amount
            latest, earliest = released.get(key, ZERO), first.get(key, ZERO)
            balances.append(TransferBalance(payment, latest, state, recorded, earliest, row.waits_for_file))
        return balances

    def _select(self, columns: str, table: str) -> list[list[Any]]:
        query = f"SELECT {columns} FROM {name_of(table)} WHERE run = %s"
        return sql.texts(self._driver, query, job_table.key_of(self._run))


def _state_at_bank(row: TransferRow) -> State:
    """A transfer that is set aside for a batch file is recorded as sent, although only an export pays it."""
    if row.receipt != UNEXPORTED:
        return row.state
    return State.UNSENT if row.waits_for_file else State.UNDECIDED
