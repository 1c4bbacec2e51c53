"""A release is a job of two steps: it copies another job's sealed amounts, and enqueues one transfer for each.

release_preparation.py runs before each call, and release_approval.py decides whether a period is ready.
"""

import dataclasses
from decimal import Decimal

from .. import _messages as messages
from .._db import outbox, sql
from .._errors import NotCommitted
from .._job.checks.basis_digests import digest_of_finished, digests_in
from .._job.chunks import DONE, Chunk
from .._job.store.job_store import JobStore
from .._job.store.plan import Plan
from .._outbox import Outbox
from .._wire import Json, encode, fields
from . import names
from .approval_row import ApprovalRow
from .due_amounts import Due
from .preview import NO_CURRENCY, ZERO, add_up
from .release_approval import ReleaseApproval
from .sealed_copy import SealedCopy


class Release:
    def __init__(self, label: str, sealed_job: str, transfers: Outbox, approval: ReleaseApproval) -> None:
        """`label` and `sealed_job` include the kind, as in settlement/royalties."""
        self._label = label
        self._sealed_job = sealed_job
        self._outbox = transfers
        self._approval = approval
        self._compared_seals = set[str]()
        """The seals that this call has compared with their rows."""

    def copy(self, chunk: Chunk) -> object:
        """The first step copies all amounts in one chunk."""
        copy = self._approved_copy(chunk)
        row = ApprovalRow(sql.driver_of(chunk.connection), copy.run)
        if not row.mark_released(copy.seal, self._approval.seen_counts[chunk.period]):
            raise NotCommitted(messages.APPROVAL_WITHDRAWN(copy.run))
        if copy.make():
            self._compared_seals.add(copy.seal)
        return DONE

    def enqueue(self, chunk: Chunk) -> object:
        """The second step enqueues one page of the copy in each chunk. Its position is the page's last key."""
        copy = self._approved_copy(chunk)
        if not copy.plan.is_seal_checked and copy.seal not in self._compared_seals:
            copy.check_old_seal()
            self._compared_seals.add(copy.seal)
        page = copy.amounts.read_page(copy.seal, chunk.position)
        if not page:
            return DONE
        *others, last = page
        # A payee who has been paid the same amount is left out, and so is never shown as waiting.
        sent = copy.amounts.read_sent(page[0].key, last.key)
        unpaid = [due for due in others if sent.get(due.key) != due.amount]
        # The period's last payee is always enqueued, and last. Its arrival shows that the outbox has sent them all.
        needs_last = sent.get(last.key) != last.amount or not copy.amounts.read_page(copy.seal, last.key)
        if unpaid:
            payloads = {f"{copy.run}/{due.key}": encode(_payload_of(due, copy)).decode() for due in unpaid}
            outbox.current().store_each(chunk.connection, self._outbox.kind, payloads)
        if needs_last:
            self._outbox.enqueue(chunk.connection, f"{copy.run}/{last.key}", _payload_of(last, copy))
        return last.key

    def conclude(self, chunk: Chunk, plan: Plan) -> Plan:
        """Returns the release's own plan with the number and the totals of its transfers."""
        copy = self._approved_copy(chunk)
        count = 0
        totals = {} if copy.plan.has_currency else {NO_CURRENCY: ZERO}
        last_key = None
        for page in copy.amounts.read_pages(copy.seal):
            amounts = [(names.currency_of(key, copy.plan), Decimal(amount)) for key, amount in page if Decimal(amount)]
            count += len(amounts)
            totals = add_up([*totals.items(), *amounts])
            last_key = page[-1].key
        return dataclasses.replace(
            plan,
            transfers=fields(kind=self._outbox.kind, prefix=f"{copy.run}/", count=count, last=last_key),
            totals={currency: f"{total:f}" for currency, total in totals.items()},
        )

    def _approved_copy(self, chunk: Chunk) -> SealedCopy:
        """Raises unless the sealed period is still the one that was approved when this attempt began."""
        driver = sql.driver_of(chunk.connection)
        sealed_run = f"{self._sealed_job}/{chunk.period}"
        own_row = JobStore(f"{self._label}/{chunk.period}").read_period_in(driver)
        sealed_row = JobStore(sealed_run).read_period_in(driver)
        if digest_of_finished(sealed_row) not in digests_in(own_row.basis):
            raise NotCommitted(messages.REDONE_IN_RELEASE(sealed_run))
        return SealedCopy(driver, sealed_run, sealed_row.plan)


def _payload_of(due: Due, copy: SealedCopy) -> Json:
    return names.payload_of_due(due.amount, copy.seal, names.currency_of(due.key, copy.plan))
