"""The files that no row names. No transaction has said that they are unused, so any sign of a use keeps them."""

import contextlib
import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Literal, NamedTuple

from .. import _messages as messages
from .._db import outbox
from .._outbox import Outbox, is_key
from .aliases import Aliases
from .context import KEYS_IN_MEMORY, DeleterContext
from .derived import DerivedFiles
from .encodings import readings
from .finding import Finding
from .mentions import Mentions
from .spool import Spool, pages

_FOLDERS_MAX = 1000
Stage = Literal["new", "old", "restored", "leaving"]
"""An unused file is newer or older than the delay, was restored by an operator, or is queued or quarantined."""


class _Candidate(NamedTuple):
    """A file that is queued unless there is a doubt."""

    key: str
    size: int
    doubt: str | None
    is_quarantined: bool


class Orphans:
    def __init__(
        self, context: DeleterContext, aliases: Aliases, upload_folders: set[str], open_files: contextlib.ExitStack
    ) -> None:
        self._context = context
        self._store = context.store
        self._spelling = context.store._spelling()
        self._aliases = aliases
        self._upload_folders = sorted(upload_folders, key=len, reverse=True)
        self._unused = Spool(open_files)
        self._values = Spool(open_files)
        self._candidates = Spool(open_files)
        self._derived = DerivedFiles(open_files)
        self._used_by_folder = Counter[str]()

    def add_unused(self, key: str, size: int, stage: Stage) -> None:
        self._unused.add(key, size, stage)

    def add_copy_without_purge(self, key: str, size: int) -> None:
        self._candidates.add(key, size, None, True)

    def add_used(self, name: str) -> None:
        self._used_by_folder[self._folder_of(name, self._used_by_folder)] += 1
        self._derived.add_original(name)

    def protect_derived(self, key: str) -> None:
        """Keeps the thumbnails of a file that is unused, but may be used again."""
        self._derived.add_original(self._store._name_of(key))

    def add_value(self, value: str, column: str, *, is_unmatched: bool) -> None:
        """Adds a checked column's value that may hide a name. An unmatched value leads to no file in the store."""
        self._values.add(value, column, is_unmatched)

    def classify(self) -> Iterator[Finding]:
        """Lists each unused file as mentioned, derived or an orphan. Call it after everything has been added."""
        for page in pages(self._unused, KEYS_IN_MEMORY):
            yield from self._classify_page(page)

    def _classify_page(self, page: list[tuple[str, int, Stage]]) -> Iterator[Finding]:
        names = [self._store._name_of(key) for key, _, _ in page]
        mentioned_by = self._find_mentions(names)
        unmatched_bases = self._find_unmatched_bases(names)
        originals = self._derived.originals_of(names)
        for name, (key, size, stage) in zip(names, page, strict=True):
            if column := mentioned_by.get(name):
                detail = messages.MENTIONED_BUT_LEAVING(column) if stage == "leaving" else messages.MENTIONED_BY(column)
                yield Finding("mentioned", key, size, detail)
            elif stage == "leaving":
                continue
            elif stage == "restored":
                yield Finding("orphan", key, size, messages.RESTORED_BY_OPERATOR())
            elif originals.get(name) == name:  # Among the unused files, only a link's target is an original.
                yield Finding("derived", key, size, messages.TARGET_OF_LINK())
            elif name in originals:
                yield Finding("derived", key, size, messages.DERIVED_FROM(originals[name]))
            elif stage == "new":
                yield Finding("orphan", key, size, "newer than the delay")
            else:
                yield Finding("orphan", key, size, "older than the delay")
                self._candidates.add(key, size, self._doubt_about(key, name, unmatched_bases), False)

    def _doubt_about(self, key: str, name: str, unmatched_bases: set[str]) -> str | None:
        if self._spelling.may_change(name) and self._store.canonical_key(key) != key:
            return "the store opens another file under this name"
        if self._aliases.is_target(key):
            return "a link leads to it, and must be purged first"
        if _base_of(name) in unmatched_bases:
            return "a row may name it in another spelling"
        return None

    def _find_mentions(self, names: list[str]) -> dict[str, str]:
        """Maps each name that a value mentions to that value's column."""
        mentions = Mentions(names)
        columns: dict[str, str] = {}
        for value, column, _ in self._values:
            for name in mentions.find(value):
                columns.setdefault(name, column)
        return columns

    def _find_unmatched_bases(self, names: list[str]) -> set[str]:
        """Returns the base names of these files with which an unmatched value ends."""
        bases = set(map(_base_of, names))
        found: set[str] = set()
        for value, _, is_unmatched in self._values:
            if is_unmatched:
                without_query = re.split("[?#]", value)[0]
                found |= bases.intersection(map(_base_of, [*readings(value), *readings(without_query)]))
        return found

    def by_folder(self, prefix: str, undeclared: set[str]) -> Iterator[Finding]:
        counts = Counter[str]()
        sizes = Counter[str]()
        for candidate in self._candidates_under(prefix, undeclared):
            if not candidate.doubt:
                folder = self._folder_of(self._store._name_of(candidate.key), counts)
                counts[folder] += 1
                sizes[folder] += candidate.size
        for folder, count in sorted(counts.items()):
            message = messages.FOLDER_OF_UPLOADS if self._has_uploads(folder) else messages.FOLDER_OF_OTHERS
            yield Finding("folder", folder, sizes[folder], message(count, self._used_by_folder[folder]))

    def queue(
        self, prefix: str, undeclared: set[str], delay: float, confirm: Callable[[int], bool]
    ) -> Iterator[Finding]:
        count = 0
        for candidate in self._to_queue(prefix, undeclared):
            if candidate.doubt:
                yield Finding("skipped", candidate.key, None, candidate.doubt)
            else:
                count += 1
        if count and confirm(count):
            keys = (candidate.key for candidate in self._to_queue(prefix, undeclared) if not candidate.doubt)
            for page in pages(keys, outbox.KEYS_PER_CALL):
                with self._context.begin() as connection:
                    Outbox(self._context.kind).enqueue_all(connection, page, delay=delay)
        else:
            count = 0
        yield Finding("total", "newly queued", None, str(count))

    def _candidates_under(self, prefix: str, undeclared: set[str]) -> Iterator[_Candidate]:
        """`undeclared` has the names that were found in columns which the worker does not check."""
        for key, size, doubt, is_quarantined in self._candidates:
            name = self._store._name_of(key)
            if not name.startswith(prefix):
                continue
            if name in undeclared:
                doubt = "an undeclared column names it"
            elif not doubt and not is_key(key):
                doubt = "the outbox cannot hold its key"
            yield _Candidate(key, size, doubt, is_quarantined)

    def _to_queue(self, prefix: str, undeclared: set[str]) -> Iterator[_Candidate]:
        for candidate in self._candidates_under(prefix, undeclared):
            if candidate.doubt or candidate.is_quarantined:
                yield candidate
            else:
                yield candidate._replace(doubt=self._doubt_about_folder(self._store._name_of(candidate.key), prefix))

    def _doubt_about_folder(self, name: str, prefix: str) -> str | None:
        """A folder in which no file is in use may hold backups or thumbnails, so the prefix must name it."""
        folder = self._folder_of(name, self._used_by_folder)
        if self._used_by_folder[folder] or folder in self._upload_folders:
            return None
        top, slash, _ = name.partition("/")
        is_named = prefix.startswith(top + slash) if slash else bool(prefix)
        return None if is_named else messages.FOLDER_UNUSED(top + slash)

    def _folder_of(self, name: str, known: Counter[str]) -> str:
        """Returns a field's folder, or else the topmost. Folders beyond the limit are counted together."""
        top, slash, _ = name.partition("/")
        folder = top + slash if slash else "(top)"
        for upload_folder in self._upload_folders:
            if name.startswith(upload_folder):
                folder = upload_folder
                break
        return folder if folder in known or len(known) < _FOLDERS_MAX else "(others)"

    def _has_uploads(self, folder: str) -> bool:
        """Where a function picks the folder, only the files in use show that the application uploads there."""
        if folder in self._upload_folders:
            return True
        if any(inner.startswith(folder) for inner in self._upload_folders):
            return False
        return folder.endswith("/") and self._used_by_folder[folder] > 0


def _base_of(name: str) -> str:
    return unicodedata.normalize("NFC", name.rpartition("/")[2]).lower().replace("+", " ")
