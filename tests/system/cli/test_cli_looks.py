"""leasectl who, can-edit, stuck, lag, stats, top: from a question to its answer; and what every listing prints in each format, as schemas/reports.json has it."""
import csv
import fcntl
import io
import json
import os
import pathlib
import pty
import re
import select
import shlex
import signal
import socket
import struct
import termios

import jsonschema
import pytest

import harness
from kafka_requests import delete_records
from leasectl import DATA, NO, TEMPORARY, UNAVAILABLE, USAGE, YES, Leasectl, small_topics
from stage import Stage
from waiting import eventually

ROOT = pathlib.Path(__file__).resolve().parents[3]
REPORTS = json.loads((ROOT / "schemas/reports.json").read_text())["definitions"]
TABLES = """
  CREATE TABLE public.contract (id bigint PRIMARY KEY, rate numeric NOT NULL, note text);
  INSERT INTO public.contract SELECT i, 70 FROM generate_series(1, 50) i;
  SELECT lease.guard_table('public.contract', 'contract', ARRAY['rate']);
"""


def fitting(report, rows):
    """The rows, each of which is as the schema says and has nothing that it does not name."""
    assert rows, f"nothing to compare with the schema of {report}"
    for row in rows:
        jsonschema.Draft7Validator(REPORTS[report]).validate(row)
        assert set(row) <= set(REPORTS[report]["properties"]), report
    return rows


# --- who has it --------------------------------------------------------------------------------------------------------


@pytest.fixture(scope="module", name="stage")
def fixture_stage(postgres, kafka, build, tmp_path_factory):
    """A run over contract 42 and file 1, by a real coordinator; another that waits for contract 42."""
    place = harness.Place(postgres, kafka, build, tmp_path_factory.mktemp("looks"))
    place.copy_schema()
    small_topics(place)
    place.database.query(TABLES)
    stage = Stage(place)
    assert stage.ask("settlement", "start", "2026-10", {"holder": "run-a", "ttl_ms": 3600000, "resources": ["contract/42", "file/1"]})["outcome"] == "granted"
    assert stage.ask("settlement", "start", "2026-11", {"holder": "run-b", "wait_ms": 3600000, "refresh": 1, "resources": ["contract/42"]})["outcome"] == "waiting"
    yield stage
    place.close()


@pytest.fixture(scope="module", name="reader")
def fixture_reader(stage):
    """leasectl with the rights of a reader, who may not read the guarded table."""
    return Leasectl.of(stage.place, database=stage.place.database.login("lease_reader"))


def test_who_has_a_row_of_a_users_table(reader):
    [row] = fitting("who", [reader("who", "contract/42", "-o", "json").check(YES).json])
    assert (row["state"], row["named"], row["table"], row["kind"], row["lease"], row["holder"]) == ("taken", "row", "public.contract", "settlement", "2026-10", "run-a")
    assert 3000000 < row["remaining_ms"] <= 3600000 and row["in_line"] == 1
    said = reader("who", "contract/42").check(YES).out
    assert re.search(r"lease +settlement/2026-10\n", said) and re.search(r"expires +in (59 min|1 h)", said)


@pytest.mark.parametrize("name, state, named", [
    ("contract/41", "free", "row"), ("contract/51", "absent", "row"), ("contract/x", "absent", "row"), ("contract/042", "absent", "row"),
    ("file/1", "taken", "resource"), ("file/2", "free", None), ("settlement/2026-10", "taken", "lease"), ("settlement/nope", "free", None)])
def test_who_tells_what_the_name_is(reader, name, state, named):
    row = reader("who", name, "-o", "json").check(YES).json
    assert (row["state"], row.get("named")) == (state, named)


def test_who_cannot_ask_a_table_that_is_locked_and_says_so(reader, stage):
    other = stage.place.database.connect()
    other.autocommit = False
    other.cursor().execute("LOCK public.contract IN ACCESS EXCLUSIVE MODE")
    row = reader("who", "contract/42", "-o", "json").check(TEMPORARY).json
    assert (row["state"], row["reason"]) == ("unknown", "locked") and "holder" not in row
    assert "is locked by another session" in reader("can-edit", "contract/42").check(TEMPORARY).out
    other.rollback()
    other.close()


