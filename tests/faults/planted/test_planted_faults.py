"""The planted faults still apply, and each invariant has them. `./dev test planted` shows that they are caught."""

import re

import pytest

from planted import ROOT, call, faults

pytestmark = pytest.mark.default

INVARIANTS = re.findall(r"(?m)^\| ([IJTPOS]\d+) \|", (ROOT / "RELIABILITY.md").read_text(encoding="utf-8"))
CLIENTS, SERVERS = {"python", "java"}, {"postgresql", "mysql"}
# Where an invariant is implemented more than once. A fault's name has the invariant, and then the place.
PLACES = {"J": CLIENTS, "T": CLIENTS, "P": SERVERS, "P2": CLIENTS | SERVERS, "I9": SERVERS | {"topic", "fileserver"}}
PLACES |= {"O2": SERVERS, "O3": CLIENTS | SERVERS, "O4": SERVERS, "O6": CLIENTS}
PLACES["O1"] = CLIENTS | {"mysql"}  # a function of PostgreSQL cannot commit
PLACES["T12"] = {"coordinator"}  # Only the coordinator purges.
PLACES["T17"] = {"coordinator"}  # Only the coordinator jumps.
PLACES["T16"] = {"leasectl"}  # Only an operator pays by hand or by file.


@pytest.mark.parametrize("invariant", INVARIANTS)
def test_invariant__has_a_fault_in_each_place(invariant):
    places = {one.name.split("-")[1] for one in faults() if one.name.startswith(f"{invariant}-")}
    assert places and places >= PLACES.get(invariant, PLACES.get(invariant[0], set()))


def test_each_fault__applies_and_names_a_test():
    assert len(INVARIANTS) > 20
    for fault in faults():
        done = call("git", "apply", "--check", fault.path, cwd=ROOT)
        assert done.returncode == 0, (
            f"make {fault.path.name} fit the code again, as tests/faults/README.md says: {done.stdout}"
        )
        file, _, test = fault.test.partition("::")
        assert test.partition("[")[0] in (ROOT / file).read_text(encoding="utf-8"), fault.name
