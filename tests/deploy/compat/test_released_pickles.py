"""A task queue may hold a released client's pickles during an upgrade, and may give its workers the new client's."""

import pytest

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


@pytest.mark.parametrize("commit", release.since("0.4.0"))
def test_part__loads_in_the_other_version(commit):
    released, present = python(release.source(commit)), python()
    for writer, reader in ((released, present), (present, released)):
        pickled = run([*writer, "-c", DUMP]).strip()
        assert run([*reader, "-c", LOAD, pickled]).strip() == "True"
