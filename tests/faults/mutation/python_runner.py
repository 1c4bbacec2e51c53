"""A pytest plugin that runs the Python client's own tests against each mutant, and writes the verdicts as JSON lines.

mutmut's own runner repeats every test that enters the mutated function. This one collects the tests once, notes how
each condition turns out in each test, and then forks for each mutant to run only the tests that it can affect.
"""

import fnmatch
import gc
import importlib
import itertools
import json
import mmap
import os
import random
import shutil
import signal
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol

from python_mutants import Mutant, mutants_of
from python_sources import LoadedSources

PACKAGE = Path(__file__).resolve().parents[3] / "clients/python/src/leasehold"
ENGINES = {"jobs": ["_job/**/*.py"], "money": ["_money/*.py", "_sender.py"], "files": ["_files/*.py", "_deleter.py"]}
# Tests import these when they first need them, which each child would repeat.
SLOW_IMPORTS = ("django.db.models", "django.db.backends.sqlite3.base", "sqlalchemy.dialects.sqlite")
HANG_S = 10  # A test that takes this much longer than without the mutant counts as hanging.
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
    runner = Runner(session.items, [mutant for _, mutant in chosen], Path(options.basetemp).resolve())
    if 0 < options.sample < len(chosen):
        chosen = random.Random(options.sample_seed).sample(chosen, options.sample)
    with options.verdicts.open("w", encoding="utf-8") as verdicts:
        for engine, mutant in chosen:
            change = " ".join(mutant.replacement.split())
            verdict = {"engine": engine, "name": name_of(mutant), "change": change, "verdict": runner.judge(mutant)}
            print(json.dumps(verdict), file=verdicts, flush=True)
    return True


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo) -> pytest.TestReport | None:
    """Describing a failure takes longer than most tests, and nobody reads the description."""
    if call.excinfo and not call.excinfo.errisinstance(pytest.skip.Exception):
        return pytest.TestReport(item.nodeid, item.location, {}, "failed", None, call.when)
    return None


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
    """A test is known by its number in the list, and a probe by its index."""

    def __init__(self, tests: list[pytest.Item], mutants: list[Mutant], tests_folder: Path) -> None:
        self._tests = tests
        self._tests_folder = tests_folder
        self._scratch = tests_folder.parent
        self._probes = list(dict.fromkeys(mutant.probe for mutant in mutants))
        for module in SLOW_IMPORTS:
            importlib.import_module(module)
        self._sources = LoadedSources()
        self._killers = defaultdict[Path, list[int]](list)
        self._last_test = memoryview(mmap.mmap(-1, 4)).cast("i")  # A child writes it, and this process reads it.
        if in_child(self._measure) != PASSED:
            pytest.exit("the tests fail without a mutant", BROKEN)
        self._seconds = []
        self._tests_by_outcome = defaultdict[tuple[int, bool], set[int]](set)
        for number, (seconds, outcomes) in enumerate(json.loads((self._scratch / "measured").read_bytes())):
            self._seconds.append(seconds)
            for index, truth in outcomes:
                self._tests_by_outcome[index, truth].add(number)

    def judge(self, mutant: Mutant) -> str:
        numbers = self._tests_for(mutant)
        if not numbers:
            return "uncovered"
        shutil.rmtree(self._tests_folder, ignore_errors=True)
        status = in_child(lambda: self._try(mutant, numbers))
        if status == FAILED:
            self._killers[mutant.path].append(self._last_test[0])
        return {PASSED: "survived", BROKEN: "broken", -signal.SIGALRM: "hung"}.get(status, "killed")

    def _tests_for(self, mutant: Mutant) -> list[int]:
        """Returns the tests that the mutant can affect. Several guesses at the one that kills it take turns."""
        index = self._probes.index(mutant.probe)
        by_truth = [self._tests_by_outcome[index, truth] for truth in mutant.truths]
        affected = set().union(*by_truth)
        killers = [number for number in reversed(self._killers[mutant.path]) if number in affected]
        return in_turns(
            [list(dict.fromkeys(killers)), self._unusual(mutant, affected), *map(self._by_function, by_truth)]
        )

    def _unusual(self, mutant: Mutant, affected: set[int]) -> list[int]:
        """Returns a test for each outcome of a condition: first in the mutant's module, and first the rarest."""
        groups = []
        for (index, _), numbers in self._tests_by_outcome.items():
            if shared := numbers & affected:
                is_elsewhere = self._probes[index].path != mutant.path
                groups.append((is_elsewhere, len(numbers), min(shared)))
        return list(dict.fromkeys(number for _, _, number in sorted(groups)))

    def _by_function(self, numbers: set[int]) -> list[int]:
        """The test functions take turns, quickest first, so that no long table delays the test that kills."""
        by_function = defaultdict(list)
        for number in sorted(numbers, key=self._seconds.__getitem__):
            by_function[self._tests[number].nodeid.partition("[")[0]].append(number)
        return in_turns(by_function.values())

    def _measure(self) -> bool:
        outcomes, measured = set(), []
        self._sources.add_probes(self._probes, lambda *outcome: outcomes.add(outcome))
        for test in self._tests:
            outcomes.clear()
            began = time.monotonic()
            if not passes(test):
                print(f"{test.nodeid} fails", flush=True)
                return False
            measured.append((time.monotonic() - began, list(outcomes)))
        (self._scratch / "measured").write_text(json.dumps(measured), encoding="utf-8")
        return True

    def _try(self, mutant: Mutant, numbers: list[int]) -> bool:
        self._sources.replace(mutant.path, mutant.replaced, mutant.replacement)
        sys.addaudithook(self._protect_other_files)
        for number in numbers:
            self._last_test[0] = number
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


def in_turns(lists: Iterable[list[int]]) -> list[int]:
    """Takes the first of each list, then the second, and so on, without repeating any."""
    turns = itertools.zip_longest(*lists)
    return list(dict.fromkeys(number for turn in turns for number in turn if number is not None))


def passes(test: pytest.Item) -> bool:
    return not any(report.failed for report in runtestprotocol(test, log=False))


def in_child(function: Callable[[], bool]) -> int:
    """Returns the exit status of a forked process that calls the function."""
    gc.freeze()  # A collection in the child would otherwise copy the whole heap.
    if pid := os.fork():
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    try:
        os._exit(PASSED if function() else FAILED)
    finally:
        sys.excepthook(*sys.exc_info())
        os._exit(BROKEN)
