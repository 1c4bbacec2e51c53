"""Debian packages, and systems to install them in: the smallest there is, and this machine's with a layer on it that is forgotten."""
import fcntl
import io
import os
import pathlib
import re
import subprocess
import tarfile

import base_image
import kafka
from processes import run

ROOT = pathlib.Path(__file__).resolve().parents[3]
PACKAGES = ROOT / "build-package"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}

# In a mount namespace of its own: $1 is the system's folder, $2 a cache; the rest is run in there.
# Systems share apt's cache, and apt fails instead of waiting for its locks there, so commands that use it take turns.
IN_SYSTEM = """
root=$1 cache=$2; shift 2
mount --rbind /dev "$root/dev" && mount -t proc proc "$root/proc"
mkdir -p "$cache/lists" "$cache/archives" "$root/packages" "$root/var/lib/apt/lists" "$root/var/cache/apt/archives"
mount --bind "$cache/lists" "$root/var/lib/apt/lists" && mount --bind "$cache/archives" "$root/var/cache/apt/archives"
mount --bind "$PACKAGES" "$root/packages"
exec chroot "$root" "$@"
"""

# Likewise: $1 is an empty folder, $2 one that is /mnt in there, $3 the script. What it changes is in memory, and goes with it.
ON_THIS_MACHINE = """
mount -t tmpfs layer "$1" && mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay layer -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
mount --rbind /dev "$1/root/dev" && mount --rbind /proc "$1/root/proc" && mount --bind "$2" "$1/root/mnt"
exec chroot "$1/root" sh -ec "$3"
"""


class Package:
    def __init__(self, path):
        self.path = path
        text = run(["dpkg-deb", "--field", path])
        self.fields = dict(re.findall(r"^(\S+): (.*(?:\n .*)*)", text, re.MULTILINE))
        self.name = self.fields["Package"]
        self.control = self._archive("--ctrl-tarfile")
        self.data = self._archive("--fsys-tarfile")

    def _archive(self, which):
        done = subprocess.run(["dpkg-deb", which, self.path], check=True, stdout=subprocess.PIPE)
        return tarfile.open(fileobj=io.BytesIO(done.stdout))

    def members(self):
        """{"/usr/bin/leasectl": TarInfo, …}, folders included."""
        return {member.name.removeprefix("."): member for member in self.data.getmembers() if member.name != "."}

    def files(self):
        return {path for path, member in self.members().items() if not member.isdir()}

    def read(self, path):
        return self.data.extractfile(f".{path}").read()

    def conffiles(self):
        if "./conffiles" not in self.control.getnames():
            return set()
        return set(self.control.extractfile("./conffiles").read().decode().split())


class System:
    """Debian's smallest system, in a folder."""

    def __init__(self, folder, tell):
        self.folder = pathlib.Path(folder)
        self.cache = os.path.join(kafka.cache_folder(), "packages")
        path, _ = base_image.archive(tell)
        run(["tar", "--extract", "--numeric-owner", "--same-permissions", "--file", path, "--directory", folder])

    def command(self, *words, user=None):
        """The command line that runs a program in there; its process is the program's own."""
        account = ["setpriv", "--reuid", user, "--regid", user, "--init-groups", "--no-new-privs", "--bounding-set", "-all"] if user else []
        settings = [f"{name}={value}" for name, value in ENVIRONMENT.items()]
        return ["env", f"PACKAGES={PACKAGES}", "unshare", "--mount", "sh", "-ec", IN_SYSTEM, "enter", str(self.folder), self.cache,
                "env", *settings, *account, *map(str, words)]

    def run(self, *words, limit=600):
        if not any("apt-get" in str(word) for word in words):
            return run(self.command(*words), limit=limit)
        with open(f"{self.cache}.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return run(self.command(*words), limit=limit)

    def write(self, path, text, owner="root:root", mode="644"):
        """A file as its administrator would write it."""
        self.run("install", "--mode", "600", "/dev/null", path)
        (self.folder / path.lstrip("/")).write_text(text, encoding="utf-8")
        self.run("chown", owner, path)
        self.run("chmod", mode, path)

    def read(self, path):
        return (self.folder / path.lstrip("/")).read_text(encoding="utf-8")


def on_this_machine(layer, shared, script, limit=600):
    """Runs a shell script as root of this machine, with `shared` as /mnt; nothing that it changes elsewhere stays."""
    return run(["unshare", "--mount", "sh", "-ec", ON_THIS_MACHINE, "enter", layer, shared, script], limit=limit)
