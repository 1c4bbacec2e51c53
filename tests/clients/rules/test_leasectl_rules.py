"""leasectl run follows digests.txt and watch.sql. The other tables are about statements, which it does not see."""

import json
import subprocess

import pytest

from rule_tables import HERE, rows

pytestmark = pytest.mark.default


@pytest.fixture
def probe(build):
    return lambda *words: subprocess.check_output([f"{build}/tests/clients/rules/digest_probe", *words], text=True)


def test_rows(probe):
    for _, values, text in rows("digests", 3):
        assert probe("digest", "", "", values).splitlines()[0] == f"watch {text}", values


def test_digests(probe):
    table = [row[2:] for row in rows("digests", 6) if row[1] in ("all", "c")]
    for pin, watched, earlier, sent in table:
        answer = probe("digest", pin.strip("-"), earlier.strip("-"), *map(json.dumps, json.loads(watched)))
        assert answer.splitlines()[-1] == sent, (pin, watched, earlier)
    assert table


@pytest.mark.parametrize("query", ["SELECT 1", "SELECT '; -- a', \"b;\" /* ; */ FROM t"])
@pytest.mark.parametrize("end", ["", ";\r\n", " ; -- it's done\n/* ; */ ;"])
def test_statement(probe, query, end):
    expected = (HERE / "watch.sql").read_text(encoding="utf-8").replace("{query}", query)
    assert probe("statement", query + end).split() == expected.split()
