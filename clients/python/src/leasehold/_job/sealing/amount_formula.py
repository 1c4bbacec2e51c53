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


class AmountFormula:
    """A SQL expression as a list of words, which are in lower case and without quotes.

    A *scope* is the bracket of an outermost aggregate, filter, window or subquery.
    """

    def __init__(self, text: str) -> None:
        self._text = text
        self._tokens = list(TOKEN.finditer(text))
        self._words = [token[0].strip('"`').lower() for token in self._tokens]
        self._outer_words = list[str]()
        """The words that are in no scope."""
        self._scopes = dict[int, int]()
        """For the index of each scope's opening bracket, the index of its closing one."""
        index = 0
        while index < len(self._words):
            self._outer_words.append(self._words[index])
            if self._opens_scope(index):
                self._scopes[index] = self._find_closing(index)
                index = self._scopes[index]
            index += 1

    @property
    def names(self) -> set[str]:
        """The words that may be columns."""
        return _names_in(self._words)

    @property
    def bare_names(self) -> set[str]:
        """The words that may be columns, and are outside of any aggregate, window and subquery."""
        return _names_in(self._outer_words)

    @property
    def has_condition(self) -> bool:
        """Whether the formula may leave a row out on purpose."""
        return not _CONDITIONS.isdisjoint(self._words)

    @property
    def terms(self) -> list[Term]:
        """The terms of the formula's sums, or of its other aggregates if it has no sum."""
        functions = {"sum"} if "sum" in self._outer_words else _AGGREGATES - {"count"}
        return [
            self._term_in(opening, closing)
            for opening, closing in self._scopes.items()
            if self._word(opening - 1) in functions and self._word(closing + 1) != "over"
        ]

    def sums_other_payees(self, table: str, columns: Collection[str], payee: AmountFormula) -> bool:
        """Whether the formula is only a window, or a subquery of the same table, over the rows of several payees."""
        aggregates = [word for word in self._outer_words if word in _AGGREGATES]
        window_count = self._outer_words.count("over")
        reads_own_rows = len(aggregates) > window_count or not self.bare_names.isdisjoint(columns)
        if reads_own_rows:
            return False
        if window_count:
            is_by_payee = not (self.names & payee.names).isdisjoint(columns)
            return "order" in self._words or not is_by_payee
        is_correlated = self._has_phrase(table, ".") and not self._has_phrase("from", table, "where")
        return self._has_phrase("from", table) and not is_correlated

    def _opens_scope(self, index: int) -> bool:
        if self._word(index) != "(":
            return False
        return self._word(index - 1) in {*_AGGREGATES, "filter", "over"} or self._word(index + 1) == "select"

    def _find_closing(self, opening: int) -> int:
        depth = 0
        for index, word in enumerate(self._words[opening:], opening):
            if word == "(":
                depth += 1
            elif word == ")":
                depth -= 1
            if depth == 0:
                return index
        return len(self._words) - 1

    def _term_in(self, opening: int, closing: int) -> Term:
        """Reads an aggregate, whose longest form is COALESCE(SUM(DISTINCT term) FILTER (WHERE condition), 0)."""
        has_quantifier = self._word(opening + 1) in ("distinct", "all")
        sql = self._text_between(opening + 1 if has_quantifier else opening, closing)
        filter_opening = closing + 2
        if self._word(closing + 1) == "filter" and filter_opening in self._scopes:
            condition = self._text_between(filter_opening + 1, self._scopes[filter_opening])
            sql = f"CASE WHEN {condition} THEN {sql} ELSE 0 END"
        return Term(sql, is_optional=self._word(opening - 3) in ("coalesce", "ifnull"))

    def _has_phrase(self, *words: str) -> bool:
        return any(tuple(self._words[index : index + len(words)]) == words for index in range(len(self._words)))

    def _word(self, index: int) -> str:
        return self._words[index] if 0 <= index < len(self._words) else ""

    def _text_between(self, first: int, last: int) -> str:
        return self._text[self._tokens[first].end() : self._tokens[last].start()]


def _names_in(words: list[str]) -> set[str]:
    """Leaves out the names of functions and tables, which a bracket or a dot follows."""
    return {word for word, following in zip(words, [*words[1:], ""], strict=False) if following not in ("(", ".")}
