"""The clients, installed outside the checkout, run the programs in their guides."""

import sys

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from maven import copy, mvn
from pages import ROOT, snippet, snippets
from processes import run
from served_programs import serve
from services import request, state_of

POM = """<project><modelVersion>4.0.0</modelVersion>
<groupId>user</groupId><artifactId>user</artifactId><version>1</version><dependencies>{}</dependencies></project>"""
MAIN = "import java.util.*; import leasehold.*; class Main {{ public static void main(String[] words) {{ {} }} }}"


@pytest.fixture
def place(small_place):
    small_place.coordinator().start()
    return small_place


def test_guides__need_at_most_ten_lines_for_a_run_and_a_worker():
    programs = snippets("python.md", "run", "worker") + snippets("java.md", "run", "worker")
    assert max(len(program.splitlines()) for program in programs) <= 10


@pytest.mark.parametrize("source", ["wheel", "git"])
def test_python__runs_the_guide(place, source, tmp_path):
    clone, pip = tmp_path / "clone", tmp_path / "venv/bin/pip"
    package = copy("clients/python", clone)
    run([sys.executable, "-m", "venv", tmp_path / "venv"])
    if source == "wheel":
        run([pip, "wheel", "--no-deps", package], cwd=tmp_path)
        (target,) = tmp_path.glob("*.whl")
    else:
        run(["sh", "-ec", "git init; git add .; git -c user.name=test -c user.email= commit -m test"], cwd=clone)
        target = f"git+{clone.as_uri()}#subdirectory=clients/python"
    run([pip, "install", "--no-compile", target, "psycopg", "pytest"])
    assert list(tmp_path.glob("venv/lib/*/site-packages/leasehold/py.typed"))
    (tmp_path / "test_guide.py").write_text(snippet("testing.md", "kit"))
    run([tmp_path / "venv/bin/python", "-I", "-m", "pytest", "test_guide.py"], cwd=tmp_path)
    python = [tmp_path / "venv/bin/python", "-I", "-u", "-c"]
    programs = snippets("python.md", "run", "worker", "transaction", "results")
    settle, deliver, refund, read = ([*python, program] for program in programs)

    assert "settling under fence" in run(settle, env=place.environment(), cwd=tmp_path)
    assert state_of(place, "2026-07") == "finished"
    assert serve(place, deliver, tmp_path, lambda said: "sending mail-1 to ann" in said) == 0
    serve(place, read, tmp_path, lambda said: "finished delivery mail-1 {'sent': True}" in said)
    place.database.query((ROOT / "sql/gate/gate.sql").read_text(encoding="utf-8"))
    place.database.query("CREATE TABLE account AS SELECT 100 AS used")
    request(place, "file-1", bytes=30)
    serve(place, refund, tmp_path, lambda _: state_of(place, "file-1") == "finished")
    assert place.database.value("SELECT used FROM account") == 70


def test_java__runs_the_guide(installed_java_client, place, tmp_path):
    (tmp_path / "pom.xml").write_text(POM.format(snippet("java.md", "dependency")))
    mvn(tmp_path, "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies")
    for file, program in zip(("Settle.java", "Deliver.java"), snippets("java.md", "run", "worker"), strict=True):
        (tmp_path / file).write_text(MAIN.format(program))
    java = [*JAVA, *JVM_QUICK, "-cp", "target/dependency/*"]
    assert "settling under fence" in run([*java, "Settle.java"], env=place.environment(), cwd=tmp_path)
    serve(place, [*java, "Deliver.java"], tmp_path, lambda said: "sending mail-2 to ann" in said)
    assert state_of(place, "2026-08") == state_of(place, "mail-2") == "finished"
