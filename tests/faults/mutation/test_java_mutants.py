"""The Java client's tests without a server notice a changed decision. See ../README.md.

PIT lists the mutants, and MutantRunner.java tries them.
"""

import os
import re
from collections import Counter
from fnmatch import fnmatch
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

import pytest

from java_client import JAVA, ROOT, SOURCES
from kafka import JVM_QUICK, jars
from own_suites import JAVA_OPTIONS, JAVA_TESTS, java_classpath, java_test_classes
from processes import run
from spring_builds import compile_java, join, starter

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.timeout(7200)]

HERE = Path(__file__).resolve().parent
# The first makes a comparison or a boolean take its else branch, and the second does that for <, <=, > and >=.
MUTATORS = ["REMOVE_CONDITIONALS_EQUAL_ELSE", "REMOVE_CONDITIONALS_ORDER_ELSE"]
NOTICED = ("killed", "hung")
# These count all mutants, including those in code that runs only with a server.
LEAST_SHARES = {"money": 0.9, "job": 0.74, "files": 0.8}
# A mutant may delete or move any file. So in the runner's own view of the mounts, only one new folder is writable.
CONFINE = """
findmnt --options rw --list --noheadings --output TARGET | while read -r target; do
    mount -o remount,bind,ro "$target"
done
mount -t tmpfs tmpfs "$0"
exec "$@"
"""


class Mutant(NamedTuple):
    class_name: str
    line: int
    method: str
    positions: list[int]

    @property
    def engine(self):
        return self.class_name.split(".")[2]

    def describe(self):
        source = ROOT / SOURCES / (self.class_name.split("$")[0].replace(".", "/") + ".java")
        text = source.read_text(encoding="utf-8").splitlines()[self.line - 1]
        return f"{source.name}:{self.line}  {text.strip()}"


def pit_jars(pattern):
    return sorted(Path(jars(name="pitest")).glob(f"{pattern}.jar"))


def compiled_tests():
    classpath = java_classpath()
    return [compile_java("own-tests", sorted(JAVA_TESTS.rglob("*.java")), classpath), *classpath]


def confined(folder):
    return ["unshare", "--mount", "sh", "-ec", CONFINE, folder]


def read_mutant(element):
    return Mutant(
        class_name=element.findtext("mutatedClass"),
        line=int(element.findtext("lineNumber")),
        method=element.findtext("mutatedMethod") + element.findtext("methodDescription"),
        positions=[int(index.text) for index in element.iter("index")],
    )


def list_mutants(folder):
    """Returns them in the order of the source."""
    options = {
        "dryRun": ["true"],
        "classPath": compiled_tests(),
        "mutableCodePaths": starter()[:1],
        "targetClasses": [f"leasehold.internal.{engine}.*" for engine in LEAST_SHARES],
        "targetTests": ["leasehold.ConnectErrorsTest"],  # Even a dry run needs a test.
        "mutators": MUTATORS,
        "jvmArgs": JVM_QUICK,
        "sourceDirs": [ROOT / SOURCES],
        "reportDir": [folder],
        "outputFormats": ["XML"],
    }
    arguments = [f"--{name}={','.join(map(str, values))}" for name, values in options.items()]
    main = "org.pitest.mutationtest.commandline.MutationCoverageReport"
    run([*JAVA, *JVM_QUICK, "-cp", join(pit_jars("*")), main, *arguments])
    return sorted(map(read_mutant, ElementTree.parse(folder / "mutations.xml").getroot()))


def try_mutants(mutants, folder):
    """Returns the verdict on each."""
    listing, scratch = folder / "mutants.txt", folder / "scratch"
    lines = [" ".join([mutant.class_name, mutant.method, *map(str, mutant.positions)]) for mutant in mutants]
    listing.write_text("\n".join(lines), encoding="utf-8")
    scratch.mkdir()
    libraries = pit_jars("asm*") + java_classpath()
    runner = compile_java("mutant-runner", sorted(HERE.glob("*.java")), libraries)
    classpath = [scratch, runner, *pit_jars("asm*"), *compiled_tests()]
    java = [*JAVA, *JVM_QUICK, *JAVA_OPTIONS, "-Xmx1g", f"-Djava.io.tmpdir={scratch}"]
    main = ["-cp", join(classpath), "mutation.MutantRunner", listing, scratch, *java_test_classes()]
    return re.findall(r"(?m)^mutant \d+ (\w+)", run([*confined(scratch), *java, *main], limit=6000))


def share_noticed(counts):
    return sum(counts[verdict] for verdict in NOTICED) / counts.total()


def test_confinement__leaves_only_one_folder_writable(tmp_path):
    inside, outside = tmp_path / "inside", tmp_path / "outside"
    inside.mkdir()
    outside.touch()
    run([*confined(inside), "sh", "-c", "touch inside/file && ! rm outside"], cwd=tmp_path)
    assert outside.exists()


def test_mutants__are_noticed(tmp_path):
    pattern = "leasehold.internal." + os.environ.get("LEASE_TEST_CLASSES", "*")
    mutants = [mutant for mutant in list_mutants(tmp_path) if fnmatch(mutant.class_name, pattern)]
    assert mutants, f"no class matches {pattern}"
    lines, engines = [], {}
    for mutant, verdict in zip(mutants, try_mutants(mutants, tmp_path), strict=True):
        engines.setdefault(mutant.engine, Counter())[verdict] += 1
        if verdict != "killed":
            lines.append(f"{verdict:<10}{mutant.describe()}")
    for engine, counts in engines.items():
        details = ", ".join(f"{count} {verdict}" for verdict, count in counts.most_common())
        lines.append(f"{engine}: {share_noticed(counts):.0%} of {counts.total()} mutants were noticed ({details})")
    report = "\n".join([*lines, ""])
    print(report)
    (ROOT / "build/java-mutants.txt").write_text(report, encoding="utf-8")
    assert [engine for engine, counts in engines.items() if share_noticed(counts) < LEAST_SHARES[engine]] == []
