"""`./dev test slow` runs each behavior once, and none of them never."""

import collections
import re
import subprocess
import sys
from pathlib import Path

import spread

TESTS = """
import pytest
@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def server(request): return request.param
@pytest.mark.parametrize("client", ["django", "sqlalchemy", "java"])
@pytest.mark.parametrize("edit", ["added", "deleted"])
def test_pay(server, client, edit): pass
@pytest.mark.parametrize("only", [0, 1, 2])
def test_skips(server, only):
    if server != ["postgresql", "mariadb", "mysql"][only]: pytest.skip("not here")
@pytest.mark.repeats
def test_again(): pass
"""


def run_spread(folder, **environment):
    """The file, test, server and other parameters of each test that has passed."""
    for name in "abcdefgh":
        (folder / f"test_{name}.py").write_text(TESTS)
    command = [sys.executable, "-B", "-m", "pytest", "-v", "-p", "spread"]
    environment["PYTHONPATH"] = str(Path(spread.__file__).parent)
    said = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=True).stdout
    return re.findall(r"test_(\w)\.py::test_(\w+?)(?:\[(\w+)-(.*)\])? PASSED", said)


def test_seed__gives_each_file_another_server(tmp_path):
    first, second = (run_spread(tmp_path, LEASE_TEST_SEED=seed) for seed in "12")
    assert {test for _, test, *_ in set(first) & set(second)} == {"skips"}


def test_each_behavior__passes_once_and_the_files_differ_in_their_server(tmp_path):
    passed = run_spread(tmp_path)
    behaviors = collections.Counter((test, re.sub("django|sqlalchemy", "python", rest)) for _, test, _, rest in passed)
    expected = [("pay", f"{edit}-{client}") for edit in ("added", "deleted") for client in ("python", "java")]
    assert behaviors == dict.fromkeys([*expected, *(("skips", only) for only in "012")], 8)
    servers = {(file, server) for file, test, server, _ in passed if test == "pay"}
    assert len(servers) == 8 and {server for _, server in servers} == {"postgresql", "mariadb", "mysql"}
