"""Asks the server which tables a transaction has read and written. Its locks show that through views and functions."""

import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from ... import _backend
from ... import _say as say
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
_warned: set[str] = set()
unseen: set[str] = set()
"""The jobs whose last look has failed, although their server could tell."""


class Touched(NamedTuple):
    """Names without a schema, in lower case."""

    reads: frozenset[str] = frozenset()
    writes: frozenset[str] = frozenset()

    @classmethod
    def of_statements(cls, targets: Iterable[str]) -> "Touched":
        """For a server that cannot tell."""
        return cls(writes=frozenset(one for one in bare(targets) if is_users(one) or one == UNSEEN))

    @property
    def has_all_writes(self) -> bool:
        return bool(self.writes) and UNSEEN not in self.writes

    def merge(self, other: "Touched") -> "Touched":
        return Touched(self.reads | other.reads, self.writes | other.writes)


def bare(names: Iterable[str]) -> frozenset[str]:
    return frozenset(name.rpartition(".")[2].strip('"`').lower() for name in names)


def is_users(table: str) -> bool:
    return not _FRAMEWORKS_OWN.fullmatch(table)


def find_touched(driver: Any, job: str) -> Touched | None:
    """In a transaction that has used a table. None if the server cannot tell, which is logged once for each job."""
    if _backend.current.may_share_transaction:
        return None
    statement = _locks_of(driver)
    try:
        found = sql.rows(driver, statement) if statement else []
    except Exception as error:
        if sql.number_of(error) is None or sql.has_rolled_back(error):  # others leave the transaction as it was
            raise
        found = []
    (unseen.add if not found and statement in _REMEDIES else unseen.discard)(job)
    if not found:
        if job not in _warned:
            _warned.add(job)
            remedy = _REMEDIES.get(statement or "")
            (log.warning if remedy else log.info)(say.TABLES_UNSEEN(job, f": {remedy}" if remedy else ""))
        return None
    locks = [(sql.text_of(name).lower(), is_write) for name, is_write, *schema in found if not _is_servers(schema)]
    locks = [lock for lock in locks if is_users(lock[0])]
    return Touched(*(frozenset(name for name, is_write in locks if is_write == wanted) for wanted in (False, True)))


def find_guarded(driver: Any, types: set[str]) -> frozenset[str]:
    """The tables of those guards. A guard by a fence column does not show its type."""
    statement = GUARDED_MYSQL if sql.dialect(driver) == sql.MYSQL else GUARDED_POSTGRESQL
    found = sql.rows(driver, statement) if types else []
    return frozenset(sql.text_of(name).lower() for name, kind in found if kind is None or sql.text_of(kind) in types)


def may_have_trigger(driver: Any, names: frozenset[str]) -> bool:
    found = sql.rows(driver, TRIGGERED_MYSQL) if sql.dialect(driver) == sql.MYSQL else []
    return not bare(sql.text_of(name) for (name,) in found).isdisjoint(names | {"*"})


def find_seemingly_read(driver: Any, writes: frozenset[str]) -> frozenset[str]:
    found = sql.rows(driver, SEEMINGLY_READ_MYSQL) if sql.dialect(driver) == sql.MYSQL else []
    groups = [{sql.text_of(name).lower() for name in row if name} for row in found]
    return frozenset[str]().union(*(group for group in groups if len(group) == 1 or group & writes))


def _locks_of(driver: Any) -> str | None:
    if sql.dialect(driver) == sql.MYSQL:
        return LOCKS_MARIADB if "MariaDB" in sql.text_of(sql.select(driver, "SELECT VERSION()")[0]) else LOCKS_MYSQL
    return LOCKS_POSTGRESQL if sql.dialect(driver) and sql.select(driver, MAY_READ_LOCKS_POSTGRESQL)[0] else None


def _is_servers(schema: list[Any]) -> bool:
    return bool(schema) and sql.text_of(schema[0]) in _SERVERS_OWN
