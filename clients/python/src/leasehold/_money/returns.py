"""Stores a notice that the bank has returned a payment. A Sender decides what it means."""

from collections.abc import Callable
from decimal import Decimal
from typing import Any

from .. import _messages as messages
from .._wire import Json, reason_of
from . import names, tables
from .tables import TransferTables
from .transfer_row import (
    DETAIL_CHARACTERS,
    NOTICE_ID_CHARACTERS,
    RECEIPT_CHARACTERS,
    ReturnNotice,
    TransferRow,
    is_upheld,
)


def record(driver: Any, enqueue: Callable[[str, Json], None], reference: str | None, receipt: str, reason: str) -> None:
    """Stores the notice and enqueues its transfer, in the caller's transaction. A repeated notice does neither."""
    if not receipt or not str(receipt).strip():
        raise ValueError(messages.RETURN_WITHOUT_RECEIPT())
    receipt = reason_of(str(receipt))[:RECEIPT_CHARACTERS]
    notice_id = receipt[:NOTICE_ID_CHARACTERS]
    if reference is None or not names.is_transfer(reference):
        reference = _find_reference(driver, reference, receipt)
    run, ending = names.split(reference)
    transfers = TransferTables(driver, run)
    seal = transfers.read_seal() or ""
    for key, named_payment in names.readings_of(ending):
        stored = transfers.read(seal, key)
        if stored.row is None or not seal:
            continue
        payment = _choose_payment(stored.row, transfers.read_notices(key), notice_id, named_payment)
        if payment is not None:
            amount = stored.due if stored.due and Decimal(stored.due) != 0 else stored.row.amount
            # The coordinator keeps `noticed` for a restore.
            payload = {**names.payload_of(amount, seal, stored.row.currency), "noticed": payment}
            # The outbox comes before the record, because a Sender locks them in this order.
            enqueue(f"{run}/{key}", payload)
            transfers.add_notice(key, payment, notice_id, reason_of(reason)[:DETAIL_CHARACTERS] if reason else "")
        return
    raise ValueError(messages.RETURN_OF_UNKNOWN(repr(reference[:300])))


def _choose_payment(row: TransferRow, notices: list[ReturnNotice], notice_id: str, named_payment: int) -> int | None:
    """Returns the number of the payment that a new notice is about, or None if the notice is a repetition."""
    if noticed_payments := [notice.payment for notice in notices if notice.receipt == notice_id]:
        return named_payment if named_payment > max(noticed_payments) else None
    if row.is_paid_with(notice_id):
        return row.payment  # The caller may have made the reference from the period and the payee alone.
    payment = named_payment
    while is_upheld(payment, notices):
        payment += 1
    return payment


def _find_reference(driver: Any, given: str | None, receipt: str) -> str:
    """Returns the reference of the only payment that has the bank's id."""
    tables.require_current_table(driver)
    payments = tables.find_payments(driver, receipt)
    if not payments:
        raise ValueError(messages.RETURN_OF_UNKNOWN_ID(repr(given and given[:300]), repr(receipt)))
    if len(payments) > 1:
        raise ValueError(messages.RETURN_OF_SEVERAL(repr(receipt)))
    name, payment = payments.popitem()
    return names.reference_of(name, payment)
