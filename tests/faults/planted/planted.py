"""Plants each fault of this folder in a copy of the sources, and fails unless the test that it names then fails.

planted.py [PATTERN ...]      only the faults whose names contain a pattern
planted.py --run TEST ...     runs tests in this tree: exit status 0 if they pass, 1 if one fails, 2 if they cannot run
"""

import filecmp
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
COPY = ROOT / "build/planted"
PASSED, FAILED, BROKEN = 0, 1, 2
PYTHON_TESTS, JAVA_TESTS, UNIT_TESTS = "clients/python/", "clients/java/", "tests/unit/"


class Fault(NamedTuple):
    path: Path
    test: str

    @property
    def name(self):
        return self.path.stem


def faults():
    paths = sorted(HERE.glob("*.patch"))
    return [Fault(one, re.search("(?m)^Caught by: (.*)$", one.read_text(encoding="utf-8"))[1]) for one in paths]


def call(*words, **options):
    return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)


def require(*words):
    if (done := call(*words, cwd=ROOT)).returncode:
        sys.exit(f"{' '.join(map(str, words))} has failed:\n{done.stdout[-4000:]}")
    return done.stdout


def update_copy():
    """A file that has not changed keeps its time, so that a second run builds little."""
    if not COPY.exists():
        require("git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, COPY)
    names, copied = (
        set(require("git", "-C", tree, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"))
        for tree in (ROOT, COPY)
    )
    for name in filter(None, names | copied):
        source, target = ROOT / name, COPY / name
        if source.is_file() and target.is_file() and filecmp.cmp(source, target, shallow=False):
            continue
        target.unlink(missing_ok=True)
        if source.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target, follow_symlinks=False)


def try_in_copy(tests):
    """Returns the status of --run, and its output."""
    if not all(test.startswith((PYTHON_TESTS, JAVA_TESTS)) for test in tests):
        require("cmake", "--build", COPY / "build")
    folders = ":".join(f"{COPY}/{one}" for one in ("tools/local", "tests/support", "tests/clients/support"))
    environment = os.environ | {"PYTHONPATH": folders, "LEASE_TEST_BIN": f"{COPY}/build"}
    done = call(sys.executable, COPY / Path(__file__).relative_to(ROOT), "--run", *tests, cwd=COPY, env=environment)
    return done.returncode, done.stdout


def is_caught(fault):
    began = time.monotonic()
    require("git", "-C", COPY, "apply", fault.path)
    try:
        status, said = try_in_copy([fault.test])
    finally:
        require("git", "-C", COPY, "apply", "--reverse", fault.path)
    verdict = {FAILED: "caught", PASSED: "NOT CAUGHT"}.get(status, "NOT TRIED")
    symptom = re.search(r"(?m)^(?:E +|org\.opentest4j\.|leasehold\.|\[  ERROR   \] --- )(.*)", said)
    print(f"{fault.name:<34}{verdict:<11}{time.monotonic() - began:3.0f} s  {symptom[1][:110] if symptom else ''}")
    print(said[-4000:] * (status != FAILED), end="", flush=True)
    return status == FAILED


def plant(patterns):
    chosen = [one for one in faults() if not patterns or any(pattern in one.name for pattern in patterns)]
    if not chosen:
        sys.exit(f"no fault of {HERE.relative_to(ROOT)} matches {' or '.join(patterns)}")
    update_copy()
    require(
        "cmake", "-S", COPY, "-B", COPY / "build", "-G", "Ninja", "-DLEASE_CRASH_POINTS=ON", "-DLEASE_SYSTEM_TESTS=ON"
    )
    print(f"running the tests of {len(chosen)} faults without any, because a failure proves nothing otherwise")
    status, said = try_in_copy(sorted({one.test for one in chosen}))
    if status != PASSED:
        sys.exit(said)
    missed = [one.name for one in chosen if not is_caught(one)]
    print(f"{len(chosen) - len(missed)} of {len(chosen)} faults were caught", *missed, sep="; not " * bool(missed))
    return FAILED if missed else PASSED


def run_pytest(*words, **options):
    """An error outside a test, as after a patch that is no valid SQL, is no failure of that test."""
    done = call(*words, **options)
    print(done.stdout)
    return PASSED if done.returncode == 0 else FAILED if re.search(r"\d+ failed", done.stdout) else BROKEN


def run_junit(tests):
    import own_suites

    try:
        return PASSED if own_suites.run_java(*(Path(one).name.replace(".java::", "#") for one in tests)) else BROKEN
    except (AssertionError, RuntimeError) as error:
        print(error)
        return FAILED if isinstance(error, AssertionError) else BROKEN


def run_here(tests):
    import own_suites

    python, java, unit = ([one for one in tests if one.startswith(at)] for at in (PYTHON_TESTS, JAVA_TESTS, UNIT_TESTS))
    statuses = [run_junit(java)] if java else []
    if python:
        selection = [one.removeprefix(PYTHON_TESTS) for one in python]
        statuses.append(run_pytest(*own_suites.python_command(), *selection, cwd=ROOT / PYTHON_TESTS))
    for test in unit:
        print((done := call(ROOT / "build" / test.removesuffix(".c"))).stdout)
        statuses.append(FAILED if done.returncode else PASSED)
    others = [one for one in tests if one not in python + java + unit]
    for file in dict.fromkeys(one.partition("::")[0] for one in others):
        pytest = [sys.executable, "-m", "pytest", "-q", "-x", "-p", "no:cacheprovider", "--tb=short", "--only-default"]
        statuses.append(run_pytest(*pytest, *(one for one in others if one.startswith(f"{file}::"))))
    return max(statuses)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--run"]:
        sys.excepthook = lambda *error: (sys.__excepthook__(*error), os._exit(BROKEN))
        sys.exit(run_here(sys.argv[2:]))
    sys.exit(plant(sys.argv[1:]))
