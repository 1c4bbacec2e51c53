"""Keeps a copy of the database from deleting in the original's store. The rules are in tests/clients/rules/owners.txt.

A dump copies every row, so the store itself says who may delete in it. Each owner has a mark in the quarantine,
whose name is the database's place followed by a digest of its Leasehold installation. A dump gets another place. A
snapshot of the whole server keeps the place, but its workers then use another installation.
"""

import hashlib
import time
from collections.abc import Callable
from typing import NamedTuple

from .. import _messages as messages
from .._errors import LeaseError
from .._reason import Reason
from .quarantine import Quarantine
from .scope import warn_once
from .store import HIDDEN, NO_QUARANTINE_LINE
from .store_check import StoreCheckFailed

MARKS = ".leasehold-owner"
"""The marks lie where the quarantined copies of this key would."""
_DIGEST_LENGTH = 16
_UNKNOWN_INSTALLATION = "0" * _DIGEST_LENGTH
_CLAIM = "run 'manage.py claim_store', or call Deleter.claim_store"
_RECHECK_S = 60  # A running worker notices after this time that another database has claimed its store.


class Applicant(NamedTuple):
    """A worker or a command that wants to change the store."""

    place: str
    installation: str | None
    """It is None for a command, which does not connect to Kafka."""
    is_copy: Callable[[], bool]
    """Tells whether the outbox was installed in another place, and came here in a dump."""


class StoreOwners:
    def __init__(self, quarantine: Quarantine, has_quarantine: bool) -> None:
        self._quarantine = quarantine
        self._store = quarantine.store
        self._has_quarantine = has_quarantine
        self._confirmed_until: dict[str, float] = {}

    def is_confirmed(self, prefix: str) -> bool:
        return time.monotonic() < self._confirmed_until.get(prefix, 0)

    def require(self, prefix: str, applicant: Applicant, *, may_mark: bool) -> None:
        """Raises StoreCheckFailed unless the applicant owns the storage with this prefix, or is the first to ask."""
        marks = self._read_marks(prefix)
        if not marks:
            if applicant.is_copy():
                raise StoreCheckFailed(messages.STORE_UNCLAIMED.reason(_CLAIM))
            if may_mark and applicant.installation:
                self._mark_first_owner(self._mark_of(prefix, applicant.place, applicant.installation))
        elif applicant.installation:
            self._require_mark(prefix, applicant.place, applicant.installation, marks)
            self._confirmed_until[prefix] = time.monotonic() + _RECHECK_S
        elif not any(mark.startswith(self._folder(prefix) + applicant.place) for mark in marks):
            raise StoreCheckFailed(_foreign())

    def claim(self, prefix: str, place: str, *, share: bool) -> None:
        """Leaves a mark for the next worker of this database, which adds its installation."""
        claim = self._mark_of(prefix, place, None)
        try:
            self._store.put_probe(claim)
        except NotImplementedError:
            raise LeaseError(messages.STORE_UNMARKED.reason("it has no method put_probe")) from None
        if not share:
            self._quarantine.delete([mark for mark in self._quarantine.copies_of(prefix + MARKS) if mark != claim])

    def _read_marks(self, prefix: str) -> list[str]:
        try:
            return self._quarantine.copies_of(prefix + MARKS)
        except FileNotFoundError:  # A storage may lack its folder until it has a file.
            return []
        except Exception as error:
            if self._has_quarantine:
                raise StoreCheckFailed(messages.STORE_SILENT.reason(repr(error), NO_QUARANTINE_LINE)) from error
            warn_once(messages.STORE_UNMARKED(type(error).__name__))  # The worker may only be allowed to delete.
            return []

    def _require_mark(self, prefix: str, place: str, installation: str, marks: list[str]) -> None:
        own = self._mark_of(prefix, place, installation)
        claim = self._mark_of(prefix, place, None)
        if claim in marks:
            self._store.put_probe(own)
            self._store.delete(claim)
        elif own not in marks:
            raise StoreCheckFailed(_foreign())

    def _mark_first_owner(self, mark: str) -> None:
        try:
            self._store.put_probe(mark)
        except NotImplementedError:
            warn_once(messages.STORE_UNMARKED("it has no method put_probe"))
        except Exception as error:
            warn_once(messages.STORE_UNMARKED(type(error).__name__))

    def _mark_of(self, prefix: str, place: str, installation: str | None) -> str:
        if installation is None:
            return self._folder(prefix) + place + _UNKNOWN_INSTALLATION
        return self._folder(prefix) + place + hashlib.sha256(installation.encode()).hexdigest()[:_DIGEST_LENGTH]

    def _folder(self, prefix: str) -> str:
        return f"{prefix}{HIDDEN}{MARKS}/"


def _foreign() -> Reason:
    return messages.STORE_FOREIGN.reason(_CLAIM)
