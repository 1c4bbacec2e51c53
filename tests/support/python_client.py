"""Compiles the Python client once per content. The tests' programs write no bytecode, so each would compile it."""

import hashlib
import shutil
import sys
from pathlib import Path

from cache import cached
from processes import run

ROOT = Path(__file__).resolve().parents[2]


def compiled_client(tree: Path = ROOT) -> Path:
    """Returns an entry for PYTHONPATH, which holds a copy of the tree's client and its bytecode."""
    sources, digest = tree / "clients/python/src", hashlib.sha256()
    for path in sorted(sources.rglob("*")):
        if path.is_file() and "__pycache__" not in path.parts:
            digest.update(f"\0{path.relative_to(sources)}\0".encode() + path.read_bytes())

    def fill(folder: Path) -> None:
        shutil.copytree(sources, folder, ignore=shutil.ignore_patterns("__pycache__"))
        run([sys.executable, "-m", "compileall", "-q", "--invalidation-mode=checked-hash", folder])

    return cached(f"python-client-{sys.implementation.cache_tag}-{digest.hexdigest()[:12]}", fill)
