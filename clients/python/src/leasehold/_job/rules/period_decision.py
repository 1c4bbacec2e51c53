"""What an attempt at a period does, and why. tests/clients/rules/periods.txt has the rules, and defines each fact."""

import enum
from collections.abc import Collection
from typing import NamedTuple

Fact = enum.Enum(
    "Fact",
    "MIXED COMPLETE FINISHED SOME ALL UNTRUSTED NEWER OLDER STEPS CHANGED REOPENED UNREADY FUNCTION BUILT_IN "
    "ROWS KEPT GONE UNSEEN EMPTY REFUTED ACCEPTED OUTDATED",
)
Action = enum.Enum("Action", "BEGIN CONTINUE START_OVER FINISH WAIT BLOCK ACCEPT")
Cause = enum.Enum(
    "Cause", "UNREADY SUPERSEDED EMPTY FOREIGN MIXED UNTRUSTED GONE VERSION STEPS BASIS UNSEEN KEPT CHECK"
)

_BEGUN = frozenset({Fact.MIXED, Fact.COMPLETE, Fact.SOME, Fact.ALL, Fact.UNTRUSTED})


class Decision(NamedTuple):
    action: Action
    cause: Cause | None = None


def at_beginning(facts: Collection[Fact]) -> Decision:
    objection = _objection(facts)
    if Fact.FINISHED in facts or (Fact.COMPLETE in facts and not objection):
        return Decision(Action.FINISH)
    if Fact.UNREADY in facts:
        return Decision(Action.WAIT, Cause.UNREADY)
    if _BEGUN.isdisjoint(facts):
        return Decision(Action.BLOCK, Cause.FOREIGN) if Fact.ROWS in facts else Decision(Action.BEGIN)
    if Fact.OLDER in facts:
        return Decision(Action.WAIT, Cause.SUPERSEDED)
    if objection and Fact.ACCEPTED in facts and _is_only_change(facts):
        return Decision(Action.ACCEPT, objection)
    return _redo(facts, objection) if objection else Decision(Action.CONTINUE)


def at_end(facts: Collection[Fact]) -> Decision:
    """In the transaction that would make the period complete."""
    if Fact.UNREADY in facts:
        return _redo(facts, Cause.BASIS)
    if Fact.GONE in facts:
        return _redo(facts, Cause.GONE)
    if Fact.EMPTY in facts:
        return Decision(Action.BLOCK, Cause.UNSEEN) if _discards_nothing(facts) else Decision(Action.WAIT, Cause.EMPTY)
    if Fact.REFUTED in facts:
        return _redo(facts, Cause.BASIS) if Fact.CHANGED in facts else Decision(Action.BLOCK, Cause.CHECK)
    return Decision(Action.FINISH)


def _objection(facts: Collection[Fact]) -> Cause | None:
    """Why the committed output cannot be kept. The first that applies counts."""
    is_complete, is_reopened = Fact.COMPLETE in facts, Fact.REOPENED in facts
    is_open = is_reopened or not is_complete
    applies = {
        Cause.MIXED: Fact.MIXED in facts,
        Cause.UNTRUSTED: Fact.UNTRUSTED in facts and not is_complete,
        Cause.GONE: Fact.GONE in facts,
        Cause.VERSION: is_open and Fact.NEWER in facts,
        Cause.STEPS: is_open and Fact.STEPS in facts,
        Cause.BASIS: is_open and Fact.CHANGED in facts and (is_reopened or Fact.ALL not in facts),
    }
    return next(filter(applies.get, applies), None)


def _is_only_change(facts: Collection[Fact]) -> bool:
    """Whether the output is whole, and its positions say how far it has come."""
    is_damaged = any(fact in facts for fact in (Fact.UNTRUSTED, Fact.GONE, Fact.STEPS))
    return not is_damaged and (Fact.MIXED not in facts or Fact.OUTDATED in facts)


def _redo(facts: Collection[Fact], cause: Cause) -> Decision:
    if Fact.KEPT in facts:
        return Decision(Action.BLOCK, Cause.KEPT)
    if _discards_nothing(facts):
        return Decision(Action.BLOCK, Cause.UNSEEN)
    return Decision(Action.START_OVER if Fact.FUNCTION in facts or Fact.BUILT_IN in facts else Action.BLOCK, cause)


def _discards_nothing(facts: Collection[Fact]) -> bool:
    """The chunks write somewhere else than the job declares, so a redo would pay again."""
    return Fact.UNSEEN in facts and Fact.BUILT_IN in facts
