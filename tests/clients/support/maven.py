"""Maven builds outside the checkout."""

import fcntl
import shutil
from pathlib import Path

from kafka import JVM_QUICK, cache_folder
from pages import ROOT, snippet
from processes import run


def copy(path, clone):
    return shutil.copytree(ROOT / path, clone / path, ignore=shutil.ignore_patterns("target", "__pycache__"))


def mvn(folder, *words):
    with open(Path(cache_folder(), "maven.lock"), "w") as lock:  # builds share the local repository
        fcntl.flock(lock, fcntl.LOCK_EX)
        run(["mvn", "--quiet", "--batch-mode", *words], cwd=folder, env={"MAVEN_OPTS": " ".join(JVM_QUICK)})


def install_client(clone):
    copy("clients/java", clone)
    mvn(clone, *snippet("java.md", "install").split()[1:])
