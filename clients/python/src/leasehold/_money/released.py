"""Reads what the releases of a period have copied and paid. It writes nothing."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any

from .. import _backend
from .. import _say as say
from .._db import sql
from .._job.store.job_store import Record, Row, is_missing
from .._link.kafka import log
from .._wire import Json, parse_object
from . import names
from .preview import ZERO, Payment, Standing
from .states import PERHAPS_PAID, State
from .tables import name_of


def note_record_of(run: str) -> Record:
    """The row of leasehold_job that has what the period's releases have noted. It outlasts a redo."""
    return Record(run.replace("/", "/~released/", 1))


def read_note(driver: Any, run: str) -> Json:
    return parse_object((note_record_of(run).read_period(driver) or Row()).position)


class ReleasedPeriod:
    """One period of the sealed job, in the driver's open transaction. Amounts are by the keys of names.py."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver, self._run = driver, run

    def read_seal(self) -> str | None:
        """The seal of the latest release. None if there was none, or if this login may not know."""
        if self._can_read("due") and self._can_read("transfer"):
            return self._select("min(seal)", "due")[0][0] or None
        if read_note(self._driver, self._run):
            log.warning(say.TRANSFERS_UNREADABLE(self._run))
        return None

    def read_amounts(self) -> dict[str, Decimal]:
        """The amounts of the latest release."""
        return {key: Decimal(amount) for key, amount in self._select("payee, amount", "due")}

    def read_standings(self, plan: Json, sealed: Mapping[str, Decimal]) -> list[Standing]:
        """One for each transfer that the plan's sealed amounts have, or that has a record."""
        released = self.read_amounts()
        rows = self._select("payee, state, amount", "transfer")
        records = {key: (State(state), Decimal(amount)) for key, state, amount in rows}
        earlier_currencies = read_note(self._driver, self._run).get("currencies", ())
        standings = []
        for key in sealed.keys() | records.keys():
            if key in sealed:
                currency = names.currency_of(key, plan)
            else:
                currency = next((code for code in earlier_currencies if code and key.endswith(f"/{code}")), None)
            payment = Payment(f"{self._run}/{key}", names.payee_of(key, currency), sealed.get(key, ZERO), currency)
            state, recorded = records.get(key, (State.UNSENT, ZERO))
            if state in PERHAPS_PAID and not recorded:  # A restore has lost the amount.
                recorded = released.get(key) or payment.amount
            standings.append(Standing(payment, released.get(key, ZERO), state, recorded))
        return standings

    def _can_read(self, table: str) -> bool:
        """PostgreSQL is asked, because a failed statement would end its transaction."""
        if sql.dialect(self._driver) == sql.POSTGRESQL:
            query = "SELECT 1 WHERE has_table_privilege(to_regclass(%s), 'SELECT')"
            return bool(sql.texts(self._driver, query, name_of(table)))
        try:
            sql.rows(self._driver, f"SELECT 1 FROM {name_of(table)} LIMIT 0")
        except Exception as error:
            if not is_missing(error):
                raise
            return False
        return True

    def _select(self, columns: str, table: str) -> list[list[Any]]:
        query = f"SELECT {columns} FROM {name_of(table)} WHERE run = %s"
        return sql.texts(self._driver, query, _backend.current.job_prefix + self._run)
