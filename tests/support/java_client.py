"""Compiles programs with the Java client, once per content. Maven's build has its own, slower tests."""

import hashlib
from pathlib import Path

import psycopg2.extensions

from cache import cached
from kafka import JVM_QUICK, jars
from processes import find_program, run

ROOT = Path(__file__).resolve().parents[2]
SOURCES = "clients/java/client/src/main/java"
LIBRARIES = ("kafka-clients", "jackson-core", "jackson-databind", "jackson-annotations", "slf4j-api", "lz4-java")
JAVA = ["env", "LC_ALL=C.UTF-8", find_program("java"), "-Xmx256m", "-XX:+UseSerialGC", "-XX:-UsePerfData"]


def classpath(*programs: Path, root: Path = ROOT) -> str:
    folder = Path(jars())
    libraries = ":".join(str(next(folder.glob(f"{name}-[0-9]*.jar"))) for name in LIBRARIES)
    sources = [*sorted((root / SOURCES).rglob("*.java")), *programs]
    digest = hashlib.sha256(libraries.encode() + b"".join(map(Path.read_bytes, sources))).hexdigest()[:12]
    javac = ["javac", f"-J{JVM_QUICK[0]}", "-encoding", "UTF-8", "-cp", libraries]
    if root == ROOT:  # A release cannot follow the warnings of a later compiler.
        javac += ["-Xlint:all,-serial", "-Werror"]
    classes = cached(f"java-client-{digest}", lambda target: run([*javac, "-d", target, *sources]))
    return f"{classes}:{libraries}:/usr/share/java/postgresql.jar"


def jdbc_url(conninfo: str) -> str:
    parts = {"password": "", **psycopg2.extensions.parse_dsn(conninfo)}
    return "jdbc:postgresql://{host}:{port}/{dbname}?user={user}&password={password}".format(**parts)
