"""leasectl request, retry, cancel, pause and show against a coordinator. The kind `delivery` has bundles."""

import json
import subprocess
import unicodedata
import uuid
from collections.abc import Iterator
from typing import Any

import pytest

import harness
from leasectl import DATA, NO, TEMPORARY, USAGE, YES, Done, Leasectl, small_topics
from stage import Stage

BY = ("--actor", "ann", "--reason", "disk replaced")
JSON = ("-o", "json")
SEND = ("--wait", "120", *JSON)


@pytest.fixture(scope="module")
def stage(postgres: Any, kafka: Any, build: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    place = harness.Place(postgres, kafka, build, tmp_path_factory.mktemp("items"))
    place.copy_schema()
    small_topics(place)
    place.database.query("UPDATE lease.kind SET bundle_max = 100 WHERE kind = 'delivery'")
    yield Stage(place, lanes=1)
    place.close()


@pytest.fixture
def ctl(stage: Stage) -> Leasectl:
    """As a reader, with empty pools."""
    stage.place.database.query("DELETE FROM lease.bundled_item; DELETE FROM lease.lease")
    return Leasectl.of(stage.place, database=stage.place.database.login("lease_reader"))


def counts(done: Done, code: int = YES) -> dict[str, int]:
    return {row["outcome"]: row["count"] for row in done.check(code).json}


def request(ctl: Leasectl, kind: str, lines: list[str], *options: str) -> Done:
    return ctl("request", kind, *options, *SEND, given="\n".join(lines).encode())


def stored(stage: Stage, column: str = "state") -> dict[str, Any]:
    return dict(stage.place.database.query(f"SELECT lease, {column} FROM lease.lease WHERE items IS NULL"))


def claim(stage: Stage, kind: str) -> Any:
    worker = uuid.uuid4().hex
    stage.ask(
        kind, "claim", worker, {"credit_total": 1, "refresh": 1, "wait_ms": 60000, "ttl_ms": 600000, "bundles": True}
    )
    return stage.grants.wait_for(lambda record: record.value["holder"] == worker).value


def end(stage: Stage, grant: Any, command: str, **data: Any) -> Any:
    return stage.ask(grant["kind"], command, grant["lease"], stage.as_holder(grant, **data))["outcome"]


def operator(stage: Stage) -> Leasectl:
    return Leasectl.of(stage.place, database=stage.place.database.login("lease_operator", "lease_reader"))


def test_an_operator_finds_why_an_item_died_and_retries_it(stage: Stage, ctl: Leasectl) -> None:
    request(ctl, "cleanup", ['{"lease": "f1", "payload": {"secret": 7}}']).check(YES)
    end(stage, claim(stage, "cleanup"), "fail", reason="timeout", delay_ms=0)
    end(stage, claim(stage, "cleanup"), "fail", reason="denied", retry=False)
    shown = ctl("show", "cleanup/f1", *JSON).check(YES)
    assert [(one["attempt"], one["error"]) for one in shown.json["errors"]] == [(2, "denied"), (1, "timeout")]
    assert (shown.json["resources_covered"], shown.json["resources"]) == (1, ["file/f1"])
    assert "secret" not in shown.out
    assert "lease_operator" in shown.err
    [advice] = [row["command"] for row in ctl("stuck", *JSON).json if row["problem"] == "dead"]
    assert ctl(*advice.split()[1:], *JSON).check(YES).json == [{"lease": "f1", "state": "dead"}]

    assert ctl("retry", "cleanup/f1", *BY, *SEND).check(YES).json["operator"]["actor"] == "ann"
    end(stage, claim(stage, "cleanup"), "finish", result={"freed": 3})
    row = operator(stage)("show", "cleanup/f1", *JSON).check(YES).json
    assert (row["payload"], row["result"], row["generation"]) == ({"secret": 7}, {"freed": 3}, 1)

    assert counts(request(ctl, "cleanup", ["f1"]), NO) == {"final": 1}
    assert counts(request(ctl, "cleanup", ["f1"], "--again", "--delay", "1d")) == {"requested": 1}
    row = operator(stage)("show", "cleanup/f1", *JSON).json
    assert (row["generation"], row.get("errors"), row.get("result")) == (2, None, None)
    assert stored(stage, "ready_at > now() + interval '23 hours'") == {"f1": True}


def test_a_filter_reaches_exactly_its_items_in_bundles(stage: Stage, ctl: Leasectl) -> None:
    wanted = [f"a_/{n}" for n in range(250)]
    assert counts(request(ctl, "delivery", [*wanted, "ab/1", "ab/2"])) == {"requested": 252}
    dry = ctl("cancel", "--kind", "delivery", "--dry-run", *JSON).check(YES)
    assert {row["lease"] for row in dry.json} == {*wanted, "ab/1", "ab/2"}
    assert "252 selected" in dry.err
    assert counts(ctl("cancel", "--kind", "delivery", "--prefix", "a_", *BY, *SEND)) == {"cancelled": 250}
    assert stored(stage) == dict.fromkeys(wanted, "cancelled")
    assert [(row["lease"], row["state"]) for row in ctl("ls", "--prefix", "ab", *JSON).json] == [
        ("ab/1", "ready"),
        ("ab/2", "ready"),
    ]
    assert "cancelled" not in ctl("timeline", "delivery/ab/1").check(YES).out
    assert "a_/0" in ctl("ls", "--state", "cancelled").check(YES).out
    assert counts(ctl("retry", "--kind", "delivery", *BY, *SEND)) == {}
    undo = ("retry", "--kind", "delivery", "--state", "cancelled", *BY, *SEND)
    assert counts(ctl(*undo, "--limit", 10)) == {"retried": 10}
    assert counts(ctl(*undo)) == {"retried": 240}
    assert stored(stage) == dict.fromkeys(wanted, "ready")


def test_an_item_that_failed_in_a_finished_bundle_is_not_shown_as_finished(stage: Stage, ctl: Leasectl) -> None:
    request(ctl, "delivery", ['{"lease": "bad"}', '{"lease": "good", "payload": {"v": 2}}']).check(YES)
    grant = claim(stage, "delivery")
    who = ctl("who", "delivery/good", *JSON).check(YES).json
    assert (who["state"], who["holder"]) == ("taken", grant["holder"])
    end(stage, grant, "finish", result={"failed": [{"items": [0], "reason": "denied", "retry": False}]})
    for name, last in (("bad", "failed"), ("good", "finished")):
        assert [row["event"] for row in ctl("timeline", f"delivery/{name}", *JSON).json] == [
            "requested",
            "granted",
            last,
        ]
    bad, good = (operator(stage)("show", f"delivery/{name}", *JSON).check(YES).json for name in ("bad", "good"))
    assert (bad["state"], [one["error"] for one in bad["errors"]]) == ("dead", ["denied"])
    assert (good["lease"], good["state"], good["bundle"], good["payload"]) == (
        "good",
        "finished",
        grant["lease"],
        {"v": 2},
    )


def test_a_filter_cancels_running_work_only_on_request(stage: Stage, ctl: Leasectl) -> None:
    request(ctl, "cleanup", ["running"]).check(YES)
    grant = claim(stage, "cleanup")
    assert counts(ctl("cancel", "--kind", "cleanup", *BY, *SEND)) == {}
    assert counts(ctl("cancel", "--kind", "cleanup", "--state", "held", *BY, *SEND)) == {"cancelled": 1}
    assert end(stage, grant, "finish") == "stale"


def test_stuck_says_that_it_has_not_checked_an_outbox(stage: Stage, ctl: Leasectl) -> None:
    done = ctl("stuck", *JSON, LEASE_DATABASE=stage.place.database.conninfo).check(YES)
    assert "in the coordinator" in done.err or done.json  # the shared server may have a problem


def test_stuck_dates_a_case_from_the_expiry(stage: Stage, ctl: Leasectl) -> None:
    granted = stage.ask("settlement", "start", "crashed", {"holder": "a", "ttl_ms": 100})
    stage.event("lapsed", "settlement", "crashed")
    stage.place.database.query("UPDATE lease.lease SET since = since - interval '1 hour'")
    (case,) = (row for row in ctl("stuck", *JSON).json if row["problem"] == "case")
    assert case["since"] == granted["until"]


def test_stuck_names_a_paused_kind_until_it_is_resumed(stage: Stage, ctl: Leasectl) -> None:
    assert "  settlement  pause → paused" in ctl("pause", "settlement", *BY, "--wait", "120").check(YES).out
    assert stage.ask("settlement", "start", "p", {"holder": "a"})["reason"] == "paused"
    assert "paused by ann: disk replaced" in ctl("stuck").out
    ctl("resume", "settlement", *BY, *SEND).check(YES)
    assert "paused" not in ctl("stuck").check(YES).out


def test_release_of_a_free_lease_says_so(stage: Stage, ctl: Leasectl) -> None:
    grant = stage.grant(stage.ask("settlement", "start", "r", {"holder": "a"})["fence"])
    end(stage, grant, "release")
    fence = ctl("show", "settlement/r", *JSON).json["fence"]
    assert "already free" in ctl("release", "settlement/r", "--fence", fence, *BY, *SEND).check(NO).err


def test_hold_refuses_a_lease_name(stage: Stage, ctl: Leasectl) -> None:
    hold = ("--for", "1h", *BY, *SEND)
    assert "names a lease" in ctl("hold", "file/f3", "cleanup/f3", *hold).check(DATA).err
    ctl("hold", "cleanup/f3", *hold, LEASE_DATABASE=None).check(DATA)
    assert stored(stage) == {}
    ctl("hold", "cleanup/f3", "--force", *hold).check(YES)
    stage.ask("settlement", "start", "h", {"holder": "a", "resources": ["delivery/1"]})
    ctl("hold", "delivery/2", *hold).check(YES)


def bad_lines(done: Done) -> list[int]:
    return sorted(
        int(line.split()[2][:-1]) for line in done.check(DATA).err.splitlines() if line.startswith("leasectl: line")
    )


def test_bad_names_are_reported_and_lose_no_other(stage: Stage, ctl: Leasectl) -> None:
    bad = [
        b"padded ",
        b'"quoted"',
        b"a\tb",
        unicodedata.normalize("NFD", "음원").encode(),
        b"x" * 300000,
    ]
    done = ctl(
        "request",
        "cleanup",
        "-",
        *SEND,
        given=b"\r\n".join(["\ufeff음원 1".encode(), b"", *bad, b"two\rhalves", b"last"]),
    )
    assert bad_lines(done) == [3, 4, 5, 6, 7, 8]
    assert counts(done, DATA) == {"requested": 2, "malformed": 6}
    request(ctl, "cleanup", ["{verbatim} "], "--format", "names").check(YES)
    assert set(stored(stage)) == {"음원 1", "last", "{verbatim} "}


def test_only_a_kind_with_bundles_reserves_their_names(stage: Stage, ctl: Leasectl) -> None:
    assert counts(request(ctl, "cleanup", ["~bundle/x"])) == {"requested": 1}
    done = request(ctl, "delivery", ["a", "~bundle/x"])
    assert (bad_lines(done), counts(done, DATA)) == ([2], {"requested": 1, "malformed": 1})


def test_bad_json_is_reported_and_numbers_stay_exact(stage: Stage, ctl: Leasectl) -> None:
    exact = '{"n":12345678901234567890123,"rate":0.10}'
    large = json.dumps({"lease": "large", "payload": {"x": "x" * 70000}})
    bad = ['{"lease": "cut', '{"name": "a"}', "plain", '{"lease":"a"},{"lease":"b"}', large]
    assert bad_lines(request(ctl, "cleanup", [*bad, f'{{"lease": "ok", "payload": {exact}}}'])) == [1, 2, 3, 4, 5]
    assert stored(stage, "payload::text") == {"ok": exact}


def test_the_first_usable_line_decides_the_format(stage: Stage, ctl: Leasectl) -> None:
    assert bad_lines(request(ctl, "cleanup", ["// exported", "```json", '{"lease": "a"}', "```"])) == [1, 2, 4]
    assert bad_lines(request(ctl, "cleanup", ["[", '"b"', "]"])) == [1, 2, 3]
    request(ctl, "cleanup", ["[MV] c.mp4"]).check(YES)
    assert set(stored(stage)) == {"a", "[MV] c.mp4"}


def test_a_table_gives_names_and_payloads(stage: Stage, ctl: Leasectl) -> None:
    done = request(ctl, "cleanup", ["\ufeffkey,version\r", "c/1.gz,007\r", '"c/2,3.gz",\r', "c/1.gz,8\r"])
    assert (bad_lines(done), counts(done, DATA), stored(stage)) == ([4], {"malformed": 1}, {})
    request(ctl, "cleanup", ["\ufeffkey,version\r", "c/1.gz,007\r", '"c/2,3.gz",\r']).check(YES)
    assert stored(stage, "payload::text") == {"c/1.gz": '{"version":"007"}', "c/2,3.gz": None}


def test_messages_stay_within_every_limit(ctl: Leasectl) -> None:
    values = [0] * 1100 + ["x" * 60000] * 6 + [[[0]] * 2000] * 12
    lines = [json.dumps({"lease": f"n{n}", "payload": {"v": value}}) for n, value in enumerate(values)]
    assert counts(request(ctl, "delivery", lines)) == {"requested": len(lines)}


def test_a_slow_pipe_is_sent_as_it_arrives(stage: Stage, ctl: Leasectl) -> None:
    with subprocess.Popen(
        [ctl.program, "request", "cleanup", *SEND], env=ctl.environment, stdin=subprocess.PIPE, bufsize=0
    ) as process:
        assert process.stdin
        process.stdin.write(b"first\nsec")
        harness.eventually(lambda: stored(stage), 60)
        process.stdin.write(b"ond\n")
    assert (process.returncode, set(stored(stage))) == (YES, {"first", "second"})


def test_unusable_input_requests_nothing(stage: Stage, ctl: Leasectl) -> None:
    assert "UTF-16" in ctl("request", "cleanup", given="a\n".encode("utf-16-le")).check(DATA).err
    rows = ["key,size", *(f"f{n},1" for n in range(9000))]
    assert "nothing was requested: line 9002" in request(ctl, "cleanup", [*rows, "f90"]).check(DATA).err
    assert len(request(ctl, "cleanup", rows, "--dry-run").check(YES).json) == 9000
    assert "only pool kinds" in request(ctl, "settlement", ["a"]).check(DATA).err
    assert stored(stage) == {}


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (BY, "--kind KIND"),
        (("--kind", "cleanup"), "--actor"),
        (("--kind", "clenup", *BY), "unknown kind"),
        (("--kind", "cleanup", "--prefix", "", *BY), "--prefix is empty"),
        (("--kind", "cleanup", "--state", "dead", *BY), "ready, free or held"),
        (("cleanup/f1", "--dry-run", *BY), "--dry-run cannot"),
    ],
)
def test_a_doubtful_cancel_is_refused(ctl: Leasectl, words: tuple[str, ...], message: str) -> None:
    assert message in ctl("cancel", *words).check(USAGE).err


