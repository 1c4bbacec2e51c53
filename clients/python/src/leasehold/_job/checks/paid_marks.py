"""Finds out whether a redo has discarded what a Sender wrote into the output. _money/paid_marks.py notes that."""

from typing import Any

from ... import _messages as messages
from ..store import release_note
from ..store.plan import Plan


def describe_loss(driver: Any, run: str, plan: Plan) -> str | None:
    note = release_note.read(driver, run)
    if note.marked and note.marked_since != plan.first_fence:
        return messages.PAID_MARKS_LOST(", ".join(note.marked))
    return None
