"""The JSON of `leasectl stuck` and of its route, as release 0.5.0 gave it. A later release may only add to it."""

import contextlib
import json
import re
import shlex

import jsonschema
import pytest

import rules
from console import Console
from leasectl import USAGE, YES, Leasectl
from pages import ROOT
from processes import free_port

WHO = " --actor NAME --reason TEXT"
RELEASED = [
    ("halted", "cleanup.events", "leasectl accept cleanup.events --plan"),
    ("halted", "denied.events", "leasectl doctor"),
    ("no_coordinator", "coordinators", "leasectl doctor"),
    ("no_leader", "lease.results[2]", "leasectl doctor"),
    ("no_topic", "files.events", "leasectl topics apply"),
    ("not_ready", "c3", "leasectl doctor"),
    ("unpublished", "journal", "leasectl lag"),
    ("late_commands", "lease.renewals", "leasectl lag"),
    ("not_reaped", "delivery/forgotten", "leasectl lag"),
    ("guard", "public.contract", "SELECT lease.repair_guard('contract')"),
    ("paused", "maintenance", "leasectl resume maintenance"),
    ("outbox_held", "cleanup", "SELECT * FROM lease.outbox_sources"),
    ("braked", "cleanup", "leasectl ls --state ready --kind cleanup"),
    ("no_worker", "cleanup", "leasectl ls --state ready --kind cleanup"),
    ("case", "file-write/unfenced", "leasectl cases file-write/unfenced"),
    ("blocked", "settlement/fees/1", "leasectl close settlement/fees/1" + WHO),
    ("blocked", "settlement/fees/2", "leasectl timeline settlement/fees/2"),
    ("overdue", "settlement/nightly", "leasectl jobs --kind settlement"),
    ("refused", "settlement/refused", "leasectl show settlement/running"),
    ("unfinished", "settlement/pay/cancelled", "leasectl retry settlement/pay/cancelled" + WHO),
    ("failed", "settlement/plain", "leasectl timeline settlement/plain"),
    ("failed", "settlement/pay/it's", """leasectl show 'settlement/pay/it'"'"'s'"""),
    ("failed", "settlement/pay/check_failed", "leasectl retry settlement/pay/check_failed" + WHO),
    ("failed", "settlement/pay/record_lost", "leasectl start-over settlement/pay/record_lost" + WHO),
    ("failed", "settlement/pay/basis_changed", "leasectl start-over settlement/pay/basis_changed" + WHO),
    ("failed", "...", "leasectl jobs"),
    ("owed", "settlement/fees/3", "leasectl close settlement/fees/3" + WHO),
    ("late_change", "settlement/fees/4", "leasectl start-over settlement/fees/4" + WHO),
    ("unprotected", "settlement/fees", "leasectl dismiss settlement/fees" + WHO),
    ("waiting", "settlement/patient", "leasectl line"),
    ("parked_edit", "contract/7", "leasectl edits"),
    ("many_stale", "holders", "leasectl stats --since 15m"),
    ("dead_letters", "cleanup.events", "leasectl dlq ls --code invalid_json"),
    ("dead", "cleanup", "leasectl retry --kind cleanup --dry-run"),
    ("metrics_poll", "state", "leasectl doctor"),
    ("not_visible", "transactions", "GRANT pg_read_all_stats TO ROLE"),
]
UNDATED = {"guard", "not_visible"}
OF_THE_SERVER = {"old_transaction", "standby", "prepared_transaction", "replication_slot"}  # which other tests share
OF_RUNS = {"case", "blocked", "overdue", "refused", "unfinished", "failed", "owed", "late_change", "unprotected"}
TROUBLE = """
CREATE TABLE public.contract (id bigint PRIMARY KEY, rate numeric NOT NULL);
SELECT lease.guard_table('public.contract', 'contract', ARRAY['rate']);
ALTER TABLE public.contract DISABLE TRIGGER lease_guard_edit;
INSERT INTO lease.coordinator_fault
  SELECT instance, problem, subject, detail, now() - minutes * interval '1 minute', now() + interval '1 hour'
    FROM (VALUES ('c1', 'not_ready', 'intake', '1 halted, including cleanup.events[0]: truncated', 9),
                 ('c2', 'not_ready', 'intake', '1 halted, including denied.events[0]: kafka_denied', 8),
                 ('c3', 'not_ready', 'relay', 'no leader', 7), ('c3', 'late_commands', 'lease.renewals',
                     'they wait', 6),
                 ('c3', 'metrics_poll', 'state', 'a timeout', 5)) f (instance, problem, subject, detail, minutes);
DELETE FROM lease.heartbeat;
INSERT INTO lease.heartbeat (at) VALUES (now() - interval '1 hour');
INSERT INTO lease.leaderless_partition VALUES ('lease.results', 2, NULL, now()), ('files.events', -1, NULL, now());
INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, ttl_ms, attempt,
    check_at, ended_at)
VALUES ('delivery', 'forgotten', 'held', 'w', gen_random_uuid(), 900, now() - interval '1 hour',
        now() - interval '30 minutes', 2000, 1, now() - interval '30 minutes', NULL),
       ('cleanup', 'spent', 'dead', 'w', gen_random_uuid(), 901, now() - interval '1 hour', NULL, 2000, 5, NULL, now());
INSERT INTO lease.lease (kind, lease, state, holder, since, attempt)
    VALUES ('file-write', 'unfenced', 'held', 'w', now(), 1);
UPDATE lease.lease SET ready_at = now() - interval '1 hour' WHERE state = 'ready';
INSERT INTO lease.brake (kind, failures, braked_at) VALUES ('cleanup', 10, now())
  ON CONFLICT (kind) DO UPDATE SET failures = 10, braked_at = now();
INSERT INTO lease.outbox_source VALUES ('cleanup', 'p', 's', 'o', 'staging', 1, false, 'copy', now(),
    now() + interval '1 hour');
INSERT INTO lease.job (kind, job, expect_every_ms, expected_since)
    VALUES ('settlement', 'nightly', 1, now() - interval '1 day');
INSERT INTO lease.period_report
  SELECT 'settlement', lease, 'fees', code, now() - days * interval '1 day', 'a cause'
    FROM (VALUES ('fees/1', 'foreign', 5), ('fees/2', 'blocked', 4), ('fees/3', 'waiting', 3), ('fees/4', 'changed', 2),
                 ('fees', 'unprotected', 1)) r (lease, code, days);
INSERT INTO lease.waiter (kind, lease, holder, ticket, resources, more, tables, refresh, open_until, asked_at,
    since, source, message_id)
VALUES ('settlement', 'patient', 'c', 1, '{x/1}', false, '{}', 1, now() + interval '1 hour', now(),
    now() - interval '1 hour', 's', 'm');
INSERT INTO lease.parked_edit (type, id, editor, old, new, source, message_id, asked_at, expires_at, retry_at, kind)
VALUES ('contract', '7', 'ann', '{}', '{"rate": "60"}', 's', 'm', now() - interval '2 days',
    now() + interval '1 day', now(), 'contract');
INSERT INTO lease.journal (number, at, event, command, kind, subject, changes_lease, is_grant)
  SELECT (SELECT max(number) FROM lease.journal) + i, now(), 'stale', 'finish', 'settlement', 's', false,
      false FROM generate_series(1, 9) i;
INSERT INTO lease.journal (number, at, event, reason, origin_topic, origin_partition, origin_offset, changes_lease,
    is_grant)
  SELECT max(number) + 1, now(), 'dead_letter', 'invalid_json', 'cleanup.events', 0, 1, false, false FROM lease.journal;
UPDATE lease.journal SET at = at - interval '1 minute'
"""


