"""The files that no row names. No transaction has said that they are unused, so any sign of a use keeps them."""

import contextlib
import itertools
import json
import re
import tempfile
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterator
from typing import IO, Any

from .. import _say as say
from .._db import outbox
from .._outbox import Outbox, is_key
from .aliases import Aliases
from .derived import DerivedFiles
from .finding import Finding
from .mentions import Mentions, readings
from .context import PAGE, DeleterContext

_FOLDERS_MAX = 1000


class Orphans:
    def __init__(self, context: DeleterContext, uploads: set[str], files: contextlib.ExitStack) -> None:
        self._context, self._uploads = context, sorted(uploads, key=len, reverse=True)
        self._unnamed, self._values, self._strays = (
            files.enter_context(tempfile.TemporaryFile("w+")) for _ in range(3)
        )
        self._originals = DerivedFiles(files.enter_context(tempfile.TemporaryFile("w+")))
        self._used = Counter[str]()

    def add(self, key: str, size: int, is_old: bool | None) -> None:
        """The age is None for a file that is queued or quarantined already."""
        _write(self._unnamed, key, size, is_old)

    def add_copy(self, key: str, size: int) -> None:
        """A quarantined file whose purge is lost."""
        _write(self._strays, key, size, None)

    def add_used(self, key: str) -> None:
        name = self._context.store._name_of(key)
        self._used[self._folder_of(name, self._used)] += 1
        self._originals.add(name)

    def add_queued(self, key: str) -> None:
        """It may come back, and would then need its thumbnails."""
        self._originals.add(self._context.store._name_of(key))

    def add_value(self, value: str, label: str, is_unmatched: bool) -> None:
        """A checked column's value that is more than a key of the store. An unmatched one leads to no file there."""
        _write(self._values, value, label, is_unmatched)

    def judge(self, aliases: Aliases) -> Iterator[Finding]:
        unnamed, name_of = _read(self._unnamed), self._context.store._name_of
        spelling = self._context.store._spelling()
        while page := list(itertools.islice(unnamed, PAGE)):
            names = [name_of(key) for key, _, _ in page]
            labels, bases = self._search(names)
            originals = self._originals.find(names)
            for key, size, is_old in page:
                if label := labels.get(name := name_of(key)):
                    text = say.MENTIONED_BUT_LEAVING(label) if is_old is None else say.MENTIONED_BY(label)
                    yield Finding("mentioned", key, size, text)
                if label or is_old is None:
                    continue
                if name in originals:
                    yield Finding("derived", key, size, say.DERIVED_FROM(originals[name]))
                    continue
                yield Finding("orphan", key, size, "older than the delay" if is_old else "newer than the delay")
                if is_old:
                    doubt = "a row may name it in another spelling" if _base_of(name) in bases else None
                    if aliases.is_target(key):
                        doubt = "a link leads to it, and must be purged first"
                    if spelling.may_change(name) and self._context.store.canonical_key(key) != key:
                        doubt = "the store opens another file under this name"
                    _write(self._strays, key, size, doubt)

    def _search(self, names: list[str]) -> tuple[dict[str, str], set[str]]:
        """The names that a value mentions, with its column, and the file names with which an unmatched value ends."""
        mentions, all_bases, labels, bases = Mentions(names), set(map(_base_of, names)), dict[str, str](), set[str]()
        for value, label, is_unmatched in _read(self._values):
            for name in mentions.find(value):
                labels.setdefault(name, label)
            if is_unmatched:
                texts = (text for one in (value, re.split("[?#]", value)[0]) for text in readings(one))
                bases |= all_bases.intersection(map(_base_of, texts))
        return labels, bases

    def by_folder(self, prefix: str, undeclared: set[str]) -> Iterator[Finding]:
        counts, sizes = Counter[str](), Counter[str]()
        for key, size, doubt in self._under(prefix, undeclared):
            if not doubt:
                counts[folder := self._folder_of(self._context.store._name_of(key), counts)] += 1
                sizes[folder] += size
        for folder, count in sorted(counts.items()):
            text = say.FOLDER_OF_UPLOADS if self._has_uploads(folder) else say.FOLDER_OF_OTHERS
            yield Finding("folder", folder, sizes[folder], text(count, self._used[folder]))

    def queue(
        self, deletions: Outbox, prefix: str, undeclared: set[str], delay: float, confirm: Callable[[int], bool]
    ) -> Iterator[Finding]:
        count = 0
        for key, _, doubt in self._under(prefix, undeclared):
            count += not doubt
            if doubt:
                yield Finding("skipped", key, None, doubt)
        count *= bool(count and confirm(count))
        keys = (key for key, _, doubt in self._under(prefix, undeclared) if not doubt)
        while count and (some := list(itertools.islice(keys, outbox.KEYS_PER_CALL))):
            with self._context.begin() as connection:
                deletions.enqueue_all(connection, some, delay=delay)
        yield Finding("total", "newly queued", None, str(count))

    def _under(self, prefix: str, undeclared: set[str]) -> Iterator[tuple[str, int, str | None]]:
        for key, size, doubt in _read(self._strays):
            if (name := self._context.store._name_of(key)).startswith(prefix):
                doubt = "an undeclared column names it" if name in undeclared else doubt
                yield key, size, doubt or (None if is_key(key) else "the outbox cannot hold its key")

    def _folder_of(self, name: str, known: Counter[str]) -> str:
        """A field's folder, or else the topmost. With a folder for each user, the rest are counted together."""
        top, slash, _ = name.partition("/")
        folder = next((one for one in self._uploads if name.startswith(one)), top + slash if slash else "(top)")
        return folder if folder in known or len(known) < _FOLDERS_MAX else "(others)"

    def _has_uploads(self, folder: str) -> bool:
        """If the code does not tell, as for a function that picks the folder, the files in use do."""
        is_around = any(one.startswith(folder) for one in self._uploads)
        return folder in self._uploads or (folder.endswith("/") and self._used[folder] > 0 and not is_around)


def _base_of(name: str) -> str:
    return unicodedata.normalize("NFC", name.rpartition("/")[2]).lower().replace("+", " ")


def _write(file: IO[str], *row: object) -> None:
    file.write(json.dumps(row) + "\n")


def _read(file: IO[str]) -> Iterator[Any]:
    file.seek(0)
    return map(json.loads, file)
