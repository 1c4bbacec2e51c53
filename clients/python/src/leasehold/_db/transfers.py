"""The tables leasehold_due and leasehold_transfer. docs/reference/transfer-record.md describes them."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from .. import _backend
from . import sql

PAGE = 1000
PAYEE_BYTES, AMOUNT_CHARACTERS, RECEIPT_CHARACTERS, DETAIL_CHARACTERS = 200, 50, 500, 1000
COLUMNS = {
    "due": "run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT NULL, "
    "PRIMARY KEY (run, seal, payee)",
    "transfer": "run varchar(300), payee varchar(200), state varchar(10) NOT NULL, amount varchar(50) NOT NULL, "
    "fence bigint NOT NULL, key_number int NOT NULL, sends int NOT NULL, failures int NOT NULL, receipt varchar(500), "
    "detail varchar(1000), resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, PRIMARY KEY (run, payee)",
}


class Row(NamedTuple):
    """A transfer's record."""

    state: str
    amount: str
    fence: int = 0
    key_number: int = 0
    sends: int = 0
    """Under this key, with an unknown result."""
    failures: int = 0
    receipt: str | None = None
    detail: str | None = None
    generation: int = 0


def name_of(table: str) -> str:
    return _backend.current.job_table.removesuffix("job") + table


class Transfers:
    """Those of one period of the sealed job, in the driver's open transaction."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver, self._run = driver, _backend.current.job_prefix + run
        self._due, self._records = name_of("due"), name_of("transfer")

    # ---- for a release ----

    def has_copy(self, seal: str) -> bool:
        return bool(self._ask(f"SELECT 1 FROM {self._due} WHERE run = %s AND seal = %s LIMIT 1", seal))

    def copy(self, seal: str, query: str, parameters: Sequence[object]) -> tuple[str, list[object]]:
        """Returns a query that reads the copy."""
        mark = sql.mark_of(self._driver)
        insert = (
            f"INSERT INTO {self._due} (run, seal, payee, amount) SELECT {mark}, {mark}, sealed.* FROM ({query}) sealed"
        )
        sql.rows(self._driver, insert, [self._run, seal, *parameters])
        return f"SELECT payee, amount FROM {self._due} WHERE run = {mark} AND seal = {mark}", [self._run, seal]

    def page(self, seal: str, after: str) -> list[list[str]]:
        """Payees and amounts."""
        query = f"SELECT payee, amount FROM {self._due} WHERE run = %s AND seal = %s AND payee > %s"
        return self._ask(f"{query} ORDER BY payee LIMIT {PAGE}", seal, after)

    def pages(self, seal: str) -> Iterator[list[list[str]]]:
        after = ""
        while page := self.page(seal, after):
            yield page
            after = page[-1][0]

    def sent(self, first: str, last: str) -> dict[str, str]:
        """The amounts of the payees in that range who are paid, and need nothing more."""
        query = f"SELECT payee, amount FROM {self._records} WHERE run = %s AND payee BETWEEN %s AND %s"
        return {row[0]: row[1] for row in self._ask(f"{query} AND state = 'sent' AND detail IS NULL", first, last)}

    def replace_earlier(self, seal: str) -> None:
        """A payee whom only an earlier release knew is due 0, so that a Sender finds out whether it was paid."""
        for (earlier,) in self._ask(f"SELECT DISTINCT seal FROM {self._due} WHERE run = %s AND seal <> %s", seal):
            for page in self.pages(earlier):
                self._add_missing(seal, [payee for payee, _ in page])
            self._ask(f"DELETE FROM {self._due} WHERE run = %s AND seal = %s", earlier)
        after, query = (
            "",
            f"SELECT payee FROM {self._records} WHERE run = %s AND payee > %s ORDER BY payee LIMIT {PAGE}",
        )
        while page := self._ask(query, after):
            self._add_missing(seal, [payee for (payee,) in page])
            after = page[-1][0]

    def _add_missing(self, seal: str, payees: list[str]) -> None:
        query = (
            f"SELECT payee FROM {self._due} WHERE run = %s AND seal = %s AND payee IN (%s{', %s' * (len(payees) - 1)})"
        )
        for payee in set(payees) - {payee for (payee,) in self._ask(query, seal, *payees)}:
            self._ask(f"INSERT INTO {self._due} (run, seal, payee, amount) VALUES (%s, %s, %s, '0')", seal, payee)

    # ---- for a Sender ----

    def read(self, seal: str, payee: str) -> tuple[str | None, Row | None]:
        """The amount that is due under that seal, and the record."""
        due = f"SELECT amount FROM {self._due} WHERE run = %s AND seal = %s AND payee = %s"
        record = f"SELECT {', '.join(Row._fields)} FROM {self._records} WHERE run = %s AND payee = %s"
        amounts, rows = self._ask(due, seal, payee), self._ask(record, payee)
        return amounts[0][0] if amounts else None, Row(*rows[0]) if rows else None

    def write(self, payee: str, last: Row | None, row: Row) -> bool:
        """False unless the record is still `last`. A second insert raises."""
        if last is None:
            insert = (
                f"INSERT INTO {self._records} (run, payee, {', '.join(Row._fields)}) VALUES (%s, %s{', %s' * len(row)})"
            )
            self._ask(insert, payee, *row)
            return True
        changes = ", ".join(f"{column} = %s" for column in Row._fields)
        update = f"UPDATE {self._records} SET {changes} WHERE run = %s AND payee = %s AND fence = %s AND state = %s"
        return row == last or sql.change(self._driver, update, *row, self._run, payee, last.fence, last.state) == 1

    def _ask(self, statement: str, *values: object) -> list[list[Any]]:
        """Its first parameter is the run."""
        return sql.texts(self._driver, statement, self._run, *values)
