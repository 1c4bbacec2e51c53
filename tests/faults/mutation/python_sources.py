"""Replaces the code of loaded modules, with a mutant or with probes that note the value of each condition."""

import builtins
import gc
import types
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from libcst.metadata import CodeRange


class Probe(NamedTuple):
    """An expression whose truth is noted, or a statement, which counts as true when it is reached."""

    path: Path
    place: CodeRange
    is_statement: bool = False


class LoadedSources:
    """Make it before any fork. The search for the functions would otherwise copy the whole heap in each child."""

    def __init__(self) -> None:
        self._functions = defaultdict(list)
        for function in gc.get_objects():
            if type(function) is types.FunctionType:
                self._functions[function.__code__.co_filename].append(function)

    def replace(self, path: Path, place: CodeRange, replacement: str) -> None:
        lines = _lines_of(path)
        start, end = place.start, place.end
        text = lines[start.line - 1][: start.column] + replacement + lines[end.line - 1][end.column :]
        lines[start.line - 1 : end.line] = [text]
        self._install(path, lines)

    def add_probes(self, probes: list[Probe], note: Callable[[int, bool], None]) -> None:
        """`note` gets a probe's index and its truth, each time that the code passes the probe."""

        def passing(index: int, value: object) -> object:
            note(index, bool(value))
            return value

        builtins.mutation_probe = passing
        insertions = defaultdict(list)
        # Of two expressions that begin at one place, the inner one must be wrapped first.
        for index, probe in sorted(
            enumerate(probes), key=lambda pair: (pair[1].place.end.line, pair[1].place.end.column)
        ):
            start, end = probe.place.start, probe.place.end
            if probe.is_statement:
                insertions[probe.path].append((start, f"mutation_probe({index}, True); "))
            else:
                insertions[probe.path] += [(start, f"mutation_probe({index}, ("), (end, "))")]
        for path, texts in insertions.items():
            lines = _lines_of(path)
            for position, text in sorted(texts, key=lambda pair: -pair[0].column):
                line = lines[position.line - 1]
                lines[position.line - 1] = line[: position.column] + text + line[position.column :]
            self._install(path, lines)

    def _install(self, path: Path, lines: list[str]) -> None:
        module = compile("".join(lines), path, "exec")
        changed = {(code.co_qualname, code.co_firstlineno): code for code in _nested_code(module)}
        for function in self._functions[str(path)]:
            code = function.__code__
            function.__code__ = changed.get((code.co_qualname, code.co_firstlineno), code)


def _lines_of(path: Path) -> list[str]:
    return path.read_text(encoding="utf-8").splitlines(keepends=True)


def _nested_code(code: types.CodeType) -> Iterator[types.CodeType]:
    """Yields the named functions and methods. The code of each contains that of its lambdas and inner functions."""
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType) and "<" not in constant.co_qualname:
            yield constant
            yield from _nested_code(constant)
