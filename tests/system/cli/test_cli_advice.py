"""Every command that stuck calls safe, or that an error suggests, is pasted into a shell or a session."""

import contextlib
import html
import json
import pathlib
import re
import shlex
import subprocess

import pytest

import rules
from console import Console
from leasectl import TEMPORARY, YES, Leasectl
from processes import free_port
from stage import Stage

ROOT = pathlib.Path(__file__).resolve().parents[3]
HOSTILE = "x; touch pasted $(touch pasted) `touch pasted` 'y"
# What no advice may change: that a generation continues, that nothing ends or loses its basis, and that a pause stays.
FACTS = """SELECT (SELECT array_agg((kind, lease, generation, state = 'finished', state = 'held', evidence,
                                     (health).code)::text ORDER BY lease) FROM lease.lease),
                  (SELECT array_agg(kind) FROM lease.kind WHERE is_paused),
                  (SELECT count(*) FROM pg_replication_slots WHERE slot_name = current_database())"""


@pytest.fixture
def trouble(small_place):
    """A run in each kind of trouble. All names need quoting."""
    stage = Stage(small_place, lanes=1, console=f"127.0.0.1:{free_port()}")

    def half_done(name, **start):
        answer = stage.ask("settlement", "start", f"{name}/{HOSTILE}", {"holder": "a", "ttl_ms": 3_600_000} | start)
        grant = stage.as_holder(stage.grant(answer["fence"]))
        stage.ask(
            "settlement",
            "renew",
            answer["lease"],
            grant | {"committing": True, "digest": "aa", "progress": "<b>1 chunk"},
        )
        return lambda command, **data: stage.ask("settlement", command, answer["lease"], grant | data)

    for code in ("basis_changed", "record_lost", "outside_chunks", "blocked"):
        half_done(code, job=code, expect_every_ms=1)("fail", code=code, retry=code[0] == "b")
    half_done("nightly", recurring=True)("fail", retry=False)
    half_done("cancelled", job="cancelled")
    stage.ask("settlement", "cancel", f"cancelled/{HOSTILE}", {})
    half_done("running", resources=["album/1"])
    stage.ask("settlement", "start", "refused", {"holder": "b", "resources": ["album/1"], "scheduled": True})
    half_done("crashed", recurring=True, ttl_ms=2000)
    stage.event("lapsed", "settlement", f"crashed/{HOSTILE}")
    stage.ask("cleanup", "pause", "cleanup", {})
    small_place.database.query("SELECT pg_create_physical_replication_slot(current_database())")
    yield stage
    small_place.database.query("SELECT pg_drop_replication_slot(current_database())")


def commands_in_errors():
    """Those that leasectl's sources quote in errors, notes and help, with their placeholders."""
    sources = "".join(path.read_text() for path in (ROOT / "coordinator" / "cli").rglob("*.c"))
    quoted = set(re.findall(r"'(leasectl [^'\"%\\]+)'", sources))
    return {command for command in quoted if command.split()[1] not in ("tail", "top")}  # these only read, for ever


def test_advice__is_safe_when_pasted_alone(trouble, tmp_path):
    database, console, ctl = trouble.place.database, Console(trouble.coordinator), Leasectl.of(trouble.place)
    rows = ctl("stuck", "-o", "json").check(YES).json
    advice = {(row["problem"], row["subject"].split("/")[-2:][0]): row["command"].split()[1] for row in rows}
    assert advice.items() >= {
        (("failed", "basis_changed"), "start-over"),
        (("failed", "record_lost"), "start-over"),
        (("failed", "outside_chunks"), "start-over"),
        (("failed", "blocked"), "show"),
        (("failed", "nightly"), "retry"),
        (("unfinished", "crashed"), "retry"),
        (("unfinished", "cancelled"), "retry"),
        (("refused", "settlement"), "show"),
        (("overdue", "settlement"), "jobs"),
    }
    assert "&lt;b&gt;1 chunk" in console.ask("/jobs").text
    page = html.unescape(re.sub("<[^>]*>", "", console.ask("/stuck").text))
    choices = [one["command"] for row in rows if HOSTILE in row["subject"] for one in row["choices"]]
    for command in choices:  # these may act, so a shell only splits them
        words = subprocess.check_output(["sh", "-c", f"printf '%s\\n' {command}"], cwd=tmp_path, text=True, timeout=60)
        assert words.splitlines() == shlex.split(command) and command in page
    assert len(choices) > 10 and "leasectl resolve " in page
    in_errors = commands_in_errors()
    assert {"leasectl start-over", "leasectl cancel", "leasectl jump"} <= in_errors
    # The server is shared, so the sessions that stuck offers to end may be those of other tests.
    listed = [row["command"] for row in rows + console.rows("stuck") if row["problem"] != "old_transaction"]
    environment = ctl.environment | {"PATH": f"{pathlib.Path(ctl.program).parent}:/usr/bin:/bin"}
    before = database.query(FACTS)
    for command in dict.fromkeys(listed + sorted(in_errors)):
        if command.startswith("leasectl "):
            pasted = ["sh", "-c", command]
            subprocess.run(
                pasted, env=environment, cwd=tmp_path, input=b"", capture_output=True, timeout=60, check=False
            )
        else:
            database.query(command)
        assert (database.query(FACTS), list(tmp_path.iterdir())) == (before, []), command
    for name in ("crashed", "nightly"):
        again = trouble.ask("settlement", "start", f"{name}/{HOSTILE}", {"holder": "a", "recurring": True})
        assert (again["outcome"], again.get("generation"), again["earlier_commits"]) == ("granted", None, True)


@pytest.mark.parametrize("bundle", [1, 10])
def test_stuck__gives_the_error_that_braked_a_kind(small_place, bundle):
    small_place.ctl("kind", "add", "files", "--mode", "pool", "--brake-after", "1", "--bundle", str(bundle))
    with contextlib.closing(rules.Lane(small_place.database.conninfo)) as lane:
        lane.decide(rules.command("files", "request", "bulk", names=["a", "b"], payloads=[None, None]))
        number = lane.last_number()
        lane.decide(rules.claim("worker", 1, kind="files", bundles=True))
        (grant,) = lane.grants_after(number)
        each = json.dumps({"failed": [{"items": [0, 1], "reason": "the store is down", "retry": True}]})
        lane.decide(grant.says("finish", payload=each) if bundle > 1 else grant.says("fail", why="the store is down"))
        lane.commit()
    (braked,) = [row for row in small_place.ctl_json("stuck") if row["problem"] == "braked"]
    assert braked["detail"].endswith("; last error: the store is down")


def test_run__says_what_its_start_waits_for(small_place):
    stage, ctl = Stage(small_place, lanes=1), Leasectl.of(small_place)
    stage.ask("settlement", "start", "june", {"holder": "host-1", "ttl_ms": 3_600_000, "resources": ["album/1"]})
    done = ctl("run", "settlement/july", "--resource", "album/1", "--line", "1s", "--", "true").check(TEMPORARY)
    assert "settlement/july waits for settlement/june, which host-1 holds" in done.err
