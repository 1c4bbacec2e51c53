"""Plants each fault of this folder in a copy of the sources, and fails unless the test that it names then fails.

planted.py [PATTERN ...]      only the faults whose names contain a pattern
planted.py --run TEST ...     runs tests in this tree: exit status 0 if they pass, 1 if one fails, 2 if they cannot run
planted.py --overlay PATCH TEST      the same for a JUnit test with the patched classes; 3 if they are not enough
"""

import filecmp
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
COPIES = (ROOT / "build/planted-1", ROOT / "build/planted-2")
# The copies are not optimized, because that compiles fastest.
BUILD = ("-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-w", "-DLEASE_CRASH_POINTS=ON", "-DLEASE_SYSTEM_TESTS=ON")
PASSED, FAILED, BROKEN, NEEDS_WHOLE_CLIENT = 0, 1, 2, 3
PYTHON_TESTS, JAVA_TESTS, UNIT_TESTS = "clients/python/", "clients/java/", "tests/unit/"
# These tests load sql/ themselves. They get an empty build folder, so that they cannot use an outdated program.
SQL_TESTS = "tests/sql/test_"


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


def update_copy(copy):
    """A file that has not changed keeps its time, so that a second run builds little."""
    if not copy.exists():
        require("git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, copy)
    names, copied = (
        set(require("git", "-C", tree, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"))
        for tree in (ROOT, copy)
    )
    for name in filter(None, names | copied):
        source, target = ROOT / name, copy / name
        if source.is_file() and target.is_file() and filecmp.cmp(source, target, shallow=False):
            continue
        target.unlink(missing_ok=True)
        if source.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target, follow_symlinks=False)


def run_in(copy, *arguments):
    """Runs the copy's own planted.py, and returns its status and output."""
    folders = ":".join(f"{copy}/{one}" for one in ("tools/local", "tests/support", "tests/clients/support"))
    environment = os.environ | {"PYTHONPATH": folders, "LEASE_TEST_BIN": f"{copy}/build"}
    done = call(sys.executable, copy / Path(__file__).relative_to(ROOT), *arguments, cwd=copy, env=environment)
    return done.returncode, done.stdout


def try_tests(copy, tests):
    if not all(test.startswith((PYTHON_TESTS, JAVA_TESTS, SQL_TESTS)) for test in tests):
        require("cmake", "--build", copy / "build")
    return run_in(copy, "--run", *tests)


def try_fault(copy, fault):
    if fault.test.startswith(JAVA_TESTS):
        status, said = run_in(copy, "--overlay", fault.path, fault.test)
        if status != NEEDS_WHOLE_CLIENT:
            return status, said
        print(f"{fault.name} may affect other files, so the whole client is compiled")
    require("git", "-C", copy, "apply", fault.path)
    try:
        return try_tests(copy, [fault.test])
    finally:
        require("git", "-C", copy, "apply", "--reverse", fault.path)


def is_caught(copy, fault):
    began = time.monotonic()
    status, said = try_fault(copy, fault)
    verdict = {FAILED: "caught", PASSED: "NOT CAUGHT"}.get(status, "NOT TRIED")
    symptom = re.search(r"(?m)^(?:E +|org\.opentest4j\.|leasehold\.|\[  ERROR   \] --- )(.*)", said)
    line = f"{fault.name:<34}{verdict:<11}{time.monotonic() - began:3.0f} s  {symptom[1][:110] if symptom else ''}\n"
    print(line if status == FAILED else line + said[-4000:], end="", flush=True)
    return status == FAILED


def divide(chosen):
    """Returns the faults of each copy. Those with the same test stay together, so it runs once without a fault."""
    tests, shares = sorted({fault.test for fault in chosen}), {}
    for fault in chosen:
        shares.setdefault(COPIES[tests.index(fault.test) % len(COPIES)], []).append(fault)
    return shares


def try_without_faults(copy, share):
    update_copy(copy)
    require("cmake", "-S", copy, "-B", copy / "build", "-G", "Ninja", *BUILD)
    return try_tests(copy, sorted({fault.test for fault in share}))


def missed_in(copy, share):
    """The clients' faults come first, because after each of the others the C programs must be built again."""
    ordered = sorted(share, key=lambda fault: b"\n+++ b/clients/" not in fault.path.read_bytes())
    return [fault.name for fault in ordered if not is_caught(copy, fault)]


def plant(patterns):
    chosen = [one for one in faults() if not patterns or any(pattern in one.name for pattern in patterns)]
    if not chosen:
        sys.exit(f"no fault of {HERE.relative_to(ROOT)} matches {' or '.join(patterns)}")
    print(f"running the tests of {len(chosen)} faults without any, because a failure proves nothing otherwise")
    shares = divide(chosen)
    with ThreadPoolExecutor(len(shares)) as pool:
        for status, said in pool.map(try_without_faults, shares, shares.values()):
            if status != PASSED:
                sys.exit(said)
        missed = [name for names in pool.map(missed_in, shares, shares.values()) for name in names]
    print(f"{len(chosen) - len(missed)} of {len(chosen)} faults were caught", *missed, sep="; not " * bool(missed))
    return FAILED if missed else PASSED


def run_pytest(*words, **options):
    """An error outside a test, as after a patch that is no valid SQL, is no failure of that test."""
    done = call(*words, **options)
    print(done.stdout)
    return PASSED if done.returncode == 0 else FAILED if re.search(r"\d+ failed", done.stdout) else BROKEN


def run_junit(tests, patched=()):
    import own_suites

    selection = [Path(test).name.replace(".java::", "#") for test in tests]
    try:
        return PASSED if own_suites.run_java(*selection, patched=patched) else BROKEN
    except (AssertionError, RuntimeError) as error:
        print(error)
        return FAILED if isinstance(error, AssertionError) else BROKEN


def run_with_overlay(patch, test):
    from patched_classes import compile_patched
    from spring_builds import kit, starter, starter_libraries

    with tempfile.TemporaryDirectory() as folder:
        classes = compile_patched(Path(patch), ROOT, starter() + kit() + starter_libraries(), Path(folder))
        return run_junit([test], [classes]) if classes else NEEDS_WHOLE_CLIENT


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
        pytest = [sys.executable, "-m", "pytest", "-q", "-x", "-p", "no:cacheprovider", "--tb=short", "-m", "default"]
        if file.startswith(SQL_TESTS):
            pytest = ["env", f"LEASE_TEST_BIN={ROOT}/build/no-programs", *pytest]
        statuses.append(run_pytest(*pytest, *(one for one in others if one.startswith(f"{file}::"))))
    return max(statuses)


if __name__ == "__main__":
    if sys.argv[1:2] in (["--run"], ["--overlay"]):
        sys.excepthook = lambda *error: (sys.__excepthook__(*error), os._exit(BROKEN))
        sys.exit(run_here(sys.argv[2:]) if sys.argv[1] == "--run" else run_with_overlay(*sys.argv[2:]))
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Otherwise the threads would go on after Ctrl-C.
    sys.exit(plant(sys.argv[1:]))
