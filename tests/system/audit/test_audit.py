"""lease-audit finds nothing wrong with a healthy system that has seen everything, also while it runs; and of a fault that is put into a table or a topic it
says that one invariant is broken, and shows that fault. Each function of FAULTS spoils a copy of the database, and returns the invariant and words that
the counterexample must have.
"""
import os
import pathlib
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from audit import run
from books import Input
from events import structured
from fixtures import folder_of
from kafka import jars
from place import INPUTS
from topics import Record
from waiting import eventually
from world import World

HERE = pathlib.Path(__file__).resolve().parent
ALL = [f"I{number}" for number in range(1, 12)]
LATER = "clock_timestamp() + interval '1 hour'"


@pytest.fixture(scope="module", name="world")
def fixture_world(request, postgres, kafka, build):
    world = World(postgres, kafka, build, folder_of(request, build))
    yield world.prepare()
    world.close()


@pytest.fixture(scope="module", name="books")
def fixture_books(world):
    return world.books


@pytest.fixture(scope="module", name="file_server")
def fixture_file_server(world):
    """The words that name the file server: a login that may read its tables and the gate's."""
    def words(database):
        conninfo = database.login("fileserver_user")
        user = dict(pair.split("=", 1) for pair in conninfo.split())["user"]
        database.query(f'GRANT lease_gate_user TO "{user}"')
        return ["--file-server", conninfo, "--root", world.files.root]
    return words


def test_a_healthy_system_keeps_all_invariants(world, books, file_server):
    found = books.audit("--text", world.place.coordinators[0].child.log, *file_server(world.files.database))
    assert found.code == 0 and not found.broken, found
    assert found.verdicts == dict.fromkeys(ALL, "holds"), found
    idle = [name for name in ALL if found.of(name)["judged"] == 0]
    assert not idle, f"nothing was judged of {idle}"
    assert found.report["cut"]["head_number"] == found.report["cut"]["published_number"] == world.head


def test_a_running_system_keeps_them_too(world):
    """With messages not consumed yet, rows not published yet, and a coordinator that has just been killed."""
    found = world.while_it_ran
    assert found.code == 0 and not found.broken, found
    assert 0 < found.report["cut"]["published_number"] <= found.report["cut"]["head_number"] < world.head


def test_more_partitions_break_nothing(world, books):
    """Before the faults: some leave records on the topics from which no coordinator would go on."""
    world.add_partitions("lease.results")
    found = books.audit()
    assert found.code == 0 and not found.broken, found


def test_what_a_topic_had_before_it_was_made_anew_is_left_out(world, books):
    """Also while the old one is forgotten and nobody has taken the new one yet. Before the faults, likewise."""
    older = "answers to messages of a topic that was made anew since"
    world.forget("delivery.events")
    forgotten = books.audit()
    world.make_anew("delivery")
    for found in (forgotten, books.audit()):
        assert found.code == 0 and not found.broken, found
        assert found.of("I4")["left_out"][older] == found.of("I6")["left_out"][older] > 0, found


def test_the_tests_own_books_go_by_the_content_type_first_too():
    value, headers = structured("settlement", "finish", "r", {"holder": "a"}, "m-1")
    asked = Input(Record("settlement.events", 0, 0, b"r", value, [*headers, ("ce_type", b"settlement.finish")]))
    assert (asked.command, asked.subject, asked.data) == ("finish", "r", {"holder": "a"})


# ---- one fault for each ----

def a_fence_given_out_twice(world, database):
    fence, = database.query("SELECT j.fence FROM lease.journal j WHERE j.is_grant AND NOT EXISTS (SELECT FROM lease.lease l WHERE l.fence = j.fence) LIMIT 1")[0]
    claim = world.claim()
    database.query(f"INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, check_at, ttl_ms, attempt)"
                   f" VALUES ('cleanup', 'again', 'held', 'w', %s, %s, now(), {LATER}, now(), 1000, 1)", (claim, fence))
    database.query("INSERT INTO lease.resource VALUES ('file/again', %s)", (fence,))
    until = database.value("SELECT lease_until FROM lease.lease WHERE lease = 'again'")
    world.append(database, subject="again", holder="w", claim_id=claim, fence=fence, since="now", lease_until=until, state="held", attempt=1, is_grant=True)
    return "I1", f"fence {fence} was given to"


