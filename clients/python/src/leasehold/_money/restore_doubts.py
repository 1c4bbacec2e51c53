"""Compares a sealed period with the notes that leasectl has left after a restore. contradictions.txt has the rules."""

from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any

from .. import _backend
from .. import _messages as messages
from .._job.sealing.seal_faults import fault_of_payment
from .._job.sealing.sealed_rows import SealedRows
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan
from .._reason import Reason
from .._wire import Json, parse_object
from . import names
from .preview import add_up, preview_of
from .released import ReleasedPeriod

UNDATED_AGE = timedelta(days=35)  # A period without dates may have been due this long before its release.


def find(driver: Any, run: str, plan: Plan) -> list[Reason]:
    doubts = []
    former = _read_note(driver, run.replace("/", "/~lost/", 1))
    if former and former["seal"] != plan.seal:
        doubt = messages.RESTORE_DIFFERS.reason(_describe_total(driver, run, plan), former["former"])
        doubts.append(doubt.with_suffix(_describe_differences(driver, run, plan)))
    gap = read_gap(driver, plan)
    if gap and _has_unreleased_payment(driver, run, plan):
        doubts.append(messages.MAY_BE_PAID.reason(gap["until"]))
    return doubts


def read_gap(driver: Any, plan: Plan) -> Json:
    """Returns the time of which nothing is known, if the period was due by its end."""
    gap = _read_note(driver, "~lost")
    return gap if gap and _end_of(plan) <= datetime.fromisoformat(gap["until"]) else {}


def _has_unreleased_payment(driver: Any, run: str, plan: Plan) -> bool:
    """The recovery has left the released transfers undecided. It knew none that a lost release or redo has added."""
    released = ReleasedPeriod(driver, run)
    released_seal = released.read_seal()
    if released_seal in (None, plan.seal):
        return released_seal is None
    before = released.read_amounts()
    return any(amount > 0 >= before.get(key, 0) for key, amount in _read_payable(driver, run, plan))


def _read_payable(driver: Any, run: str, plan: Plan) -> list[tuple[str, Decimal]]:
    rows = SealedRows(driver, run, plan).read_payable()
    return [(key, Decimal(amount)) for key, amount in rows if not fault_of_payment(key, amount)]


def _read_note(driver: Any, name: str) -> Json:
    row = JobStore(name).read_in(driver).get("lost")
    return parse_object(row.position if row else None)


def _end_of(plan: Plan) -> datetime:
    return plan.bounds[1] if plan.bounds else _backend.current.now() - UNDATED_AGE


def _describe_total(driver: Any, run: str, plan: Plan) -> str:
    totals = add_up((names.currency_of(key, plan), amount) for key, amount in _read_payable(driver, run, plan))
    described = [
        names.describe_amount(f"{total:f}", currency if plan.has_currency else None)
        for currency, total in sorted(totals.items())
    ]
    return ", ".join(described) or "0"


def _describe_differences(driver: Any, run: str, plan: Plan) -> str:
    """The recovery has brought back the record of each payment, so these payees show which writes are missing."""
    released = ReleasedPeriod(driver, run)
    if not released.can_read():
        return ""
    preview = preview_of(released.read_balances(plan, dict(_read_payable(driver, run, plan))))
    lacking = messages.PAYS_LESS(names.describe_largest(preview.overpaid)) if preview.overpaid else ""
    added = messages.PAYS_MORE(names.describe_largest(preview.underpaid)) if preview.underpaid else ""
    return lacking + added
