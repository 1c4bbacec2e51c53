"""The tables of transfers. docs/reference/transfer-record.md describes them."""

import json
import time
from collections.abc import Iterator, Sequence
from typing import Any

from .. import _backend
from .._db import sql
from .._job.store.job_store import Row as JobRow
from .._wire import Json, parse_object
from .transfer_decision import NOTICE_ID_CHARACTERS, Notice, Row
from .states import PAID, PERHAPS_PAID, State

PAGE = 1000
PAYEE_BYTES, AMOUNT_CHARACTERS, RECEIPT_CHARACTERS, DETAIL_CHARACTERS = 200, 50, 500, 1000
COLUMNS = {
    "due": "run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT NULL, "
    "PRIMARY KEY (run, seal, payee)",
    "transfer": "run varchar(300), payee varchar(200), state varchar(10) NOT NULL, amount varchar(50) NOT NULL, "
    "fence bigint NOT NULL, key_number int NOT NULL, sends int NOT NULL, failures int NOT NULL, receipt varchar(500), "
    "detail varchar(1000), resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, currency varchar(12), "
    "payment int NOT NULL DEFAULT 1, keyed_at bigint, verdict varchar(14), noticed int NOT NULL DEFAULT 0, "
    "PRIMARY KEY (run, payee)",
    "return": "run varchar(300), payee varchar(200), payment int, receipt varchar(200), reason varchar(1000) NOT NULL, "
    "noticed_by varchar(1000), sequel varchar(10), PRIMARY KEY (run, payee, payment, receipt)",
}
_OLD_FIELDS = Row._fields[: Row._fields.index("currency")]
_CLOCKS = {sql.POSTGRESQL: "SELECT extract(epoch FROM clock_timestamp())", sql.MYSQL: "SELECT UNIX_TIMESTAMP()"}


def name_of(table: str) -> str:
    return _backend.current.job_table.removesuffix("job") + table


