"""What operators do, on the whole system: a lease is taken away, or kept for longer; resources are held for maintenance; dead letters are shown, sent again and
dropped. Each act goes the coordinator's way, is refused when somebody was faster, and leaves books that balance."""
import json
import os
import signal

import pytest

import harness
from audit import Books
from gate_process import GateProcess
from leasectl import NO, PERMISSION, TEMPORARY, USAGE, YES, Leasectl, small_topics
from schemas import Schemas
from stage import Stage

BY = ("--actor", "ann", "--reason", "its site is gone")
JSON = ("--wait", "120", "-o", "json")
LONG_MS = 3600000


@pytest.fixture(scope="module")
def stage(postgres, kafka, build, tmp_path_factory):
    """One kind is not there yet, so that its commands become dead letters."""
    place = harness.Place(postgres, kafka, build, tmp_path_factory.mktemp("operators"))
    place.copy_schema()
    small_topics(place)
    place.database.query("CREATE TABLE kind_later AS SELECT * FROM lease.kind WHERE kind = 'delivery'")
    place.database.query("DELETE FROM lease.kind WHERE kind = 'delivery'")
    stage = Stage(place, lanes=1)
    yield stage
    place.close()


@pytest.fixture(scope="module")
def leasectl(stage):
    return Leasectl.of(stage.place)


def answered(done, outcome, code=YES):
    answer = done.check(code).json
    assert Schemas().error("result.json", answer) is None and answer["outcome"] == outcome, answer
    return answer


def started(stage, lease, resource):
    answer = stage.ask("settlement", "start", lease, {"holder": "run-a", "ttl_ms": LONG_MS, "resources": [resource]})
    return stage.grant(answer["fence"])


def test_release_shuts_the_holder_out_before_anybody_else_has_it(leasectl, stage):
    gate = GateProcess(stage.place).wait_ready()
    grant = started(stage, "2026-10", "album/1")
    assert gate.admit("settlement/2026-10", grant) == "admit"
    seen = "--fence", grant["fence"], *BY, *JSON
    answered(leasectl("release", "settlement/2026-10", "--fence", grant["fence"] + 1, *BY, *JSON), "stale", NO)
    answer = answered(leasectl("release", "settlement/2026-10", *seen), "released")
    assert (answer["state"], answer["operator"]["reason"]) == ("free", "its site is gone") and answer["min_fence"] > grant["fence"]
    harness.eventually(lambda: gate.poll() and gate.admit("settlement/2026-10", grant) == "stale", 60, "the gate refuses it")
    gate.end()
    assert stage.ask("settlement", "finish", "2026-10", stage.as_holder(grant))["outcome"] == "stale"
    assert "release by ann: its site is gone" in leasectl("timeline", "settlement/2026-10").check(YES).out
    assert stage.ask("settlement", "start", "other", {"holder": "run-b", "resources": ["album/1"]})["outcome"] == "granted"


def test_extend_keeps_a_lease_and_never_shortens_it(leasectl, stage):
    grant = started(stage, "2026-11", "album/2")
    seen = "--fence", grant["fence"], *BY, *JSON
    assert answered(leasectl("extend", "settlement/2026-11", "--for", "1m", *seen), "renewed")["until"] == grant["until"]
    assert answered(leasectl("extend", "settlement/2026-11", "--for", "1h", *seen), "renewed")["until"] > grant["until"]
    assert answered(leasectl("extend", "settlement/2026-11", "--for", "2h", *seen), "malformed", NO)["reason"] == "ttl_above_maximum"
    assert stage.ask("settlement", "finish", "2026-11", stage.as_holder(grant))["outcome"] == "finished"
    answered(leasectl("extend", "settlement/2026-11", "--for", "1m", *seen), "final", NO)


def test_hold_keeps_everybody_off_until_it_is_released(leasectl, stage):
    hold = answered(leasectl("hold", "album/3", "album/4", "--for", "2h", *BY, *JSON), "granted")
    assert (hold["kind"], hold["lease"], hold["holder"]) == ("maintenance", "album/3", "ann") and hold["remaining_ms"] > LONG_MS
    refused = stage.ask("settlement", "start", "2026-12", {"holder": "run-a", "resources": ["album/4"]})
    assert (refused["outcome"], refused["held_by"]["kind"], refused["held_by"]["holder"]) == ("held", "maintenance", "ann")
    answered(leasectl("hold", "album/4", "--for", "1h", *BY, *JSON), "held", NO)
    [row] = leasectl("ls", "--kind", "maintenance", "--condition", "held", "-o", "json").check(YES).json
    assert (row["lease"], row["resources_covered"]) == ("album/3", 2)
    assert "by ann: its site is gone" in leasectl("timeline", "maintenance/album/3").check(YES).out
    answered(leasectl("release", "maintenance/album/3", "--fence", hold["fence"], *BY, *JSON), "released")
    assert stage.ask("settlement", "start", "2026-12", {"holder": "run-a", "resources": ["album/4"]})["outcome"] == "granted"
    assert leasectl("cases", "--kind", "maintenance", "-o", "json").check(YES).json == []


