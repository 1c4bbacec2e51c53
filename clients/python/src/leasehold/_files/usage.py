"""Asks the application which keys are in use."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from .._db import sql

KEYS_PER_QUESTION = 1000  # The largest bundle has as many.


def find_used(keys: list[str], in_use: Callable[[list[str]], Any]) -> dict[str, str | None]:
    """Returns the keys to keep, with the reasons. The rules are in tests/clients/rules/answers.txt.

    A key is unused only if it was in a list for which `in_use` found nothing. So no file is lost to an answer that is
    cut off, has another type, or is spelled as a lenient collation has it.
    """
    used: dict[str, str | None] = {}
    questions = [keys]
    while questions:
        asked = questions.pop()
        found = _ask(in_use, asked) if asked else {}
        if not found:
            continue
        if named := {key: found[key] for key in asked if key in found}:
            used |= named
            questions.append([key for key in asked if key not in named])
        elif len(asked) == 1:
            used[asked[0]] = None
        else:
            middle = len(asked) // 2
            questions += [asked[:middle], asked[middle:]]
    return used


def _ask(in_use: Callable[[list[str]], Any], keys: list[str]) -> dict[str, str | None]:
    """The application may answer with keys, with rows that begin with a key, or with a mapping of keys to reasons."""
    answer = in_use(list(keys))
    if not isinstance(answer, Iterable) or isinstance(answer, str):
        raise TypeError(f"in_use must return the keys that are in use, not {type(answer).__name__}")
    reasons = answer if isinstance(answer, Mapping) else {}
    found: dict[str, str | None] = {}
    for item in answer:
        key = str(sql.text_of(item[0] if isinstance(item, tuple) else item))
        reason = reasons.get(key)
        found[key] = reason if isinstance(reason, str) else None
    return found
