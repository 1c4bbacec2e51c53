"""Compares the store, the columns and the outbox. Each is read once into temporary files, so memory stays flat."""

import contextlib
import itertools
import json
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import IO, Any, TypeVar

from .. import _say as say
from .._db import outbox
from .._errors import LeaseError
from .._outbox import Outbox
from .aliases import Aliases
from .columns import Columns, Use
from .finding import Finding
from .mentions import NameFilter, stem_of
from .orphans import Orphans
from .column_search import ColumnSearch
from .context import PAGE, DeleterContext
from .successors import doubt_about

T = TypeVar("T")
_PARTS, _USED_SAMPLE, _PROGRESS_EVERY, _KEYS_PER_CHECK, _MANY = 128, 10_000, 50_000, 1000, 10
_ROWS_PER_LINE = 50
_OBJECT, _COPY, _QUEUED, _ROW, _USE, _MENTION = range(6)
Facts = dict[int, Any]


class _Part:
    """Rows in a temporary file. One call of JSON for many rows is several times as fast as one for each."""

    def __init__(self, file: IO[str]) -> None:
        self._file = file
        self._unwritten: list[Any] = []

    def add(self, row: list[object]) -> None:
        self._unwritten.append(row)
        if len(self._unwritten) == _ROWS_PER_LINE:
            self._file.write(json.dumps(self._unwritten) + "\n")
            self._unwritten = []

    def read(self) -> Iterator[Any]:
        self._file.seek(0)
        return itertools.chain(itertools.chain.from_iterable(map(json.loads, self._file)), self._unwritten)


