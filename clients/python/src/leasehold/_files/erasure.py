"""Removes one file at once, with its quarantined copies and its old versions."""

import os
from collections.abc import Callable

from .. import _messages as messages
from .._db import outbox
from .._link.kafka import log
from .._wire import NAME_BYTES
from .context import DeleterContext
from .finding import Finding
from .legacy_quarantine import adopt
from .store import SOFT_DELETED

_REASON_MAX = 2000  # MySQL's column cannot hold a list of a thousand versions.


class Erasure:
    """The outbox's row stays, so that the worker still calls `forget`. The worker then replaces the key's fate, so the
    erasure is also recorded under ~erased/KEY."""

    def __init__(self, context: DeleterContext, name: str) -> None:
        self._context = context
        self._name = name
        self._keys = [context.store.canonical_key(name)]
        """The file's own key, followed by its targets if the file is a link."""
        self._remaining: list[str] = []
        """The copies and versions that could not be deleted."""
        self._soft_deleted: list[str] = []
        """The versions that only the end of their retention removes. They are named, but are no failure."""
        self._listing_error: Exception | None = None

    def run(self, actor: str, reason: str, after: Callable[[str], object]) -> Finding:
        """The record comes before the deletion, because a crash must not lose who asked."""
        adopt(self._context, self._keys[0])
        self._follow_links()
        if not (self._is_anywhere() or self._versions() or self._is_repetition()):
            return self._finding("failed", messages.NOTHING_TO_ERASE())
        detail = messages.ERASED_BY(actor, reason)
        self._record("deleted", detail)
        try:
            self._delete_files()
            self._delete_versions()
        except Exception as error:
            detail = messages.ERASE_FAILED(actor, repr(error))
            self._record("kept", detail)
            return self._finding("failed", detail)
        if self._remaining:
            detail += "; " + messages.COPIES_REMAIN(", ".join(self._remaining))
        if self._remaining or self._soft_deleted or self._listing_error:
            self._record("deleted", self._with_caveats(detail))
        return self._finish(detail, after)

    def _finish(self, detail: str, after: Callable[[str], object]) -> Finding:
        """Calls the application's hook, and tells the operator what is left to do."""
        try:
            for key in self._keys:
                after(key)
            used = self._context.find_used(self._keys)
        except Exception as error:
            return self._finding("failed", detail if self._remaining else messages.ERASE_UNFINISHED(repr(error)))
        if self._remaining:
            return self._finding("failed", detail)
        if used:
            detail = messages.ERASED_IN_USE(used[min(used)] or "your check")
        if targets := self._keys[1:]:
            detail = messages.ERASED_TARGETS(detail, ", ".join(targets))
        return self._finding("erased", detail)

    def _follow_links(self) -> None:
        for key in self._keys:  # The list grows during the loop.
            places = key, *self._context.quarantine.copies_of(key)
            for target in filter(None, map(self._context.store._target_of, places)):
                if os.path.isabs(target):
                    self._remaining.append(target)
                elif target not in self._keys and not target.endswith("/"):
                    self._keys.append(target)

    def _delete_files(self) -> None:
        store = self._context.store
        for _ in range(2):  # A worker may be moving the file in either direction.
            for key in reversed(self._keys):  # After a failure, a link must still lead to what is left.
                store.delete(key)
            self._context.quarantine.delete(self._copies())
        if self._is_anywhere():
            raise OSError("the store still has it")

    def _delete_versions(self) -> None:
        versions = self._versions()
        if not versions:
            return
        for key, version in versions:
            try:
                self._context.store.delete_stored_version(key, version)
            except Exception as error:
                log.warning("version %s of %s was not deleted: %r", version, key, error)
        for key, version in self._versions():
            left = self._soft_deleted if version == SOFT_DELETED else self._remaining
            left.append(f"{key} (version {version})")

    def _copies(self) -> list[str]:
        names = self._name, *self._keys[1:]
        return [copy for name in reversed(names) for copy in self._context.quarantine.copies_of(name)]

    def _is_anywhere(self) -> bool:
        return any(map(self._context.store.exists, self._keys)) or bool(self._copies())

    def _versions(self) -> list[tuple[str, str]]:
        """A store without versions may refuse the question, so an error here does not fail the erasure."""
        try:
            return [version for key in self._keys for version in self._context.quarantine.versions_of(key)]
        except Exception as error:
            self._listing_error = error
            return []

    def _is_repetition(self) -> bool:
        """An operator can repeat the erasure of a file that is gone, to call the hook again."""
        with self._context.begin() as connection:
            return outbox.current().has_fate(connection, self._context.kind, _record_key(self._keys[0]))

    def _record(self, fate: str, text: str) -> None:
        keys = [*self._keys, *map(_record_key, self._keys)]
        with self._context.begin() as connection:
            outbox.current().remember(connection, self._context.kind, keys, fate, text[:_REASON_MAX])

    def _finding(self, outcome: str, detail: str) -> Finding:
        return Finding(outcome, self._name, None, self._with_caveats(detail))

    def _with_caveats(self, detail: str) -> str:
        if self._soft_deleted:
            detail += f"; {messages.COPIES_REMAIN(', '.join(self._soft_deleted))}"
        if self._listing_error:
            detail = messages.VERSIONS_UNCHECKED(detail, self._listing_error)
        return detail


def _record_key(key: str) -> str:
    return f"~erased/{key}".encode()[:NAME_BYTES].decode(errors="ignore")
