"""The tables of docs/ are what the programs, the database and the broker say. `LEASE_TEST_WRITE=1` writes them anew.

(Commands and results are compared in tests/checks/messages/, where the encoder is.)"""
import json
import os
import re

import pytest

from pages import ROOT, cell, compare, path_of, table

pytestmark = pytest.mark.default


def outcomes_of(database, command, mode):
    """What a command is answered by the rules alone, in the order of precedence."""
    rows = database.query("SELECT t.outcome FROM lease.transition t JOIN lease.outcome o USING (outcome) WHERE t.command = %s AND t.mode = %s"
                          " GROUP BY 1, o.precedence ORDER BY o.precedence", (command, mode))
    return " ".join(f"`{outcome}`" for outcome, in rows)


def explanation(page, block, name, column):
    """A cell that is written on the page, not generated. A new row of the database needs its row there first."""
    text = path_of(page).read_text(encoding="utf-8").split(f"<!-- begin {block} -->")[1].split("<!-- end")[0]
    row = re.search(rf"^\| (\[?`{re.escape(name)}`.*) \|$", text, re.M)
    assert row, f"{page} does not explain {name} in the table '{block}'"
    return row[1].split(" | ")[column]


def test_tables_of_the_database__are_told(bare_place):
    bare_place.copy_schema()
    database = bare_place.database
    rows = database.query("SELECT outcome, is_refusal FROM lease.outcomes ORDER BY precedence")
    compare("events.md", "outcomes", table("| Outcome | Class | Meaning |", [(f"`{outcome}`", "refusal" if refused else "done", explanation("events.md", "outcomes", outcome, 2))
                                                                        for outcome, refused in rows]))
    rows = [(f"[`{command}`](#{command})", outcomes_of(database, command, "run"), outcomes_of(database, command, "pool"))
            for command, in database.query("SELECT command FROM lease.command ORDER BY no")]
    compare("events.md", "answers", table("| Command | Outcomes for a run | Outcomes for an item |", rows))
    rows = database.query("SELECT kind, mode, ttl_ms / 1000, ttl_max_ms / 60000, attempts_max, covers FROM lease.kinds ORDER BY mode DESC, kind")
    compare("concepts.md", "kinds", table("| Kind | Mode | Default TTL | Maximum TTL | Attempts | An item covers | Purpose |", [
        (f"`{kind}`", mode, f"{ttl} s" if mode != "edit" else "", f"{most} min" if mode != "edit" else "", str(attempts) if mode == "pool" else "", f"`{covers}/<item>`" if covers else "",
         explanation("concepts.md", "kinds", kind, 6))
        for kind, mode, ttl, most, attempts, covers in rows]))


def test_topics__are_those_on_the_broker(bare_place):
    topics = bare_place.ctl_json("topics", ok=(0, 1))
    rows = [(f"`{topic['topic'][len(bare_place.prefix):]}`" + f", {topic['partitions']} partitions" * (topic["partitions"] != 12)
             + f", `{topic['cleanup_policy']}`" * (topic["cleanup_policy"] != "delete"),
             cell(re.sub(r"^subject \(the lease.*", "subject", topic["key"])), cell(topic["contents"])) for topic in topics]
    compare("events.md", "topics", table("| Topic | Key | Contents |", rows))


@pytest.fixture(name="problem_types")
def fixture_problem_types(bare_place):
    return bare_place.ctl_json("stuck", "--types")


def test_problems__are_those_of_the_catalogue(problem_types, bare_place):
    codes = [one["problem"] for one in problem_types]
    assert re.findall(r"^  ([a-z_]+) +\S", bare_place.ctl("stuck", "--help").split("Options:")[0], re.M) == codes
    path = ROOT / "schemas" / "reports.json"
    schema = json.loads(path.read_text(encoding="utf-8"))
    field = schema["definitions"]["stuck"]["properties"]["problem"]
    if os.environ.get("LEASE_TEST_WRITE"):
        field["enum"] = codes
        path.write_text(json.dumps(schema, indent=2, ensure_ascii=False) + "\n", encoding="utf-8")
    assert field["enum"] == codes, "run with LEASE_TEST_WRITE=1 to write it anew"


def test_problems__are_worst_first_and_each_has_its_query(problem_types):
    severities = [one["severity"] for one in problem_types]
    assert severities == sorted(severities, key=["critical", "warning", "notice"].index)
    queries = sorted(path.stem for path in (ROOT / "coordinator/report/queries/problems").iterdir())
    assert queries == sorted(one["problem"] for one in problem_types if "needs" not in one)


def test_alerts__each_have_a_problem_that_shows_their_cause(problem_types):
    """Only Prometheus knows of a coordinator that is gone, which may have been scaled down."""
    alerts = set(re.findall(r"- alert: (\w+)", (ROOT / "deploy" / "prometheus" / "rules.yml").read_text(encoding="utf-8")))
    assert {alert for one in problem_types for alert in one.get("alerts", "").split()} == alerts - {"LeaseholdCoordinatorGone"}
