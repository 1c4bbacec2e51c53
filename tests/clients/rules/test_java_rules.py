# ctest: LABEL client-rules TIMEOUT 600 TAKES 10
"""The Java client follows every row of this folder's tables. It needs no server."""

import json

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from processes import run
from rule_tables import HERE, SERVERS, job_table, rows
from spring_builds import compile_java, join, kit, libraries, starter

STATEMENTS = [
    (kind, one, text)
    for kind, server, text in rows("statements", 3)
    for one in (("postgresql", "mysql") if server == "both" else (server,))
    if kind != "known"
]
DIGESTS = [row[2:] for row in rows("digests", 6) if row[1] in ("all", "java")]
ENDINGS = [(way, *row) for row in rows("endings", 4) for way in ("spring", "helper")]
QUESTIONS = [
    ("known",),
    ("watch",),
    *(("targets", text) for _, text in rows("targets", 2)),
    *(("table", server) for server in SERVERS),
    *(("statement", server, text.replace("⏎", "\n")) for _, server, text in STATEMENTS),
    *(("checks", *row[:-1]) for row in rows("checks", 3)),
    *(("rows", row[1]) for row in rows("digests", 3)),
    *(("digest", *row[:-1]) for row in DIGESTS),
    *(("ending", *row[:-1]) for row in ENDINGS),
    *(("decision", *row[:2]) for row in rows("periods", 4)),
    *(("failure", row[0]) for row in rows("failures", 4)),
    *(("output", *row[:2]) for row in rows("outputs", 5)),
    *(("offset", *row[:5]) for row in rows("offsets", 6)),
    *(("calendar", *row[:5]) for row in rows("calendars", 8)),
]


@pytest.fixture(scope="module")
def answers(tmp_path_factory):
    asked, answered = (tmp_path_factory.mktemp("rules") / name for name in ("asked.json", "answered.json"))
    asked.write_text(json.dumps(QUESTIONS))
    classpath = starter() + kit() + libraries(3)
    classpath.insert(0, compile_java("rules", [HERE / "RulesProbe.java"], classpath))
    run([*JAVA, *JVM_QUICK, "-cp", join(classpath), "leasehold.RulesProbe", asked, answered])
    return dict(zip(QUESTIONS, json.loads(answered.read_text(encoding="utf-8")), strict=True))


def test_statements__known_words_are_the_tables(answers):
    known = {word for kind, _, words in rows("statements", 3) if kind == "known" for word in words.split()}
    assert set(answers["known",]) == known


@pytest.mark.parametrize(("kind", "server", "text"), STATEMENTS)
def test_statements(answers, kind, server, text):
    assert answers["statement", server, text.replace("⏎", "\n")].lower() == kind


@pytest.mark.parametrize(("tables", "text"), rows("targets", 2))
def test_targets(answers, tables, text):
    assert answers["targets", text] == tables


@pytest.mark.parametrize(("moment", "facts", "checks"), rows("checks", 3))
def test_checks(answers, moment, facts, checks):
    assert (" ".join(answers["checks", moment, facts]).lower() or "-") == checks


@pytest.mark.parametrize(("way", "options", "events", "end", "sent"), ENDINGS)
def test_endings(answers, way, options, events, end, sent):
    raises = end in ("return", "finish") and sent.startswith("fail")
    assert answers["ending", way, options, events, end] == [sent, raises]


@pytest.mark.parametrize(("moment", "facts", "action", "cause"), rows("periods", 4))
def test_periods(answers, moment, facts, action, cause):
    expected = {"action": action.upper().replace("-", "_"), "cause": cause.upper().replace("-", "NONE")}
    assert answers["decision", moment, facts] == expected


@pytest.mark.parametrize(("facts", "record", "ending", "code"), rows("failures", 4))
def test_failures(answers, facts, record, ending, code):
    expected = {"ending": ending.upper().replace("-", "_"), "code": code.strip("-") or None}
    assert {"code": None} | answers["failure", facts] == expected | {"mark": record.upper()}


@pytest.mark.parametrize("row", rows("offsets", 6), ids=" ".join)
def test_offsets(answers, row):
    assert answers[("offset", *row[:5])] == (row[5] == "yes")


@pytest.mark.parametrize("row", rows("calendars", 8), ids=" ".join)
def test_calendars(answers, row):
    found, (due, *bounds) = answers[("calendar", *row[:5])], row[5:]
    if due.startswith("refused "):
        assert isinstance(found, str) and due.split()[1] in found
    else:
        assert (" ".join(name for name, _, _ in found) or "-") == due
        assert (found[-1][1:] if found else ["-", "-"]) == bounds


@pytest.mark.parametrize(("job", "entries", "table", "condition", "parameters"), rows("outputs", 5))
def test_outputs(answers, job, entries, table, condition, parameters):
    found = answers["output", job, entries]
    if condition.startswith("refused "):
        assert isinstance(found, str) and condition.split()[1] in found
    else:
        assert found == [table, condition, parameters.split()]


def test_digests__postgresql_gets_the_shared_statement(answers):
    assert answers["watch",].split() == (HERE / "watch.sql").read_text(encoding="utf-8").split()


@pytest.mark.parametrize(("values", "text"), [row[1:] for row in rows("digests", 3)])
def test_digests__of_rows(answers, values, text):
    assert answers["rows", values] == text


@pytest.mark.parametrize(("pin", "watched", "earlier", "sent"), DIGESTS)
def test_digests__that_is_sent(answers, pin, watched, earlier, sent):
    assert answers["digest", pin, watched, earlier] == sent


@pytest.mark.parametrize("server", SERVERS)
def test_job__creates_the_manuals_table(answers, server):
    assert answers["table", server].split() == job_table(server)
