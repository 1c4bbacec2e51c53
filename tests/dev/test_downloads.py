"""With an empty cache and no network, `./dev` says what it needs to download."""

import sys

import pytest

import system
from processes import free_port, run

SETTINGS = """<settings><mirrors><mirror>
<id>closed</id><mirrorOf>*</mirrorOf><url>{}</url>
</mirror></mirrors></settings>"""


def test_unreachable_repository__is_explained_in_the_last_line(tmp_path):
    (tmp_path / ".m2").mkdir()
    (tmp_path / ".m2/settings.xml").write_text(SETTINGS.format(f"http://127.0.0.1:{free_port()}"))
    environment = {"LEASE_CACHE": str(tmp_path / "cache"), "MAVEN_OPTS": f"-Duser.home={tmp_path}", "MAVEN_ARGS": ""}
    with pytest.raises(RuntimeError, match="ended with 70") as failure:
        run([sys.executable, system.__file__, "--parts", "broker", "run", "true"], env=environment)
    said = str(failure.value)
    assert "needs to download the jars of kafka from Maven Central" in said.splitlines()[-1]
    assert "Connection refused" in said and "No plugin found" not in said