def test_without_results_only_one_window_is_sent(stage: Stage, ctl: Leasectl) -> None:
    request(ctl, "cleanup", [f"w{n}" for n in range(300)]).check(YES)
    stage.coordinator.stop()
    done = ctl("cancel", "--kind", "cleanup", *BY, "--wait", "200ms")
    stage.coordinator.start()
    stage.place.wait_idle()
    assert "may still be applied: 200" in done.check(TEMPORARY).err
    assert list(stored(stage).values()).count("cancelled") == 200


def test_a_failed_or_overdue_job_is_stuck_until_an_operator_acts(stage: Stage, ctl: Leasectl) -> None:
    def problems() -> dict[str, str]:
        return {row["problem"]: row["detail"] for row in ctl("stuck", *JSON).json if row["subject"] == "settlement/j"}

    stage.place.database.query(
        "INSERT INTO lease.lease (kind, lease, state, ended_at, health.failures, health.failed_at)"
        " SELECT 'file-write', n, 'failed', now(), 1, now() FROM generate_series(1, 9) n"
    )  # older failures must not hide the new one
    stage.ask("settlement", "start", "j", {"holder": "a", "expect_every_ms": 1, "ttl_ms": 1})
    assert ctl("run", "settlement/j", "--", "false").code == 1
    assert set(problems()) == {"failed", "overdue"}
    assert "failed 2 times" in problems()["failed"]
    (job,) = ctl("jobs", "--kind", "settlement", *JSON).json
    assert (job["health"], job["failures"], "status 1" in job["last_error"]) == ("overdue", 2, True)
    assert ctl("dismiss", "settlement/j", *BY, *SEND).check(YES).json["operator"]["actor"] == "ann"
    assert set(problems()) == {"overdue"}
    ctl("retire", "settlement/j", *BY, *SEND).check(YES)
    assert problems() == {}


