"""Gated transactions that the application ends itself, on a psycopg connection.

By the time a lease ends, that connection may be closed or lent to another thread. So PostgreSQL is asked for the
outcome on a second connection with the same login, which is kept until a client is closed.
"""

import contextlib
import os
import sys
import threading
import weakref
from collections import defaultdict
from collections.abc import Callable
from typing import Any

from .. import _messages as messages
from .._db import sql
from .._db.gate import Pass, missing
from .._link.kafka import log

Login = tuple[str, tuple[tuple[str, str], ...]]  # the driver's module and its parameters

CONNECT_S = 5
_STATUSES = "SELECT array_agg(pg_xact_status(x::xid8) ORDER BY n) FROM unnest(%s::text[]) WITH ORDINALITY u (x, n)"


class Observers:
    """The second connections of this process."""

    def __init__(self) -> None:
        self._forget()
        os.register_at_fork(after_in_child=self._forget)

    def _forget(self) -> None:
        self._lock = threading.Lock()
        self._connections: dict[Login, Any] = {}

    def ask[T](self, login: Login, question: Callable[[Any], T]) -> T:
        with self._lock:
            if login in self._connections:
                with contextlib.suppress(sys.modules[login[0]].Error):  # the server may have closed it since
                    return question(self._connections[login])
                self._connections.pop(login).close()
            self._connections[login] = connection = sys.modules[login[0]].connect(**dict(login[1]))
            connection.autocommit = True
            return question(connection)

    def close(self) -> None:
        with self._lock:
            while self._connections:
                self._connections.popitem()[1].close()


OBSERVERS = Observers()
_warned_kinds: set[str] = set()


def _login_of(driver: Any) -> Login:
    info = driver.info
    is_new = hasattr(info, "get_parameters")
    parameters = dict(info.get_parameters() if is_new else info.dsn_parameters)
    if "," in parameters.get("hostaddr", ""):
        del parameters["hostaddr"]
    parameters |= {"host": info.host, "port": str(info.port), "password": info.password}
    parameters["connect_timeout"] = str(CONNECT_S)
    return "psycopg" if is_new else "psycopg2", tuple(sorted(pair for pair in parameters.items() if pair[1]))


def _statuses(login: Login, xids: list[str]) -> dict[str, str | None]:
    (statuses,) = OBSERVERS.ask(login, lambda observer: sql.select(observer, _STATUSES, xids))
    return dict(zip(xids, statuses, strict=True))


class Unmanaged:
    """Those of one lease. Thread-safe."""

    def __init__(self, kind: str, label: str, claim_id: str) -> None:
        self.must_have_ended = False
        """Whether a transaction that is still open counts as not committed, instead of causing a warning."""
        self._kind, self._label, self._claim_id = kind, label, claim_id
        self._lock = threading.Lock()
        self._xids: defaultdict[Login, dict[Pass, str]] = defaultdict(dict)
        self._last: weakref.WeakKeyDictionary[Any, tuple[Login, str]] = weakref.WeakKeyDictionary()

    def record(self, driver: Any, xid: str, admitted: list[Pass]) -> None:
        if not hasattr(driver, "info"):
            return self._warn("its driver is not psycopg")
        with self._lock:
            login = self._last[driver][0] if driver in self._last else _login_of(driver)
            self._last[driver] = login, xid
            self._xids[login].update(dict.fromkeys(admitted, xid))

    def outcomes(self) -> dict[Pass, bool]:
        """Whether each pass committed. Those whose outcome is unknown are left out, with a warning."""
        outcomes: dict[Pass, bool] = {}
        with self._lock:
            for login, xids in self._xids.items():
                try:
                    self._ask(login, xids, outcomes)
                except sys.modules[login[0]].Error as error:
                    self._warn(str(error))
        return outcomes

    def _ask(self, login: Login, xids: dict[Pass, str], outcomes: dict[Pass, bool]) -> None:
        if not xids:
            return
        statuses = _statuses(login, list(set(xids.values())))
        for driver, (other, xid) in self._last.items():
            if other == login and statuses.get(xid) == "in progress" and sql.status(driver) == sql.ABORTED:
                statuses[xid] = "aborted"  # inside a savepoint, a failed statement leaves it in progress
        if self.must_have_ended:
            statuses = {xid: "aborted" if status == "in progress" else status for xid, status in statuses.items()}
        outcomes |= {one: statuses[xid] == "committed" for one, xid in xids.items() if statuses[xid] != "in progress"}
        committed = [one for one in xids if outcomes.get(one) and one.effect is not None]
        undone = OBSERVERS.ask(login, lambda observer: missing(observer, committed, self._claim_id))
        outcomes |= dict.fromkeys(undone, False)
        if "in progress" in statuses.values():
            self._warn("it is still open")

    def roll_back(self) -> None:
        """Undoes the transactions that are still open and hold an effect key."""
        with self._lock:
            for driver, (login, xid) in list(self._last.items()):
                has_key = any(one.effect is not None and at == xid for one, at in self._xids[login].items())
                try:
                    if has_key and sql.status(driver) == sql.OPEN and _statuses(login, [xid])[xid] == "in progress":
                        log.warning(messages.GIVEN_UP_AFTER_ONCE(self._label))
                        sql.rows(driver, "ROLLBACK AND CHAIN")  # the driver still expects to be in one
                except sys.modules[login[0]].Error as error:
                    log.warning("could not roll back the transaction of %s: %s", self._label, error)

    def _warn(self, cause: str) -> None:
        if self._kind not in _warned_kinds:
            _warned_kinds.add(self._kind)
            log.warning(messages.COMMIT_UNKNOWN(self._label, cause, "its transaction(connection)"))
