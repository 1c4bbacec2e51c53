"""What a jump and an application's copy bring back of transfers, periods and pauses."""

import json
import time

import pytest

from release import ROOT
from rules import claim, command, start

pytestmark = pytest.mark.default

KIND, JUNE = "delivery", "pay/2026-06"
NAME = f"settlement/{JUNE}/17"
PAYLOAD = {"amount": "70", "seal": "a" * 64}
SERIAL = int(time.time()) * 10**6
PUBLISHED = """
SELECT jsonb_agg(jsonb_strip_nulls(jsonb_build_object(
         'number', number, 'outcome', event, 'kind', kind, 'lease', subject, 'generation', generation, 'state', state,
         'fence', fence, 'min_fence', min_fence, 'since', since, 'attempt', attempt,
         CASE event WHEN 'finished' THEN 'result' ELSE 'operator' END, payload::jsonb,
         'command', jsonb_build_object('type', kind || '.' || command, 'source', source, 'id', message_id)))
       || coalesce(basis, '{}'))
  FROM lease.journal WHERE kind IS NOT NULL"""
FORGET = """
DELETE FROM lease.lease; DELETE FROM lease.transfer_payment; DELETE FROM lease.item_serial; DELETE FROM lease.dedup;
DELETE FROM lease.operator_decision; DELETE FROM lease.period_history; UPDATE lease.kind SET is_paused = false"""
TRANSFER = """
SELECT to_jsonb(t), s.serial, l.payload::jsonb, x.state FROM lease.transfer_payment t
  JOIN lease.lease l USING (kind, lease) JOIN lease.item_serial s USING (kind, lease)
  JOIN lease.transfers x USING (kind, lease)"""


def request():
    return command(KIND, "request", "outbox", names=[NAME], payloads=[json.dumps(PAYLOAD)], serials=[SERIAL])


def live(lane, events):
    """Returns the commands that need no grant."""
    sent = []
    for event in events.split():
        if event in ("request", "cancel", "dismiss", "retry"):
            sent.append(request() if event == "request" else command(KIND, event, NAME))
            lane.decide(sent[-1])
            continue
        number = lane.last_number()
        lane.decide(claim(f"w{number}", 1, kind=KIND))
        (grant,) = lane.grants_after(number)
        report = json.dumps({"state": event, "amount": "70", "payment": 1})
        ending = {"retry": False, "code": event} if event != "sent" else {}
        lane.decide(grant.says("finish" if event == "sent" else "fail", transfer=report, **ending))
    return sent


def jump(lane):
    published = json.dumps(lane.value(PUBLISHED))
    lane.query(FORGET)
    lane.query("SELECT lease.add_lost_records(%s)", [published])
    lane.query("SELECT lease.jump(0, lease.last_fence() + 1, 'ann', 'a test')")


def decisions(lane):
    return lane.value("SELECT lease.decisions_after(%s, 0) -> 'decisions'", [KIND]) or []


def load(lane, rows):
    return lane.value("SELECT lease.load_from_application(%s, 'ann', 'a test')", [json.dumps(rows)])


def test_jump__brings_a_transfer_back_as_it_was(lane):
    for events in ("", "sent", "held", "refused", "refused retry", "refused dismiss", "cancel", "cancel retry sent"):
        lane.query(f"{FORGET}; DELETE FROM lease.recovered; DELETE FROM lease.lost_command")
        lane.query("UPDATE lease.journal SET kind = NULL")
        commands = live(lane, f"request {events}")
        before, decided = (
            lane.query(TRANSFER),
            [one["decision"] for one in decisions(lane) if one["decision"] != "open"],
        )
        jump(lane)
        for one in commands:
            lane.decide(one)
        assert lane.query(TRANSFER) == before != [], events
        assert [one["decision"] for one in decisions(lane)] == decided, events


def test_jump__keeps_the_last_pause_while_earlier_commands_are_decided_again(lane):
    commands = [command(KIND, verb, KIND) for verb in ("pause", "resume", "pause")]
    for one in commands:
        lane.decide(one)
    jump(lane)
    assert [lane.outcomes(one) for one in commands[:2]] == ["final", "final"]
    assert lane.value("SELECT is_paused FROM lease.kind WHERE kind = %s", [KIND])