def a_lapsed_run_that_lives_again(world, database):
    database.query(f"UPDATE lease.lease SET state = 'held', lease_until = {LATER}, check_at = now() WHERE lease = 'lapsed'")
    return "I2", "settlement/lapsed ended at number"


def a_resource_taken_from_a_live_lease(world, database):
    database.query("UPDATE lease.resource SET fence = NULL WHERE resource = 'album/live'")
    return "I2", "album/live is covered by fence"


def a_resource_that_is_no_more(world, database):
    database.query("DELETE FROM lease.resource WHERE resource = 'album/live'")
    return "I2", "album/live is covered by fence"


def a_lease_that_is_live_longer_than_told(world, database):
    database.query("UPDATE lease.lease SET lease_until = lease_until + interval '1 day' WHERE lease = 'live'")
    return "I2", "settlement/live"


def not_published(world, database):
    """The refusal of the last message, and what came behind it, as if the relay were slow: outputs are judged up to the row before."""
    database.query("UPDATE lease.relay_progress SET published = least(published, %s)", (world.refused - 1,))


def a_renewal_with_another_token(world, database):
    not_published(world, database)
    database.query("UPDATE lease.journal j SET event = 'renewed', state = 'held', holder = l.holder, claim_id = l.claim_id, fence = l.fence, since = l.since,"
                   " lease_until = l.lease_until, attempt = 1, blocker = NULL FROM lease.lease l WHERE l.lease = 'forged' AND j.number = %s", (world.refused,))
    return "I3", f"renewed settlement/forged at number {world.refused}, by a command whose token"


def a_lease_of_another_holder(world, database):
    database.query("UPDATE lease.lease SET holder = 'mallory' WHERE lease = 'live'")
    return "I3", "settlement/live was granted to a"


def a_lease_that_nobody_granted(world, database):
    database.query(f"INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, check_at, ttl_ms, attempt)"
                   f" VALUES ('settlement', 'ghost', 'held', 'mallory', %s, 9007199254740001, now(), {LATER}, now(), 1000, 1)", (world.claim(),))
    return "I3", "settlement/ghost is held by mallory in the table"


def a_step_that_nobody_took(world, database):
    database.query("UPDATE lease.lease SET step = 'posted' WHERE lease = 'live'")
    return "I3", "settlement/live is at no step by the journal, and at posted in the table"


def a_message_without_an_answer(world, database):
    not_published(world, database)
    topic, partition, offset = database.query("SELECT origin_topic, origin_partition, origin_offset FROM lease.journal WHERE number = %s", (world.refused,))[0]
    database.query("UPDATE lease.journal SET origin_topic = NULL, origin_partition = NULL, origin_offset = NULL WHERE number = %s", (world.refused,))
    return "I4", f"{topic[len(world.place.prefix):]}/{partition}@{offset} was consumed"


def an_answer_that_says_something_else(world, database):
    number = database.value("UPDATE lease.journal SET reason = 'another' WHERE number = (SELECT min(number) FROM lease.journal WHERE event = 'malformed') RETURNING number")
    return "I4", f"number {number} in lease.results/"


def an_offset_behind_the_end_of_its_log(world, database):
    topic, partition = database.query("INSERT INTO lease.consumed SELECT topic, partition, max(next_offset) + 50, max(last_offset) + 50, 0, 0 FROM lease.consumed"
                                      " GROUP BY topic, partition ORDER BY topic, partition LIMIT 1 RETURNING topic, partition")[0]
    return "I4", f"{topic[len(world.place.prefix):]}/{partition} would resume at"


def results_in_another_order(world, database):
    first, second = (world.append(database, event="bounced", kind="contract", subject="album/1", source="/s", message_id=f"m{n}", reason="expired", changes_lease=False)
                     for n in (1, 2))
    for number, message in ((second, "m2"), (first, "m1")):
        world.produce("lease.results", "album/1", {"number": number, "outcome": "bounced", "kind": "contract", "lease": "album/1",
                                                   "command": {"source": "/s", "id": message}, "reason": "expired"}, number, "bounced")
    database.query("UPDATE lease.relay_progress SET published = %s", (second,))
    return "I5", f"has number {first} for the first time after a higher one"


