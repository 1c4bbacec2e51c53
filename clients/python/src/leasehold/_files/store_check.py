"""Tests a worker's store before a deletion relies on it. The rules are in tests/clients/rules/stores.txt."""

import contextlib
import itertools
import secrets
import threading
import time
from collections.abc import Callable, Iterable

from .. import _say as say
from .._errors import LeaseError
from .._link.kafka import log
from .quarantine import Quarantine

_KEYS_MAX, _SAMPLE_MAX, _ERRORS_MAX, _AGAIN_S = 20, 100, 3, 300


class StoreCheckFailed(LeaseError):
    """The store is the wrong one, or cannot keep a quarantine."""


class _CannotTell(Exception):
    """The store is down, or the worker may only delete."""


class StoreCheck:
    def __init__(self, quarantine: Quarantine, is_on: bool) -> None:
        self._store, self._quarantine, self._is_on = quarantine.store, quarantine, is_on
        self._lock = threading.Lock()
        self._volumes: dict[str, object] = {}
        self._silent_until: dict[str, float] = {}

    def require(
        self, prefix: str, keys: list[str], sample: Callable[[], Iterable[str]], have_begun: Callable[[], bool]
    ) -> None:
        """One file is proof: of the keys that are due, or of the sample of those in use."""
        with self._lock:
            volume = self._store._volume(prefix)
            if self._volumes.get(prefix, self) == volume or time.monotonic() < self._silent_until.get(prefix, 0):
                return
            try:
                used: list[str] = []
                if not (found := self._find(keys[:_KEYS_MAX])):
                    found = self._find(used := list(itertools.islice(dict.fromkeys(sample()), _SAMPLE_MAX)))
            except _CannotTell as cause:
                log.info("the store was not tested, because it does not say whether a file exists: %s", cause)
                self._silent_until[prefix] = time.monotonic() + _AGAIN_S
                return
            if not found and used:
                raise StoreCheckFailed(say.WRONG_STORE(len(used), used[0]))
            # An earlier attempt may have deleted the last file.
            if not found and keys and self._store._is_blank(prefix) and not have_begun():
                raise StoreCheckFailed(say.STORE_BLANK(keys[0]))
            if found:
                if self._is_on:
                    self._probe(prefix, found)
                self._volumes[prefix] = volume

    def _find(self, keys: list[str]) -> str | None:
        """A store may refuse to look for a value that is no key."""
        errors = 0
        for key in map(self._store.canonical_key, keys):
            try:
                if self._store.exists(key) or (self._is_on and self._quarantine.copies_of(key)):
                    return key
            except FileNotFoundError:
                pass
            except Exception as error:
                if (errors := errors + 1) == min(_ERRORS_MAX, len(keys)):
                    raise _CannotTell(repr(error)) from error
        return None

    def _probe(self, prefix: str, beside: str) -> None:
        """It lies beside a real file, because a policy may allow only some folders."""
        folder, slash, _ = beside.removeprefix(prefix).rpartition("/")
        key = self._store.canonical_key(f"{prefix}{folder}{slash}.leasehold-probe-{secrets.token_hex(8)}")
        step = "move"
        try:
            self._store.put_probe(key)
        except NotImplementedError:
            return
        except Exception as error:
            log.warning(say.PROBE_REFUSED(repr(error)))
            return
        try:
            self._quarantine.put_away(key, [])
            step = "find"
            if self._store.exists(key) or not (copies := self._quarantine.copies_of(key)):
                raise OSError("it is not in the quarantine after its move")
            step = "bring back"
            self._quarantine.bring_back(key, copies)
            if not self._store.exists(key):
                raise OSError("it is not in its place after its move")
        except Exception as error:
            with contextlib.suppress(Exception):
                self._quarantine.delete(self._quarantine.copies_of(key))
            raise StoreCheckFailed(say.STORE_UNFIT(step, repr(error))) from error
        finally:
            with contextlib.suppress(Exception):
                self._store.delete(key)
