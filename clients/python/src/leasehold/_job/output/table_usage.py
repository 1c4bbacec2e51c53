"""Asks the server which tables a transaction has read and written. Its locks show that through views and functions."""

import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from ... import _backend
from ... import _messages as messages
from ..._db import sql
from ..._db.statements import UNSEEN
from ..._link.kafka import log

LOCKS_POSTGRESQL = """
    SELECT r.relname, l.mode = 'RowExclusiveLock'
      FROM pg_locks l JOIN pg_class r ON r.oid = coalesce(pg_partition_root(l.relation), l.relation)
      JOIN pg_namespace n ON n.oid = r.relnamespace
     WHERE l.pid = pg_backend_pid() AND l.mode IN ('AccessShareLock', 'RowExclusiveLock')
       AND r.relkind IN ('r', 'p', 'm', 'f') AND r.relpersistence <> 't'
       AND n.nspname NOT IN ('pg_catalog', 'information_schema', 'lease', 'lease_guard', 'lease_gate',
                             'lease_outbox')"""
MAY_READ_LOCKS_POSTGRESQL = """
    SELECT has_table_privilege('pg_locks', 'SELECT') AND has_function_privilege('pg_lock_status()', 'EXECUTE')"""
LOCKS_MYSQL = """
    SELECT object_name, lock_type = 'SHARED_WRITE', object_schema FROM performance_schema.metadata_locks
     WHERE owner_thread_id = PS_CURRENT_THREAD_ID() AND object_type = 'TABLE'"""
LOCKS_MARIADB = LOCKS_MYSQL.replace(
    "PS_CURRENT_THREAD_ID()",
    "(SELECT thread_id FROM performance_schema.threads WHERE processlist_id = CONNECTION_ID())",
)
GUARDED_POSTGRESQL = """
    SELECT c.relname, substring(t.tgname FROM '^lease_guard[.]([^.@]+)') FROM pg_trigger t
      JOIN pg_class c ON c.oid = t.tgrelid WHERE t.tgname ~ '^lease_guard([.]|_edit$)'"""
GUARDED_MYSQL = "SELECT table_name, SUBSTRING_INDEX(type, '@', 1) FROM lease_guard.node WHERE role <> 'cascade'"
# A view has a lock too, and a write locks the tables at the other end of its foreign keys as if it read them.
SEEMINGLY_READ_MYSQL = """
    SELECT table_name, NULL FROM information_schema.views WHERE table_schema = DATABASE()
    UNION SELECT table_name, referenced_table_name FROM information_schema.key_column_usage
     WHERE table_schema = DATABASE() AND referenced_table_name IS NOT NULL"""
BASE_TABLES_MYSQL = """
    SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'"""
# The tables with a trigger of the user's, and * if MySQL hides triggers from this login.
TRIGGERED_MYSQL = """
    SELECT event_object_table FROM information_schema.triggers
     WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, 12) <> 'lease_guard_'
    UNION SELECT '*' FROM dual WHERE LOCATE('MariaDB', VERSION()) = 0 AND NOT EXISTS (
      SELECT 1 FROM (SELECT grantee, privilege_type FROM information_schema.user_privileges
                     UNION SELECT grantee, privilege_type FROM information_schema.schema_privileges
                            WHERE DATABASE() LIKE table_schema) p
       WHERE privilege_type = 'TRIGGER' AND REPLACE(grantee, CHAR(39 USING ascii), '') = CURRENT_USER())"""

_SERVERS_OWN = ("mysql", "performance_schema", "information_schema", "sys", "lease_guard", "lease_gate")
_FRAMEWORKS_OWN = re.compile(r"(leasehold|django)_.*|batch_(job|step)_.*|.*_seq|hibernate_sequences?")
_REMEDIES = {
    LOCKS_MYSQL: "keep performance_schema on, and grant its login SELECT on performance_schema.metadata_locks, "
    "as leasectl guard grant does",
    LOCKS_MARIADB: "start the server with performance_schema=ON and "
    "performance_schema_instrument=wait/lock/metadata/sql/mdl=ON, and grant its login SELECT on "
    "performance_schema.metadata_locks and performance_schema.threads",
}
_warned_jobs: set[str] = set()
jobs_without_usage: set[str] = set()
"""The jobs whose last question got no answer, although their server could be set up to give one."""


