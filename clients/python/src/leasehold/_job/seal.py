"""The columns that a job seals. sealing/ lists their rows and computes the digest."""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from decimal import Decimal

from .. import _messages as messages
from .._types import OutputColumn
from .output.entries import as_list, table_of_columns
from .output.model_columns import sql_of
from .store.plan import SealColumns


@dataclass(frozen=True)
class Seal:
    """The columns of a job's output that a release sends. Each is a model's field, a SQLAlchemy column, or SQL.

    `payee` identifies a row within the period, and must not be an account number, because it appears in Kafka.
    If a payee has several rows, `amount` is an aggregate of them, such as "SUM(amount)" or "ROUND(SUM(amount))".
    With `currency`, a payee gets one transfer for each currency, and no sum mixes them. `also` has further columns that
    must not change.

    `account` says where the money goes: a field or a column of the table whose primary key is the payee, or a query
    with the columns `payee` and `account`. A transfer whose account changes after the approval waits for a person.

    With `minimum`, a lower balance or a debt is carried to the next period, and each payee has a statement. If the seal
    names a currency, give 0, or a dict with a number for each currency. A currency that it lacks has the minimum 0.

    If the job has a calendar, a period whose watched rows change before its release waits until an operator has redone
    it, or has dismissed the change. With `hold_on_change=False`, the period is paid as it was sealed.
    """

    _: KW_ONLY
    payee: OutputColumn
    amount: OutputColumn
    currency: OutputColumn | None = None
    also: Sequence[OutputColumn] = ()
    account: OutputColumn | None = None
    minimum: int | Decimal | Mapping[str, int | Decimal] | None = None
    hold_on_change: bool = True

    def _columns_in(self, output: Sequence[str]) -> SealColumns:
        """Checks the seal, and returns its columns as a plan stores them."""
        payee = sql_of(self.payee)
        amount = sql_of(self.amount)
        also = [sql_of(column) for column in as_list(self.also)]
        currency = None if self.currency is None else sql_of(self.currency)
        if not output:
            raise ValueError(messages.SEAL_WITHOUT_OUTPUT())
        has_blank = any(not column.strip() for column in (payee, amount, currency, *also) if column is not None)
        if has_blank or payee == amount:
            raise ValueError(messages.SEAL_INVALID())
        table = table_of_columns(output, f"{payee} {amount}")
        return SealColumns(table=table, payee=payee, amount=amount, also=also, currency=currency)
