"""A release's statements on leasehold_due, which has its copy of a period's sealed amounts."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from .._db import sql
from .._job.sealing.sealed_rows import Query
from .._job.store import job_table, release_note
from .._job.store.job_table import name_of
from .states import PAID, PERHAPS_PAID
from .tables import FIRST_LIST

PAGE = 1000


class Due(NamedTuple):
    key: str
    amount: str


class DueAmounts:
    """The copies of one sealed period, in the driver's open transaction. The column `payee` has a transfer's key."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver = driver
        self._run = job_table.key_of(run)
        self._run_of_note = job_table.key_of(release_note.run_of(run))
        self._due = name_of("due")
        self._records = name_of("transfer")

    def read_seals(self) -> list[str]:
        """Returns the seals for which the period has a copy."""
        return [seal for (seal,) in self._execute(f"SELECT DISTINCT seal FROM {self._due} WHERE run = %s")]

    def insert_copy(self, seal: str, listing: Query) -> Query:
        """Copies the sealed list, and returns a query that reads the copy."""
        text, parameters = listing
        mark = sql.mark_of(self._driver)
        select = f"SELECT {mark}, {mark}, sealed.* FROM ({text}) sealed"
        insert = f"INSERT INTO {self._due} (run, seal, payee, amount) {select}"
        sql.rows(self._driver, insert, [self._run, seal, *parameters])
        return f"SELECT payee, amount FROM {self._due} WHERE run = {mark} AND seal = {mark}", [self._run, seal]

    def read_page(self, seal: str, after_key: str) -> list[Due]:
        query = f"SELECT payee, amount FROM {self._due} WHERE run = %s AND seal = %s AND payee > %s"
        return [Due(*row) for row in self._execute(f"{query} ORDER BY payee LIMIT {PAGE}", seal, after_key)]

    def read_pages(self, seal: str) -> Iterator[list[Due]]:
        after_key = ""
        while page := self.read_page(seal, after_key):
            yield page
            after_key = page[-1].key

    def read_sent(self, first_key: str, last_key: str) -> dict[str, str]:
        """Returns the amounts of the transfers in that range that are sent."""
        query = f"SELECT payee, amount FROM {self._records} WHERE run = %s AND payee BETWEEN %s AND %s"
        rows = self._execute(f"{query} AND state = 'sent'", first_key, last_key)
        return {key: amount for key, amount in rows}

    def has_records(self) -> bool:
        return bool(self._execute(f"SELECT 1 FROM {self._records} WHERE run = %s LIMIT 1"))

    def may_have_paid_any(self) -> bool:
        states = ", ".join(f"'{state.value}'" for state in PAID + PERHAPS_PAID)
        return bool(self._execute(f"SELECT 1 FROM {self._records} WHERE run = %s AND state IN ({states}) LIMIT 1"))

    def keep_if_first(self, earlier_seal: str) -> None:
        """Keeps the first list that a redo replaces, because it shows which currencies were owed together."""
        if sql.texts(self._driver, f"SELECT 1 FROM {self._due} WHERE run = %s LIMIT 1", self._run_of_note):
            return
        select = f"SELECT %s, %s, payee, amount FROM {self._due} WHERE run = %s AND seal = %s"
        insert = f"INSERT INTO {self._due} (run, seal, payee, amount) {select}"
        sql.change(self._driver, insert, self._run_of_note, FIRST_LIST, self._run, earlier_seal)

    def replace_earlier(self, seal: str, earlier_seals: list[str]) -> None:
        """Deletes the earlier copies. A payee whom the new seal lacks is due 0, so that a Sender books any payment."""
        for earlier_seal in earlier_seals:
            for page in self.read_pages(earlier_seal):
                self._add_missing(seal, [due.key for due in page])
            self._execute(f"DELETE FROM {self._due} WHERE run = %s AND seal = %s", earlier_seal)
        query = f"SELECT payee FROM {self._records} WHERE run = %s AND payee > %s ORDER BY payee LIMIT {PAGE}"
        after_key = ""
        while recorded_keys := [key for (key,) in self._execute(query, after_key)]:
            self._add_missing(seal, recorded_keys)
            after_key = recorded_keys[-1]

    def _add_missing(self, seal: str, keys: list[str]) -> None:
        marks = ", ".join("%s" for _ in keys)
        query = f"SELECT payee FROM {self._due} WHERE run = %s AND seal = %s AND payee IN ({marks})"
        present_keys = {key for (key,) in self._execute(query, seal, *keys)}
        for key in set(keys) - present_keys:
            self._execute(f"INSERT INTO {self._due} (run, seal, payee, amount) VALUES (%s, %s, %s, '0')", seal, key)

    def _execute(self, statement: str, *values: object) -> list[list[Any]]:
        """The statement's first parameter is the run, and the values follow."""
        return sql.texts(self._driver, statement, self._run, *values)