def fail_runs(place):
    with contextlib.closing(rules.Lane(place.database.conninfo)) as lane:
        for code in ("outside_chunks", "basis_changed", "record_lost", "check_failed"):
            lane.decide(lane.grant_of(rules.start(f"pay/{code}", job="pay")).fails(retry=False, code=code))
        lane.decide(lane.grant_of(rules.start("pay/it's", job="pay")).fails())
        lane.decide(lane.grant_of(rules.start("plain")).fails())
        lane.grant_of(rules.start("pay/cancelled", job="pay"))
        lane.decide(rules.command("settlement", "cancel", "pay/cancelled", holder="ann", why="known"))
        lane.grant_of(rules.start("running", resources=["album/1"], ttl=3_600_000))
        lane.decide(rules.start("refused", resources=["album/1"], scheduled=True))
        lane.decide(rules.command("maintenance", "pause", "maintenance", holder="ann", why="known"))
        lane.decide(rules.request("ready"))
        lane.commit()


def released_part(rows):
    """Checks the fields of the release, and returns those that do not depend on the clock or on wording."""
    rows = [row for row in rows if row["problem"] not in OF_THE_SERVER]
    for row in rows:
        names = ["problem", "subject", *["since", "age_ms"] * (row["problem"] not in UNDATED), "detail", "command"]
        assert list(row)[: len(names)] == names, row
        assert isinstance(row["detail"], str) and row["detail"] and isinstance(row.get("age_ms", 0), int), row
        assert "since" not in row or re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z", row["since"]), row
    return [(row["problem"], row["subject"], re.sub(r"TO \w+$", "TO ROLE", row["command"])) for row in rows]


