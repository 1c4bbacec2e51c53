"""The programs still have each setting, command and metric that the manual of the latest release shows."""

import re

import pytest

import release
from processes import run
from waiting import eventually

pytestmark = pytest.mark.default

SETTING = r"^  (--[a-z-]+) "
COMMAND = r"^  ([a-z-]+(?: [a-z-]+)?) +\S"


def released_block(page, name):
    text = (release.source(release.LATEST) / "docs" / page).read_text(encoding="utf-8")
    return text.split(f"<!-- begin {name} -->")[1].split("<!-- end")[0]


def names(pattern, text):
    found = set(re.findall(pattern, text, re.MULTILINE))
    assert len(found) > 5, f"{pattern} matches too little"
    return found


@pytest.mark.parametrize("program", ["lease-coordinator", "lease-worker", "lease-royalty"])
def test_help__lists_each_released_setting(bare_place, program):
    released = names(SETTING, released_block("reference/configuration.md", program))
    assert released - names(SETTING, run([bare_place.program(program), "--help"])) == set()


def test_help__lists_each_released_command(bare_place):
    released = names(COMMAND, released_block("reference/cli.md", "leasectl"))
    assert released - names(COMMAND, run([bare_place.program("leasectl"), "--help"])) == set()


def test_metrics__describe_each_released_one(small_place):
    def read_types():
        """The coordinator is ready before its first survey of the database, which adds most gauges."""
        types = dict(re.findall(r"^# HELP (\S+) .+\n# TYPE \1 (\S+)$", coordinator.get("/metrics")[1], re.MULTILINE))
        assert released - set(types) == set()
        return types

    released = names(r"^\| `(\w+)`", released_block("operating/monitoring.md", "metrics"))
    coordinator = small_place.coordinator().start()
    types = eventually(read_types, 60, "each released metric is described", every=0.1)
    assert [name for name, kind in types.items() if (kind == "counter") != name.endswith("_total")] == []
