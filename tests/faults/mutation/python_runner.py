"""A pytest plugin that runs the Python client's own tests against each mutant, and writes the verdicts as JSON lines.

mutmut's own runner repeats every test that enters the mutated function. This one collects the tests once, notes the
lines that each runs, and then forks for each mutant to run only the tests that reach it.
"""

import fnmatch
import importlib
import itertools
import json
import os
import random
import signal
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

import coverage
import pytest
from _pytest.runner import runtestprotocol

from python_mutants import Mutant, mutants_of

PACKAGE = Path(__file__).resolve().parents[3] / "clients/python/src/leasehold"
ENGINES = {"jobs": ["_job/**/*.py"], "money": ["_money/*.py", "_sender.py"], "files": ["_files/*.py", "_deleter.py"]}
HANG_S = 10  # A test that takes this much longer than without the mutant counts as hanging.
TESTS_MAX = 40  # A mutant gets at most this many tests, because each survivor could otherwise cost the whole suite.
PASSED, FAILED, BROKEN = 0, 1, 2
# For each audit event that changes a file, the positions of its paths and of the folders that they are relative to.
FILE_EVENTS = {"os.remove": [(0, 1)], "os.rmdir": [(0, 1)], "os.mkdir": [(0, 2)], "os.rename": [(0, 2), (1, 3)]}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--verdicts", type=Path, help="the file to write")
    parser.addoption("--mutants", default="", help="parts of the mutants' names, separated by spaces; * is any text")
    parser.addoption("--sample", type=int, default=0, help="try only this many of them")
    parser.addoption("--sample-seed", type=int, default=0)


def pytest_runtestloop(session: pytest.Session) -> bool:
    if session.testsfailed:
        pytest.exit("the tests cannot be collected", BROKEN)
    options = session.config.option
    chosen = choose_mutants(options.mutants.split() or ["*"])
    if 0 < options.sample < len(chosen):
        chosen = random.Random(options.sample_seed).sample(chosen, options.sample)
    runner = Runner(session.items, Path(options.basetemp).resolve().parent)
    with options.verdicts.open("w", encoding="utf-8") as verdicts:
        for engine, mutant in chosen:
            change = " ".join(mutant.replacement.split())
            verdict = {"engine": engine, "name": name_of(mutant), "change": change, "verdict": runner.judge(mutant)}
            print(json.dumps(verdict), file=verdicts, flush=True)
    return True


def name_of(mutant: Mutant) -> str:
    return f"{mutant.path.relative_to(PACKAGE)}:{mutant.replaced.start.line}:{mutant.kind}"


def choose_mutants(patterns: list[str]) -> list[tuple[str, Mutant]]:
    chosen = []
    for engine, globs in ENGINES.items():
        for path in sorted(path for glob in globs for path in PACKAGE.glob(glob) if path.stem != "__init__"):
            importlib.import_module(".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts))
            for mutant in mutants_of(path):
                if any(fnmatch.fnmatch(name_of(mutant), f"*{pattern}*") for pattern in patterns):
                    chosen.append((engine, mutant))
    return chosen


class Runner:
    def __init__(self, tests: list[pytest.Item], scratch: Path) -> None:
        self._tests = tests
        self._scratch = scratch
        if in_child(self._measure) != PASSED:
            pytest.exit("the tests fail without a mutant", BROKEN)
        self._seconds = json.loads((scratch / "seconds").read_text(encoding="utf-8"))
        data = coverage.CoverageData(scratch / "coverage")
        data.read()
        self._tests_by_line = {path: data.contexts_by_lineno(path) for path in data.measured_files()}

    def judge(self, mutant: Mutant) -> str:
        by_line = self._tests_by_line.get(str(mutant.path), {})
        reaching = {int(test) for line in mutant.lines for test in by_line.get(line, ()) if test}
        if not reaching:
            return "uncovered"
        status = in_child(lambda: self._try(mutant, self._in_order(reaching)[:TESTS_MAX]))
        if status == PASSED and len(reaching) > TESTS_MAX:
            return "undecided"
        return {PASSED: "survived", BROKEN: "broken", -signal.SIGALRM: "hung"}.get(status, "killed")

    def _in_order(self, numbers: set[int]) -> list[int]:
        """The test functions take turns, quickest first, so that no long table delays the test that kills."""
        by_function = defaultdict(list)
        for number in sorted(numbers, key=self._seconds.__getitem__):
            by_function[self._tests[number].nodeid.partition("[")[0]].append(number)
        turns = itertools.zip_longest(*by_function.values())
        return [number for turn in turns for number in turn if number is not None]

    def _measure(self) -> bool:
        tracer = coverage.Coverage(self._scratch / "coverage", include=f"{PACKAGE}/*", config_file=False)
        seconds = []
        with tracer.collect():
            for number, test in enumerate(self._tests):
                tracer.switch_context(str(number))
                began = time.monotonic()
                if not passes(test):
                    print(f"{test.nodeid} fails", flush=True)
                    return False
                seconds.append(time.monotonic() - began)
        tracer.save()
        (self._scratch / "seconds").write_text(json.dumps(seconds), encoding="utf-8")
        return True

    def _try(self, mutant: Mutant, numbers: list[int]) -> bool:
        mutant.install()
        sys.addaudithook(self._protect_other_files)
        for number in numbers:
            signal.alarm(HANG_S + round(self._seconds[number]))
            if not passes(self._tests[number]):
                return False
        return True

    def _protect_other_files(self, event: str, arguments: tuple) -> None:
        """A mutant of the Deleter may lack the check that keeps it inside the test's folder."""
        for path_at, folder_at in FILE_EVENTS.get(event, ()):
            folder = f"/proc/self/fd/{arguments[folder_at]}" if arguments[folder_at] >= 0 else "."
            path = Path(folder, os.fsdecode(arguments[path_at]))
            if not Path(os.path.realpath(path.parent), path.name).is_relative_to(self._scratch):
                raise PermissionError(f"a mutant may not change {path}")


def passes(test: pytest.Item) -> bool:
    return not any(report.failed for report in runtestprotocol(test, log=False))


def in_child(function: Callable[[], bool]) -> int:
    """Returns the exit status of a forked process that calls the function."""
    if pid := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    try:
        os._exit(PASSED if function() else FAILED)
    finally:
        sys.excepthook(*sys.exc_info())
        os._exit(BROKEN)