def test_a_hold_of_a_type_that_nobody_ever_named_is_told(leasectl):
    said = leasectl("hold", "albmu/3", "--for", "1s", *BY, *JSON).check(YES).err
    assert "albmu/3: no lease has used this resource type" in said and "there are album, " in said
    assert leasectl("hold", "album/33", "--for", "1s", *BY, *JSON).check(YES).err == ""


def in_line(leasectl, resource):
    """A hold that waits for it."""
    process = leasectl.start("hold", resource, "--for", "1h", "--line", "1h", *BY, *JSON)
    harness.eventually(lambda: leasectl("line", "-o", "json").json, 60, "it is in line")
    return process


def ended(process, code):
    out, err = process.communicate(timeout=120)
    assert process.returncode == code, err
    return out, err.decode()


def test_a_hold_in_line_lets_nobody_new_in_and_ends_when_it_is_granted(leasectl, stage):
    grant = started(stage, "2027-01", "album/5")
    hold = in_line(leasectl, "album/5")
    assert stage.ask("settlement", "start", "2027-02", {"holder": "run-b", "resources": ["album/5"]})["reason"] == "in_line"
    assert hold.poll() is None, "it has ended, and somebody else still has the album"
    assert stage.ask("settlement", "finish", "2027-01", stage.as_holder(grant))["outcome"] == "finished"
    held = json.loads(ended(hold, YES)[0])
    assert (held["outcome"], held["holder"]) == ("granted", "ann") and held["fence"] > grant["fence"] and held["remaining_ms"] > LONG_MS - 1000


def test_a_hold_that_is_not_granted_is_no_success_and_says_how_to_leave_the_line(leasectl, stage):
    started(stage, "2027-03", "album/6")
    hold = in_line(leasectl, "album/6")
    harness.eventually(lambda: "queued for" in os.read(hold.stderr.fileno(), 65536).decode(), 60, "it says that it waits")
    hold.send_signal(signal.SIGINT)
    said = ended(hold, TEMPORARY)[1]
    assert "still queued" in said and "leasectl leave maintenance/album/6 --holder ann" in said and leasectl("line", "-o", "json").json
    assert "--holder NAME is required" in leasectl("leave", "maintenance/album/6").check(USAGE).err
    answered(leasectl("leave", "maintenance/album/6", "--holder", "bob", *JSON), "unknown", NO)
    answered(leasectl("leave", "maintenance/album/6", "--holder", "ann", *JSON), "cancelled")
    assert leasectl("line", "-o", "json").json == []
    done = leasectl("hold", "album/6", "--for", "1h", "--line", "100ms", *BY, *JSON).check(TEMPORARY)
    assert "wait timed out" in done.err and done.out == ""


def letters(leasectl, *words):
    return {row["number"]: row["state"] for row in leasectl("dlq", "ls", "-o", "json", *words).check(YES).json}


