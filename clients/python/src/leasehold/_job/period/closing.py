"""What the transaction that completes a period adds to its seal: the statement, and the payees' accounts."""

from dataclasses import replace
from functools import partial
from typing import Any

from ... import _messages as messages
from ..books import statement
from ..books.accounts import Accounts
from ..books.balance import Minimums
from ..books.statement_rows import StatementRows
from ..calendar import Period
from ..sealing.sealed_rows import SealedRows
from ..spec import JobSpec
from ..store.plan import Plan


def close_books(driver: Any, job: JobSpec, period: Period, plan: Plan) -> Plan:
    """Takes a plan whose seal covers the output and has no fault, and returns the plan to store."""
    assert plan.seal
    run, seal = job.run_of(period.name), plan.seal
    if job.minimums or statement.has_books(driver, job.label):
        minimums = job.minimums or Minimums({})
        writer = statement.StatementWriter(
            driver, run, minimums=minimums, has_currency=plan.has_currency, has_paid=partial(job.has_paid, driver, run)
        )
        writer.write(SealedRows(driver, run, plan, period).listing_query())
        plan = replace(plan, has_statement=True)
        seal = SealedRows(driver, run, plan, period).digest_with_statement(seal)
        plan = replace(plan, seal=seal, seal_fault=_find_balance_without_currency(driver, run, plan))
    if job.accounts and not plan.seal_fault:
        query = job.accounts.for_server(driver)
        plan = replace(plan, accounts=query)
        accounts = Accounts(driver, query)
        # A redo may give a seal that is approved already. That approval covers only the accounts that it had.
        if not accounts.are_noted(run, seal):
            plan = replace(plan, seal_fault=accounts.note(SealedRows(driver, run, plan, period), run, seal))
    return plan


def _find_balance_without_currency(driver: Any, run: str, plan: Plan) -> str | None:
    """The seal may have had no currency when the balance was carried."""
    if not plan.has_currency:
        return None
    rows = StatementRows(driver, run).read("payee NOT LIKE %s AND (paid <> '0' OR carried <> '0') LIMIT 1", "%/%")
    return messages.BALANCE_WITHOUT_CURRENCY(rows[0].payee) if rows else None
