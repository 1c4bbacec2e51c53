"""What the SQL of a sealed amount reads. It serves only to refuse a seal; the server decides how rows are grouped."""

import re
from collections.abc import Collection

_TOKEN = re.compile(r"""(?s)/\*.*?\*/|--[^\n]*|'[^']*'|"[^"]*"|`[^`]*`|[\w$]+|\S""")
_AGGREGATES = {"sum", "min", "max", "avg", "count", "total"}
_CONDITIONS = {"case", "filter", "if", "iif", "nullif"}


class Formula:
    """All names are in lower case, without quotes."""

    def __init__(self, text: str) -> None:
        self._words = [token.strip('"`').lower() for token in _TOKEN.findall(text)]
        self._outside, depth = list[str](), 0
        for before, word, after in zip(["", *self._words], self._words, [*self._words[1:], ""], strict=False):
            if not depth:
                self._outside.append(word)
            if depth or (word == "(" and (before in {*_AGGREGATES, "filter", "over"} or after == "select")):
                depth += (word == "(") - (word == ")")

    @property
    def names(self) -> set[str]:
        """Those that may be columns."""
        return _names_in(self._words)

    @property
    def bare_names(self) -> set[str]:
        """Those outside of any aggregate, window and subquery."""
        return _names_in(self._outside)

    @property
    def has_condition(self) -> bool:
        """Whether it may leave a row out on purpose."""
        return not _CONDITIONS.isdisjoint(self._words)

    def takes_only_others(self, table: str, columns: Collection[str], payee: "Formula") -> bool:
        """Whether it is nothing but a window or a subquery over the rows of several payees."""
        reads_others = "over" in self._words or ("from", table) in zip(self._words, self._words[1:], strict=False)
        calls = sum(word in _AGGREGATES for word in self._outside)
        has_own = calls > self._outside.count("over") or not self.bare_names.isdisjoint(columns)
        is_of_payee = "order" not in self._words and not (self.names & payee.names).isdisjoint(columns)
        return reads_others and not has_own and not is_of_payee


def _names_in(words: list[str]) -> set[str]:
    return {word for word, after in zip(words, [*words[1:], ""], strict=False) if after not in ("(", ".")}