def an_offset_that_goes_back(world, database):
    topic, partition, offset = database.query("SELECT origin_topic, origin_partition, origin_offset FROM lease.journal WHERE number = %s", (world.refused,))[0]
    database.query("DELETE FROM lease.consumed WHERE topic = %s AND partition = %s AND next_offset > %s", (topic, partition, offset))
    return "I6", f"{topic[len(world.place.prefix):]}/{partition} would resume at"


def an_edit_under_a_live_lease(world, database):
    database.query("INSERT INTO lease.admitted_edit VALUES (%s, 'album', 'live', clock_timestamp(), 'ann', '{}', '{}')", (world.live["fence"],))
    return "I7", "album/live was changed by ann"


def a_grandchild_edit_that_a_broken_guard_admits(world, database):
    database.query("CREATE OR REPLACE FUNCTION lease.stamp_is_live(p_fence bigint, p_lease_until timestamptz) RETURNS boolean RETURN false;"
                   " INSERT INTO part_share VALUES (3)")
    return "I7", "contract/3 was changed by"


def a_run_that_was_told_of_an_edit_while_it_lived(world, database):
    number = database.value("UPDATE lease.journal j SET basis = jsonb_set(basis, '{changes,0,at}', to_jsonb(to_char((SELECT g.since FROM lease.journal g WHERE g.subject = 'lapsing'"
                            " AND g.is_grant) AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"'))) WHERE subject = 'lapsing' AND event = 'finished' RETURNING number")
    return "I7", f"(reported at number {number})"


def an_edit_long_after_the_clock_went_back(world, database):
    database.query("UPDATE lease.journal SET at = at + interval '45 minutes' WHERE subject = 'first' AND is_grant")
    database.query("INSERT INTO lease.admitted_edit SELECT fence, 'album', 'live', since + interval '50 minutes', 'ann', '{}', '{}' FROM lease.lease WHERE lease = 'live'")
    return "I7", "album/live was changed by ann"


def work_without_an_expiry_that_is_taken(world, database):
    database.query("UPDATE lease.lease SET state = 'ready', ready_at = now() WHERE lease = 'old-1'")
    number = world.append(database, event="lapsed", subject="old-1", holder="host-3", fence=database.value("SELECT fence FROM lease.lease WHERE lease = 'old-1'"), state="ready")
    return "I8", f"cleanup/old-1 has no expiry, but expired at number {number}"


def a_final_state_that_is_left(world, database):
    database.query("UPDATE lease.lease SET state = 'ready', ready_at = now(), ended_at = NULL WHERE lease = 'file-0'")
    return "I10", "cleanup/file-0 ended at number"


def an_ended_item_that_is_requested_again(world, database):
    database.query("UPDATE lease.lease SET state = 'ready', ready_at = now(), ended_at = NULL WHERE lease = 'file-0'")
    world.append(database, event="requested", subject="file-0", state="ready")
    return "I10", "if keep_final was raised later, this may not be a violation"


def a_finished_item_that_is_retried(world, database):
    database.query("UPDATE lease.lease SET state = 'ready', ready_at = now(), ended_at = NULL WHERE lease = 'file-0'")
    number = world.append(database, event="retried", subject="file-0", state="ready")
    return "I10", f"cleanup/file-0 was retried at number {number} after it had ended (finished)"


def a_generation_that_changes_before_its_end(world, database):
    database.query("INSERT INTO lease.lease (kind, lease, state, ready_at, generation) VALUES ('cleanup', 'twice', 'ready', now(), 2)")
    world.append(database, event="requested", subject="twice", state="ready")
    number = world.append(database, event="requested", subject="twice", state="ready", generation=2)
    return "I10", f"cleanup/twice has generation 2 at number {number}, and generation 1 had not ended"


def more_granted_than_the_budget(world, database):
    database.query("UPDATE lease.kind SET budget = 1 WHERE kind = 'cleanup'; UPDATE lease.kind SET capped_after = 0")
    return "I2", "which made 2 in the interval; the kind's budget is 1"


def more_granted_than_the_rate(world, database):
    database.query("UPDATE lease.kind SET rate = 1 WHERE kind = 'delivery'; UPDATE lease.kind SET capped_after = 0")
    return "I2", "which made 2 in the interval; the kind's rate is 1"


def more_held_than_the_cap(world, database):
    database.query("UPDATE lease.kind SET max_held = 1 WHERE kind = 'delivery'; UPDATE lease.kind SET capped_after = 0")
    return "I2", "which made 2 held; the kind's max_held is 1"


def a_rerun_that_never_begins(world, database):
    number = world.append(database, event="requested", subject="file-0", state="held", reason="rerun", changes_lease=False)
    return "I4", f"cleanup/file-0 was promised a rerun at number {number}"


def a_token_in_a_table(world, database):
    database.query("UPDATE lease.kind SET summary = %s WHERE kind = 'delivery'", (f"the key is {world.live['token']}!",))
    return "I11", "a token appears in a row of lease.kinds"


def an_effect_with_a_lower_fence(world, database):
    database.query("INSERT INTO fileserver.lifecycle (file, event, fence, claim_id, physical_name) SELECT file, 'confirmed', 1, gen_random_uuid(), physical_name"
                   " FROM fileserver.file WHERE file = 'file-1'")
    return "I9", "file-1: row"


def quota_that_is_settled_twice(world, database):
    database.query("UPDATE fileserver.account SET used_bytes = used_bytes - 1000")
    return "I9", "account a uses"


def an_effect_above_the_gate(world, database):
    database.query("INSERT INTO lease_gate.effect VALUES ('file/file-1', 'e', 9007199254740000, gen_random_uuid())")
    return "I9", "effect e of file/file-1"


# One of each; then what else may break an invariant, several at a time, where each breaks another one.
FAULTS = [[fault] for fault in (
    a_fence_given_out_twice, a_lapsed_run_that_lives_again, a_renewal_with_another_token, a_message_without_an_answer, results_in_another_order,
    an_offset_that_goes_back, an_edit_under_a_live_lease, work_without_an_expiry_that_is_taken, an_effect_with_a_lower_fence,
    a_final_state_that_is_left, a_token_in_a_table)]
MORE = [[a_resource_taken_from_a_live_lease, a_lease_of_another_holder, an_answer_that_says_something_else, a_run_that_was_told_of_an_edit_while_it_lived,
         an_effect_above_the_gate],
        [a_lease_that_is_live_longer_than_told, quota_that_is_settled_twice],
        [a_resource_that_is_no_more, a_lease_that_nobody_granted, an_offset_behind_the_end_of_its_log, an_edit_long_after_the_clock_went_back,
         an_ended_item_that_is_requested_again],
        [a_step_that_nobody_took, a_grandchild_edit_that_a_broken_guard_admits],
        [a_finished_item_that_is_retried], [more_granted_than_the_budget], [more_granted_than_the_rate],
        [a_generation_that_changes_before_its_end, more_held_than_the_cap, a_rerun_that_never_begins]]
IN_FILES = (an_effect_with_a_lower_fence, an_effect_above_the_gate, quota_that_is_settled_twice)


def spoil(world, faults):
    """The copies that the faults are put into, and what is expected: invariant → words."""
    expected, copies = {}, {}
    for fault in faults:
        source = world.files.database if fault in IN_FILES else world.place.database
        if source not in copies:
            copies[source] = world.spoilt(source)
        invariant, words = fault(world, copies[source])
        expected[invariant] = words
    return copies.get(world.place.database), copies.get(world.files.database), expected


@pytest.mark.parametrize("faults", FAULTS + MORE, ids=["-".join(fault.__name__ for fault in faults) for faults in FAULTS + MORE])
def test_a_fault_breaks_its_invariant_and_no_other(world, books, file_server, faults):
    database, files, expected = spoil(world, faults)
    found = books.audit("--wait", "0", *(file_server(files) if files else []), database=database)
    assert found.code == 1, found
    assert set(found.broken) == set(expected), found.broken
    for invariant, words in expected.items():
        assert words in found.broken[invariant], found.broken


BUDGET = 8000              # bytes: some books then have hundreds of files
MERGED_AT_ONCE = 64        # with more files than that, what was merged is merged again


@pytest.mark.parametrize("faults", [[], [a_renewal_with_another_token]], ids=["healthy", "a_fault"])
def test_what_does_not_fit_into_memory_is_judged_likewise(world, books, faults):
    database, _, expected = spoil(world, faults)
    found = books.audit("--wait", "0", database=database, audit_budget=str(BUDGET))
    files = [int(count.replace(",", "")) for count in re.findall(r"\(([\d,]+) files\)", found.told)]
    assert len(files) == 8 and min(files) > 0 and max(files) > MERGED_AT_ONCE, found.told
    assert set(found.broken) == set(expected), found
    assert all(words in found.broken[invariant] for invariant, words in expected.items()), found.broken


def test_a_fault_on_the_disk_breaks_I9(world, books, file_server):
    path = os.path.join(world.files.root, world.files.name_of("file-3", "a"))
    os.rename(path, f"{path}.~9")
    try:
        found = books.audit(*file_server(world.files.database), json_out=False)
    finally:
        os.rename(f"{path}.~9", path)
    assert found.code == 1, found
    assert re.search(r"^I9 +broken .*\n +first of 1: .*file-3.v0.~9 was renamed under fence 9, which never began a cleanup of file file-3$", found.text, re.M), found
    assert [line.split()[0] for line in found.text.splitlines() if re.match(r"I\d+ +holds ", line)] == [name for name in ALL if name != "I9"], found


def test_a_gate_that_has_forgotten_and_has_floors_again_is_healthy(world, books, file_server):
    """Effects are remembered for longer than who had them."""
    files = world.spoilt(world.files.database)
    files.query("SELECT lease_gate.purge(max(fence) + 1) FROM lease_gate.resource")
    files.query("SELECT lease_gate.raise_floor(array_agg('file/' || file), array_agg(fence)) FROM fileserver.lifecycle")
    files.query("INSERT INTO lease_gate.effect VALUES ('file/file-1', 'e', 1, gen_random_uuid())")
    words = file_server(files)
    found = books.audit(*words, "--gate", words[1])
    assert found.code == 0 and found.verdicts["I9"] == "holds", found


def test_a_topic_that_is_accepted_while_it_runs_breaks_nothing(world, books):
    """It has looked at the offsets, and waits for the relay."""
    database = world.spoilt(world.place.database)
    database.query("UPDATE lease.relay_progress SET published = published - 1")
    with ThreadPoolExecutor(1) as beside:
        audit = beside.submit(books.audit, "--wait", "60", database=database)
        eventually(lambda: database.value("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND query LIKE '%%FROM lease.relay_status'"), 60, "it waits")
        assert database.value("SELECT lease.accept_topic(topic, partitions, ARRAY[partition], ARRAY[next_offset], ARRAY[0]::bigint[], 'kim', 'it was made anew')"
                              " FROM lease.partitions WHERE next_offset > 1 ORDER BY next_offset DESC LIMIT 1")
        database.query("UPDATE lease.relay_progress SET published = published + 1")
        found = audit.result()
    assert found.code == 0 and not found.broken, found
    assert found.of("I6")["left_out"], found


# ---- what it cannot look at ----

def test_what_was_not_judged_does_not_hold(world, books):
    database = world.spoilt(world.place.database)
    database.query("DELETE FROM lease.admitted_edit")
    database.query("UPDATE lease.journal SET basis = NULL")
    found = books.audit(database=database)
    assert found.code == 0 and found.report["result"] == "holds", found
    assert found.verdicts == {**dict.fromkeys(ALL, "holds"), "I7": "not_judged", "I9": "not_looked_at"}, found


# ---- the last tests with these topics: each leaves them changed ----

@pytest.fixture(scope="module", name="with_expiry")
def fixture_with_expiry(tmp_path_factory):
    """The audit with a class more, which Kafka's client loads by its name."""
    folder = tmp_path_factory.mktemp("classes")
    sources = [*(HERE.parents[2] / "audit/src/main/java").glob("*.java"), HERE / "DeleteRecords.java", HERE / "ExpiresMeanwhile.java"]
    subprocess.run(["javac", "-cp", f"{jars()}/*", "-d", folder, *sources], check=True, timeout=120)
    return folder


def test_records_that_expire_while_it_reads_are_left_out(books, with_expiry):
    """A batch at a time, so that it is in the middle of the grants when their older half goes."""
    found = books.audit("-X", "interceptor.classes=ExpiresMeanwhile", "-X", "max.partition.fetch.bytes=1", audit_jar=str(with_expiry))
    assert found.code == 0 and not found.broken, found
    assert found.of("I4")["left_out"].get("rows whose records lease.grants no longer keeps"), found


@pytest.fixture(scope="module", name="expired")
def fixture_expired(world):
    """Inputs are kept for a shorter time than the journal: those of settlements and all renewals are gone, of all else the older half."""
    gone = ("settlement.events", "lease.renewals")
    topics = [f"{world.place.prefix}{topic}={100 if topic in gone else 50}" for topic in (*INPUTS, "lease.results", "lease.grants", "lease.dead-letters")]
    subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars()}/*", HERE / "DeleteRecords.java", world.place.kafka.brokers, *topics], check=True, timeout=60,
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def nothing_more(world, database):
    return 1


def the_older_half_of_the_journal(world, database):
    database.query("DELETE FROM lease.journal WHERE number < %s", (world.head // 2,))
    return world.head // 2


@pytest.mark.parametrize("gone", [nothing_more, the_older_half_of_the_journal])
def test_what_retention_took_is_left_out(world, books, expired, gone):
    database = world.spoilt(world.place.database)
    first = gone(world, database)
    found = books.audit("--wait", "0", database=database, token_key=None)
    assert found.code == 0 and not found.broken, found
    assert found.of("I4")["judged"] > world.head / 4, found
    assert all(found.of(name)["left_out"] for name in ("I1", "I2", "I4")), found
    assert found.report["cut"]["first_number"] == first


def test_two_live_leases_over_one_resource_are_seen_when_nobody_knows_what_they_named(world, books, expired):
    """`first` was never released, and `second` has one of its albums."""
    database = world.spoilt(world.place.database)
    released = database.value("UPDATE lease.journal SET event = 'stale', state = 'held', changes_lease = false WHERE subject = 'first' AND event = 'released' RETURNING number")
    database.query("UPDATE lease.relay_progress SET published = least(published, %s)", (released - 1,))
    database.query("UPDATE lease.lease l SET state = 'held', holder = j.holder, claim_id = j.claim_id, lease_until = j.lease_until, check_at = now(), attempt = 1"
                   " FROM lease.journal j WHERE l.lease = 'first' AND j.subject = 'first' AND j.is_grant")
    found = books.audit("--wait", "0", database=database)
    assert set(found.broken) == {"I2"}, found
    assert "settlement/first is live and covers 2 resources" in found.broken["I2"], found.broken


def test_a_repeat_that_is_none_is_told(world, books):
    """Once more on the topics, an old number says something else, or stands where its readers do not look."""
    refused, = world.stage.results.find(lambda record: record.number == world.refused)
    other = world.stage.results.find(lambda record: record.number < world.refused and record.partition != refused.partition)[-1]
    grant, = world.stage.grants.find(lambda record: record.value["lease"] == "live")
    world.repeat(other, partition=refused.partition)
    world.repeat(grant, until="2099-01-01T00:00:00.000000Z")
    found = books.audit()
    assert set(found.broken) == {"I4", "I5"}, found
    assert f"number {grant.number} in lease.grants/{grant.partition}@" in found.broken["I4"], found.broken
    assert f"number {other.number} " in found.broken["I5"], found.broken


def test_it_says_that_it_could_not_look(books):
    for code, found in ((2, books.audit("--database", "host=127.0.0.1 port=9 dbname=x user=x")), (2, books.audit("--memory", "64m")), (64, run(["--colour", "red"]))):
        assert found.code == code and found.told.startswith("lease-audit: "), found
        assert found.text == ""