def test_can_edit_says_what_blocks_until_when_and_what_to_do(reader):
    [row] = fitting("can_edit", [reader("can-edit", "contract/42", "-o", "json").check(NO).json])
    assert (row["can_edit"], row["because"], row["holder"], row["columns"]) == (False, "settlement 2026-10 is using it", "run-a", ["rate"])
    assert row["advice"] == "try again when the lease has ended: leasectl show settlement/2026-10" and row["lease_until"].endswith("Z")
    assert re.search(r"can be edited +no\n", reader("can-edit", "contract/42").check(NO).out)
    assert reader("can-edit", "file/1", "-o", "json").check(NO).json["can_edit"] is False
    assert reader("can-edit", "contract/41", "-o", "json").check(YES).json["can_edit"] is True
    assert "public.contract has no such row" in reader("can-edit", "contract/51").check(DATA).out
    assert "no table is guarded as file" in reader("can-edit", "file/2").check(YES).out


def test_a_start_over_a_row_that_is_not_there_says_which(stage):
    said = Leasectl.of(stage.place)("send", "settlement.start", "2026-12", "holder=me", 'resources:=["contract/51"]', "--wait").check(NO).out
    assert re.search(r"start → unknown  me  on contract/51\b", said), said


def test_a_misspelled_type_is_neither_free_nor_editable(reader):
    row = reader("can-edit", "contrct/42", "-o", "json").check(DATA).json
    assert "can_edit" not in row and row["state"] == "no_such_type" and row["because"].startswith("unknown resource type contrct; there are ")
    assert {"contract", "file"} <= set(re.split(r"[ ,]+", row["because"]))
    [row] = fitting("who", [reader("who", "fil/1", "-o", "json").check(DATA).json])
    assert row["state"] == "no_such_type" and "file" in row["reason"]


def test_can_edit_knows_the_exception_of_who_asks(stage):
    login = stage.place.database.login("lease_reader")
    name = re.search(r"user=(\S+)", login).group(1)
    leasectl = Leasectl.of(stage.place, database=login)
    leasectl("can-edit", "contract/42").check(NO)
    stage.place.database.query("SELECT lease.allow_exception('contract', %s, ARRAY['42'], 'a wrong rate', now() + interval '10 minutes')", (name,))
    assert f"an operator made an exception for {name}" in leasectl("can-edit", "contract/42").check(YES).out


def test_can_edit_tells_how_to_ask_for_an_edit_where_messages_may(reader, stage):
    stage.place.database.query("SELECT lease.allow_edits('contract')")
    try:
        advice = reader("can-edit", "contract/42", "-o", "json").check(NO).json["advice"]
        words = shlex.split(advice.split(": leasectl ")[1].replace("...", "70", 1).replace("...", "60", 1))
        asker = Leasectl.of(stage.place)
        assert "→ parked" in asker(*words, "--id", "by-advice", "--wait").check(YES).out, "what it says can be done as it says it"
        asker("send", "contract.cancel", "contract/42", words[3], "edit=by-advice", "--wait").check(YES)
    finally:
        stage.place.database.query("SELECT lease.refuse_edits('contract')")


def test_a_finish_says_that_guarded_rows_were_edited(stage, tmp_path):
    """In each place where a person may look for it."""
    leasectl, grant = Leasectl.of(stage.place), str(tmp_path / "grant.json")
    leasectl("send", "settlement.start", "2026-08", "holder=run-z", "ttl_ms=500", 'resources:=["contract/7"]', "--wait", "--grant-to", grant).check(YES)
    eventually(lambda: "lapsed" in leasectl("timeline", "settlement/2026-08").out, 30, "it lapses")      # until then somebody may have it in hand
    leasectl("can-edit", "contract/7").check(YES)
    stage.place.database.query("UPDATE public.contract SET rate = 60 WHERE id = 7")
    assert "basis changed, edits 1" in leasectl("send", "settlement.finish", "--grant", grant, "--wait").check(YES).out
    assert "basis changed, edits 1" in leasectl("timeline", "settlement/2026-08").check(YES).out
    finished = fitting("timeline", leasectl("timeline", "settlement/2026-08", "-o", "json").check(YES).json)[-1]
    assert finished["basis"]["changes"][0]["resource"] == "contract/7"


# --- how far behind ----------------------------------------------------------------------------------------------------


