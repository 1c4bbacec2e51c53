"""Tests a worker's store before a deletion relies on it. The rules are in tests/clients/rules/stores.txt."""

import contextlib
import secrets
import threading
import time
from typing import Protocol

from .. import _messages as messages
from .._errors import LeaseError
from .._link.kafka import log
from .quarantine import Quarantine
from .store import NO_QUARANTINE_LINE

# These limits bound the calls of the store that one check makes.
_DUE_KEYS_MAX = 20
_SAMPLE_MAX = 100
_ERRORS_MAX = 3
_RETRY_S = 300


class StoreCheckFailed(LeaseError):
    """The store is the wrong one, or cannot keep a quarantine."""


class _CannotTell(Exception):
    """The store is down, or the worker may only delete."""


class Evidence(Protocol):
    """What the database knows about the store."""

    def sample(self, prefix: str) -> list[str]:
        """Returns some keys that the store should have."""

    def have_begun(self, keys: list[str]) -> bool:
        """Whether an earlier attempt has begun to delete all of these keys."""


class NoEvidence:
    """Stands in for a database that the check cannot read, and raises no suspicion."""

    def sample(self, prefix: str) -> list[str]:
        return []

    def have_begun(self, keys: list[str]) -> bool:
        return True


class StoreCheck:
    def __init__(self, quarantine: Quarantine, has_quarantine: bool) -> None:
        self._store = quarantine.store
        self._quarantine = quarantine
        self._has_quarantine = has_quarantine
        self._lock = threading.Lock()
        self._passed_volumes: dict[str, object] = {}
        self._retry_at: dict[str, float] = {}

    def require(self, prefix: str, due_keys: list[str], evidence: Evidence) -> None:
        """Tests the storage with this prefix, unless it has passed and is still on the same volume."""
        with self._lock:
            volume = self._store._volume(prefix)
            has_passed = prefix in self._passed_volumes and self._passed_volumes[prefix] == volume
            if has_passed or time.monotonic() < self._retry_at.get(prefix, 0):
                return
            try:
                found = self._find_known_file(prefix, due_keys, evidence)
            except _CannotTell as cause:
                if self._has_quarantine:
                    raise StoreCheckFailed(messages.STORE_SILENT.reason(cause, NO_QUARANTINE_LINE)) from cause
                log.info("the store was not tested, because it does not say whether a file exists: %s", cause)
                self._retry_at[prefix] = time.monotonic() + _RETRY_S
                return
            if not found:
                return
            if self._has_quarantine:
                self._probe(prefix, found)
            self._passed_volumes[prefix] = volume

    def has_passed(self, prefix: str) -> bool:
        return prefix in self._passed_volumes

    def _find_known_file(self, prefix: str, due_keys: list[str], evidence: Evidence) -> str | None:
        """One file that is due or in use shows that the store is the right one. None means that none is expected."""
        if found := self._first_stored(due_keys[:_DUE_KEYS_MAX]):
            return found
        used = list(dict.fromkeys(evidence.sample(prefix)))[:_SAMPLE_MAX]
        if found := self._first_stored(used):
            return found
        if used:
            raise StoreCheckFailed(messages.WRONG_STORE.reason(len(used), used[0]))
        # An earlier attempt may have deleted the last file.
        if due_keys and self._store._is_blank(prefix) and not evidence.have_begun(due_keys):
            raise StoreCheckFailed(messages.STORE_BLANK.reason(due_keys[0]))
        return None

    def _first_stored(self, keys: list[str]) -> str | None:
        """Allows a few errors, because a store may refuse to look for a value that is no key."""
        errors = 0
        for key in map(self._store.canonical_key, keys):
            try:
                if self._store.exists(key) or (self._has_quarantine and self._quarantine.copies_of(key)):
                    return key
            except FileNotFoundError:
                pass
            except Exception as error:
                errors += 1
                if errors == min(_ERRORS_MAX, len(keys)):
                    raise _CannotTell(repr(error)) from error
        return None

    def _probe(self, prefix: str, beside: str) -> None:
        """Tests the quarantine with a file beside a real one, because a policy may allow only some folders."""
        folder, slash, _ = beside.removeprefix(prefix).rpartition("/")
        key = self._store.canonical_key(f"{prefix}{folder}{slash}.leasehold-probe-{secrets.token_hex(8)}")
        try:
            self._store.put_probe(key)
        except NotImplementedError:
            self._require_move(key)
            return
        except Exception as error:
            log.warning(messages.PROBE_REFUSED(repr(error)))
            return
        step = "move"
        try:
            self._quarantine.put_away(key, [])
            step = "find"
            copies = self._quarantine.copies_of(key)
            if self._store.exists(key) or not copies:
                raise OSError("it is not in the quarantine after its move")
            step = "bring back"
            self._quarantine.bring_back(key, copies)
            if not self._store.exists(key):
                raise OSError("it is not in its place after its move")
        except Exception as error:
            with contextlib.suppress(Exception):
                self._quarantine.delete(self._quarantine.copies_of(key))
            raise StoreCheckFailed(messages.STORE_UNFIT.reason(step, repr(error), NO_QUARANTINE_LINE)) from error
        finally:
            with contextlib.suppress(Exception):
                self._store.delete(key)

    def _require_move(self, missing_key: str) -> None:
        """Without a probe, the move of a missing file still shows whether the store has implemented the method."""
        try:
            self._store.move(missing_key, f"{missing_key}-moved")
        except NotImplementedError as error:
            raise StoreCheckFailed(messages.STORE_UNFIT.reason("move", repr(error), NO_QUARANTINE_LINE)) from error
        except Exception as error:
            log.debug("the store has refused to move a missing file, as it should: %r", error)
