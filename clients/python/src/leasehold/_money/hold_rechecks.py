"""Asks `hold` again shortly before a held transfer's row is due, and postpones the row if the hold stays.

That takes no grant, and so none of the bank's rate. In every other case, and if this thread fails, the row is forwarded
and an attempt decides.
"""

import contextlib
import random
import threading
from collections.abc import Iterator

from .. import _frameworks
from .._db import outbox, sql
from .._db.database import Source
from .._errors import LeaseError
from .._job.transactions import OpenTransaction, Transactions
from .._link.kafka import log
from .._link.link import Link, clock
from .._wire import reason_of
from . import names
from .held_rows import LEAD_S, HeldRows
from .held_transfer import SenderOptions, argument_of, read_account
from .states import State
from .tables import TransferTables
from .transfer_row import DETAIL_CHARACTERS

HOLD_FIRST_S, HOLD_MAX_S = 4, 900
PAUSE_MIN_S, PAUSE_MAX_S = 1, 15  # The pause between two looks grows by a second while they find nothing.
STOPS_LAST_S = 10  # The coordinator's answer is used for this long.
_SHUFFLED_MAX = 100  # Apart from that, the rows that are due first are asked about first.


def delay_s(asked_count: int, *, is_rechecked: bool, waiting_count: int = 0) -> int:
    """Returns when a held transfer's row is due, as tests/clients/rules/holds.txt says."""
    until_question_s = max(HOLD_FIRST_S << min(asked_count - 1, 30), waiting_count)
    return min(until_question_s + (LEAD_S if is_rechecked else 0), HOLD_MAX_S)


def _in_own_order(names: list[str]) -> Iterator[str]:
    """Other workers have read the same names."""
    for first in range(0, len(names), _SHUFFLED_MAX):
        group = names[first : first + _SHUFFLED_MAX]
        yield from random.sample(group, len(group))


class _NeedsAttempt(Exception):
    """It rolls back what `hold` has written, because the attempt asks again."""


class HoldRechecks:
    def __init__(self, kind: str, options: SenderOptions, database: Source) -> None:
        self._kind = kind
        self._options = options
        self._database = database
        self._stopping = threading.Event()
        self._pause_s = PAUSE_MIN_S
        self._stopped: list[str] | None = None
        """The transfers that operators have just stopped. None stands for all."""
        self._stopped_until = 0.0

    def start(self, link: Link) -> None:
        threading.Thread(target=self._run, args=[link], name=f"leasehold-{self._kind}-holds", daemon=True).start()

    def wake(self) -> None:
        self._pause_s = PAUSE_MIN_S

    def stop(self) -> None:
        self._stopping.set()

    def _run(self, link: Link) -> None:
        looked_at = clock()
        has_warned = False
        while not self._stopping.wait(PAUSE_MIN_S):
            if clock() - looked_at < self._pause_s:
                continue
            self._pause_s = min(self._pause_s + 1, PAUSE_MAX_S)
            try:
                with _frameworks.handling(), contextlib.closing(Transactions(self._database)) as transactions:
                    self._look(link, transactions)
                has_warned = False
            except Exception as error:
                if not has_warned:
                    log.warning("the holds of %s are rechecked by attempts, which use its rate: %s", self._kind, error)
                has_warned = True
            finally:
                _frameworks.close_connections()
            looked_at = clock()

    def _look(self, link: Link, transactions: Transactions) -> None:
        with transactions.on_driver() as driver:
            due_soon = HeldRows(driver, self._kind).read_names()
        if not due_soon:
            return
        with transactions.on_driver() as driver:
            outbox.current().lock_sent(driver, self._kind, [])  # This raises in a copy or a restore.
        for name in _in_own_order(due_soon):
            if self._stopping.is_set():
                return
            delay = 0 if self._is_stopped(link, name) else self._recheck(transactions, name, len(due_soon))
            if delay is not None:
                self._move(transactions, name, delay)
        self.wake()

    def _is_stopped(self, link: Link, name: str) -> bool:
        """A stop reaches this database only when the row is forwarded."""
        if clock() >= self._stopped_until:
            try:
                answer = link.call(self._kind, "report", "holds", {"code": "holds", "holder": link.holder}, "reported")
                self._stopped = answer.get("stopped")
            except LeaseError as error:  # Without an answer, any transfer may be stopped.
                log.info("the holds of %s are rechecked by attempts: %s", self._kind, error)
                self._stopped = None
            self._stopped_until = clock() + STOPS_LAST_S
        return self._stopped is None or name in self._stopped

    def _recheck(self, transactions: Transactions, name: str, waiting_count: int) -> int | None:
        """Returns the row's new delay, or None if another has dealt with the row."""
        try:
            with transactions.begin() as opened:
                if HeldRows(opened.driver, self._kind).read_payload(name) is None:
                    return None
                return delay_s(self._ask(opened, name), is_rechecked=True, waiting_count=waiting_count)
        except Exception:  # The attempt meets the same answer or error, and records it.
            return 0

    def _ask(self, opened: OpenTransaction, name: str) -> int:
        """Returns how often the transfer has been held. `hold` runs without a lock, so it blocks no attempt."""
        assert self._options.hold
        run, key = names.split(name)
        transfers = TransferTables(opened.driver, run)
        plan, _ = transfers.read_plan_and_note()
        stored = transfers.read(plan.seal or "", key)
        row = stored.row
        if row is None or row.state is not State.HELD or stored.due != row.amount or not plan.seal_columns:
            raise _NeedsAttempt
        if self._options.payee and not names.is_same_column(plan.seal_columns.payee, self._options.payee):
            raise _NeedsAttempt
        account = read_account(opened.driver, plan, key).number
        reason = self._options.hold(opened.connection, argument_of(name, row, account))
        if not isinstance(reason, str) or not reason:
            raise _NeedsAttempt
        asked = row._replace(failures=row.failures + 1, detail=reason_of(reason)[:DETAIL_CHARACTERS])
        transfers.write(key, row, asked)  # An attempt that was faster wins.
        return asked.failures

    def _move(self, transactions: Transactions, name: str, delay: int) -> None:
        try:
            with transactions.on_driver() as driver:
                HeldRows(driver, self._kind).move(name, delay)
        except Exception as error:
            if sql.sqlstate(error) != "40001":
                raise
