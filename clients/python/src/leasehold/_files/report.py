"""Compares the store, the columns and the outbox. Each is read once into temporary files, so memory stays flat."""

import contextlib
import json
import tempfile
import time
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager
from typing import Any, NamedTuple, TypeVar

from .._db import outbox, sql
from .._errors import LeaseError
from .._outbox import Outbox, is_key
from .columns import Columns
from .finding import Finding
from .search import Search
from .store import Store

T = TypeVar("T")
PAGE = 100_000
"""The most keys that are in memory for one pass over the columns, or for the search."""
_PARTS, _USED_SAMPLE, _PROGRESS_EVERY = 128, 10_000, 50_000
_OBJECT, _COPY, _QUEUED, _ROW = range(4)
Facts = dict[int, Any]


class Site(NamedTuple):
    """A Deleter's parts."""

    store: Store
    begin: Callable[[], AbstractContextManager[sql.Connection]]
    find_used: Callable[[list[str]], dict[str, str | None]]
    """Each key that the worker would keep, with the reason."""
    columns: Columns | None
    has_quarantine: bool


def listing(store: Store, folder: str) -> Iterator[tuple[str, int, float]]:
    try:
        yield from ((key, size, changed.timestamp()) for key, size, changed in store.objects(folder))
    except Exception as error:
        raise LeaseError(f"the store cannot be listed, so it was not compared: {error!r}") from error


