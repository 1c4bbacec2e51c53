"""Marks the calls of a storage that must not be intercepted."""

import contextlib
import contextvars
from collections.abc import Iterator

is_direct = contextvars.ContextVar("leasehold_deletes_directly", default=False)
announced = contextvars.ContextVar("leasehold_announced", default="")
"""The name that the worker has just deleted. A receiver of its signal may delete it again, with its thumbnails."""


@contextlib.contextmanager
def directly() -> Iterator[None]:
    """Within this block, storage.delete() really deletes."""
    token = is_direct.set(True)
    try:
        yield
    finally:
        is_direct.reset(token)
