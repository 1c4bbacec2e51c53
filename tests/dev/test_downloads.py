"""With an empty cache and no network, `./dev` says what it needs to download."""

import runpy
import sys

import pytest

import example_spring
import system
from downloads import building_with_maven
from processes import free_port, run
from release import ROOT

SETTINGS = """<settings><mirrors><mirror>
<id>closed</id><mirrorOf>*</mirrorOf><url>{}</url>
</mirror></mirrors></settings>"""


@pytest.fixture
def offline(tmp_path, monkeypatch):
    (tmp_path / ".m2").mkdir()
    (tmp_path / ".m2/settings.xml").write_text(SETTINGS.format(f"http://127.0.0.1:{free_port()}"))
    environment = {
        "LEASE_CACHE": str(tmp_path / "cache"),
        "JAVA_TOOL_OPTIONS": f"-Duser.home={tmp_path}",
        "MAVEN_ARGS": "",
    }
    for name, value in environment.items():
        monkeypatch.setenv(name, value)


def test_unreachable_repository__is_explained_in_the_last_line(offline):
    with pytest.raises(RuntimeError, match="ended with 70") as failure:
        run([sys.executable, system.__file__, "--parts", "broker", "run", "true"])
    said = str(failure.value)
    assert "needs to download the jars of kafka from Maven Central" in said.splitlines()[-1]
    assert "Connection refused" in said and "No plugin found" not in said


def test_builds_with_maven__name_what_they_need(offline):
    with pytest.raises(RuntimeError, match="needs to download .* of the Spring example from Maven Central"):
        example_spring.build(ROOT / "examples/spring")
    with pytest.raises(RuntimeError, match="needs to download .* of the Java client from Maven Central"):
        runpy.run_path(str(ROOT / "tools/site/build.py"))["javadoc"]()


def test_broken_build__is_not_blamed_on_the_network(offline, tmp_path):
    (tmp_path / "pom.xml").write_text("<project>")
    with pytest.raises(RuntimeError, match="POM") as failure, building_with_maven("a test"):
        run(["mvn", "--batch-mode", "package"], cwd=tmp_path)
    assert "needs to download" not in str(failure.value)