class Report:
    def __init__(self, site: Site, kind: str, delay: float, progress: Callable[[str], object]) -> None:
        self._site, self._outbox, self._delay, self._progress = site, Outbox(kind), delay, progress
        self._counts, self._bytes = Counter[str](), Counter[str]()
        self._used_names: set[str] = set()
        self._unused_names: set[str] = set()
        self._unlisted: set[str] = set()

    def run(self, queue: str | None) -> Iterator[Finding]:
        with contextlib.ExitStack() as files:
            self._strays, *parts = (files.enter_context(tempfile.TemporaryFile("w+")) for _ in range(_PARTS + 1))
            for key, fact, value in self._read():
                print(json.dumps([key, fact, value]), file=parts[hash(key) % _PARTS])
            for finding in self._compare(parts):
                self._counts[finding.type] += 1
                self._bytes[finding.type] += finding.size or 0
                yield finding
            with self._site.begin() as connection:
                declared = self._site.columns._labels(connection) if self._site.columns else set()
            search = Search(self._used_names | self._unused_names, self._site.begin)
            yield from search.run(declared, self._progress)
            for name in "used", "queued", "quarantined", "orphan", "missing":
                yield Finding("total", name, self._bytes[name], str(self._counts[name]))
            if queue is not None:
                yield from self._queue(queue, search.found)

    def _read(self) -> Iterator[tuple[str, int, object]]:
        store, old, is_empty = self._site.store, time.time() - self._delay, True
        for key, size, changed in self._counted(listing(store, ""), "objects"):
            original, is_empty = store._original(key), False
            yield (original, _COPY, size) if original else (key, _OBJECT, [size, changed <= old])
        if is_empty:
            raise LeaseError("the store lists no file, so nothing was queued: check its bucket or folder")
        with self._site.begin() as connection:
            for key in self._counted(outbox.current().keys(connection, self._outbox.kind), "queued keys"):
                yield key, _QUEUED, True
            for key, label in self._counted(
                self._site.columns._stored(connection) if self._site.columns else (), "rows"
            ):
                yield key, _ROW, label

    def _counted(self, things: Iterable[T], name: str) -> Iterator[T]:
        count = 0
        for count, thing in enumerate(things, 1):
            if count % _PROGRESS_EVERY == 0:
                self._progress(f"read {count} {name}")
            yield thing
        self._progress(f"read all {count} {name}")

    def _compare(self, parts: list[Any]) -> Iterator[Finding]:
        """A key that no row holds may still be in use, so it gets the worker's check."""
        doubtful: dict[str, Facts] = {}
        for key, facts in self._counted((pair for part in parts for pair in _facts_in(part)), "keys"):
            if _ROW in facts:
                yield from self._judge(key, facts, True, facts[_ROW])
            else:
                doubtful[key] = facts
            if len(doubtful) == PAGE:
                yield from self._check(doubtful)
        yield from self._check(doubtful)

    def _check(self, doubtful: dict[str, Facts]) -> Iterator[Finding]:
        used = self._site.find_used(list(doubtful))
        for key, facts in doubtful.items():
            yield from self._judge(key, facts, key in used, used.get(key))
        doubtful.clear()

    def _judge(self, key: str, facts: Facts, is_used: bool, reason: str | None) -> Iterator[Finding]:
        size, is_old = facts.get(_OBJECT, (None, False))
        sample, most = (self._used_names, _USED_SAMPLE) if is_used else (self._unused_names, PAGE)
        if len(sample) < most:
            sample.add(self._site.store._name_of(key))
        if is_used and _OBJECT in facts:
            self._counts["used"] += 1
            self._bytes["used"] += size
        if _QUEUED not in facts and (_COPY in facts or (is_old and not is_used)):
            print(json.dumps(key), file=self._strays)
        use = f"in use by {reason}" if reason else "in use"
        if _COPY in facts:
            wait = "waits for its purge" if _QUEUED in facts else "no purge is queued"
            yield Finding("quarantined", key, facts[_COPY], f"{use}: restore it" if is_used and size is None else wait)
        elif _QUEUED in facts:
            end = "quarantined" if self._site.has_quarantine else "deleted"
            yield Finding("queued", key, size, f"would be kept: {use}" if is_used else f"would be {end}")
        elif not is_used:
            yield Finding("orphan", key, size, "older than the delay" if is_old else "newer than the delay")
        if _ROW in facts and not facts.keys() & {_OBJECT, _COPY}:
            if len(self._unlisted) < PAGE:
                self._unlisted.add(_base_of(self._site.store._name_of(key)))
            if self._is_missing(key):
                yield Finding("missing", key, None, use)

    def _is_missing(self, key: str) -> bool:
        """It may have been uploaded since the listing. A store may refuse to look for a value that is no key."""
        with contextlib.suppress(Exception):
            return not self._site.store.exists(key)
        return True

    def _queue(self, prefix: str, mentioned: set[str]) -> Iterator[Finding]:
        used, missing = self._counts["used"], self._counts["missing"]
        if used == 0 or missing > used or len(self._unlisted) == PAGE:
            raise LeaseError(
                f"nothing was queued, because the store has {used} of the files in use and lacks {missing}: check "
                "that the store and the database belong together, and that the columns hold keys and not URLs"
            )
        self._strays.seek(0)
        count, keys = 0, []
        for key in map(json.loads, self._strays):
            if not (name := self._site.store._name_of(key)).startswith(prefix):
                continue
            if doubt := self._doubt_about(key, name, mentioned):
                yield Finding("skipped", key, None, doubt)
                continue
            keys.append(key)
            if len(keys) == outbox.KEYS_PER_CALL:
                count += self._enqueue(keys)
        yield Finding("total", "newly queued", None, str(count + self._enqueue(keys)))

    def _doubt_about(self, key: str, name: str, mentioned: set[str]) -> str | None:
        if name in mentioned:
            return "an undeclared column names it"
        if _base_of(name) in self._unlisted:
            return "a row may name it in another spelling"
        return None if is_key(key) else "the outbox cannot hold its key"

    def _enqueue(self, keys: list[str]) -> int:
        with self._site.begin() as connection:
            self._outbox.enqueue_all(connection, keys, delay=self._delay)
        count = len(keys)
        keys.clear()
        return count


def _base_of(name: str) -> str:
    return unicodedata.normalize("NFC", name.rpartition("/")[2]).lower()


def _facts_in(part: Any) -> Iterable[tuple[str, Facts]]:
    part.seek(0)
    found: dict[str, Facts] = defaultdict(dict)
    for key, fact, value in map(json.loads, part):
        found[key].setdefault(fact, value)
    return found.items()