class Report:
    def __init__(self, context: DeleterContext, kind: str, delay: float, progress: Callable[[str], object]) -> None:
        self._context, self._outbox, self._delay, self._progress = context, Outbox(kind), delay, progress
        self._counts, self._bytes = Counter[str](), Counter[str]()
        self._used_names: set[str] = set()
        self._unused_names: set[str] = set()
        self._unchecked: dict[str, str] = {}
        self._unreadable: list[Finding] = []
        self._counts_elsewhere, self._bytes_elsewhere = Counter[str](), Counter[str]()
        self._columns = context.columns or Columns()
        self._spelling = context.store._spelling()
        with context.begin() as connection:
            self._successors = outbox.current().successors(connection, kind)
            self._unlisted_successors = set(self._successors.values())
            self._sieve = NameFilter() if self._columns._has_texts(connection) else None

    def run(self, queue: str | None, confirm: Callable[[int], bool]) -> Iterator[Finding]:
        with contextlib.ExitStack() as files:
            self._parts = [_Part(files.enter_context(tempfile.TemporaryFile("w+"))) for _ in range(_PARTS)]
            self._orphans = Orphans(self._context, self._columns._upload_folders(), files)
            self._read_store()
            self._aliases = Aliases(self._context.store)
            self._read_database()
            for finding in itertools.chain(self._compare(), self._orphans.judge(self._aliases)):
                self._counts[finding.type] += 1
                self._bytes[finding.type] += finding.size or 0
                yield finding
            yield from self._remarks()
            search = ColumnSearch(self._used_names, self._unused_names, self._context.begin)
            yield from search.run(self._columns, self._progress)
            yield from self._orphans.by_folder(queue or "", search.found)
            for name in "used", "queued", "quarantined", "orphan", "derived", "mentioned", "missing":
                if self._counts[name] or name not in ("derived", "mentioned"):
                    yield Finding("total", name, self._bytes[name], str(self._counts[name]))
            if queue is not None:
                self._refuse_in_doubt(search)
                yield from self._orphans.queue(self._outbox, queue, search.found, self._delay, confirm)

    def _remarks(self) -> Iterator[Finding]:
        yield from self._unreadable
        yield from (Finding("unchecked", label, None, obstacle) for label, obstacle in self._unchecked.items())
        for label, count in sorted(self._counts_elsewhere.items()):
            yield Finding("elsewhere", label, self._bytes_elsewhere[label], say.KEPT_ELSEWHERE(count))
        missing, unnamed = self._counts["missing"], self._counts["orphan"] + self._counts["mentioned"]
        if min(missing, unnamed) >= min(_MANY, max(2, self._counts["used"])) and missing * 100 >= self._counts["used"]:
            yield Finding("doubt", "keys", None, say.KEYS_DIFFER(missing, unnamed))

    def _read_store(self) -> None:
        old, is_empty, is_static = time.time() - self._delay, True, self._columns._static_files()

        def skip(folder: str, error: Exception) -> None:
            self._unreadable.append(Finding("unreadable", folder, None, say.FOLDER_UNREADABLE(error)))

        for key, original, size, changed in self._counted(self._context.listing("", skip), "objects"):
            if original:
                self._note(original, _COPY, size)
            elif not is_static(key):
                self._note(key, _OBJECT, [size, changed <= old])
            self._unlisted_successors.discard(key)
            is_empty = False
        if is_empty:
            raise LeaseError(say.STORE_EMPTY())

    def _read_database(self) -> None:
        """The columns come last, when the sieve has every name."""
        with self._context.begin() as connection:
            for key in self._counted(outbox.current().keys(connection, self._outbox.kind), "queued keys"):
                self._note(self._key_of(key), _QUEUED, True)
            for use in self._counted(self._columns._uses(connection), "rows"):
                self._note_use(use)

    def _note_use(self, use: Use) -> None:
        sort, value, place = use
        if sort == "unchecked":
            self._unchecked[place.label] = value
        elif sort == "text":
            for stem in self._sieve.find(value) if self._sieve else ():
                self._write(stem, [stem, _MENTION, [place.is_own, place.label]])
        elif sort == "foreign":
            self._orphans.add_value(value, place.label, True)
        else:
            self._note(self._key_of(value), _ROW if sort == "key" else _USE, [place.is_own, place.label])
            if sort == "possible key":
                self._orphans.add_value(self._context.store._name_of(value), place.label, False)

    def _key_of(self, name: str) -> str:
        store = self._context.store
        return store.canonical_key(name) if self._spelling.may_change(store._name_of(name)) else name

    def _note(self, key: str, fact: int, value: object) -> None:
        """A key's facts go to the same part as the mentions of its name."""
        stem = stem_of(self._context.store._name_of(key)) if self._sieve else key
        if self._sieve and fact in (_OBJECT, _COPY, _QUEUED):
            self._sieve.add(stem)
        self._write(stem, [key, fact, value])

    def _write(self, stem: str, row: list[object]) -> None:
        self._parts[hash(stem) % _PARTS].add(row)

    def _counted(self, things: Iterable[T], name: str) -> Iterator[T]:
        count = 0
        for count, thing in enumerate(things, 1):
            if count % _PROGRESS_EVERY == 0:
                self._progress(f"read {count} {name}")
            yield thing
        self._progress(f"read all {count} {name}")

    def _compare(self) -> Iterator[Finding]:
        """A key that no column names may still be kept by a pattern, or by the application's own check."""
        doubtful: dict[str, Facts] = {}
        for key, facts in self._counted((pair for part in self._parts for pair in self._facts_in(part)), "keys"):
            if _USE not in facts:
                doubtful[key] = facts
            else:
                is_own, label = facts[_USE]
                if not is_own and _OBJECT in facts:
                    self._counts_elsewhere[label] += 1
                    self._bytes_elsewhere[label] += facts[_OBJECT][0]
                yield from self._judge(key, facts, True, label)
            if len(doubtful) == _KEYS_PER_CHECK:
                yield from self._check(doubtful)
        yield from self._check(doubtful)

    def _facts_in(self, part: _Part) -> Iterator[tuple[str, Facts]]:
        found: dict[str, Facts] = defaultdict(dict)
        mentions: dict[str, Facts] = defaultdict(dict)
        for key, fact, value in part.read():
            facts = (mentions if fact == _MENTION else found)[key]
            facts.setdefault(fact, value)
            if fact in (_ROW, _USE, _MENTION):
                _add_use(facts, value)
        for key, facts in found.items():
            if mentions and (mention := mentions.get(stem_of(self._context.store._name_of(key)))):
                _add_use(facts, mention[_USE])
            if facts.keys() != {_USE}:
                yield key, facts

    def _check(self, doubtful: dict[str, Facts]) -> Iterator[Finding]:
        used = (self._columns._named_in_code if self._context.columns else self._context.find_used)(list(doubtful))
        linked = [key for key in doubtful if key not in used and self._aliases.is_linked(key)]
        if linked and self._context.columns:
            # A column gives no reason if only its lenient collation matches, and then the row opens another file.
            used = {**used, **{key: why for key, why in self._context.find_used(linked).items() if why}}
        for key, facts in doubtful.items():
            yield from self._judge(key, facts, key in used, used.get(key))
        doubtful.clear()

    def _judge(self, key: str, facts: Facts, is_used: bool, reason: str | None) -> Iterator[Finding]:
        size, is_old = facts.get(_OBJECT, (None, False))
        sample, most = (self._used_names, _USED_SAMPLE) if is_used else (self._unused_names, PAGE)
        if len(sample) < most:
            sample.add(self._context.store._name_of(key))
        if is_used and _OBJECT in facts:
            self._counts["used"] += 1
            self._bytes["used"] += size
            self._orphans.add_used(key)
        elif _QUEUED in facts:
            targets = self._context.store._targets_of(key) if key in self._aliases.link_keys else []
            for needed in key, *targets:
                self._orphans.add_queued(needed)
        if _COPY in facts and _QUEUED not in facts:
            self._orphans.add_copy(key, facts[_COPY])
        use = f"in use by {reason}" if reason else "in use"
        if _COPY in facts:
            wait = "waits for its purge" if _QUEUED in facts else "no purge is queued"
            yield Finding("quarantined", key, facts[_COPY], f"{use}: restore it" if is_used and size is None else wait)
        elif _QUEUED in facts:
            yield Finding("queued", key, size, f"would be kept: {use}" if is_used else self._verdict_on_unused(key))
        if not is_used and facts.keys() & {_OBJECT, _COPY}:
            self._orphans.add(key, facts.get(_COPY, size), None if facts.keys() & {_COPY, _QUEUED} else is_old)
        if _ROW in facts and not facts.keys() & {_OBJECT, _COPY}:
            self._orphans.add_value(self._context.store._name_of(key), facts[_ROW][1], True)
            if self._is_missing(key):
                yield Finding("missing", key, None, use)
        elif key in self._aliases.link_keys and facts.keys() >= {_ROW, _OBJECT} and self._is_missing(key):
            yield Finding("missing", key, None, use)

    def _verdict_on_unused(self, key: str) -> str:
        successor = self._successors.get(key, "")
        is_suspect = successor in self._unlisted_successors or successor in self._aliases.link_keys
        if is_suspect and (doubt := doubt_about(self._context, self._outbox.kind, key, successor)):
            return f"would be kept: {doubt}"
        return "would be quarantined" if self._context.has_quarantine else "would be deleted"

    def _is_missing(self, key: str) -> bool:
        """It may have been uploaded since the listing. A store may refuse to look for a value that is no key."""
        with contextlib.suppress(Exception):
            return not self._context.store._can_open(key)
        return True

    def _refuse_in_doubt(self, search: ColumnSearch) -> None:
        for label, obstacle in self._unchecked.items():
            raise LeaseError(say.ORPHANS_IN_DOUBT(label, obstacle))
        for label, is_read in search.naming_unused.items():
            if not is_read or len(self._unused_names) == PAGE:
                raise LeaseError(say.ORPHANS_NAMED(label))
        used, missing = self._counts["used"], self._counts["missing"]
        if used == 0 or missing > used:
            raise LeaseError(say.STORE_DIFFERS(used, missing))


def _add_use(facts: Facts, use: list[Any]) -> None:
    """A use is whether a place is the application's own, and its label. The first own one is the reason."""
    if _USE not in facts or use[0] > facts[_USE][0]:
        facts[_USE] = use
