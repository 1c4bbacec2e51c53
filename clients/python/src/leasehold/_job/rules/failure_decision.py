"""How an attempt at a period ends after an exception. tests/clients/rules/failures.txt has the rules."""

from collections.abc import Container
from enum import Enum, auto
from typing import NamedTuple


class Fact(Enum):
    STOP = auto()  # The period must wait, or the application is shutting down.
    LOSS = auto()  # Output is gone or mixed, so the next call must start over.
    BLOCK = auto()  # The period needs an operator.
    KEEP = auto()  # The period needs an operator, because its output has rows that must never be discarded.
    REFUTE = auto()  # A check has failed, or a position has recurred.
    UNSENDABLE = auto()  # A release has found rows that differ from their seal, or cannot be sent.
    CHANGED = auto()  # A commit has found the basis changed.
    DEFERRED = auto()  # Chunks have committed without comparing the basis, so some may have followed the change.
    UNCOMPARED = auto()  # No chunk can see this sort of change in full, as with guarded rows on MySQL.
    SOME = auto()  # Chunks have committed.
    ALL = auto()  # Every part has ended, and its last chunk has compared the basis.
    DISCARDS = auto()  # The job can start over by itself.
    # Only Java's attempts have the following facts. They are here so that both clients pass the whole table.
    REPEAT = auto()
    OUTSIDE = auto()
    SPOILED = auto()


class Mark(Enum):
    """What the period's record must say."""

    KEEP = auto()  # The record stays as it is.
    MIXED = auto()  # The period must start over.
    OUTDATED = auto()  # The period must start over, unless an operator accepts the change.


class Ending(Enum):
    RELEASE = auto()
    FAIL = auto()
    FAIL_FOR_GOOD = auto()


class Failure(NamedTuple):
    mark: Mark
    ending: Ending
    code: str | None = None
    """The code under which operators see the failure."""


def decide(facts: Container[Fact]) -> Failure:
    if Fact.OUTSIDE in facts:
        return Failure(Mark.MIXED, Ending.FAIL_FOR_GOOD, "outside_chunks")
    mark = _choose_mark(facts)
    if Fact.REPEAT in facts or Fact.STOP in facts:
        return Failure(mark, Ending.RELEASE)
    if Fact.REFUTE in facts:
        return Failure(mark, Ending.FAIL_FOR_GOOD, "check_failed")
    if Fact.KEEP in facts:
        return Failure(mark, Ending.FAIL, "must_keep")
    if Fact.UNSENDABLE in facts:
        return Failure(mark, Ending.FAIL, "unsendable")
    has_output = Fact.ALL in facts or Fact.SOME in facts
    must_discard = Fact.LOSS in facts or (has_output and _is_outdated(facts))
    if Fact.BLOCK in facts or (must_discard and Fact.DISCARDS not in facts):
        return Failure(mark, Ending.FAIL, "basis_changed")
    return Failure(mark, Ending.FAIL)


def _choose_mark(facts: Container[Fact]) -> Mark:
    if Fact.SPOILED in facts:
        return Mark.MIXED
    # Chunks may have committed since the change, so undoing the change must not let the work continue.
    if _is_outdated(facts) and (Fact.ALL in facts or Fact.DEFERRED in facts):
        return Mark.OUTDATED
    return Mark.KEEP


def _is_outdated(facts: Container[Fact]) -> bool:
    """Whether the basis has changed, and the change may have come before the last chunk."""
    return Fact.CHANGED in facts and (Fact.ALL not in facts or Fact.UNCOMPARED in facts)
