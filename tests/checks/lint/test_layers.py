"""The folders of leasectl, and the Java client's internal packages, depend on each other in one direction."""

import graphlib
import re

import pytest

from pages import ROOT

pytestmark = pytest.mark.default

JAVA = ROOT / "clients/java/client/src/main/java/leasehold/internal"
JOB_PARTS = ["calendar", "output", "seal", "spec", "store", "books", "rules", "checks", "chunks", "batch", "period"]
JOBS_AND_MONEY = [*(f"job.{part}" for part in JOB_PARTS), "job", "money"]
JAVA_ORDER = ["text", "link", "attempt", "jdbc", "files", "basis", *JOBS_AND_MONEY, "backend"]


def uses(root, pattern):
    """For each folder in `root`, the others that its files name."""
    folders = [folder for folder in root.iterdir() if folder.is_dir()]
    texts = {one.name: "".join(path.read_text(encoding="utf-8") for path in one.rglob("*.*")) for one in folders}
    return {name: set(re.findall(pattern, text)) - {name} for name, text in texts.items()}


def test_leasectl__has_no_circle_of_folders():
    graph = uses(ROOT / "coordinator/cli", r'#include "coordinator/cli/(\w+)/')
    assert "messages" in graph["commands"]
    graphlib.TopologicalSorter(graph).prepare()


def test_java__internal_packages_use_only_those_below_them():
    graph = {}
    for path in JAVA.rglob("*.java"):
        package = ".".join(path.parent.relative_to(JAVA).parts)
        used = re.findall(r"leasehold\.internal\.([a-z.]+)\.[A-Z]", path.read_text(encoding="utf-8"))
        graph.setdefault(package, set()).update(used)
    assert set(graph) == set(JAVA_ORDER) and "job.store" in graph["job.period"]
    for position, package in enumerate(JAVA_ORDER):
        assert graph[package] & set(JAVA_ORDER[position + 1 :]) == set(), package


def test_java__packages_of_jobs_and_money_say_what_they_are_for():
    assert [name for name in JOBS_AND_MONEY if not (JAVA / name.replace(".", "/") / "package-info.java").exists()] == []
