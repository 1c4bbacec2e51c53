"""SQL for an application's database that differs from the latest release's must have a higher version.

`leasectl guard add` loads only what is newer than the installed version, so any other change would never arrive.
"""

import re
from pathlib import Path

import pytest

import release

pytestmark = pytest.mark.default

SCRIPT = "coordinator/cli/guard/mysql/mysql_script.c"
POSTGRESQL_VERSION = r"\.version\(\) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT (\d+)'"
# It only writes the triggers. test_released_triggers.py checks that they are those of the latest release.
WRITER = r"(?s)CREATE OR REPLACE FUNCTION lease\.text_of_trigger\(.*?\n\$\$;"


def statements(path):
    lines = re.sub(WRITER, "", path.read_text(encoding="utf-8")).splitlines() if path.exists() else []
    return "\n".join(line for line in lines if line.strip() and not line.lstrip().startswith("--"))


def version_in(path, pattern):
    return int(re.search(pattern, statements(path))[1])


def mysql_version(tree, name):
    if name == "gate":
        return version_in(tree / "sql/mysql/gate.sql", r"CALL lease_gate\.refuse_downgrade\((\d+)\)")
    return version_in(tree / "sql/mysql/guard/setup.sql", r"INTO lease_guard\.version VALUES \((\d+)\)")


@pytest.mark.parametrize("name", ["guard", "gate"])
def test_postgresql__changes_only_with_its_version(build, name):
    trees = (
        [release.build(release.LATEST), Path(build)]
        if name == "guard"
        else [release.source(release.LATEST), release.ROOT]
    )
    old, new = (tree / ("sql/guard.sql" if name == "guard" else "sql/gate/gate.sql") for tree in trees)
    assert statements(old) == statements(new) or version_in(old, POSTGRESQL_VERSION) < version_in(
        new, POSTGRESQL_VERSION
    )


def test_mysql__changes_only_with_its_version_and_an_upgrade_loads_the_change():
    old, new = release.source(release.LATEST), release.ROOT
    listed = dict(re.findall(r'\{"([\w/.]+)", (\d+)\}', (new / SCRIPT).read_text(encoding="utf-8")))
    assert set(listed) == {f"guard/{path.name}" for path in (new / "sql/mysql/guard").iterdir()}
    listed["gate.sql"] = re.search(r"MYSQL_GATE_VERSION = (\d+)", statements((new / SCRIPT).with_suffix(".h")))[1]
    for path, changed in listed.items():
        if statements(old / "sql/mysql" / path) == statements(new / "sql/mysql" / path):
            continue
        if path == "gate.sql":
            assert mysql_version(old, "gate") < int(changed) == mysql_version(new, "gate")
        else:
            assert mysql_version(old, "guard") < int(changed) <= mysql_version(new, "guard"), path
