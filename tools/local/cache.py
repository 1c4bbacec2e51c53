"""Directories that are filled once and shared by all test runs on a machine."""

import fcntl
import shutil
from collections.abc import Callable
from pathlib import Path

from kafka import cache_folder


def cached(name: str, fill: Callable[[Path], object], parent: str | None = None) -> Path:
    """Returns the cache directory `name`, after calling `fill` to create it unless an earlier call completed."""
    folder = Path(parent or cache_folder()) / name
    folder.parent.mkdir(parents=True, exist_ok=True)
    complete = folder / "whole"
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not complete.exists():
            print(f"preparing {folder} (first use only)", flush=True)
            shutil.rmtree(folder, ignore_errors=True)
            fill(folder)
            complete.touch()
    return folder
