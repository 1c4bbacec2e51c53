"""The tests' programs get the Python client's bytecode, and never that of an earlier text."""

import os
import sys

from processes import run
from python_client import compiled_client


def test_edit__is_noticed_although_size_and_time_are_the_same(tmp_path, monkeypatch):
    monkeypatch.setenv("LEASE_CACHE", str(tmp_path / "cache"))
    source = tmp_path / "clients/python/src/leasehold.py"
    source.parent.mkdir(parents=True)
    for word in ("old", "new"):
        source.write_text(f"import os\nprint('{word}', os.path.exists(__spec__.cached))\n")
        os.utime(source, (0, 0))
        said = run([sys.executable, "-B", "-c", "import leasehold"], env={"PYTHONPATH": str(compiled_client(tmp_path))})
        assert said == f"{word} True\n"
    assert list(source.parent.iterdir()) == [source]