def test_lag_is_records_and_time_for_each_topic_and_the_journal(reader, stage):
    stage.place.wait_idle()
    rows = {row["topic"]: row for row in fitting("lag", reader("lag", "-o", "json").check(YES).json)}
    prefix = stage.place.prefix
    assert set(rows) == {prefix + name for name in harness.INPUTS} | {"journal"}
    assert {row["behind"] for row in rows.values()} == {0} and all("behind_ms" not in row for row in rows.values())

    stage.coordinator.freeze()
    try:
        origin = [stage.events.place_of("cleanup", "request", f"late-{number}", {}) for number in range(5)]
        waits = eventually(lambda: [row for row in reader("lag", "-o", "json").check(YES).json if row.get("behind_ms", 0) >= 300], 60, "something has waited for 300 ms")
        assert [(row["topic"], row["behind"]) for row in waits] == [(f"{prefix}cleanup.events", 5)]
        each = fitting("lag", reader("lag", "--partitions", "-o", "jsonl").check(YES).rows)
        assert sum(row["behind"] for row in each) == 5 and len(each) == 3 * len(harness.INPUTS) + 1
        place = next(row for row in each if row["topic"].endswith("cleanup.events") and row["partition"] == origin[0][1])
        assert place["end_offset"] - place["next_offset"] == place["behind"] > 0 and place["owner"]
    finally:
        stage.coordinator.thaw()
    stage.place.wait_idle()
    assert {row["behind"] for row in reader("lag", "-o", "json").check(YES).json} == {0}


# --- one screen --------------------------------------------------------------------------------------------------------


class Screen:
    """leasectl top in a terminal of a given size; what it was asked to show, and the terminal's settings before and after."""

    def __init__(self, leasectl, columns, rows, *words):
        self.process_side, other = pty.openpty()
        fcntl.ioctl(other, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))
        self.settings = termios.tcgetattr(other)
        self.other, self.text = other, ""
        environment = dict(leasectl.environment, TERM="xterm", NO_COLOR="1")
        self.pid = os.posix_spawn(leasectl.program, [leasectl.program, "top", *words], environment,
                                  file_actions=[(os.POSIX_SPAWN_DUP2, other, number) for number in (0, 1, 2)])

    def read(self):
        while select.select([self.process_side], [], [], 0)[0]:
            self.text += os.read(self.process_side, 65536).decode()
        return self.text

    def frames(self):
        return self.read().split("\x1b[H")[1:]

    def wait_frames(self, count):
        return eventually(lambda: len(self.frames()) > count and self.frames()[count - 1], 60, f"{count} frames are drawn")

    def press(self, key):
        """A key; of Ctrl-C, the signal that a shell's terminal makes of it (this one is nobody's controlling terminal)."""
        if key == "Ctrl-C":
            os.kill(self.pid, signal.SIGINT)
        else:
            os.write(self.process_side, key.encode())

    def end(self):
        def ended():
            self.read()
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            return (pid, status) if pid else None
        _, status = eventually(ended, 60, "top has ended")
        return os.waitstatus_to_exitcode(status)

    def close(self):
        os.close(self.process_side)
        os.close(self.other)


