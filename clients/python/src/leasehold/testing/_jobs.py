"""Jobs in a test. Their rows are in a table of the kit's, so that they commit and roll back with the work."""

import secrets
from collections import Counter
from collections.abc import Callable
from datetime import datetime
from typing import Any

from .._db import sql
from .._errors import LeaseLost
from .._job import calendar, record, settlement, tables
from .._job.chunks import Part
from .._job.transactions import is_in_test


class Jobs:
    def __init__(self, expire: Callable[[str, str], None]) -> None:
        self.crashes = Counter[tuple[str, str]]()
        """For each run, after how many more chunks it crashes."""
        self.time: datetime | None = None
        """At which calendars stand still."""
        self._expire, self._prefix = expire, secrets.token_hex(8)

    def forget(self) -> None:
        """Hides the records so far, as those of earlier tests are."""
        self._prefix = secrets.token_hex(8)

    def replacements(self) -> dict[Any, dict[str, Any]]:
        now = calendar.now
        define, note = record.definition, settlement.Settlement.note

        def definition(driver: Any, source: object) -> str:
            is_temporary = sql.dialect(driver) == sql.MYSQL and is_in_test(source, driver)  # any other would commit
            return define(driver, source).replace("TABLE", "TEMPORARY TABLE" if is_temporary else "TABLE", 1)

        def noting(attempt: settlement.Settlement, part: Part, row: record.Row) -> None:
            note(attempt, part, row)
            self.crashes[part.kind, part.name] -= 1
            if self.crashes[part.kind, part.name] == 0:
                self._expire(part.kind, part.name)
                raise LeaseLost(f"{part.kind}/{part.name} has crashed, as the test asked")

        return {
            record: {
                "TABLE": "leasehold_test_job",
                "key_of": lambda run: f"{self._prefix} {run}",
                "definition": definition,
            },
            calendar: {"now": lambda: self.time or now()},
            tables: {"find_touched": lambda *_: None},  # a test has no guards, and its transaction keeps old locks
            settlement: {"uses_threads": lambda: False},
            settlement.Settlement: {"note": noting},
        }
