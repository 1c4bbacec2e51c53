# ctest: LABEL mutation,long TIMEOUT 14400 TAKES 7200
"""PIT disables each condition of the Java client's engines in turn, and the tests that need no server must notice.

A whole run takes hours. LEASE_TEST_CLASSES chooses a part, such as `job.period.*` or `money.TransferDecision`.
With -s, the score is printed, and each mutant that was not caught. A mutant that no test reaches counts as not caught,
also if only a real database server could reach it.
"""

import collections
import os
from pathlib import Path
from xml.etree import ElementTree

import pytest

from java_client import JAVA, ROOT, SOURCES
from kafka import JVM_QUICK, jars
from own_suites import JAVA_TESTS
from processes import run
from spring_builds import compile_java, join, kit, libraries, starter

# The first makes a comparison or a boolean take its else branch, and the second does that for <, <=, > and >=.
MUTATORS = "REMOVE_CONDITIONALS_EQUAL_ELSE,REMOVE_CONDITIONALS_ORDER_ELSE"
# The aim is 90. This floor only notices a run in which many tests have stopped checking anything.
LEAST_PERCENT = 50
# A mutant that survives runs every test that reaches it, so an engine gets only the tests that are about it.
ENGINES = {
    "job": ["Job*Test", "RulesTest", "SealsTest", "ReleasesTest", "TransferRecordsTest"],
    "money": ["Transfer*Test", "ReleasesTest", "RedosTest", "SealsTest", "ConnectErrorsTest"],
    "files": ["File*Test"],
}


def run_pit(classes, tests, folder):
    """Returns the mutants of PIT's report."""
    pit = sorted(Path(jars(name="pitest")).glob("*.jar"))
    product = starter() + kit() + libraries(3)
    classpath = [compile_java("own-tests", sorted(JAVA_TESTS.rglob("*.java")), product), *product]
    options = {
        "classPath": classpath,
        "targetClasses": [f"leasehold.internal.{classes}"],
        "targetTests": [f"leasehold.{name}" for name in tests],
        "mutators": [MUTATORS],
        "jvmArgs": [*JVM_QUICK, "-XX:+UseSerialGC", "-Xmx512m", f"-Dleasehold.root={ROOT}"],
        "timeoutConst": [10_000],  # A JVM's first test takes seconds, and a timeout would count as caught.
        "sourceDirs": [ROOT / SOURCES],
        "reportDir": [folder],
        "outputFormats": ["XML"],
    }
    arguments = [f"--{name}={','.join(map(str, values))}" for name, values in options.items()]
    main = "org.pitest.mutationtest.commandline.MutationCoverageReport"
    run([*JAVA, *JVM_QUICK, "-cp", join(pit), main, *arguments], limit=10_000)
    return list(ElementTree.parse(folder / "mutations.xml").getroot())


def describe(mutant):
    package = mutant.findtext("mutatedClass").split(".")[:-1]
    source = ROOT.joinpath(SOURCES, *package, mutant.findtext("sourceFile"))
    number = int(mutant.findtext("lineNumber"))
    line = source.read_text(encoding="utf-8").splitlines()[number - 1]
    return f"{mutant.get('status'):<12}{source.name}:{number}: {line.strip()}"


@pytest.mark.parametrize("engine", ENGINES)
def test_mutants__are_caught(engine, tmp_path):
    classes = os.environ.get("LEASE_TEST_CLASSES", f"{engine}.*")
    if classes.split(".")[0] != engine:
        pytest.skip(f"only {classes} was asked for")
    mutants = run_pit(classes, ENGINES[engine], tmp_path)
    missed = [mutant for mutant in mutants if mutant.get("status") not in ("KILLED", "TIMED_OUT")]
    print(*map(describe, missed), sep="\n")
    caught = len(mutants) - len(missed)
    statuses = collections.Counter(mutant.get("status") for mutant in mutants)
    print(f"{classes}: {caught} of {len(mutants)} mutants were caught; {dict(statuses)}")
    assert 100 * caught / len(mutants) >= LEAST_PERCENT
