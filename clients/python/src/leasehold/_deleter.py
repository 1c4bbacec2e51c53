"""The handler that deletes an outbox's keys, unless they are in use."""

import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any

from confluent_kafka import KafkaException

from . import _frameworks
from . import _messages as messages
from ._batch import Batch
from ._db.database import Source, check_source
from ._files.batch_deletion import BatchDeletion
from ._files.calls import Loop
from ._files.columns import Columns
from ._files.engine import DeleterEngine, DeleterOptions
from ._files.erasure import Erasure
from ._files.finding import Finding
from ._files.report import Report
from ._files.restore import restore
from ._files.store import QUARANTINE_S, Store
from ._files.store_check import StoreCheckFailed
from ._link.kafka import Kafka, log
from ._outbox import check_delay
from ._types import DatabaseSource


class Deleter:
    """A handler for `Client.worker` that checks each key of an `Outbox` again before it deletes its object.

    `in_use(connection, keys)` returns those of the keys that are referenced. `forget(connection, keys)` gets the
    others in the same transaction, and gets them again on a retry. After the commit, `delete(key)` is called for each;
    it must accept a missing object. Its errors are retried, except those of the classes in `permanent`.

    An unused file is first moved out of reach for `quarantine` seconds, for which `delete` must be a `Store`. It is
    then checked again, and only that check calls `forget`. It stays while any column names it, unless `ignore` has a
    pattern for that schema.table.column. With `quarantine=None`, a file is deleted for good after the first check.
    `after(key)` follows each deletion, at least once.

    `database` is a Django alias, a SQLAlchemy engine or a function that opens a connection; in Django it is optional.
    The functions may be coroutine functions. If `in_use` is one, the engine or connection must be for asyncio too.
    """

    def __init__(
        self,
        in_use: Callable[[Any, list[str]], Iterable[object] | Awaitable[Iterable[object]]],
        delete: Callable[[str], object] | Store,
        *,
        forget: Callable[[Any, list[str]], object] | None = None,
        database: DatabaseSource = None,
        permanent: tuple[type[Exception], ...] = (),
        quarantine: float | None = QUARANTINE_S,
        after: Callable[[str], object] | None = None,
        ignore: Iterable[str] = (),
    ) -> None:
        source: Source = _frameworks.default_database() if database is None else database
        if source is None:
            raise ValueError("a Deleter needs the database of the outbox: pass database=")
        check_source(source)
        if ignore and isinstance(in_use, Columns):
            raise TypeError("pass ignore to the Columns, which also decide what is checked")
        self._quarantine = None if quarantine is None else check_delay(quarantine)
        options = DeleterOptions(
            in_use=in_use,
            delete=delete.delete if isinstance(delete, Store) else delete,
            store=delete if isinstance(delete, Store) else None,
            forget=forget,
            database=source,
            permanent=permanent,
            quarantine=self._quarantine,
            after=after,
            declared=in_use if isinstance(in_use, Columns) else Columns(ignore=ignore),
        )
        _check_options(options)
        self._engine = DeleterEngine(options)
        self._needs_loop = any(map(inspect.iscoroutinefunction, (in_use, delete, forget, after)))

    @property
    def counts(self) -> Counter[str]:
        """Keys that were `deleted`, `quarantined`, `restored`, `kept`, `unknown` to the outbox, or that `failed`."""
        return self._engine.counts()

    def report(
        self,
        kind: str,
        *,
        queue: str | None = None,
        delay: float = 7 * 86400,
        progress: Callable[[str], object] = log.info,
        confirm: Callable[[int], bool] = lambda _: True,
    ) -> Iterator[Finding]:
        """Compares the `Store` with the database as you iterate, and changes nothing unless `queue` is given.

        `queue` is a prefix, or "" for all: at the end, its orphans that are older than `delay` are queued with it.
        Before that, `confirm` gets their number and can decline.
        """
        with self._engine.context(kind) as context:
            report = Report(context, self._engine.options.declared, check_delay(delay), progress)
            yield from report.run(queue, confirm)

    def restore(self, kind: str, keys: Iterable[str] = ()) -> list[Finding]:
        """Brings these files back from the quarantine, and all that are in use."""
        if isinstance(keys, str):
            raise TypeError("keys must be a list of keys, not one string")
        with self._engine.context(kind) as context:
            self._engine.require_own_store([])
            return list(restore(context, list(keys)))

    def erase(self, kind: str, key: str, *, actor: str, reason: str) -> Finding:
        """Deletes this file with its copies and versions now, even if it is in use, and records who asked and why."""
        if not (actor.strip() and reason.strip()):
            raise ValueError(messages.ERASE_NEEDS_ACTOR())
        with self._engine.context(kind) as context:
            self._engine.require_own_store([key])
            return Erasure(context, key).run(actor, reason, self._engine.call_after)

    def claim_store(self, *, share: bool = False) -> None:
        """Makes this database the store's owner, as after a move. With `share`, the present owners remain."""
        self._engine.claim_store(share)

    def _handle(self, batch: Batch, loop: Loop) -> None:
        BatchDeletion(self._engine, batch, loop).run()

    def _start(self, kind: str, kafka: Kafka | None) -> None:
        """Tests and marks the store before a worker starts. Only a fault that no waiting can end is raised."""
        self._engine.options.declared._require_ready()
        self._engine.kafka = kafka
        try:
            self._engine.check_store(kind, [])
        except StoreCheckFailed as fault:
            if isinstance(fault.__cause__, NotImplementedError):
                raise
            log.error("%s: %s", kind, fault)
        except KafkaException as slow:  # A busy host's first lookup is slow. The worker explains an outage.
            log.debug("%s: the store is tested once Kafka answers: %s", kind, slow)
        except Exception as error:
            log.warning("%s: the store is tested later, because of this error: %s", kind, error)


def _check_options(options: DeleterOptions) -> None:
    if options.has_quarantine and not options.store:
        raise TypeError(messages.QUARANTINE_NEEDS_STORE("quarantine=None"))
    is_django = isinstance(options.database, str)
    if is_django and (options.is_async or inspect.iscoroutinefunction(options.forget)):
        raise TypeError("Django's transactions block, so in_use and forget must be plain functions")
    is_engine = hasattr(options.database, "raw_connection")
    is_async_engine = hasattr(options.database, "sync_engine")
    if is_engine and is_async_engine != options.is_async:
        raise TypeError("in_use must be a coroutine function for an AsyncEngine, and a plain one for an Engine")
