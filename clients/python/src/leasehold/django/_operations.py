"""Migration operations that run the scripts which leasectl prints."""

import os
from importlib import resources
from pathlib import Path
from typing import Any

from django.db import router
from django.db.migrations.operations.base import Operation

from .._link.kafka import log
from ._files import VENDORS

_BEGIN, _END = "\nDELIMITER //\n", "\n//\n"


class _Script(Operation):  # type: ignore[misc]
    """Going backwards leaves everything in place: pending deletions and running jobs depend on it."""

    reversible, reduces_to_sql, atomic = True, True, False

    def __init__(self, *, hints: dict[str, Any] | None = None) -> None:
        self.hints = hints or {}

    def _text(self, vendor: str) -> str:
        raise NotImplementedError

    def state_forwards(self, app_label: str, state: Any) -> None:
        pass

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        pass

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        db = schema_editor.connection
        if not router.allow_migrate(db.alias, app_label, **self.hints):
            return
        if db.vendor not in VENDORS:
            log.info("%s was skipped: it needs PostgreSQL, MySQL or MariaDB, not %s", self.describe(), db.vendor)
            return
        text = self._text(db.vendor)
        if (_BEGIN in text) != (db.vendor == "mysql"):
            raise ValueError(f"{self.describe()}: the script was not printed for {db.display_name}")
        while schema_editor.deferred_sql:  # a guard reads the foreign keys of tables that this migration has created
            schema_editor.execute(schema_editor.deferred_sql.pop(0), None)
        if schema_editor.collect_sql:
            schema_editor.collected_sql.append(text)
            return
        with db.cursor() as cursor:
            for statement in text.partition(_BEGIN)[2].split(_END)[:-1] if db.vendor == "mysql" else [text]:
                cursor.execute(statement)
                while db.vendor == "mysql" and cursor.nextset():  # an error may follow a procedure's result
                    pass


class InstallOutbox(_Script):
    """Does what `leasectl outbox install` does. `hints` go to the database routers, as those of RunSQL do."""

    def describe(self) -> str:
        return "Install Leasehold's outbox"

    def _text(self, vendor: str) -> str:
        return (resources.files(__package__) / "sql" / f"outbox.{vendor}.sql").read_text(encoding="utf-8")


class InstallGuard(_Script):
    """Runs a file that `leasectl guard … --print-sql` has printed."""

    def __init__(self, path: str | os.PathLike[str], *, hints: dict[str, Any] | None = None) -> None:
        super().__init__(hints=hints)
        self.path = path

    def describe(self) -> str:
        return f"Install Leasehold's guard from {Path(self.path).name}"

    def _text(self, vendor: str) -> str:
        return Path(self.path).read_text(encoding="utf-8")
