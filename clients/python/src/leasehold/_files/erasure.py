"""Removes one file at once, with its quarantined copies and its old versions."""

import os
from collections.abc import Callable

from .. import _say as say
from .._db import outbox
from .._link.kafka import log
from .._wire import NAME_BYTES
from .finding import Finding
from .legacy_quarantine import adopt
from .context import DeleterContext
from .store import SOFT_DELETED

_REASON_MAX = 2000  # MySQL's column cannot hold a list of a thousand versions


class Erasure:
    """The outbox's row stays, so that the worker still calls `forget`. The worker then replaces the key's fate, so the
    record also stands under ~erased/KEY."""

    def __init__(self, context: DeleterContext, kind: str, name: str) -> None:
        self._context, self._kind, self._name = context, kind, name
        self._keys = [context.store.canonical_key(name)]
        """The file's own, and then those to which it is a link."""
        self._remaining: list[str] = []
        self._expiring: list[str] = []
        """Nobody can delete these sooner, so they are named without a failure."""
        self._unlisted: Exception | None = None

    def run(self, actor: str, reason: str, after: Callable[[str], object]) -> Finding:
        """The record comes first, because a crash must not lose who asked."""
        adopt(self._context, self._kind, self._keys[0])
        self._follow_links()
        if not (self._is_anywhere() or self._versions() or self._was_asked_for()):
            return self._finding("failed", say.NOTHING_TO_ERASE())
        self._record("deleted", detail := say.ERASED_BY(actor, reason))
        try:
            self._delete()
        except Exception as error:
            self._record("kept", detail := say.ERASE_FAILED(actor, repr(error)))
            return self._finding("failed", detail)
        if self._remaining:
            self._record("deleted", detail := f"{detail}; {say.COPIES_REMAIN(', '.join(self._remaining))}")
        try:
            for key in self._keys:
                after(key)
            used = self._context.find_used(self._keys)
        except Exception as error:
            return self._finding("failed", detail if self._remaining else say.ERASE_UNFINISHED(repr(error)))
        if self._remaining:
            return self._finding("failed", detail)
        if used:
            detail = say.ERASED_IN_USE(used[min(used)] or "your check")
        if targets := self._keys[1:]:
            detail = say.ERASED_TARGETS(detail, ", ".join(targets))
        return self._finding("erased", detail)

    def _follow_links(self) -> None:
        for key in self._keys:  # which grow meanwhile
            places = key, *self._context.quarantine.copies_of(key)
            for target in filter(None, map(self._context.store._target_of, places)):
                if os.path.isabs(target):
                    self._remaining.append(target)
                elif target not in self._keys and not target.endswith("/"):
                    self._keys.append(target)

    def _delete(self) -> None:
        store = self._context.store
        for _ in range(2):  # a worker may be moving it in either direction
            for key in reversed(self._keys):  # after a failure, a link still leads to what is left
                store.delete(key)
            self._context.quarantine.delete(self._copies())
        if self._is_anywhere():
            raise OSError("the store still has it")
        versions = self._versions()
        for key, version in versions:
            try:
                store.delete_stored_version(key, version)
            except Exception as error:
                log.warning("version %s of %s was not deleted: %r", version, key, error)
        for key, version in self._versions() if versions else ():
            (self._expiring if version == SOFT_DELETED else self._remaining).append(f"{key} (version {version})")

    def _copies(self) -> list[str]:
        names = self._name, *self._keys[1:]
        return [copy for name in reversed(names) for copy in self._context.quarantine.copies_of(name)]

    def _is_anywhere(self) -> bool:
        return any(map(self._context.store.exists, self._keys)) or bool(self._copies())

    def _versions(self) -> list[tuple[str, str]]:
        """A store without versions may refuse the question, so that is only mentioned."""
        try:
            return [version for key in self._keys for version in self._context.quarantine.versions_of(key)]
        except Exception as error:
            self._unlisted = error
            return []

    def _was_asked_for(self) -> bool:
        """A repetition calls the hook again."""
        with self._context.begin() as connection:
            return outbox.current().has_fate(connection, self._kind, _record_key(self._keys[0]))

    def _record(self, fate: str, text: str) -> None:
        keys = [*self._keys, *map(_record_key, self._keys)]
        with self._context.begin() as connection:
            outbox.current().remember(connection, self._kind, keys, fate, text[:_REASON_MAX])

    def _finding(self, outcome: str, detail: str) -> Finding:
        if self._expiring:
            detail += f"; {say.COPIES_REMAIN(', '.join(self._expiring))}"
        if self._unlisted:
            detail = say.VERSIONS_UNCHECKED(detail, self._unlisted)
        return Finding(outcome, self._name, None, detail)


def _record_key(key: str) -> str:
    return f"~erased/{key}".encode()[:NAME_BYTES].decode(errors="ignore")
