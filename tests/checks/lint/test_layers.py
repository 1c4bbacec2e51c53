# ctest: LABEL unit TIMEOUT 60
"""The folders of leasectl, and the Java client's internal packages, depend on each other in one direction."""

import graphlib
import re

from pages import ROOT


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
    order = ["text", "link", "attempt", "jdbc", "files", "basis", "job", "money", "backend"]
    graph = uses(ROOT / "clients/java/client/src/main/java/leasehold/internal", r"leasehold\.internal\.(\w+)\.")
    assert set(graph) == set(order) and "link" in graph["job"]
    assert {name: used - set(order[: order.index(name)]) for name, used in graph.items()} == dict.fromkeys(order, set())
