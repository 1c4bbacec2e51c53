"""The Java test kit answers the conformance probe as a real system does. Replay with LEASE_TEST_SEED."""

import os
import random
import subprocess

import pytest

from java_client import JAVA, classpath, jdbc_url
from kafka import JVM_QUICK
from services import LONG, PROBES, SHORT, Services
from spring_builds import MODULES, join, libraries

# The cases of test_conformance.py and test_client_features.py that one process can play. `{}` is a fresh name.
CASES = {
    "exclusion": "start {} 0 album/{}; finish; start {} 0; start {}2 0 album/{}; start {}3 0 album/{}; start {}2 0",
    "block": "block {} 0 raise; start {} 0; close; block {} 0 return; block {} 0 return",
    "again": f"again {{}} 0; finish; again {{}} {LONG}; again {{}} 0; throw; again {{}} {LONG}; resume {{}} 0; throw; "
    "resume {} 0; release; again {} 0; finish; finish",
    "steps": "start {} 0; advance calculated; release; release; start {} 0",
    "cancel": "start {} 0; cancel settlement {}; finish; cancel settlement {}; start {} 0; cancel settlement {}none",
    "successor": "start {} 0; release; block {} 0 raise; cancel settlement {}; finish",
    "requests": "request cleanup {}; request cleanup {}; cancel cleanup {}; request cleanup {}; "
    "request cleanup {} again; bulk cleanup {} 3; cancel cleanup {}-1; bulk cleanup {} 3",
    "parts": "many {} 0 t{} 12000; patient {}2 500 t{}/11999; finish; start {}3 0 t{}/11999",
}
MOVES = ["start N 0 R", "start N 0 R R", "again N 0 R", f"again N {LONG}", "resume N 0 R", "block N 0 raise"]
MOVES += ["block N 0 return", "cancel settlement N", *["finish", "release", "throw"] * 2]


class KitServices(Services):
    def command(self, _program):
        sources = [PROBES / "ClientProbe.java", PROBES / "KitProbe.java"]
        sources += sorted((MODULES / "test-kit/src/main/java/leasehold").glob("*.java"))
        junit = [jar for jar in libraries(3) if jar.name.startswith("junit-platform-commons")]
        database = f"DATABASE={jdbc_url(self.system.database.conninfo)}"
        return ["env", database, *JAVA, *JVM_QUICK, "-cp", join([classpath(*sources), *junit]), "KitProbe"]


@pytest.fixture(scope="module")
def both(place):
    systems = [kind(place, "java", place.folder) for kind in (Services, KitServices)]
    yield systems
    for system in systems:
        system.end()


@pytest.fixture(scope="module")
def probes(both):
    return [system.run(ttl_ms=10 * LONG) for system in both]


def gist(answer):
    """Without what differs by design: fences, holders, times and guards."""
    kept = {key: answer.get(key) for key in ("status", "error", "outcome", "step", "refused")}
    return kept | {"is_first": answer.get("generation") == 1, "is_held_by": "held_by" in answer}


def compare(probes, lines):
    for at, line in enumerate(lines):
        real, in_process = (gist(probe.ask(line)) for probe in probes)
        assert in_process == real, lines[: at + 1]


@pytest.mark.parametrize("case", CASES)
def test_runs_and_requests(probes, case):
    compare(probes, CASES[case].replace("{}", case).split("; "))


def test_random_commands(probes):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    chance = random.Random(seed)
    for round in range(25):
        values = {"N": [f"n{round}-{at}" for at in range(2)], "R": [f"r/{round}-{at}" for at in range(3)]}
        moves = ["start N 0", *chance.choices(MOVES, k=10)]
        compare(probes, [" ".join(chance.choice(values.get(word, [word])) for word in move.split()) for move in moves])


def test_expiry__a_late_finish_counts_unless_there_is_a_successor(both):
    probes = [system.run(ttl_ms=SHORT, timeout_ms=1) for system in both]
    compare(probes, ["start late 0", "patient other 0 x/1", "start waits 0 x/2", f"patient next {LONG} x/1", "finish"])
    compare(probes, [f"block stalled {LONG} return", f"patient stalled {LONG}", "finish"])


def test_worker__reports_each_ending_once(both):
    items = ",".join(
        f'"{mode}":{{"mode":"{mode}","ms":200}}' for mode in ("plain", "result", "fail", "poison", "later")
    )
    endings = []
    for system in both:
        worker = system.pool("delivery", ttl_ms=LONG)
        worker.ask(f"items delivery {{{items}}}")
        worker.wait_for("settled", count=7)
        settled = sorted((one["lease"], one["attempt"], one["outcome"]) for one in worker.find("settled"))
        endings.append((settled, worker.ask(f"items delivery {{{items}}}")["refused"]))
    assert endings[0] == endings[1] and len(endings[0][1]) == 5


def test_kit__refuses_to_start_outside_a_test(both):
    command = both[1].command(None)
    command[-2] = command[-2].rpartition(":")[0]
    done = subprocess.run([*command, "run", "settlement"], capture_output=True, text=True, check=False, timeout=120)
    assert done.returncode == 1 and "give leasehold-test the scope test" in done.stderr
