"""The topic gate, the results reader and the audit work from the packages alone."""

import json

import pytest

from pages import ROOT, snippets
from processes import run

pytestmark = [pytest.mark.long, pytest.mark.needs("packages")]


@pytest.fixture
def root(packages, tmp_path):
    for name in ("liblease-worker-dev", "leasehold-audit"):
        run(["dpkg-deb", "--extract", packages[name].path, tmp_path])
    return tmp_path


@pytest.fixture
def grants(small_place, tmp_path):
    """A released grant and its successor."""
    small_place.coordinator().start()
    start = ("send", "settlement.start", "a", "holder=me", "ttl_ms=600000", "--wait=60", "--grant-to")
    small_place.ctl(*start, tmp_path / "old")
    small_place.ctl("send", "settlement.release", "--grant", tmp_path / "old", "--wait=60")
    small_place.ctl(*start, tmp_path / "new")
    small_place.wait_idle()
    return [json.loads((tmp_path / name).read_text()) for name in ("old", "new")]


def test_gate__runs_the_documented_program(root, small_place, grants):
    program, command = snippets("gates.md", "verdict", "compile")
    uses_reader = "#include <common/results_reader.h>\nvoid *linked = results_reader_poll;\n"
    (root / "verdict.c").write_text(program + uses_reader)
    found = {"PKG_CONFIG_SYSROOT_DIR": str(root), "PKG_CONFIG_PATH": str(next(root.rglob("pkgconfig")))}
    run(["sh", "-ec", command], env=found, cwd=root)
    commands = [[root / "verdict", "settlement/a", grant["fence"], grant["claim_id"]] for grant in grants]
    assert [run(words, env=small_place.environment()) for words in commands] == ["stale\n", "admit\n"]


def test_audit__needs_no_sources(root, small_place, grants):
    audit = root / "usr/bin/lease-audit"
    for option in ("--help", "--version"):
        assert run([audit, option]) == run([ROOT / "audit/lease-audit", option])
    report = run(["sh", "-c", '"$0" -o json 2>/dev/null', audit], env=small_place.environment())
    assert json.loads(report)["invariants"]["I1"]["verdict"] == "holds"
