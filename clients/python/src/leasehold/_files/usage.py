"""Asks the application which keys are in use."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from .._db import sql

KEYS_PER_QUESTION = 1000  # as in the largest bundle


def find_used(keys: list[str], in_use: Callable[[list[str]], Any]) -> dict[str, str | None]:
    """The keys to keep, with the reasons. A key is unused only if it was in a list for which `in_use` found nothing.

    So no file is lost to an answer that is cut off, has another type, or is spelled as a lenient collation has it.
    """
    used: dict[str, str | None] = {}
    questions = [keys]
    while questions:
        if not (asked := questions.pop()):
            continue
        answer = in_use(list(asked))
        if not isinstance(answer, Iterable) or isinstance(answer, str):
            raise TypeError(f"in_use must return the keys that are in use, not {type(answer).__name__}")
        reasons = answer if isinstance(answer, Mapping) else {}
        found = {str(sql.text_of(one[0] if isinstance(one, tuple) else one)) for one in answer}
        rest = [key for key in asked if key not in found]
        if found and (len(rest) < len(asked) or len(asked) == 1):
            for key in set(asked).difference(rest) or asked:
                used[key] = reason if isinstance(reason := reasons.get(key), str) else None
            questions.append([key for key in rest if key not in used])
        elif found:
            questions += [asked[: len(asked) // 2], asked[len(asked) // 2 :]]
    return used
