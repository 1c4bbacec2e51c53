"""The Python client's modules import each other in one direction."""

import ast
import graphlib
import importlib.util

import pytest

from pages import ROOT

pytestmark = pytest.mark.default

SOURCES = ROOT / "clients/python/src"
PACKAGES = "_link _db _attempt _frameworks _basis _job _money _files django testing"
PARTS_OF_JOB = (
    "calendar transactions shutdown rules output store seal result sealing books loop chunks spec checks period "
    "call settled_mark calendar_call inherited_calendar early_failures"
)


@pytest.fixture(scope="module")
def imports():
    """For each module of the client, the others that it imports."""
    files = {".".join(path.relative_to(SOURCES).with_suffix("").parts): path for path in SOURCES.rglob("*.py")}
    graph = {module: set() for module in files}
    for module, path in files.items():
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom):
                base = importlib.util.resolve_name("." * node.level + (node.module or ""), module.rpartition(".")[0])
                for name in node.names:
                    targets = f"{base}.{name.name}", f"{base}.{name.name}.__init__", base, f"{base}.__init__"
                    graph[module].update([target for target in targets if target in files][:1])
    assert "leasehold._attempt.attempt" in graph["leasehold._run"]
    return graph


def test_modules__have_no_circle(imports):
    graphlib.TopologicalSorter(imports).prepare()


@pytest.mark.parametrize(("parent", "order"), [("leasehold", PACKAGES), ("leasehold._job", PARTS_OF_JOB)], ids=len)
def test_layer__imports_only_those_before_it(imports, parent, order):
    layers = order.split()
    packages = {path.parent.name for path in (SOURCES / parent.replace(".", "/")).glob("*/__init__.py")}
    assert packages <= set(layers)
    ranks = {
        module: rank
        for rank, layer in enumerate(layers)
        for module in imports
        if f"{module}.".startswith(f"{parent}.{layer}.")
    }
    upward = [(module, used) for module, rank in ranks.items() for used in imports[module] if ranks.get(used, 0) > rank]
    assert upward == []
