"""What the adoption of one application's database means for another's."""

import pathlib
import re

import pytest

from rules import start

pytestmark = pytest.mark.default

ISSUED = pathlib.Path(__file__).resolve().parents[2] / "coordinator/cli/apply/queries/issued.sql"


def adopt(lane, database, fence, generations="{}"):
    return lane.value("SELECT lease.adopt(%s, NULL, %s, 'ann', 'installed anew', %s)", (fence, generations, database))


def is_foreign(lane, database, fence):
    return fence > lane.value(re.sub(r"\$(\d)", r"%(\1)s", ISSUED.read_text()), {"1": database, "2": fence})


def generation_of(lane, name, at=0, **options):
    lane.grant_of(start(name, **options), at=at)
    return lane.journal(subject=name)[-1]["generation"]


def test_fence__that_another_adoption_has_skipped_is_still_foreign(lane):
    floor = adopt(lane, "shop", 30)
    assert [is_foreign(lane, "books", fence) for fence in (0, 20, 60, floor)] == [False, True, True, False]
    assert not is_foreign(lane, "shop", 20) and not is_foreign(lane, "shop after a move", 30)
    adopt(lane, "books", 60)
    assert not is_foreign(lane, "books", 60)


def test_run__that_starts_again_gets_no_generation_of_the_other_installation(lane):
    assert generation_of(lane, "too-early", again=True) == 1
    adopt(lane, "shop", 30, '{"settlement/too-early": 3}')
    assert generation_of(lane, "too-early", at=100, again=True) > 3
    assert (generation := generation_of(lane, "of-books", at=100, again=True)) > 10**6
    assert generation_of(lane, "of-books", at=200, again=True) == generation, "a crashed attempt is continued"
    assert generation_of(lane, "only-once", at=200) == 1, "its effects stay duplicates"
