# ctest: LABEL unit TIMEOUT 60
"""The folders of leasectl depend on each other in one direction."""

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