def test_dead_letters_are_sent_again_once_their_kind_is_there_or_dropped(leasectl, stage):
    place = stage.place
    for name in ("m-1", "m-2"):
        stage.events.send("delivery", "request", name, {"payload": {"to": "you"}}, topic="cleanup.events", mode="binary")
    stage.events.send_raw("cleanup.events", "k", b"\xff\x00{", [("h", None), ("h", b"1")])
    stage.events.flush()
    harness.eventually(lambda: len(letters(leasectl)) == 3, 60, "three dead letters")
    by_reason = {row["number"]: row["reason"] for row in leasectl("dlq", "ls", "-o", "json").json}
    unknown = sorted(number for number, reason in by_reason.items() if reason == "unknown_type")
    [broken] = set(by_reason) - set(unknown)
    first, second = unknown

    shown = leasectl("dlq", "show", broken, "-o", "json").check(YES)
    assert (shown.json["key"], shown.json["value_base64"], shown.json["headers"]) == ("k", "/wB7", [{"name": "h"}, {"name": "h", "value": "1"}])
    assert "token" in shown.err and "\\xff\\x00{" in leasectl("dlq", "show", broken).check(YES).out
    assert "\nkey " in leasectl("dlq", "show", broken, "-o", "wide").check(YES).out
    leasectl("dlq", "show", "1").check(NO)

    dry = leasectl("dlq", "replay", "--code", "unknown_type", "--since", "1h", "--dry-run", "-o", "json").check(YES)
    assert [row["number"] for row in dry.json] == unknown and set(letters(leasectl).values()) == {"open"}
    assert leasectl("dlq", "drop", broken, *BY, "-o", "json").check(YES).json[0]["state"] == "dropped"
    assert "no longer open" in leasectl("dlq", "drop", broken, *BY).check(NO).err

    place.database.query("INSERT INTO lease.kind SELECT * FROM kind_later")
    assert stage.coordinator.stop()
    stage.coordinator.child.env["LEASE_ANY_INPUT_TOPIC"] = "true"      # they are replayed to the topic that they came from
    stage.coordinator.start()
    why = ("--actor", "ann", "--reason", "the kind is there now")
    done = leasectl("dlq", "replay", "--code", "unknown_type", "--rate", "1000", *why, "-o", "json").check(YES)
    assert [(row["number"], row["state"], row["why"]) for row in done.json] == [(number, "replayed", "the kind is there now") for number in unknown]
    assert letters(leasectl) == {first: "replayed", second: "replayed", broken: "dropped"}
    again = leasectl("dlq", "replay", first, "--again", *why).check(YES)
    assert "1 replayed" in again.err

    def outcomes():
        stage.results.poll()
        return [record.outcome for record in stage.results.records if record.value["kind"] == "delivery"]

    harness.eventually(lambda: sorted(outcomes()) == ["duplicate", "requested", "requested"], 60, "each is applied once")
    sent = [record.headers for record in harness.read_topic(place.kafka.brokers, place.prefix, "cleanup.events") if "lease_replay_of" in record.headers]
    assert [(headers["lease_replay_of"], headers["lease_replay_actor"]) for headers in sent].count((str(first).encode(), b"ann")) == 2
    assert all(headers["ce_type"] == b"delivery.request" and headers["lease_replay_reason"] == b"the kind is there now" for headers in sent) and len(sent) == 3
    acts = "SELECT event, amount, holder FROM lease.timeline WHERE event IN ('replayed', 'dropped') ORDER BY number"
    harness.eventually(lambda: len(place.database.query(acts)) == 4, 60, "four acts are journaled")
    assert place.database.query(acts) == [("dropped", broken, "ann"), ("replayed", first, "ann"), ("replayed", second, "ann"), ("replayed", first, "ann")]


def test_a_letter_that_was_cut_is_not_sent_again__one_whose_own_words_begin_so_is(leasectl, stage):
    """The detail has what the message called itself: `cutover.start` says nothing about what was kept of it."""
    known = letters(leasectl)
    stage.events.send("cutover", "start", "m-3", {"holder": "run-a"}, topic="settlement.events")
    stage.events.send_raw("settlement.events", "k", b"{}", [("a", b"")] * 300000)
    stage.events.flush()
    harness.eventually(lambda: len(letters(leasectl)) == len(known) + 2, 60, "two more")
    new = {row["detail"][:13]: row["number"] for row in leasectl("dlq", "ls", "-o", "json").json if row["number"] not in known}
    assert set(new) == {"cutover.start", "cut: there ar"}
    assert "1 replayed" in leasectl("dlq", "replay", new["cutover.start"], *BY).check(YES).err
    assert "truncated and cannot be replayed" in leasectl("dlq", "replay", new["cut: there ar"], *BY).check(NO).err


def test_who_only_reads_may_list_dead_letters_and_not_act(stage):
    reader = Leasectl.of(stage.place, database=stage.place.database.login("lease_reader"))
    number = max(letters(reader))
    assert "lease_operator" in reader("dlq", "show", number).check(PERMISSION).err
    assert "lease_operator" in reader("dlq", "drop", number, "--again", *BY).check(PERMISSION).err


@pytest.mark.parametrize("words, says", [
    (("release", "settlement/x", *BY), "--fence"), (("release", "settlement/x", "--fence", "7", "--actor", "ann"), "--reason"),
    (("extend", "settlement/x", "--fence", "7", *BY), "--for"), (("extend", "settlement/x", "--fence", "7", "--for", "2d", *BY), "a day"),
    (("hold", "album/1", *BY), "--for"), (("hold", "album/1", "--for", "1h"), "--actor"), (("hold", "--for", "1h", *BY), "missing"),
    (("dlq", "drop", *BY), "select dead letters"), (("dlq", "drop", "7"), "--actor"), (("dlq", "drop", "--since", "1h", "--actor", "ann", "--reason", "invalid_json"), "--code invalid_json"),
    (("dlq", "replay", "x", *BY), "number"),
    (("dlq", "replay", "--since", "yesterday", *BY), "--since must be"), (("dlq", "show", "x"), "number"), (("dlq", "show", "7", "-o", "tsv"), "-o json")])
def test_mistakes_are_named(leasectl, words, says):
    assert says in leasectl(*words).check(USAGE).err


def test_the_books_balance_after_all_of_it(stage):
    stage.place.wait_idle()
    found = Books(stage.place).audit(limit=400)      # it may have to be compiled first
    assert found.code == 0 and found.broken == {}, json.dumps(found.broken)
