"""Writes CSV whose text a spreadsheet neither changes nor runs. rules/approvals.txt has the rules for names."""

import csv
import io
import re
import unicodedata
from collections.abc import Iterable

# What a spreadsheet leaves as it is: a short number, or a text that begins with a letter and is no date or truth value.
_PLAIN = re.compile(
    r"(?i)[1-9][0-9]{0,10}|(?!(true|false|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\W*\d.*)$)[^\W\d_].*"
)
_LEGAL_FORM = re.compile(r"\([^\W\d_]+\)|[㈜㈱]")
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f]")
_BEFORE_FORMULA = re.compile(r';(?=[ "]*[=+@-])')


def to_csv(headings: Iterable[str], rows: Iterable[Iterable[str]]) -> bytes:
    """Without the byte order mark, Excel would not read the file as UTF-8."""
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(headings)
    writer.writerows(rows)
    return text.getvalue().encode("utf-8-sig")


def as_text(cell: str | None) -> str:
    if not cell:
        return ""
    return cell if _PLAIN.fullmatch(cell) else f"'{cell}"


def as_name(name: str) -> str:
    """A name is only for reading, so it is put on one line, and its Hangul is composed."""
    line = _CONTROL.sub(" ", unicodedata.normalize("NFC", name))
    return without_inner_formula(line if _LEGAL_FORM.match(line) else as_text(line))


def without_inner_formula(cell: str) -> str:
    """In many countries, Excel begins a new cell at each semicolon."""
    return _BEFORE_FORMULA.sub(";'", cell)
