"""What the SQL of a sealed amount reads. It serves only to refuse a seal; the server decides how rows are grouped."""

from collections.abc import Collection
from typing import NamedTuple

from ..._db.sources import TOKEN

_AGGREGATES = {"sum", "min", "max", "avg", "count", "total"}
_CONDITIONS = {"case", "if", "iif", "nullif"}


class Term(NamedTuple):
    """What one aggregate takes from each row."""

    sql: str
    is_optional: bool
    """Whether the aggregate's result has a default, as in COALESCE(SUM(fee), 0)."""


class Formula:
    """All names are in lower case, without quotes."""

    def __init__(self, text: str) -> None:
        self._text, self._tokens = text, list(TOKEN.finditer(text))
        self._words = [token[0].strip('"`').lower() for token in self._tokens]
        self._outside = list[str]()
        self._ends = dict[int, int]()
        """From the opening bracket of each outermost aggregate, filter, window and subquery to its closing one."""
        depth = start = 0
        for at, word in enumerate(self._words):
            if not depth:
                self._outside.append(word)
                start = at
            is_call = self._word(at - 1) in {*_AGGREGATES, "filter", "over"} or self._word(at + 1) == "select"
            if depth or (word == "(" and is_call):
                depth += (word == "(") - (word == ")")
                self._ends[start] = at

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

    @property
    def terms(self) -> list[Term]:
        """Those of its sums, or of its other aggregates if it has no sum."""
        functions = {"sum"} if "sum" in self._outside else _AGGREGATES - {"count"}
        terms = []
        for start, end in self._ends.items():
            if self._word(start - 1) in functions and self._word(end + 1) != "over":
                sql = self._between(start + (self._word(start + 1) in ("distinct", "all")), end)
                if end + 2 in self._ends and self._word(end + 1) == "filter":
                    sql = f"CASE WHEN {self._between(end + 3, self._ends[end + 2])} THEN {sql} ELSE 0 END"
                terms.append(Term(sql, self._word(start - 3) in ("coalesce", "ifnull")))
        return terms

    def takes_only_others(self, table: str, columns: Collection[str], payee: "Formula") -> bool:
        """Whether it is nothing but a window, or a subquery of the same table, over the rows of several payees."""
        calls = sum(word in _AGGREGATES for word in self._outside)
        if calls > self._outside.count("over") or not self.bare_names.isdisjoint(columns):
            return False
        if "over" in self._outside:
            return "order" in self._words or (self.names & payee.names).isdisjoint(columns)
        is_correlated = self._has(table, ".") and not self._has("from", table, "where")
        return self._has("from", table) and not is_correlated

    def _has(self, *words: str) -> bool:
        return any(tuple(self._words[at : at + len(words)]) == words for at in range(len(self._words)))

    def _word(self, at: int) -> str:
        return self._words[at] if 0 <= at < len(self._words) else ""

    def _between(self, first: int, last: int) -> str:
        return self._text[self._tokens[first].end() : self._tokens[last].start()]


def _names_in(words: list[str]) -> set[str]:
    return {word for word, after in zip(words, [*words[1:], ""], strict=False) if after not in ("(", ".")}
