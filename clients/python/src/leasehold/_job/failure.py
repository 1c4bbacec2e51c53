"""How an attempt at a period ends after an exception. tests/clients/rules/failures.txt has the rules and the facts."""

import enum
from collections.abc import Collection
from typing import NamedTuple

Fact = enum.Enum("Fact", "REPEAT STOP LOSS BLOCK REFUTE OUTSIDE SPOILED CHANGED DEFERRED UNCOMPARED SOME ALL DISCARDS")
Ending = enum.Enum("Ending", "RELEASE FAIL FAIL_FOR_GOOD")


class Failure(NamedTuple):
    spoils: bool
    """Whether the record must say that its output is never to be continued."""
    ending: Ending
    code: str | None = None


def of(facts: Collection[Fact]) -> Failure:
    if Fact.OUTSIDE in facts:
        return Failure(True, Ending.FAIL_FOR_GOOD, "outside_chunks")
    is_all = Fact.ALL in facts
    is_outdated = Fact.CHANGED in facts and (not is_all or Fact.UNCOMPARED in facts)
    spoils = Fact.SPOILED in facts or (is_outdated and (is_all or Fact.DEFERRED in facts))
    if Fact.REPEAT in facts or Fact.STOP in facts:
        return Failure(spoils, Ending.RELEASE)
    if Fact.REFUTE in facts:
        return Failure(spoils, Ending.FAIL_FOR_GOOD, "check_failed")
    must_discard = Fact.LOSS in facts or (is_outdated and (is_all or Fact.SOME in facts))
    is_blocked = Fact.BLOCK in facts or (must_discard and Fact.DISCARDS not in facts)
    return Failure(spoils, Ending.FAIL, "basis_changed" if is_blocked else None)
