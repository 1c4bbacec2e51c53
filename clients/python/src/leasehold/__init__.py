"""Client for the Leasehold lease coordinator. Start with `Client`. Durations are in seconds."""

from ._basis.watch import Watch
from ._batch import Batch, Entry
from ._books import Books, Statement
from ._client import Client
from ._deleter import Deleter
from ._enqueue import aenqueue, enqueue
from ._errors import (
    BasisChanged,
    CheckFailed,
    Final,
    Held,
    LeaseError,
    LeaseLost,
    NotCommitted,
    Refused,
    TooLate,
    Unanswered,
    Unsendable,
)
from ._files.columns import Column, Columns
from ._files.finding import Finding
from ._files.folder import FolderStore
from ._files.store import Store
from ._files.urls import url_key
from ._item import Item
from ._job.calendar import Calendar, Period
from ._job.call import Outcome
from ._job.chunks import DONE, Chunk, Part
from ._job.result import PeriodResult
from ._job.seal import Seal
from ._lease import Lease
from ._money.connect_errors import never_connected
from ._money.preview import Payment, ReleasePreview
from ._money.sealed_list import SealedList
from ._money.transfer import BankUnavailable, Transfer, TransferCancelled, TransferRefused, to_batch_file
from ._outbox import Outbox
from ._permit import Permit
from ._results import Position, Result, Results
from ._row_leased import RowLeased
from ._run import Run
from ._sender import Sender
from ._worker import Worker

__all__ = [
    "DONE",
    "BankUnavailable",
    "BasisChanged",
    "Batch",
    "Books",
    "Calendar",
    "CheckFailed",
    "Chunk",
    "Client",
    "Column",
    "Columns",
    "Deleter",
    "Entry",
    "Final",
    "Finding",
    "FolderStore",
    "Held",
    "Item",
    "Lease",
    "LeaseError",
    "LeaseLost",
    "NotCommitted",
    "Outbox",
    "Outcome",
    "Part",
    "Payment",
    "Period",
    "PeriodResult",
    "Permit",
    "Position",
    "Refused",
    "ReleasePreview",
    "Result",
    "Results",
    "RowLeased",
    "Run",
    "Seal",
    "SealedList",
    "Sender",
    "Statement",
    "Store",
    "TooLate",
    "Transfer",
    "TransferCancelled",
    "TransferRefused",
    "Unanswered",
    "Unsendable",
    "Watch",
    "Worker",
    "aenqueue",
    "enqueue",
    "never_connected",
    "to_batch_file",
    "url_key",
]
