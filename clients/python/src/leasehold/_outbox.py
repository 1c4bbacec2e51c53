"""The outbox in the application's own database."""

import functools
import re
from collections.abc import Iterable

from . import _messages as messages
from ._db import bridge, outbox, sql
from ._errors import TooLate
from ._money import returns
from ._wire import Json, check_name, check_payload, encode

DELAY_MAX_S = 365000 * 86400


class Outbox:
    """Requests items of a pool kind if the application's transaction commits. It needs no Client.

    The key becomes the item's name. Methods with the prefix a are the asyncio forms of the others.
    """

    def __init__(self, kind: str) -> None:
        if not re.fullmatch("[a-z][a-z0-9_-]{0,31}", kind):
            raise ValueError(messages.KIND_INVALID(repr(kind)))
        self.kind = kind

    def enqueue(self, connection: sql.Connection, key: str, payload: Json | None = None, *, delay: float = 0) -> None:
        """Replaces a waiting row with this key, delay and payload included. After one that was sent, it is new work."""
        self.enqueue_all(connection, [key], payload, delay=delay)

    def enqueue_all(
        self, connection: sql.Connection, keys: Iterable[str], payload: Json | None = None, *, delay: float = 0
    ) -> None:
        """`enqueue` for any number of keys, with one statement for thousands."""
        if isinstance(keys, str):
            raise TypeError("keys must be a list of keys, not one string")
        text = None if payload is None else encode(check_payload(payload)).decode()
        ordered = sorted(set(keys))  # the order of code points is that of UTF-8, in which every caller locks keys
        _check(connection, ordered)
        outbox.current().store(connection, self.kind, ordered, text, check_delay(delay))

    def withdraw(self, connection: sql.Connection, key: str, *, missing_ok: bool = False) -> bool:
        """Removes the waiting row. Raises TooLate if its work may have begun.

        Without a row, the work may be done, so that raises too. With `missing_ok` it returns False instead.
        """
        _check(connection, [key])
        verdict = outbox.current().remove(connection, self.kind, key)
        if verdict == "too_late":
            raise TooLate(messages.WITHDRAWAL_TOO_LATE.reason(self.kind, key))
        if verdict == "none" and not missing_ok:
            raise TooLate(messages.NOTHING_TO_WITHDRAW.reason(self.kind, key))
        return verdict == "withdrawn"

    def reference(self, connection: sql.Connection, key: str) -> bool:
        """Keeps a `Deleter` from the key, in the transaction that adds a reference to it.

        Returns whether a deletion was pending. After False there was none, or the object is already gone.
        Raises TooLate if the deletion has begun.
        """
        _check(connection, [key])
        (verdict,) = outbox.current().reference(connection, self.kind, [key])
        if verdict == "too_late":
            raise TooLate(messages.TOO_LATE.reason(self.kind, key))
        return verdict != "none"

    def record_return(self, connection: sql.Connection, reference: str | None, receipt: str, reason: str = "") -> None:
        """Notes that the bank has returned a payment of this kind of transfers.

        `reference` is the one that `send` gave the bank, and `receipt` is the bank's id of the payment. A notice may
        be repeated, and may come at any time. A worker then calls the Sender's `returned` once, and lists the
        transfer. If the reference is None or a shortened one, the payment is found by its id. Raises ValueError
        unless the notice names one transfer in this database.
        """
        _check(connection, [])
        enqueue = functools.partial(self.enqueue, connection)
        returns.record(sql.driver_of(connection), enqueue, reference, receipt, reason)

    async def arecord_return(
        self, connection: sql.Connection, reference: str | None, receipt: str, reason: str = ""
    ) -> None:
        await bridge.call(connection, lambda one: self.record_return(one, reference, receipt, reason))

    async def aenqueue(
        self, connection: sql.Connection, key: str, payload: Json | None = None, *, delay: float = 0
    ) -> None:
        await bridge.call(connection, lambda one: self.enqueue(one, key, payload, delay=delay))

    async def aenqueue_all(
        self, connection: sql.Connection, keys: Iterable[str], payload: Json | None = None, *, delay: float = 0
    ) -> None:
        await bridge.call(connection, lambda one: self.enqueue_all(one, keys, payload, delay=delay))

    async def awithdraw(self, connection: sql.Connection, key: str, *, missing_ok: bool = False) -> bool:
        return await bridge.call(connection, lambda one: self.withdraw(one, key, missing_ok=missing_ok))

    async def areference(self, connection: sql.Connection, key: str) -> bool:
        return await bridge.call(connection, lambda one: self.reference(one, key))


def check_delay(delay: float) -> float:
    if not 0 <= delay <= DELAY_MAX_S:
        raise ValueError(f"delay must be 0 to {DELAY_MAX_S} seconds, not {delay}")
    return float(delay)


def is_key(key: str) -> bool:
    try:
        return not check_name(key).startswith("~bundle/")
    except ValueError:
        return False


def _check(connection: sql.Connection, keys: list[str]) -> None:
    for key in keys:
        if check_name(key).startswith("~bundle/"):
            raise ValueError(messages.KEY_RESERVED(repr(key)))
    sql.require_transaction(sql.driver_of(connection), "the outbox must share a transaction with the change")
