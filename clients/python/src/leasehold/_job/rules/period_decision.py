"""What an attempt at a period does, and why. tests/clients/rules/periods.txt has the rules, in the same words."""

from collections.abc import Container
from enum import Enum, auto
from typing import NamedTuple


class Fact(Enum):
    MIXED = auto()  # The record says that the period must start over.
    OUTDATED = auto()  # It says so only because of a change, and the output is whole.
    COMPLETE = auto()  # All work has committed and passed its checks.
    FINISHED = auto()  # The coordinator has finished the run.
    SOME = auto()  # Chunks have committed.
    ALL = auto()  # Every part has ended, and its last chunk has compared the basis.
    UNTRUSTED = auto()  # A part's position may be behind its output.
    NEWER = auto()  # This code has a higher version than the record.
    OLDER = auto()  # This code has a lower version than the record.
    RECODED = auto()  # Other code of the same version has written output, and the job follows no other.
    STEPS = auto()  # This code has other steps or parts than the record.
    CHANGED = auto()  # The basis differs from the recorded one.
    REOPENED = auto()  # An operator has retried the period after a cancel or a failed check.
    ACCEPTED = auto()  # An operator has accepted a change for this attempt.
    UNREADY = auto()  # The readiness function says no, or the earlier job has not finished the period.
    FUNCTION = auto()  # The job has a discard function.
    BUILT_IN = auto()  # The job discards by deleting its declared output.
    ROWS = auto()  # The output has rows of the period.
    KEPT = auto()  # Some of those rows must never be discarded.
    GONE = auto()  # The output has fewer rows than were counted.
    UNSEEN = auto()  # Chunks have changed rows, but none in the declared output.
    EMPTY = auto()  # The output's first table has no rows, and the job does not allow that.
    REFUTED = auto()  # One of the job's checks has failed.


class Action(Enum):
    BEGIN = auto()
    CONTINUE = auto()
    START_OVER = auto()
    FINISH = auto()
    WAIT = auto()  # A later call may get further by itself.
    BLOCK = auto()  # The period needs an operator.
    ACCEPT = auto()  # The record gets the present basis and version, and the attempt decides again.


class Cause(Enum):
    """Why a period does not simply go on. The value of each cause is the fact that explains it."""

    UNREADY = Fact.UNREADY
    SUPERSEDED = Fact.OLDER
    EMPTY = Fact.EMPTY
    FOREIGN = Fact.ROWS
    MIXED = Fact.MIXED
    UNTRUSTED = Fact.UNTRUSTED
    GONE = Fact.GONE
    VERSION = Fact.NEWER
    STEPS = Fact.STEPS
    BASIS = Fact.CHANGED
    CODE = Fact.RECODED
    UNSEEN = Fact.UNSEEN
    KEPT = Fact.KEPT
    CHECK = Fact.REFUTED


class Decision(NamedTuple):
    action: Action
    cause: Cause | None = None


def at_beginning(facts: Container[Fact]) -> Decision:
    """Decides before any work."""
    objection = _objection_to_output(facts)
    if Fact.FINISHED in facts or (Fact.COMPLETE in facts and not objection):
        return Decision(Action.FINISH)
    if Fact.UNREADY in facts:
        return Decision(Action.WAIT, Cause.UNREADY)
    has_begun = any(fact in facts for fact in (Fact.MIXED, Fact.COMPLETE, Fact.SOME, Fact.ALL, Fact.UNTRUSTED))
    if not has_begun:
        return Decision(Action.BLOCK, Cause.FOREIGN) if Fact.ROWS in facts else Decision(Action.BEGIN)
    if Fact.OLDER in facts:
        return Decision(Action.WAIT, Cause.SUPERSEDED)
    if not objection:
        return Decision(Action.CONTINUE)
    if Fact.ACCEPTED in facts and _is_output_intact(facts):
        return Decision(Action.ACCEPT, objection)
    return _start_over_or_block(facts, objection)


def at_end(facts: Container[Fact]) -> Decision:
    """Decides in the transaction that would make the period complete."""
    if Fact.UNREADY in facts:  # The earlier job has started over while this one worked.
        return _start_over_or_block(facts, Cause.BASIS)
    if Fact.GONE in facts:
        return _start_over_or_block(facts, Cause.GONE)
    if Fact.EMPTY in facts and _would_discard_nothing(facts):
        return Decision(Action.BLOCK, Cause.UNSEEN)
    if Fact.EMPTY in facts:
        return Decision(Action.WAIT, Cause.EMPTY)
    if Fact.REFUTED in facts and Fact.CHANGED in facts:
        return _start_over_or_block(facts, Cause.BASIS)
    if Fact.REFUTED in facts:
        return Decision(Action.BLOCK, Cause.CHECK)
    return Decision(Action.FINISH)


def _objection_to_output(facts: Container[Fact]) -> Cause | None:
    """Returns the first reason why the committed output cannot be kept."""
    if Fact.MIXED in facts:
        return Cause.MIXED
    if Fact.UNTRUSTED in facts and Fact.COMPLETE not in facts:
        return Cause.UNTRUSTED
    if Fact.GONE in facts:
        return Cause.GONE
    if Fact.COMPLETE in facts and Fact.REOPENED not in facts:
        return None
    if Fact.NEWER in facts:
        return Cause.VERSION
    if Fact.STEPS in facts:
        return Cause.STEPS
    # Output that was computed from one basis throughout may finish after a change, unless an operator has reopened it.
    if Fact.ALL in facts and Fact.REOPENED not in facts:
        return None
    if Fact.CHANGED in facts:
        return Cause.BASIS
    # Most deployments keep the formula. So a period that cannot start over goes on, and finishes with a doubt.
    if Fact.RECODED in facts and _start_over_or_block(facts, Cause.CODE).action is Action.START_OVER:
        return Cause.CODE
    return None


def _is_output_intact(facts: Container[Fact]) -> bool:
    """Whether the output is whole, and its positions say how far it has come."""
    if any(fact in facts for fact in (Fact.UNTRUSTED, Fact.GONE, Fact.STEPS)):
        return False
    return Fact.MIXED not in facts or Fact.OUTDATED in facts


def _start_over_or_block(facts: Container[Fact], cause: Cause) -> Decision:
    if Fact.KEPT in facts:
        return Decision(Action.BLOCK, Cause.KEPT)
    if _would_discard_nothing(facts):
        return Decision(Action.BLOCK, Cause.UNSEEN)
    if Fact.FUNCTION in facts or Fact.BUILT_IN in facts:
        return Decision(Action.START_OVER, cause)
    return Decision(Action.BLOCK, cause)


def _would_discard_nothing(facts: Container[Fact]) -> bool:
    """Whether the chunks write somewhere else than the job declares, so that starting over would pay again."""
    return Fact.UNSEEN in facts and Fact.BUILT_IN in facts
