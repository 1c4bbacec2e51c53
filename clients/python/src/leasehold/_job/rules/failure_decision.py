"""How an attempt at a period ends after an exception. tests/clients/rules/failures.txt has the rules and the facts."""

import enum
from collections.abc import Collection
from typing import NamedTuple

Fact = enum.Enum(
    "Fact",
    "REPEAT STOP LOSS BLOCK KEEP REFUTE UNSENDABLE OUTSIDE SPOILED CHANGED DEFERRED UNCOMPARED SOME ALL DISCARDS",
)
Mark = enum.Enum("Mark", "KEEP MIXED OUTDATED")
Ending = enum.Enum("Ending", "RELEASE FAIL FAIL_FOR_GOOD")


class Failure(NamedTuple):
    mark: Mark
    """Whether the record must say that its output is not to be continued, and whether only a change is the cause."""
    ending: Ending
    code: str | None = None


def of(facts: Collection[Fact]) -> Failure:
    if Fact.OUTSIDE in facts:
        return Failure(Mark.MIXED, Ending.FAIL_FOR_GOOD, "outside_chunks")
    is_all = Fact.ALL in facts
    is_outdated = Fact.CHANGED in facts and (not is_all or Fact.UNCOMPARED in facts)
    is_mixed = is_outdated and (is_all or Fact.DEFERRED in facts)
    mark = Mark.MIXED if Fact.SPOILED in facts else Mark.OUTDATED if is_mixed else Mark.KEEP
    if Fact.REPEAT in facts or Fact.STOP in facts:
        return Failure(mark, Ending.RELEASE)
    if Fact.REFUTE in facts:
        return Failure(mark, Ending.FAIL_FOR_GOOD, "check_failed")
    if Fact.KEEP in facts or Fact.UNSENDABLE in facts:
        return Failure(mark, Ending.FAIL, "must_keep" if Fact.KEEP in facts else "unsendable")
    must_discard = Fact.LOSS in facts or (is_outdated and (is_all or Fact.SOME in facts))
    is_blocked = Fact.BLOCK in facts or (must_discard and Fact.DISCARDS not in facts)
    return Failure(mark, Ending.FAIL, "basis_changed" if is_blocked else None)
