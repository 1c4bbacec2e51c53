"""The guard's refusal of an edit, from any driver or framework."""

import contextlib
import re
from collections.abc import Iterator
from datetime import datetime

from ._db import sql
from ._errors import LeaseError

_POSTGRESQL = re.compile(
    r"Type (?P<type>[^,]+), id (?P<id>.*); kind (?P<kind>[^,]+), run (?P<run>.*), holder (?P<holder>.*); "
    r"fence \d+; since [^;]+; (until (?P<until>[-\d:.T]+Z))?"
)
_MYSQL = re.compile(
    r"(?P<type>[^/]+)/(?P<id>.*) is in use by (?P<kind>[^/]+)/(?P<run>.*) \((?P<holder>.*)\) until (?P<until>[-\d:T]+Z)"
)


class RowLeased(LeaseError):
    """An edit met a row that a live run covers (SQLSTATE LE010).

    A detail is None if the database did not give it. MySQL ends a long name with "...", and has "?" for an emoji.
    """

    resource: str | None
    kind: str | None
    run: str | None
    holder: str | None

    def __init__(self, message: str, detail: str = "") -> None:
        super().__init__(message, detail)
        found = _POSTGRESQL.search(detail) or _MYSQL.match(message)
        self.resource = f"{found['type']}/{found['id']}" if found else None
        self.kind = found["kind"] if found else None
        self.run = found["run"] if found else None
        self.holder = found["holder"] if found else None
        self.until = datetime.fromisoformat(found["until"]) if found and found["until"] else None
        """When the lease expires unless it is renewed."""

    def __str__(self) -> str:
        return str(self.args[0])

    @classmethod
    def find(cls, error: BaseException) -> RowLeased | None:
        """Looks for LE010 in an exception and its causes."""
        if isinstance(error, cls):
            return error
        if sql.sqlstate(error) != "LE010":
            return None
        *_, first = sql.causes(error)
        detail = getattr(getattr(first, "diag", None), "message_detail", None) or getattr(first, "detail", None)
        return cls(sql.message_of(error).splitlines()[0], detail or "")

    @classmethod
    @contextlib.contextmanager
    def raising(cls) -> Iterator[None]:
        """A block or decorator from which the guard's refusal comes as this exception."""
        try:
            yield
        except Exception as error:
            if (leased := cls.find(error)) is None or leased is error:
                raise
            raise leased from error
