"""Stores a notice that the bank has returned a payment. A Sender decides what it means."""

from collections.abc import Callable
from decimal import Decimal
from typing import Any

from .. import _say as say
from .._errors import LeaseError
from .._wire import Json, reason_of
from . import names, tables
from .decision import NOTICE_ID_CHARACTERS, is_named
from .tables import Transfers


def record(driver: Any, enqueue: Callable[[str, Json], None], reference: str, receipt: str, reason: str) -> None:
    if not receipt or not str(receipt).strip():
        raise ValueError(say.RETURN_WITHOUT_RECEIPT())
    receipt, (run, ending) = reason_of(str(receipt))[:NOTICE_ID_CHARACTERS], names.split(reference)
    table = Transfers(driver, run)
    seal = table.read_seal() or ""
    for key, payment in names.readings_of(ending):
        due, row, _, is_outdated = table.read(seal, key)
        if is_outdated:
            raise LeaseError(say.RECORD_OUTDATED("a return"))
        if row is None or not seal:
            continue
        known = [one for one in table.read_notices(key) if one.receipt == receipt]
        if not known and is_named(row, receipt):
            payment = row.payment  # even if the caller has made the reference from the period and the payee
        if not any(one.payment >= payment for one in known):
            payload = names.payload_of(due if due and Decimal(due) else row.amount, seal, row.currency)
            enqueue(f"{run}/{key}", payload)  # first, because a Sender locks in this order
            table.add_notice(key, payment, receipt, reason_of(reason)[: tables.DETAIL_CHARACTERS] if reason else "")
        return
    raise ValueError(say.RETURN_OF_UNKNOWN(repr(reference[:300])))
