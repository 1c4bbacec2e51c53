"""A task queue may hold the latest release's pickles during an upgrade, and give its workers the new client's."""

import release
from applications import python
from processes import run

VALUES = """
import pickle, sys
import leasehold

values = [
    leasehold.Part("settlement", "pay/2026-06", "2026-06", 7, "claim", True, "main", 1, 4, "0"),
    leasehold.DONE,
    leasehold.Outcome.FINISHED,
]
"""
DUMP = f"{VALUES}print(pickle.dumps(values).hex())"
LOAD = f"{VALUES}print(pickle.loads(bytes.fromhex(sys.argv[1])) == values)"


def test_part__loads_in_the_other_version():
    released, present = python(release.source(release.LATEST)), python()
    for writer, reader in ((released, present), (present, released)):
        pickled = run([*writer, "-c", DUMP]).strip()
        assert run([*reader, "-c", LOAD, pickled]).strip() == "True"