@pytest.fixture
def reader(bare_place):
    bare_place.copy_schema()
    fail_runs(bare_place)
    bare_place.database.query(TROUBLE)
    return Leasectl.of(bare_place, database=bare_place.database.login("lease_reader"))


def test_stuck__keeps_its_released_rows_in_their_order(reader):
    assert released_part(reader("stuck", "-o", "json").check(YES).json) == RELEASED
    assert released_part(reader("stuck", "-o", "jsonl", "--limit", "3").check(YES).rows) == RELEASED[:3]
    assert reader("stuck", "-o", "tsv").lines[0].startswith("problem\tsubject\tsince\tage_ms\tdetail\tcommand")


def test_route__keeps_its_released_rows_in_their_order(small_place):
    """A running coordinator ends the other problems, or has its own."""
    coordinator = small_place.coordinator(console=f"127.0.0.1:{free_port()}").start()
    fail_runs(small_place)
    rows = [row for row in json.loads(Console(coordinator).ask("/api/v1/stuck").text) if row["problem"] in OF_RUNS]
    assert released_part(rows) == [row for row in RELEASED if row[0] in ("refused", "unfinished", "failed")]
    assert Console(coordinator).ask("/api/v1/stuck", problem="outbox_setting").status == 400  # which it cannot know


def test_choices__are_whole_commands_and_say_what_they_destroy(reader):
    rows = reader("stuck", "-o", "json").check(YES).json
    rows += reader("stuck", "--problem", "failed", "-o", "json").check(YES).json
    schema = json.loads((ROOT / "schemas/reports.json").read_text())["definitions"]["stuck"]
    for row in rows:
        jsonschema.validate(row, schema | {"additionalProperties": False})
        assert not re.search("this command|add --", row["detail"]) and row["detail"].startswith(row["cause"])
        assert all(
            one["command"] in row["detail"] + row["command"] or row["subject"] == "..." for one in row["choices"]
        )
    choices = {one["command"]: one for row in rows for one in row["choices"]}
    assert {"--discard", "--output-discarded", "--paid-elsewhere", "--abandoned"} <= set(" ".join(choices).split())
    for command, choice in choices.items():
        assert choice["condition"].split()[0] in ("if", "once", "to"), choice
        assert "destroys" in choice or not re.search("start-over|outbox allow|pg_drop|pg_terminate", command), choice
        if command.startswith("leasectl "):  # a missing option is found before the server is
            nowhere = "postgresql://nobody@127.0.0.1:1/shop"
            words = shlex.split(command)[1:]
            done = reader(*words, LEASE_BROKERS=None, LEASE_DATABASE=nowhere, LEASE_APP_DATABASE=nowhere)
            assert done.code != USAGE, done


def test_stuck__prints_each_choice_under_its_problem(reader):
    lines = reader("stuck", "--problem", "late_change").check(YES).lines
    assert lines[1].startswith("late_change  settlement/fees/4") and lines[1].endswith(
        "it has finished, but a cause  late_change"
    )
    assert [re.sub("--seen [0-9a-f]{8}", "--seen TOKEN", line.strip()) for line in lines[2:]] == [
        "once you have booked each payee's difference, if there is any, as a correction that a later period pays:",
        "leasectl dismiss settlement/fees/4 --seen TOKEN" + WHO,
        "if the whole period is wrong, or if you have neither sent nor corrected any of it "
        "and no rate or formula has changed since; the job's discard must undo all its writes; "
        "this DESTROYS the period's output, "
        "at the job's next call:",
        "leasectl start-over settlement/fees/4 --discard" + WHO,
    ]


def test_stuck__lists_all_of_one_problem(reader):
    rows = reader("stuck", "--problem", "failed", "-o", "json").check(YES).json
    assert [(row["problem"], row["count"]) for row in rows] == [("failed", 6)] * 6
    assert rows[-1]["subject"] == "settlement/pay/outside_chunks"
    assert "--types" in reader("stuck", "--problem", "faild").check(USAGE).err
    assert "LEASE_APP_DATABASE_FILE" in reader("stuck", "--problem", "outbox_setting").check(USAGE).err
