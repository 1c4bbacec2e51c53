"""Probes in C, Python or Java whose program and client library may come from different source trees."""

import hashlib
import sys
from functools import cache
from pathlib import Path

from cache import cached
from java_client import JAVA, LIBRARIES, ROOT, jdbc_url
from kafka import JVM_QUICK, jars
from place import Place
from probe import Probes
from processes import run
from python_client import compiled_client

LANGUAGES = ("c", "python", "java")


@cache
def dependencies() -> str:
    folder = Path(jars())
    found = [str(next(folder.glob(f"{name}-[0-9]*.jar"))) for name in LIBRARIES]
    return ":".join([*found, "/usr/share/java/postgresql.jar"])


def compile_java(sources: list[Path], classpath: str) -> Path:
    digest = hashlib.sha256(classpath.encode() + b"".join(map(Path.read_bytes, sources))).hexdigest()[:12]
    javac = ["javac", f"-J{JVM_QUICK[0]}", "-encoding", "UTF-8", "-cp", classpath]
    return cached(f"java-classes-{digest}", lambda target: run([*javac, "-d", target, *sources]))


def probe_of(tree: Path, name: str) -> Path:
    """The releases have their probes in other folders."""
    return next((tree / "tests/clients").rglob(name))


def java_library(tree: Path) -> Path:
    return compile_java(sorted((tree / "clients/java/client/src/main/java").rglob("*.java")), dependencies())


def java_probe(tree: Path, library: Path) -> Path:
    """The probe of `tree`, compiled against the client of `library`."""
    return compile_java([probe_of(tree, "ClientProbe.java")], f"{java_library(library)}:{dependencies()}")


class ClientProbes(Probes):
    """A Java program is compiled against its own tree's client, and then run with that of `library`."""

    keeps_effects = False  # a hundred a second for each item

    def __init__(self, place: Place, language: str, folder: Path, program: Path = ROOT, library: Path = ROOT) -> None:
        super().__init__(self)  # probes take their command, brokers, prefix and folder from here
        self.system, self.language, self.program, self.library = place, language, program, library
        self.kafka, self.prefix, self.folder = place.kafka, place.prefix, folder
        folder.mkdir(parents=True, exist_ok=True)

    def command(self, c_program: str) -> list[str]:
        database = self.system.database.conninfo
        if self.language == "java":
            classpath = f"{java_probe(self.program, self.program)}:{java_library(self.library)}:{dependencies()}"
            return ["env", f"DATABASE={jdbc_url(database)}", *JAVA, *JVM_QUICK, "-cp", classpath, "ClientProbe"]
        if self.language == "python":
            settings = [f"DATABASE={database}", f"PYTHONPATH={compiled_client(self.library)}"]
            return ["env", *settings, sys.executable, "-B", str(probe_of(self.program, "client_probe.py"))]
        return list(self.system.command(c_program))
