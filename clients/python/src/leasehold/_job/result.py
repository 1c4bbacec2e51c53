"""What a finished period tells consumers: the `result` of schemas/period.json."""

import contextlib
from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal

from .. import _say as say
from .._db.database import Source
from .._wire import Json, check_name, fields
from .output.entries import label_of
from .store.job_store import PeriodState, Record, is_missing
from .transactions import Transactions

TOTALS = 50
NAME_BYTES = DIGITS = 100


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
    def _of(cls, period: str, plan: Json) -> "PeriodResult":
        result = result_of(plan)
        totals = {name: Decimal(text) for name, text in result.get("totals", {}).items()}
        doubts, accepted = (tuple(result.get(key, ())) for key in ("doubts", "accepted"))
        doubts += (say.CANNOT_RELEASE(plan["unsendable"]),) if "unsendable" in plan else ()
        return cls(period, result.get("seal"), result["version"], result.get("rows", {}), totals, doubts, accepted)


def read_result(database: Source, job: str, period: str) -> PeriodResult | None:
    """`job` has its kind. In Django, it may be part of the caller's transaction, such as that of an approval."""
    plan = read_plan(database, f"{job}/{period}")
    return None if plan is None else PeriodResult._of(period, plan)


def read_plan(database: Source, run: str) -> Json | None:
    """None unless the period has finished."""
    with contextlib.closing(Transactions(database)) as transactions:
        try:
            with transactions.reading() as driver:
                row = Record(run).read_period(driver)
        except Exception as error:
            if not is_missing(error):
                raise
            return None
    return row.plan if row and row.state is PeriodState.FINISHED else None


def totals_of(found: object) -> dict[str, str]:
    """As decimal text. None, the sum of no rows in SQL, is 0."""
    if not isinstance(found, Mapping) or len(found) > TOTALS:
        raise TypeError(f"a job's totals function must return a dict of at most {TOTALS} names and numbers")
    return {check_name(name, NAME_BYTES): _text_of(name, value or 0) for name, value in found.items()}


def _text_of(name: str, value: object) -> str:
    if isinstance(value, bool) or not isinstance(value, int | Decimal):
        raise TypeError(f"the total {name} must be an int or a Decimal, not {type(value).__name__}")
    if not Decimal(value).is_finite() or len(text := f"{Decimal(value):f}") > DIGITS:
        raise ValueError(f"the total {name} must be a finite number of at most {DIGITS} characters")
    return text


def result_of(plan: Json) -> Json:
    """From the plan of a complete period, so that the attempt that finishes it need not be the one that checked it."""
    rows = {label_of(entry): count for entry, count in plan.get("rows", {}).items()}
    more = {key: plan[key] for key in ("totals", "seal", "doubts", "accepted", "transfers") if plan.get(key)}
    return fields(version=plan.get("version", 0), rows=rows or None) | more
