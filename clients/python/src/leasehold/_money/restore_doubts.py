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
from .preview import add_up
from .released import ReleasedPeriod

UNDATED_AGE = timedelta(days=35)  # A period without dates may have been due this long before its release.


def find(driver: Any, run: str, plan: Plan) -> list[Reason]:
    doubts = []
    former = _read_note(driver, run.replace("/", "/~lost/", 1))
    if former and former["seal"] != plan.seal:
        doubts.append(messages.RESTORE_DIFFERS.reason(_describe_total(driver, run, plan), former["former"]))
    gap = read_gap(driver, plan)
    if gap and ReleasedPeriod(driver, run).read_seal() is None:
        doubts.append(messages.MAY_BE_PAID.reason(gap["until"]))
    return doubts


def read_gap(driver: Any, plan: Plan) -> Json:
    """Returns the time of which nothing is known, if the period was due by its end."""
    gap = _read_note(driver, "~lost")
    return gap if gap and _end_of(plan) <= datetime.fromisoformat(gap["until"]) else {}


def _read_note(driver: Any, name: str) -> Json:
    row = JobStore(name).read_in(driver).get("lost")
    return parse_object(row.position if row else None)


def _end_of(plan: Plan) -> datetime:
    return plan.bounds[1] if plan.bounds else _backend.current.now() - UNDATED_AGE


def _describe_total(driver: Any, run: str, plan: Plan) -> str:
    rows = [row for row in SealedRows(driver, run, plan).read_payable() if not fault_of_payment(*row)]
    totals = add_up((names.currency_of(key, plan), Decimal(amount)) for key, amount in rows)
    described = [
        names.describe_amount(f"{total:f}", currency if plan.has_currency else None)
        for currency, total in sorted(totals.items())
    ]
    return ", ".join(described) or "0"