class Transfers:
    """Those of one period of the sealed job, in the driver's open transaction. A `payee` is a key of names.py."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver, self._run = driver, _backend.current.job_prefix + run
        self._released = _backend.current.job_prefix + run.replace("/", "/~released/", 1)
        self._due, self._records, self._returns = name_of("due"), name_of("transfer"), name_of("return")

    # ---- for a release ----

    def read_seals(self) -> list[str]:
        """Those for which the period has a copy."""
        return [seal for (seal,) in self._ask(f"SELECT DISTINCT seal FROM {self._due} WHERE run = %s")]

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

    def may_have_paid(self) -> bool:
        states = ", ".join(f"'{state.value}'" for state in PAID + PERHAPS_PAID)
        return bool(self._ask(f"SELECT 1 FROM {self._records} WHERE run = %s AND state IN ({states}) LIMIT 1"))

    def replace_earlier(self, seal: str, earlier_seals: list[str]) -> None:
        """A payee whom only an earlier release knew is due 0, so that a Sender finds out whether it was paid."""
        for earlier in earlier_seals:
            for page in self.pages(earlier):
                self._add_missing(seal, [payee for payee, _ in page])
            self._ask(f"DELETE FROM {self._due} WHERE run = %s AND seal = %s", earlier)
        after, query = "", f"SELECT payee FROM {self._records} WHERE run = %s AND payee > %s"
        while page := self._ask(f"{query} ORDER BY payee LIMIT {PAGE}", after):
            self._add_missing(seal, [payee for (payee,) in page])
            after = page[-1][0]

    def _add_missing(self, seal: str, payees: list[str]) -> None:
        query = (
            f"SELECT payee FROM {self._due} WHERE run = %s AND seal = %s AND payee IN (%s{', %s' * (len(payees) - 1)})"
        )
        for payee in set(payees) - {payee for (payee,) in self._ask(query, seal, *payees)}:
            self._ask(f"INSERT INTO {self._due} (run, seal, payee, amount) VALUES (%s, %s, %s, '0')", seal, payee)

    def note_released(self, note: Json, is_new: bool) -> None:
        insert = (
            "INSERT INTO {} (last_position, run, part, fence, commits, state) VALUES (%s, %s, '', 0, 0, 'finished')"
        )
        statement = insert if is_new else "UPDATE {} SET last_position = %s WHERE run = %s AND part = ''"
        text = json.dumps(note, ensure_ascii=False)
        sql.change(self._driver, statement.format(_backend.current.job_table), text, self._released)

    # ---- for a Sender ----

    def read_plans(self) -> tuple[Json, Json]:
        """The period's plan if it is finished, and what its releases have noted."""
        query = f"SELECT run, last_position, fences FROM {_backend.current.job_table} WHERE run IN (%s, %s)"
        found = self._ask(f"{query} AND part = '' AND state = 'finished'", self._released)
        rows = {run: JobRow(position=text, fences=fences) for run, text, fences in found}
        return rows.get(self._run, JobRow()).plan, parse_object(rows.get(self._released, JobRow()).position)

    def read(self, seal: str, payee: str) -> tuple[str | None, Row | None, bool, bool]:
        """The amount that is due under that seal, the record, whether it has notices, and whether the table is old."""
        query = (
            f"SELECT t.*, (SELECT amount FROM {self._due} WHERE run = %s AND seal = %s AND payee = %s) AS due "
            f"FROM (SELECT 1 AS one) one LEFT JOIN {self._records} t ON t.run = %s AND t.payee = %s"
        )
        found = sql.named(self._driver, query, self._run, seal, payee, self._run, payee)
        known = {name: found[name] for name in Row._fields if name in found}
        row = Row(**known)._replace(state=State(found["state"])) if found["state"] else None
        return found["due"], row, bool(found.get("noticed")), "noticed" not in found

    def read_clock(self) -> int:
        """One clock for all hosts. SQLite has only one host."""
        query = _CLOCKS.get(sql.dialect(self._driver) or "")
        return int(sql.rows(self._driver, query)[0][0] if query else time.time())

    def write(self, payee: str, last: Row | None, row: Row, is_outdated: bool) -> bool:
        """False unless the record is still `last`. A second insert raises."""
        columns = _OLD_FIELDS if is_outdated else Row._fields
        values = dict(zip(columns, (row.state.value, *row[1:]), strict=False))
        if last is None:
            marks = ", %s" * len(values)
            insert = f"INSERT INTO {self._records} (run, payee, {', '.join(values)}) VALUES (%s, %s{marks})"
            self._ask(insert, payee, *values.values())
            return True
        changed = {name: value for name, value in values.items() if getattr(row, name) != getattr(last, name)}
        update = f"UPDATE {self._records} SET {', '.join(f'{name} = %s' for name in changed)} WHERE run = %s"
        where = (self._run, payee, last.fence, last.state.value)
        statement = f"{update} AND payee = %s AND fence = %s AND state = %s"
        return not changed or sql.change(self._driver, statement, *changed.values(), *where) == 1

    # ---- returns ----

    def read_notices(self, payee: str) -> list[Notice]:
        query = (
            f"SELECT payment, receipt, reason, noticed_by, sequel FROM {self._returns} WHERE run = %s AND payee = %s"
        )
        return [
            Notice(payment, receipt, reason, by is not None, State(sequel) if sequel else State.RETURNED)
            for payment, receipt, reason, by, sequel in self._ask(f"{query} ORDER BY payment, receipt", payee)
        ]

    def find_payments(self, receipt: str) -> dict[str, int]:
        """The name and the payment of each transfer, in any period, that has had this id. It reads both tables whole.

        A disputed record has the id of its previous payment.
        """
        query = (
            f"SELECT run, payee, CASE state WHEN 'disputed' THEN payment - 1 ELSE payment END FROM {self._records} "
            f"WHERE receipt = %s AND state IN ('sent', 'confirmed', 'disputed') "
            f"UNION SELECT run, payee, payment FROM {self._returns} WHERE receipt = %s ORDER BY 3"
        )
        found = sql.texts(self._driver, query, receipt, receipt[:NOTICE_ID_CHARACTERS])
        prefix = _backend.current.job_prefix
        return {f"{run.removeprefix(prefix)}/{key}": payment for run, key, payment in found if run.startswith(prefix)}

    def read_seal(self) -> str | None:
        """That of the copy."""
        return self._ask(f"SELECT min(seal) FROM {self._due} WHERE run = %s")[0][0] or None

    def add_notice(self, payee: str, payment: int, receipt: str, reason: str) -> None:
        is_mysql = sql.dialect(self._driver) == sql.MYSQL
        unless = "ON DUPLICATE KEY UPDATE reason = reason" if is_mysql else "ON CONFLICT DO NOTHING"
        insert = f"INSERT INTO {self._returns} (run, payee, payment, receipt, reason) VALUES (%s, %s, %s, %s, %s)"
        self._ask(f"UPDATE {self._records} SET noticed = 1 WHERE run = %s AND payee = %s", payee)
        self._ask(f"{insert} {unless}", payee, payment, receipt, reason)

    def _ask(self, statement: str, *values: object) -> list[list[Any]]:
        """Its first parameter is the run."""
        return sql.texts(self._driver, statement, self._run, *values)
