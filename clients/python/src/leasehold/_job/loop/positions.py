"""The positions that chunks return: their stored form, and the notice of one that recurs."""

from typing import Any

from ..._wire import encode

POSITION_BYTES = 10000
POSITIONS_KEPT = 100_000  # This bounds the memory of one part.


def position_text(position: Any) -> str:
    if position is None:
        raise TypeError("a chunk must return its last position, or leasehold.DONE if nothing is left, but not None")
    try:
        text = encode(position)
    except (TypeError, ValueError) as error:
        kinds = "a number, text, UUID, date or a tuple of those"
        raise TypeError(f"a position must be {kinds}, not {type(position).__name__}") from error
    if len(text) > POSITION_BYTES:
        raise ValueError(f"a position may have at most {POSITION_BYTES} bytes, not {len(text)}")
    return text.decode()


class VisitedPositions:
    """The positions at which one part's chunks have begun."""

    def __init__(self, start: str) -> None:
        self._hashes = {hash(start)}

    def __contains__(self, position: str) -> bool:
        return hash(position) in self._hashes

    def add(self, position: str, commits: int) -> None:
        """Beyond the limit, it keeps one position each time that `commits` doubles. That still finds any circle."""
        if len(self._hashes) < POSITIONS_KEPT or commits.bit_count() <= 1:
            self._hashes.add(hash(position))
