"""The transaction in which a job's function runs. It commits only under the attempt's lease and basis."""

import contextlib
from collections.abc import Container, Iterator

from ..._attempt.attempt import Attempt
from ..._attempt.checks import Basis, Check, ChunkScope, Hold, Moment, Route, chunk_scope
from ..._attempt.ledger import Fact
from ..._basis import pin
from ..._db import sql
from ..._errors import LeaseError, LeaseLost, NotCommitted
from ..transactions import OpenTransaction, Transactions

_REFUSED_BY_FENCED_TABLE = "LE101"


@contextlib.contextmanager
def begin(transactions: Transactions, attempt: Attempt) -> Iterator[tuple[OpenTransaction, ChunkScope]]:
    """The commit compares the watched queries only if the caller has set the scope's `is_deferred` to False."""
    scope = ChunkScope(attempt)
    token = chunk_scope.set(scope)
    try:
        attempt.check_write()
        with transactions.begin(attempt) as opened:
            scope.handle = opened.handle
            yield opened, scope
    except Exception as error:
        if isinstance(error, LeaseError) or sql.sqlstate(error) != _REFUSED_BY_FENCED_TABLE:
            raise
        cause = sql.message_of(error).splitlines()[0]
        raise LeaseLost(f"a fenced table refused {attempt}, whose rows need chunk.fence: {cause}") from error
    finally:
        chunk_scope.reset(token)


def require_all_writes(attempt: Attempt, scope: ChunkScope) -> None:
    """Raises unless all that the user's function has written is ready to commit."""
    if Fact.REFUSED in attempt.ledger.facts:
        raise NotCommitted(f"{attempt} cannot commit: one of its writes was refused")
    if scope.has_pending_writes():
        raise NotCommitted(f"{attempt}: a chunk left writes in another transaction; use chunk.session or .connection")


class RemoteBasis(Basis):
    """The basis of a part that runs in another process. It verifies the pin in the chunk's own transaction."""

    has_checks = has_pin = True

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    @contextlib.contextmanager
    def checking(
        self, checks: Container[Check], moment: Moment, route: Route, found: sql.Description, hold: Hold
    ) -> Iterator[bool]:
        attempt = self._attempt
        scope = chunk_scope.get()
        is_chunks_transaction = scope is not None and scope.handle in (None, route.handle)
        must_compare = Check.COMPARE in checks
        is_due = is_chunks_transaction and (must_compare or Check.VERIFY in checks)
        if is_due and (cause := pin.verify(route.driver, attempt.fence, attempt.claim_id, must_compare)):
            raise LeaseLost(f"{attempt} no longer holds its rows: {cause}")
        yield is_due