def test_decisions__reach_a_new_installation_through_the_application(lane):
    live(lane, "request cancel")
    lane.decide(command("settlement", "cancel", "send/2026-06", code="paid_elsewhere"))
    lane.decide(command(KIND, "pause", KIND))
    copy = [one | {"payload": PAYLOAD, "transfer": {"payment": 1}} for one in decisions(lane)]
    assert [one["decision"] for one in copy] == ["stopped", "paid_elsewhere", "paused"]
    lane.query(FORGET)
    assert [load(lane, copy), load(lane, copy)] == [3, 0]
    assert [one["decision"] for one in decisions(lane)] == ["stopped", "paused", "paid_elsewhere"]
    assert lane.items_of(lane.decide(request()))[0]["reason"] == "not_begun"
    assert lane.outcomes(command(KIND, "retry", NAME)) == "retried"
    assert load(lane, copy) == 0


def test_end_of_a_stop__gets_an_undecided_transfer_listed_again_in_a_new_installation(lane):
    told = {"kind": KIND, "name": NAME, "decision": "open", "at": 1, "payload": PAYLOAD}
    assert load(lane, [told | {"transfer": {"state": "undecided", "amount": "70", "payment": 1}}]) == 1
    assert lane.query("SELECT state FROM lease.lease") == [("ready",)]
    assert lane.query("SELECT is_stopped, retried_after FROM lease.transfer_payment") == [(False, None)]


def test_verdict_on_an_adopted_transfer__is_found_after_a_restore(lane):
    live(lane, "request cancel")
    copy = [one | {"payload": PAYLOAD, "transfer": {"payment": 1}} for one in decisions(lane)]
    lane.query(FORGET)
    load(lane, copy)
    report = json.dumps({"state": "confirmed", "amount": "70", "payment": 1, "verdict": "paid_elsewhere"})
    assert lane.outcomes(command(KIND, "retry", NAME, transfer=report, verdict="paid_elsewhere")) == "retried"
    query = (ROOT / "coordinator/cli/outbox/queries/outbox_items.sql").read_text()
    lane.query(f"PREPARE since_the_backup AS {query}")
    assert lane.query("EXECUTE since_the_backup(%s, '[]', %s)", [KIND, str(SERIAL)]) == [(NAME, 0, "ready", None)]


def test_cancelled_period__stays_cancelled_in_a_new_installation(lane):
    grant = lane.grant_of(start(JUNE, job="pay"))
    lane.decide(command("settlement", "cancel", JUNE, fence=grant.fence))
    copy = decisions(lane)
    assert [one["decision"] for one in copy] == ["cancelled"]
    lane.query(FORGET)
    assert load(lane, copy) == 1
    assert lane.outcomes(start(JUNE, job="pay")) == "final"


def finish_june(lane, seal, **more):
    grant = lane.grant_of(start(JUNE, job="pay"))
    lane.decide(grant.says("finish", payload=json.dumps({"seal": seal * 64, "totals": {"amount": "70"}} | more)))
    return grant.fence


def start_june_over(lane, fence):
    stopped = lane.decide(command("settlement", "cancel", JUNE, start_over=True, fence=fence))
    lane.decide(command("settlement", "retry", JUNE, start_over=True, fence=stopped.fence))


def compare(lane, fence, seal):
    record = {"run": f"settlement/{JUNE}", "state": "finished", "fence": fence, "seal": seal * 64}
    query = "SELECT verdict, left(seal, 1) FROM lease.compare_periods(%s, '[]', NULL)"
    return lane.query(query, [json.dumps([record])])[0]


def test_period__is_lost_if_the_application_has_an_earlier_result(lane):
    first = finish_june(lane, "a")
    assert compare(lane, first, "a") == (None, "a")
    start_june_over(lane, first)
    assert compare(lane, first, "a") == ("lost", "a")
    second = finish_june(lane, "b")
    jump(lane)
    assert [compare(lane, first, "a"), compare(lane, second, "b")] == [("lost", "b"), (None, "b")]
    start_june_over(lane, second)
    third = finish_june(lane, "c", doubts=["it has other amounts [restore_differs]"])
    assert compare(lane, third, "c") == ("doubted", "b")
