"""What the hooks of both frameworks share."""

import contextlib
import functools
import re
import sys
from collections.abc import Callable, Iterator
from typing import Any

from .._errors import LeaseError

COPIES = ("copy", "copy_from", "copy_expert")


def require(framework: str, least: tuple[int, ...]) -> None:
    """Comes before the first use of what older versions lack, so that the rest keeps working with them."""
    version = sys.modules[framework.lower()].__version__
    if tuple(map(int, re.findall(r"\d+", version))) < least:
        raise LeaseError(f"Leasehold needs {framework} {'.'.join(map(str, least))} or later, not {version}")


def wrap(owner: type, **wrappers: Callable[..., Any]) -> None:
    """Replaces the named methods. A wrapper gets the original as its first argument."""

    def around(original: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
        return functools.wraps(original)(lambda *arguments, **options: wrapper(original, *arguments, **options))

    for name, wrapper in wrappers.items():
        setattr(owner, name, around(getattr(owner, name), wrapper))


def enclosed(
    name: str, method: Callable[..., Any], enclose: Callable[[Any], contextlib.AbstractContextManager[None]]
) -> Callable[..., Any]:
    """A method of a driver's cursor, other than `execute`, whose statement runs inside `enclose`."""

    def enclosure(arguments: tuple[Any, ...]) -> contextlib.AbstractContextManager[None]:
        return enclose("COPY" if name in ("copy", "copy_from") or not arguments else arguments[0])

    def call(*arguments: Any, **options: Any) -> Any:
        with enclosure(arguments):
            return method(*arguments, **options)

    @contextlib.contextmanager
    def copy(*arguments: Any, **options: Any) -> Iterator[Any]:
        with enclosure(arguments), method(*arguments, **options) as copying:
            yield copying

    def stream(*arguments: Any, **options: Any) -> Iterator[Any]:
        with enclosure(arguments):
            yield from method(*arguments, **options)

    return copy if name == "copy" else stream if name == "stream" else call
