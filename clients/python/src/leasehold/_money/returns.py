"""Stores a notice that the bank has returned a payment. A Sender decides what it means."""

from collections.abc import Callable
from decimal import Decimal
from typing import Any

from .. import _say as say
from .._errors import LeaseError
from .._wire import Json, reason_of
from . import names, tables
from .transfer_decision import NOTICE_ID_CHARACTERS, is_named, is_upheld
from .tables import Transfers


def record(driver: Any, enqueue: Callable[[str, Json], None], reference: str | None, receipt: str, reason: str) -> None:
    if not receipt or not str(receipt).strip():
        raise ValueError(say.RETURN_WITHOUT_RECEIPT())
    whole_id = reason_of(str(receipt))[: tables.RECEIPT_CHARACTERS]
    if reference is None or reference.count("/") < 3:
        reference = _find_reference(driver, reference, whole_id)
    receipt, (run, ending) = whole_id[:NOTICE_ID_CHARACTERS], names.split(reference)
    table = Transfers(driver, run)
    seal = table.read_seal() or ""
    for key, payment in names.readings_of(ending):
        due, row, _, is_outdated = table.read(seal, key)
        if is_outdated:
            raise LeaseError(say.RECORD_OUTDATED("a return"))
        if row is None or not seal:
            continue
        notices = table.read_notices(key)
        known = [one for one in notices if one.receipt == receipt]
        while not known and is_upheld(payment, notices):
            payment += 1
        if not known and is_named(row, receipt):
            payment = row.payment  # even if the caller has made the reference from the period and the payee
        if not any(one.payment >= payment for one in known):
            payload = names.payload_of(due if due and Decimal(due) else row.amount, seal, row.currency)
            enqueue(f"{run}/{key}", payload)  # first, because a Sender locks in this order
            table.add_notice(key, payment, receipt, reason_of(reason)[: tables.DETAIL_CHARACTERS] if reason else "")
        return
    raise ValueError(say.RETURN_OF_UNKNOWN(repr(reference[:300])))


def _find_reference(driver: Any, given: str | None, receipt: str) -> str:
    table = Transfers(driver, "")
    *_, is_outdated = table.read("", "")
    if is_outdated:
        raise LeaseError(say.RECORD_OUTDATED("a return"))
    payments = table.find_payments(receipt)
    if not payments:
        raise ValueError(say.RETURN_OF_UNKNOWN_ID(repr(given and given[:300]), repr(receipt)))
    if len(payments) > 1:
        raise ValueError(say.RETURN_OF_SEVERAL(repr(receipt)))
    return names.reference_of(*payments.popitem())
