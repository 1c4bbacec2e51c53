"""Turns what `send` or `find` has returned into a receipt."""

import inspect
import uuid
from collections.abc import Mapping
from typing import Any

from .. import _async
from .._wire import reason_of
from .transfer_row import RECEIPT_CHARACTERS

_FAILED_STATUSES = ("failed", "canceled", "cancelled", "rejected", "declined", "denied", "error")
_ID_TYPES = (str, int, uuid.UUID)


class UnusableReceipt(TypeError):
    """The answer may mean a failure, as False or an unread response does. The argument is the name of its type."""


def receipt_of(returned: Any) -> str | None:
    """Waits for the answer of a coroutine. An SDK's object stands for its id, unless it reports a failure."""
    answer = returned
    if inspect.isawaitable(returned):
        answer = _async.on_loop(_async.own_loop(), lambda: returned)
    if answer is None:
        return None
    receipt = answer if isinstance(answer, _ID_TYPES) else _id_of(answer)
    if isinstance(receipt, bool) or not isinstance(receipt, _ID_TYPES) or receipt == "":
        raise UnusableReceipt(type(answer).__name__)
    return reason_of(str(receipt))[:RECEIPT_CHARACTERS]


def _id_of(answer: Any) -> object:
    if _member(answer, "error") or _member(answer, "errors"):
        return None
    status = str(_member(answer, "status")).lower().rpartition(".")[2]  # An enum prints as Status.FAILED.
    return None if status in _FAILED_STATUSES else _member(answer, "id")


def _member(answer: Any, name: str) -> object:
    return answer.get(name) if isinstance(answer, Mapping) else getattr(answer, name, None)
