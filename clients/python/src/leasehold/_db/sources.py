"""The tables that a query may read, judged by its text. The rules are in tests/clients/rules/sources.txt."""

import re

TOKEN = re.compile(r"""/\*.*?\*/|--[^\n]*|'[^']*'|"[^"]*"|`[^`]*`|[\w$]+|\S""", re.DOTALL)
"""A comment, a quoted text or name, a word or a sign, in any dialect."""
_SOURCE = "a source"
_BEGINNINGS = ("from", "join", "straight_join", "table")
_ENDS = ("select", "where", "group", "order", "having", "limit", "window", "values")


def sources_of(query: str) -> set[str]:
    """In lower case. A column or an alias that has a table's name is none of them."""
    found, in_from, is_due, last = set[str](), [False], False, ""
    for token in (one for one in TOKEN.findall(query.lower()) if not one.startswith(("/*", "--"))):
        if token == "(":
            in_from.append(is_due)
        elif token == ")":
            in_from, is_due = in_from[:-1] or [False], False
        elif token in _BEGINNINGS + _ENDS and last != ".":
            in_from[-1] = is_due = token in _BEGINNINGS
        elif token in (",", "."):
            is_due = in_from[-1] if token == "," else last == _SOURCE
        elif is_due and token not in ("only", "lateral"):
            found.add(token.strip('"`'))
            is_due, last = False, _SOURCE
            continue
        last = token
    return found
