"""Template databases, which all test processes on a server share. Copying a schema costs less than installing it."""

import contextlib
import hashlib
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from postgres import Database, GivenPostgres

PREFIX = "lease_test_template_"
# These values differ between installations. For example, `leasectl adopt` tells them apart by their time.
RENEW_INSTALLATION = """
UPDATE lease.identity SET installed_at = DEFAULT;
UPDATE lease.setting SET dedup_switched_at = DEFAULT;
UPDATE lease.stamping_secret SET secret = DEFAULT;
UPDATE lease.parked_count SET at = now()"""


@contextlib.contextmanager
def _locked(server: GivenPostgres) -> Iterator[Database]:
    """Yields a session. Until it ends, no other process creates, copies or drops a template."""
    session = Database(server, None)
    try:
        session.query("SELECT pg_advisory_lock(hashtext(%s))", (PREFIX,))
        yield session
    finally:
        session.forget_connection()


def install(database: Database, inputs: Iterable[str], migrate: Callable[[Database], object]) -> None:
    """Replaces a new database with one that `migrate` has filled. That runs once for each content of `inputs`."""
    content = b"".join(Path(path).read_bytes() for path in inputs)
    template = PREFIX + hashlib.sha256(content).hexdigest()[:16]
    database.drop()
    with _locked(database.server) as session:
        if not session.query("SELECT 1 FROM pg_database WHERE datname = %s", (template,)):
            # The template gets its name last, so that a failed migration is never copied.
            draft = database.server.create_database(f"{PREFIX}draft")
            migrate(draft)
            session.query(f'ALTER DATABASE "{draft.name}" RENAME TO "{template}"')
        session.query(f'CREATE DATABASE "{database.name}" TEMPLATE "{template}"')
    database.query(RENEW_INSTALLATION)
    database.forget_connection()


def drop_all(server: GivenPostgres) -> None:
    """Tests that are still running on the server create their templates again."""
    with _locked(server) as session:
        for (name,) in session.query("SELECT datname FROM pg_database WHERE starts_with(datname, %s)", (PREFIX,)):
            Database(server, name).drop()
