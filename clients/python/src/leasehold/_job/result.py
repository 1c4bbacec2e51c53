"""What a finished period tells consumers: the `result` of schemas/period.json."""

import contextlib
from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal

from .. import _messages as messages
from .._db.database import Source
from .._wire import Json, check_name, fields
from .output.entries import label_of
from .store.job_row import PeriodState
from .store.job_store import JobStore
from .store.plan import Plan
from .store.schema import is_missing
from .transactions import Transactions

TOTALS_MAX = 50
TOTAL_NAME_BYTES = 100
TOTAL_CHARACTERS = 100


@dataclass(frozen=True)
class PeriodResult:
    """What a job has recorded of a finished period."""

    period: str
    seal: str | None
    """Store it with an approval. None if the job declares no seal."""
    version: int
    rows: Mapping[str, int]
    totals: Mapping[str, Decimal]
    doubts: tuple[str, ...]
    """Why the amounts may be wrong, also if an operator has dismissed that; and why they cannot be released."""
    accepted: tuple[Mapping[str, str], ...]
    """Each `change` that an operator, the `actor`, accepted halfway."""

    @classmethod
    def _of(cls, period: str, plan: Plan) -> PeriodResult:
        doubts = list(plan.doubts)
        if plan.seal_fault:
            doubts.append(messages.CANNOT_RELEASE(plan.seal_fault))
        return cls(
            period=period,
            seal=plan.seal,
            version=plan.version,
            rows=_labeled_counts(plan),
            totals={name: Decimal(text) for name, text in (plan.totals or {}).items()},
            doubts=tuple(doubts),
            accepted=tuple(plan.accepted_changes),
        )


def read_result(database: Source, job: str, period: str) -> PeriodResult | None:
    """`job` includes its kind. In Django, this may run in the caller's transaction, such as that of an approval."""
    plan = read_finished_plan(database, f"{job}/{period}")
    return None if plan is None else PeriodResult._of(period, plan)


def read_finished_plan(database: Source, run: str) -> Plan | None:
    """Returns None unless the period has finished."""
    with contextlib.closing(Transactions(database)) as transactions:
        try:
            with transactions.reading() as driver:
                row = JobStore(run).read_period_in(driver)
        except Exception as error:
            if not is_missing(error):
                raise
            return None
    return row.plan if row.state is PeriodState.FINISHED else None


def published_result(plan: Plan) -> Json:
    """The result comes from the plan alone, so that a later attempt can finish a period that is complete."""
    return fields(
        version=plan.version,
        rows=_labeled_counts(plan) or None,
        totals=plan.totals or None,
        seal=plan.seal,
        doubts=plan.doubts or None,
        accepted=plan.accepted_changes or None,
        transfers=plan.transfers,
    )


def totals_as_text(totals: object) -> dict[str, str]:
    """Checks what a job's totals function has returned. None counts as 0, because it is SQL's sum of no rows."""
    if not isinstance(totals, Mapping) or len(totals) > TOTALS_MAX:
        raise TypeError(f"a job's totals function must return a dict of at most {TOTALS_MAX} names and numbers")
    return {check_name(name, TOTAL_NAME_BYTES): _total_as_text(name, value or 0) for name, value in totals.items()}


def _total_as_text(name: str, value: object) -> str:
    if isinstance(value, bool) or not isinstance(value, int | Decimal):
        raise TypeError(f"the total {name} must be an int or a Decimal, not {type(value).__name__}")
    text = f"{Decimal(value):f}"
    if not Decimal(value).is_finite() or len(text) > TOTAL_CHARACTERS:
        raise ValueError(f"the total {name} must be a finite number of at most {TOTAL_CHARACTERS} characters")
    return text


def _labeled_counts(plan: Plan) -> dict[str, int]:
    return {label_of(entry): count for entry, count in plan.row_counts.items()}