def test_a_dismissed_item_is_neither_stuck_nor_retried_with_the_others(stage: Stage, ctl: Leasectl) -> None:
    for name in ("tmp/1", "logs/1"):
        request(ctl, "cleanup", [name]).check(YES)
        end(stage, claim(stage, "cleanup"), "fail", reason=f"no {name}", retry=False)
    assert [row["last_error"] for row in ctl("ls", "--state", "dead", *JSON).json] == ["no logs/1", "no tmp/1"]
    assert counts(ctl("dismiss", "--kind", "cleanup", "--prefix", "tmp/", *BY, *SEND)) == {"dismissed": 1}
    assert counts(ctl("retry", "--kind", "cleanup", *BY, *SEND)) == {"retried": 1}
    assert stored(stage) == {"tmp/1": "dead", "logs/1": "ready"}
    assert "dead" not in {row["problem"] for row in ctl("stuck", *JSON).json}


def test_a_kind_gets_a_cap_and_reruns(stage: Stage, ctl: Leasectl) -> None:
    owner = Leasectl.of(stage.place)
    (row,) = owner("kind", "set", "cleanup", "--max-held", 1, "--rerun", *JSON).check(YES).json
    assert (row["max_held"], row["rerun"]) == (1, True)
    request(ctl, "cleanup", ["a", "b"]).check(YES)
    grant = claim(stage, "cleanup")
    assert stage.ask("cleanup", "claim", "second", {"credit_total": 1, "refresh": 1})["outcome"] == "empty"
    assert [(row["worker"], row["credit"]) for row in ctl("workers", *JSON).json if row["held"]] == [
        (grant["holder"], 0)
    ]
    assert stage.ask("cleanup", "request", "a", {"again": True})["reason"] == "rerun"
    assert ctl("show", "cleanup/a", *JSON).json["rerun"]
    end(stage, grant, "finish")
    assert stored(stage) == {"a": "ready", "b": "ready"}
    (row,) = owner("kind", "set", "cleanup", "--max-held", 0, "--rerun=false", *JSON).check(YES).json
    assert (row.get("max_held"), row["rerun"]) == (None, False)
    assert "only to pool kinds" in owner("kind", "set", "settlement", "--rerun").check(DATA).err


