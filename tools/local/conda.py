"""Programs from conda-forge, for versions that Debian does not package."""

import os
import shutil
from pathlib import Path

from cache import cached
from downloads import downloading
from optional import Missing
from processes import is_root, run

CLIENTS = ("micromamba", "mamba", "conda")
INSTRUCTIONS = "https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"


def environment(name: str, *packages: str, alternative: str) -> Path:
    """Returns a prefix that holds `packages`. `alternative` tells a user without a conda client what else works."""

    def install(prefix: Path) -> None:
        client = next(filter(None, map(shutil.which, CLIENTS)), None)
        if client is None:
            raise Missing(
                f"cannot install {' '.join(packages)} from conda-forge: none of {', '.join(CLIENTS)} is in PATH. "
                f"Install micromamba ({INSTRUCTIONS}), or {alternative}."
            )
        channel = ["--override-channels", "--channel", "conda-forge"]
        with downloading(" ".join(packages), "conda-forge"):
            run([client, "create", "--yes", "--quiet", "--prefix", prefix, *channel, *packages], limit=900)

    # Servers run under their own accounts, which cannot read root's home directory.
    shared = "/var/cache/leasehold" if is_root() and not os.environ.get("LEASE_CACHE") else None
    return cached(name, install, shared)
