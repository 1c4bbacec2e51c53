"""The pytest plugin, which pytest finds through the package's entry point."""

from collections.abc import Iterator

import pytest  # type: ignore[import-not-found, unused-ignore]

from ._kit import Kit


@pytest.fixture  # type: ignore[untyped-decorator, unused-ignore]
def leasehold_kit() -> Iterator[Kit]:
    """Connects every leasehold.Client to an in-process coordinator for the duration of the test."""
    with Kit() as kit:
        yield kit