class TableUsage(NamedTuple):
    """The tables that transactions have read and written, by their bare names."""

    reads: frozenset[str] = frozenset()
    writes: frozenset[str] = frozenset()

    @classmethod
    def of_statements(cls, targets: Iterable[str]) -> TableUsage:
        """Takes the written tables from the statements' text, for a server that does not show its locks."""
        return cls(writes=frozenset(name for name in bare_names(targets) if is_user_table(name) or name == UNSEEN))

    @property
    def has_all_writes(self) -> bool:
        return bool(self.writes) and UNSEEN not in self.writes

    def merge(self, other: TableUsage) -> TableUsage:
        return TableUsage(self.reads | other.reads, self.writes | other.writes)


def bare_name(name: str) -> str:
    """Returns the name in lower case, without its schema and its quotes."""
    return name.rpartition(".")[2].strip('"`').lower()


def bare_names(names: Iterable[str]) -> frozenset[str]:
    return frozenset(map(bare_name, names))


def is_user_table(table: str) -> bool:
    return not _FRAMEWORKS_OWN.fullmatch(table)


def find_usage(driver: Any, job: str) -> TableUsage | None:
    """Returns what the open transaction has used, which must be at least one table. None if the server cannot tell."""
    if _backend.current.may_share_transaction:
        return None
    query = _query_for_locks(driver)
    locks = _read_locks(driver, query) if query else []
    remedy = _REMEDIES.get(query or "")
    if remedy and not locks:
        jobs_without_usage.add(job)
    else:
        jobs_without_usage.discard(job)
    if not locks:
        _log_once(job, remedy)
        return None
    reads, writes = set[str](), set[str]()
    for name, is_write, *schema in locks:  # Only MySQL's rows have the schema.
        if schema and sql.text_of(schema[0]) in _SERVERS_OWN:
            continue
        tables = writes if is_write else reads
        tables.add(sql.text_of(name).lower())
    return TableUsage(frozenset(filter(is_user_table, reads)), frozenset(filter(is_user_table, writes)))


def find_guarded(driver: Any, types: set[str]) -> frozenset[str]:
    """Returns the tables of the guards with those types. A guard by a fence column shows no type, so it counts too."""
    if not types:
        return frozenset()
    rows = sql.rows(driver, GUARDED_MYSQL if sql.dialect(driver) == sql.MYSQL else GUARDED_POSTGRESQL)
    return frozenset(sql.text_of(name).lower() for name, kind in rows if kind is None or sql.text_of(kind) in types)


def may_have_trigger(driver: Any, tables: frozenset[str]) -> bool:
    if sql.dialect(driver) != sql.MYSQL:
        return False
    triggered = bare_names(sql.text_of(name) for (name,) in sql.rows(driver, TRIGGERED_MYSQL))
    return not triggered.isdisjoint(tables | {"*"})


def find_seemingly_read(driver: Any, writes: frozenset[str]) -> set[str]:
    """Returns what MySQL locks as if it were a table that is read: views, and the ends of written foreign keys."""
    if sql.dialect(driver) != sql.MYSQL:
        return set()
    found = set[str]()
    for row in sql.rows(driver, SEEMINGLY_READ_MYSQL):
        names = {sql.text_of(name).lower() for name in row if name}
        if len(names) == 1 or names & writes:
            found |= names
    return found


def find_base_tables(driver: Any, names: set[str]) -> set[str]:
    """Returns the names that are tables of MySQL's present database, and not views, aliases or functions."""
    return {sql.text_of(name).lower() for (name,) in sql.rows(driver, BASE_TABLES_MYSQL)} & names if names else set()


def _query_for_locks(driver: Any) -> str | None:
    if sql.dialect(driver) == sql.MYSQL:
        version = sql.text_of(sql.select(driver, "SELECT VERSION()")[0])
        return LOCKS_MARIADB if "MariaDB" in version else LOCKS_MYSQL
    if sql.dialect(driver) and sql.select(driver, MAY_READ_LOCKS_POSTGRESQL)[0]:
        return LOCKS_POSTGRESQL
    return None


def _read_locks(driver: Any, query: str) -> list[tuple[Any, ...]]:
    try:
        return sql.rows(driver, query)
    except Exception as error:
        if sql.number_of(error) is None or sql.has_rolled_back(error):
            raise
        return []  # MySQL has refused the query, and has left the transaction as it was.


def _log_once(job: str, remedy: str | None) -> None:
    if job in _warned_jobs:
        return
    _warned_jobs.add(job)
    if remedy:
        log.warning(messages.TABLES_UNSEEN(job, f": {remedy}"))
    else:
        log.info(messages.TABLES_UNSEEN(job, ""))