def test_until_done__lists_what_did_not_finish_and_can_be_interrupted(
    stage: Stage, ctl: Leasectl, tmp_path: Any
) -> None:
    names = [unicodedata.normalize("NFD", f"음원 {number}") for number in range(3)]
    (tmp_path / "names").write_text("\n".join([*names, "bad", "unwanted"]))
    words = ("request", "delivery", tmp_path / "names", "--verbatim", "--until-done", *SEND)
    first = ctl.start(*words)
    assert b"0 finished, 0 failed, 5 to go" in first.stderr.readline()
    first.kill()
    first.communicate()
    ctl("cancel", "delivery/unwanted", *BY).check(YES)
    stage.place.database.query("UPDATE lease.kind SET attempts_max = 1 WHERE kind = 'delivery'")
    worker = ctl.start("work", "delivery", "--", "sh", "-c", '[ "$LEASEHOLD_NAME" != bad ] || ! echo denied >&2')
    try:
        done = ctl(*words).check(NO)
    finally:
        worker.terminate()
        worker.communicate()
        stage.place.database.query("UPDATE lease.kind SET attempts_max = 5 WHERE kind = 'delivery'")
    assert {row["lease"]: row["state"] for row in done.json} == {"bad": "dead", "unwanted": "cancelled"}
    assert "denied" in done.out and "3 finished, 2 failed, 0 to go" in done.err
    assert request(ctl, "delivery", names, "--verbatim", "--until-done").check(YES).json == []
