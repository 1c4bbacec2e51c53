"""Compares the store, the columns and the outbox. The rules are in tests/clients/rules/reports.txt."""

import contextlib
import itertools
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator

from .. import _messages as messages
from .._db import outbox
from .._errors import LeaseError
from .._outbox import Outbox
from .aliases import Aliases
from .column_search import ColumnSearch
from .columns import Columns, Use
from .context import DeleterContext
from .finding import Finding
from .inventory import Facts, Inventory
from .orphans import Orphans, Stage
from .restore import NAMED_BY_OPERATOR
from .spool import Spool, pages
from .successors import Need, find_need
from .usage import KEYS_PER_QUESTION

_PROGRESS_EVERY = 50_000
_KEYS_PER_CHECK = 20_000  # On a file system that folds names, each check reads all rows.
_MANY_MISMATCHES = 10


class Report:
    def __init__(
        self, context: DeleterContext, declared: Columns, delay: float, progress: Callable[[str], object]
    ) -> None:
        self._context = context
        self._kind = Outbox(context.kind).kind
        self._store = context.store
        self._spelling = context.store._spelling()
        self._columns = declared
        self._delay = delay
        self._progress = progress
        self._totals = _Totals()
        """The files of each type of line."""
        self._elsewhere = _Totals()
        """The files that only a column of another schema keeps, by that column."""
        self._unreadable_folders: list[Finding] = []
        self._successors: dict[str, list[str]] = {}
        self._unlisted_successors: set[str] = set()

    def run(self, queue: str | None, confirm: Callable[[int], bool]) -> Iterator[Finding]:
        """`queue` is the prefix of the orphans to queue, or None."""
        with contextlib.ExitStack() as open_files:
            self._read(open_files)
            self._search = ColumnSearch(self._context, open_files)
            for finding in itertools.chain(self._compare(), self._orphans.classify()):
                self._totals.add(finding.type, finding.size or 0)
                yield finding
            yield from self._remarks()
            yield from self._search.run(self._columns, self._progress)
            yield from self._orphans.by_folder(queue or "", self._search.found)
            yield from self._total_lines()
            if queue is not None:
                self._refuse_in_doubt()
                yield from self._orphans.queue(queue, self._search.found, self._delay, confirm)

    def _read(self, open_files: contextlib.ExitStack) -> None:
        self._read_successors(open_files)
        with self._context.begin() as connection:
            self._inventory = Inventory(self._store, open_files, has_texts=self._columns._has_texts(connection))
        self._read_store()
        self._aliases = Aliases(self._store)
        self._orphans = Orphans(self._context, self._aliases, self._columns._upload_folders(), open_files)
        with self._context.begin() as connection:
            for key in self._counted(outbox.current().keys(connection, self._kind), "queued keys"):
                self._inventory.add_queued(self._key_of(key))
            self._restored = set(outbox.current().restored(connection, self._kind, NAMED_BY_OPERATOR))
            for use in self._counted(self._columns._uses(connection), "rows"):
                self._add_use(use)

    def _read_successors(self, open_files: contextlib.ExitStack) -> None:
        """They are read before the listing, which then spares a call of the store for each replaced file."""
        queued = Spool(open_files)
        with self._context.begin() as connection:
            for key in outbox.current().keys(connection, self._kind):
                queued.add(key)
        for page in pages((key for (key,) in queued), KEYS_PER_QUESTION):
            self._successors |= self._context.successors(page)
        self._unlisted_successors.update(*self._successors.values())

    def _read_store(self) -> None:
        def on_unreadable(folder: str, error: Exception) -> None:
            self._unreadable_folders.append(Finding("unreadable", folder, None, messages.FOLDER_UNREADABLE(error)))

        old_until = time.time() - self._delay
        is_static = self._columns._static_files()
        is_empty = True
        for key, original, size, changed in self._counted(self._context.listing("", on_unreadable), "objects"):
            if original:
                self._inventory.add_copy(original, size)
            elif not is_static(key):
                self._inventory.add_object(key, size, is_old=changed <= old_until)
            self._unlisted_successors.discard(key)
            is_empty = False
        if is_empty:
            raise LeaseError(messages.STORE_EMPTY.reason())

    def _add_use(self, use: Use) -> None:
        if use.type == "key":
            self._inventory.add_row(self._key_of(use.value), use.column)
        elif use.type == "possible key":
            self._inventory.add_possible_row(self._key_of(use.value), use.column)
            self._orphans.add_value(self._store._name_of(use.value), use.column.label, is_unmatched=False)
        elif use.type == "foreign":
            self._orphans.add_value(use.value, use.column.label, is_unmatched=True)
        else:
            self._inventory.add_text(use.value, use.column)

    def _key_of(self, name: str) -> str:
        if self._spelling.may_change(self._store._name_of(name)):
            return self._store.canonical_key(name)
        return name

    def _counted[T](self, items: Iterable[T], noun: str) -> Iterator[T]:
        count = 0
        for count, item in enumerate(items, 1):
            if count % _PROGRESS_EVERY == 0:
                self._progress(f"read {count} {noun}")
            yield item
        self._progress(f"read all {count} {noun}")

    def _compare(self) -> Iterator[Finding]:
        unnamed: dict[str, Facts] = {}
        for key, facts in self._counted(self._inventory, "keys"):
            if facts.column is None:
                unnamed[key] = facts
            else:
                yield from self._report_used(key, facts, facts.column)
            if len(unnamed) == _KEYS_PER_CHECK:
                yield from self._check(unnamed)
                unnamed = {}
        yield from self._check(unnamed)

    def _check(self, unnamed: dict[str, Facts]) -> Iterator[Finding]:
        used = self._find_other_uses(list(unnamed))
        needs = self._find_needs([key for key, facts in unnamed.items() if facts.is_left_over and key not in used])
        for key, facts in unnamed.items():
            if key in used:
                yield from self._report_used(key, facts, used[key])
            elif key in needs:
                self._protect_derived(key)
                yield Finding("orphan", key, facts.size, f"is kept: {needs[key].reason}")
            else:
                yield from self._report_unused(key, facts)

    def _find_other_uses(self, keys: list[str]) -> dict[str, str | None]:
        """A key that no column names may still be kept by a pattern, an alias, or the application's own check."""
        if not self._context.columns:
            return self._context.find_used(keys)
        used: dict[str, str | None] = dict(self._columns._named_in_code(keys))
        aliased = self._aliases.linked_or_folded([key for key in keys if key not in used])
        # A column gives no reason if only its lenient collation matches, and then the row opens another file.
        return used | {key: reason for key, reason in self._context.find_used(aliased).items() if reason}

    def _find_needs(self, keys: list[str]) -> dict[str, Need]:
        """A renamed row's file is not queued if another row had it then. That row may have left without a trace."""
        needs = {}
        for page in pages(keys, KEYS_PER_QUESTION):
            for key, successors in self._context.successors(page).items():
                if need := find_need(self._context, key, successors):
                    needs[key] = need
        return needs

    def _report_used(self, key: str, facts: Facts, reason: str | None) -> Iterator[Finding]:
        name = self._store._name_of(key)
        self._search.add_name(name, is_used=True)
        if facts.size is not None:
            self._totals.add("used", facts.size)
            self._orphans.add_used(name)
            if facts.column and not facts.is_own_column:
                self._elsewhere.add(facts.column, facts.size)
        elif facts.is_queued:
            self._protect_derived(key)
        use = f"in use by {reason}" if reason else "in use"
        if facts.copy_size is not None:
            advice = f"{use}: restore it" if facts.size is None else None
            yield self._report_copy(key, facts, advice)
        elif facts.is_queued:
            yield Finding("queued", key, facts.size, f"would be kept: {use}")
        if facts.has_row and facts.column and not facts.is_stored:
            self._orphans.add_value(name, facts.column, is_unmatched=True)
        if facts.has_row and self._is_missing(key, facts):
            yield Finding("missing", key, None, use)

    def _report_unused(self, key: str, facts: Facts) -> Iterator[Finding]:
        self._search.add_name(self._store._name_of(key), is_used=False)
        if facts.is_queued or key in self._restored:
            self._protect_derived(key)
        if facts.copy_size is not None:
            yield self._report_copy(key, facts, advice=None)
            self._orphans.add_unused(key, facts.copy_size, "leaving")
        elif facts.is_queued:
            yield Finding("queued", key, facts.size, self._verdict_on_unused(key, facts))
            if facts.size is not None:
                self._orphans.add_unused(key, facts.size, "leaving")
        elif facts.size is not None:
            self._orphans.add_unused(key, facts.size, self._stage_of(key, facts))

    def _stage_of(self, key: str, facts: Facts) -> Stage:
        if key in self._restored:
            return "restored"
        return "old" if facts.is_old else "new"

    def _report_copy(self, key: str, facts: Facts, advice: str | None) -> Finding:
        if facts.is_queued:
            return Finding("quarantined", key, facts.copy_size, advice or "waits for its purge")
        self._orphans.add_copy_without_purge(key, facts.copy_size or 0)
        return Finding("quarantined", key, facts.copy_size, advice or "no purge is queued")

    def _protect_derived(self, key: str) -> None:
        self._orphans.protect_derived(key)
        if self._aliases.is_link(key):
            for target in self._store._targets_of(key):
                self._orphans.protect_derived(target)

    def _verdict_on_unused(self, key: str, facts: Facts) -> str:
        if facts.size is None:
            return messages.NOTHING_TO_REMOVE()
        successors = self._successors.get(key, [])
        suspects = [name for name in successors if name in self._unlisted_successors or self._aliases.is_link(name)]
        if need := find_need(self._context, key, suspects):
            return f"would be kept: {need.reason}"
        return "would be quarantined" if self._context.has_quarantine else "would be deleted"

    def _is_missing(self, key: str, facts: Facts) -> bool:
        """Asks the store again, because a file may be newer than the listing, and a listed link may lead nowhere."""
        is_listed_link = facts.size is not None and self._aliases.is_link(key)
        if facts.is_stored and not is_listed_link:
            return False
        try:
            return not self._store._can_open(key)
        except Exception:  # A store may refuse to look for a value that is no key.
            return True

    def _remarks(self) -> Iterator[Finding]:
        yield from self._unreadable_folders
        for link, target in self._aliases.folders_outside():
            yield Finding("unreadable", link, None, messages.FOLDER_BEHIND_LINK(target))
        for column, count in sorted(self._elsewhere.counts.items()):
            yield Finding("elsewhere", column, self._elsewhere.sizes[column], messages.KEPT_ELSEWHERE(count))
        counts = self._totals.counts
        unnamed = counts["orphan"] + counts["mentioned"]
        many = min(_MANY_MISMATCHES, max(2, counts["used"]))
        is_one_percent_missing = counts["missing"] * 100 >= counts["used"]
        if counts["missing"] >= many and unnamed >= many and is_one_percent_missing:
            yield Finding("doubt", "keys", None, messages.KEYS_DIFFER(counts["missing"], unnamed))

    def _total_lines(self) -> Iterator[Finding]:
        for name in "used", "queued", "quarantined", "orphan", "derived", "mentioned", "missing":
            count = self._totals.counts[name]
            if count or name not in ("derived", "mentioned"):
                yield Finding("total", name, self._totals.sizes[name], str(count))

    def _refuse_in_doubt(self) -> None:
        for column in self._search.partly_read:
            raise LeaseError(messages.ORPHANS_NAMED.reason(column))
        used = self._totals.counts["used"]
        missing = self._totals.counts["missing"]
        if used == 0 or missing > used:
            raise LeaseError(messages.STORE_DIFFERS.reason(used, missing))


class _Totals:
    """The number and the bytes of the files in each group."""

    def __init__(self) -> None:
        self.counts = Counter[str]()
        self.sizes = Counter[str]()

    def add(self, group: str, size: int) -> None:
        self.counts[group] += 1
        self.sizes[group] += size