@pytest.mark.parametrize("key", ["q", "Ctrl-C"])
def test_top_draws_again_drops_columns_and_gives_the_terminal_back(reader, key):
    screen = Screen(reader, 48, 40, "--every", "100ms")
    frame = screen.wait_frames(2)
    assert "q quits" in frame and re.search(r"\x1b\[K\r\nKIND +HELD", frame) and "contract" not in frame.split("leases")[0]
    lines = [re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", line) for line in frame.split("\r\n")]
    head = next(line for line in lines if line.startswith("TOPIC"))
    assert "BEHIND" in head and "BY" not in head, "the last column does not fit"
    screen.press(key)
    assert screen.end() == 0
    assert screen.read().endswith("\x1b[?7h\x1b[?25h\x1b[?1049l") and termios.tcgetattr(screen.other) == screen.settings
    screen.close()


def test_ctrl_c_ends_top_although_postgresql_says_nothing(reader):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        screen = Screen(Leasectl(reader.program, database=f"host=127.0.0.1 port={silent.getsockname()[1]} user=x"), 48, 40)
        connection = silent.accept()[0]
        screen.press("Ctrl-C")
        assert screen.end() == 0 and screen.frames() == [], "it has given the server up first, and said so"
        connection.close()
    assert screen.read().endswith("\x1b[?7h\x1b[?25h\x1b[?1049l") and termios.tcgetattr(screen.other) == screen.settings
    screen.close()


def test_top_without_a_terminal_prints_one_frame(reader):
    out = reader("top").check(YES).out
    assert "\x1b" not in out and "topic and journal lag" in out and re.search(r"^settlement +1\b", out, re.M)
    assert "only table output" in reader("top", "-o", "json").check(USAGE).err
    assert "no brokers are configured" in reader("top", LEASE_BROKERS=None).check(YES).out


# --- what is stuck, and what there was ---------------------------------------------------------------------------------


CLAIM = "01890000-0000-7000-8000-000000000001"
TROUBLE = f"""
  INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, ttl_ms, attempt, check_at, ended_at) VALUES
    ('settlement', 'silent', 'free', 'run-a', '{CLAIM}', 1, now() - interval '2 hours', now() - interval '1 hour', 2000, 0, NULL, NULL),
    ('settlement', 'just-now', 'free', 'run-a', '{CLAIM}', 2, now() - interval '3 seconds', now() - interval '1 second', 2000, 0, NULL, NULL),
    ('cleanup', 'forgotten', 'held', 'worker-1', '{CLAIM}', 3, now() - interval '1 hour', now() - interval '30 minutes', 2000, 1, now() - interval '30 minutes', NULL),
    ('cleanup', 'fine', 'held', 'worker-1', '{CLAIM}', 4, now(), now() + interval '1 hour', 2000, 1, now() + interval '1 hour', NULL),
    ('cleanup', 'spent', 'dead', 'worker-1', '{CLAIM}', 5, now() - interval '1 hour', NULL, 2000, 5, NULL, now() - interval '20 minutes');
  INSERT INTO lease.lease (kind, lease, state, holder, since, attempt)
    SELECT 'cleanup', 'old-' || i, 'held', 'host-' || i, now() - i * interval '1 day', 1 FROM generate_series(1, 7) i;
  INSERT INTO lease.waiter (kind, lease, holder, ticket, resources, more, tables, refresh, open_until, asked_at, since, source, message_id, blocked_by) VALUES
    ('settlement', 'patient', 'run-c', 1, '{{x/1}}', false, '{{}}', 1, now() + interval '1 hour', now(), now() - interval '10 minutes', 's', 'm', 4);
  INSERT INTO lease.parked_edit (type, id, editor, old, new, source, message_id, asked_at, expires_at, retry_at, kind) VALUES
    ('contract', '7', 'ann', '{{}}', '{{"rate": "60"}}', 's', 'm', now() - interval '1 hour', now() + interval '5 minutes', now(), 'contract'),
    ('contract', '8', 'ann', '{{}}', '{{"rate": "60"}}', 's', 'n', now(), now() + interval '5 minutes', now(), 'contract');
  INSERT INTO lease.journal (number, at, event, kind, subject, changes_lease, is_grant)
    SELECT i, now() - interval '70 minutes' + i * interval '1 minute', CASE i % 3 WHEN 0 THEN 'stale' ELSE 'granted' END, 'settlement', 's' || i, false, false
      FROM generate_series(1, 60) i;
  INSERT INTO lease.journal (number, at, event, reason, origin_topic, origin_partition, origin_offset, changes_lease, is_grant)
    SELECT 60 + i, now() - interval '5 minutes', 'dead_letter', 'invalid_json', 'cleanup.events', 0, i, false, false FROM generate_series(1, 3) i;
"""


@pytest.fixture(scope="module", name="troubled")
def fixture_troubled(postgres, kafka, build, tmp_path_factory):
    """A database full of trouble, put there by hand, and nobody who would deal with it."""
    place = harness.Place(postgres, kafka, build, tmp_path_factory.mktemp("troubled"))
    place.copy_schema()
    place.database.query(TABLES + "ALTER TABLE public.contract DISABLE TRIGGER lease_guard_edit;" + TROUBLE)
    yield place
    place.close()


@pytest.fixture(scope="module", name="troubled_reader")
def fixture_troubled_reader(troubled):
    return Leasectl.of(troubled, database=troubled.database.login("lease_reader"))


def problems(done):
    """(problem, subject) but for what is the whole server's, on which other tests run."""
    return [(row["problem"], row["subject"]) for row in done.json if row["problem"] not in ("old_transaction", "standby", "prepared_transaction", "replication_slot")]


def test_stuck_lists_each_problem_worst_first_with_its_command(troubled_reader):
    done = troubled_reader("stuck", "-o", "json").check(YES)
    assert problems(done) == [
        ("unpublished", "journal"), ("not_reaped", "cleanup/forgotten"), ("guard", "public.contract"),
        *[("case", f"cleanup/old-{day}") for day in (7, 6, 5, 4, 3)], ("case", "..."),
        ("waiting", "settlement/patient"), ("parked_edit", "contract/7"), ("dead_letters", "cleanup.events"), ("dead", "cleanup"), ("not_visible", "transactions")]
    rows = {row["subject"]: row for row in fitting("stuck", done.json)}
    assert 1790000 < rows["cleanup/forgotten"]["age_ms"] < 1900000
    assert rows["public.contract"]["command"] == "SELECT lease.repair_guard('contract')"
    assert rows["..."]["command"] == "leasectl cases" and rows["cleanup/old-7"]["command"] == "leasectl cases cleanup/old-7"
    assert "cleanup/fine blocks it" in rows["settlement/patient"]["detail"] and rows["settlement/patient"]["command"] == "leasectl show cleanup/fine"
    assert "3 messages" in rows["cleanup.events"]["detail"] and rows["cleanup.events"]["command"] == "leasectl dlq ls --code invalid_json"
    assert rows["transactions"]["command"].startswith("GRANT pg_read_all_stats TO lease_reader")


def test_the_commands_that_stuck_names_are_there(troubled_reader):
    for row in troubled_reader("stuck", "-o", "json").check(YES).json:
        words = row["command"].split()
        if words[0] == "leasectl":
            troubled_reader(*words[1:]).check(YES)


def test_stuck_tells_a_silent_run_after_a_minute(troubled, troubled_reader):
    troubled.database.query("DELETE FROM lease.lease WHERE lease LIKE 'old-%%'")
    try:
        [case] = [row for row in troubled_reader("stuck", "-o", "json").check(YES).json if row["problem"] == "case"]
        assert case["subject"] == "settlement/silent" and "run-a stopped renewing" in case["detail"]
    finally:
        troubled.database.query("INSERT INTO lease.lease (kind, lease, state, holder, since, attempt)"
                                " SELECT 'cleanup', 'old-' || i, 'held', 'host-' || i, now() - i * interval '1 day', 1 FROM generate_series(1, 7) i")


def test_stuck_finds_what_holds_back_vacuum(troubled):
    """Only who may see all is told nothing of what he may not. The transaction is found by its query without the patience."""
    query = (ROOT / "coordinator/report/queries/problems/old_transaction.sql").read_text().replace("interval '5 minutes'", "interval '0'")
    slot = f"looks_{os.getpid()}"
    other = troubled.database.connect()
    other.autocommit = False
    other.cursor().execute("SELECT txid_current()")
    troubled.database.query("SELECT pg_create_physical_replication_slot(%s)", (slot,))
    try:
        pid = other.get_backend_pid()
        [[choice]] = [row[4] for row in troubled.database.query(query.replace("%", "%%"), ()) if row[0] == f"pid {pid}"]
        assert choice["command"] == f"SELECT pg_terminate_backend({pid})" and "not committed" in choice["destroys"]
        found = {(row["problem"], row["subject"]): row for row in troubled.ctl_json("stuck")}
        assert found["replication_slot", slot]["command"] == f"SELECT * FROM pg_replication_slots WHERE slot_name = '{slot}'"
        assert "not_visible" not in {problem for problem, _ in found}
    finally:
        troubled.database.query("SELECT pg_drop_replication_slot(%s)", (slot,))
        other.rollback()
    other.close()


def test_stats_count_by_outcome_in_steps(troubled_reader):
    def stats(*words, **more):
        return troubled_reader("stats", *words, **more).check(YES)

    rows = {row["event"]: row for row in fitting("stats", stats("--since", "2h", "--every", "30m", "-o", "json").json)}
    assert {event: row["count"] for event, row in rows.items()} == {"granted": 40, "stale": 20, "dead_letter": 3}
    assert [sum(row["counts"]) for row in rows.values()] == [row["count"] for row in rows.values()] and len(rows["stale"]["counts"]) == 4
    assert rows["stale"]["counts"][0] == 0 and rows["dead_letter"]["counts"] == [0, 0, 0, 3]
    assert [row["event"] for row in stats("--since", "2h", "--kind", "settlement", "-o", "json").json] == ["granted", "stale"]
    assert 3 < sum(row["count"] for row in stats("--since", "30m", "-o", "json").json) < 60, "only what is in that time"
    assert "|   █|" in stats("--since", "2h", "--every", "30m", LC_ALL="C.UTF-8").out
    assert "|   @|" in stats("--since", "2h", "--every", "30m", LC_ALL="C").out
    assert "between 1 and 500 steps" in troubled_reader("stats", "--since", "1d", "--every", "1s").check(USAGE).err


def test_the_journal_is_searched_by_time(troubled):
    def number_at(ago):
        return troubled.database.value("SELECT lease.number_at((SELECT at FROM lease.journal WHERE number = 30) + %s::interval)", (ago,))

    assert [number_at(ago) for ago in ("0", "1 microsecond", "-1 microsecond", "-1 day", "1 day")] == [30, 31, 30, 1, 64]


# --- formats -----------------------------------------------------------------------------------------------------------


def columns_of_reports():
    """report → (name, kind) of the columns that are members in JSON, as reports.c has them."""
    source = (ROOT / "coordinator/report/reports.c").read_text() + (ROOT / "coordinator/cli/setup/command_kind.c").read_text()
    tables = re.findall(r"output_column (\w+)_columns\[\] = \{(.*?)\n\};", source, re.S)
    return {report: [(name, kind) for name, kind, place in re.findall(r'\{"(\w+)", "[^"]*", OUTPUT_(\w+), OUTPUT_(\w+)\}', text) if place != "ONLY_TABLE"]
            for report, text in tables}


def test_the_schema_has_the_columns_of_every_report():
    columns = columns_of_reports()
    assert set(columns) == set(REPORTS) and len(columns) > 10
    types = {"TEXT": {"string"}, "TIME": {"string"}, "NUMBER": {"integer", "number"}, "REMAINING": {"integer"}, "DURATION": {"integer"}, "VALUE": {"object", "array", "boolean"},
             "CHOICES": {"array"}}
    for report, members in columns.items():
        properties = REPORTS[report]["properties"]
        assert [name for name, _ in members] == list(properties), report
        assert [name for name, kind in members if properties[name]["type"] not in types[kind]] == [], report


@pytest.mark.parametrize("report, words", [
    ("leases", ["ls"]), ("lease", ["show", "cleanup/spent"]), ("timeline", ["timeline", "settlement/s3"]), ("line", ["line"]), ("edits", ["edits"]), ("cases", ["cases"]),
    ("dead_letters", ["dlq", "ls"]), ("kind_settings", ["kind", "ls"])])
def test_what_listings_print_is_as_the_schema_says(troubled_reader, report, words):
    fitting(report, troubled_reader(*words, "-o", "jsonl").check(YES).rows)


def test_the_kinds_that_top_counts_are_as_the_schema_says(troubled):
    names = [name for name, _ in columns_of_reports()["kinds"]]
    query = (ROOT / "coordinator/report/queries/kinds.sql").read_text().replace("$1", "100")
    rows = [{name: value if name == "kind" else int(value) for name, value in zip(names, row) if value is not None} for row in troubled.database.query(query)]
    assert fitting("kinds", rows) == [{"kind": "cleanup", "held": 1, "lapsed": 1, "unfenced": 7, "dead": 1, "needs_operator": 1},
                                      {"kind": "settlement", "free": 2}]


def test_wide_and_tsv_have_what_json_has(troubled, troubled_reader):
    troubled.database.query("UPDATE lease.lease SET holder = %s WHERE lease = 'spent'", ("a\tb\\c\nd",))
    rows = troubled_reader("ls", "--kind", "cleanup", "-o", "json").check(YES).json
    head, *lines = csv.reader(io.StringIO(troubled_reader("ls", "--kind", "cleanup", "-o", "tsv").check(YES).out), delimiter="\t", quoting=csv.QUOTE_NONE)
    assert head == list(REPORTS["leases"]["properties"]) and len(lines) == len(rows)
    read = [dict(zip(head, line)) for line in lines]
    assert [row["lease"] for row in read] == [row["lease"] for row in rows]
    [spent] = [row for row in read if row["lease"] == "spent"]
    assert spent["holder"] == r"a\tb\\c\nd" and spent["lease_until"] == "" and spent["fence"] == "5"
    assert troubled_reader("ls", "--holder", "nobody", "-o", "tsv").check(YES).lines == ["\t".join(head)]
    wide, table = (troubled_reader("ls", "-o", form).check(YES).lines[0].split() for form in ("wide", "table"))
    assert {"CLAIM", "SINCE", "STATE", "OVERTAKEN"} <= set(wide) and "CLAIM" not in table


def test_times_are_relative_when_asked(troubled_reader):
    assert re.search(r"settlement/silent .* (1 h|59 min)[ 0-9a-z]* ago", troubled_reader("ls", "--time", "relative").check(YES).out)
    assert re.search(r"since +2 h[ 0-9a-z]* ago", troubled_reader("show", "settlement/silent", "--time=relative").check(YES).out)
    assert re.search(r"since +20..-..-..T", troubled_reader("show", "settlement/silent", "--time=iso").check(YES).out)
    assert troubled_reader("show", "settlement/silent", "--time=relative", "-o", "json").check(YES).json["since"].endswith("Z")
    assert "--time must be iso or relative" in troubled_reader("ls", "--time", "soon").check(USAGE).err


@pytest.fixture(scope="module", name="troubled_topics")
def fixture_troubled_topics(troubled):
    """For the tests at the end: until then there are none."""
    small_topics(troubled)


@pytest.mark.usefixtures("troubled_topics")
def test_a_halted_partition_is_behind_by_all_that_is_there_and_marked(troubled):
    """What was consumed says the database: in partition 0 more than there is (the topic was made anew), in partition 1 less than is left."""
    events, topic = troubled.events(), f"{troubled.prefix}cleanup.events"
    for partition in (0, 0, 1, 1, 1, 2):
        events.send_raw("cleanup.events", "k", b"{}", None, partition)
    events.flush()
    assert delete_records(troubled.kafka.brokers, topic, 1, 2) == 2
    troubled.database.query("INSERT INTO lease.partition (topic, partition, epoch, owner, taken_at, partitions) SELECT %s, n, 1, 'c1', now(), 3 FROM generate_series(0, 2) n", (topic,))
    troubled.database.query("INSERT INTO lease.consumed SELECT %s, n, next, next - 1, 0, 0 FROM (VALUES (0, 700), (1, 1), (2, 1)) AS c (n, next)", (topic,))
    leasectl = Leasectl.of(troubled)
    rows = [row for row in fitting("lag", leasectl("lag", "--partitions", "-o", "json").check(YES).json) if row["topic"] == topic]
    assert [(row["next_offset"], row["behind"], row.get("halted")) for row in rows] == [(0, 2, "offset_beyond_log"), (2, 1, "offset_before_log"), (1, 0, None)]
    [whole] = [row for row in leasectl("lag", "-o", "json").check(YES).json if row["topic"] == topic]
    assert (whole["behind"], whole["halted"]) == (3, "offset_beyond_log") and "HALTED" in leasectl("lag").check(YES).lines[0]


@pytest.mark.usefixtures("troubled_topics")
def test_a_topic_that_is_not_there_is_a_row_and_the_others_are_told(troubled):
    gone, leasectl = f"{troubled.prefix}cleanup.events", Leasectl.of(troubled)
    troubled.kafka.delete_topics([gone])
    eventually(lambda: gone not in troubled.kafka.topics(), 60, "the broker has heard of it")
    for words in ([], ["--partitions"]):
        rows = fitting("lag", leasectl("lag", *words, "-o", "json").check(YES).json)
        assert [row for row in rows if row["topic"] == gone] == [{"topic": gone, "halted": "kafka_unknown_topic"}]
        assert {row["topic"] for row in rows if "behind" in row} == {troubled.prefix + name for name in harness.INPUTS} - {gone} | {"journal"}
    assert re.search(rf"{re.escape(gone)} +kafka_unknown_topic", leasectl("top").check(YES).out)
    leasectl("lag", LEASE_BROKERS="127.0.0.1:1").check(UNAVAILABLE)
