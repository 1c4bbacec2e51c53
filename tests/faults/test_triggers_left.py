"""A trigger of a guarded table that spoils the coordinator's connection, or leaves something for its commit: the start that fired it is answered, and nobody else notices."""
import pytest

from waiting import eventually

TABLE = """
  CREATE TABLE public.album_contract (id int PRIMARY KEY, rate numeric NOT NULL);
  INSERT INTO public.album_contract SELECT i, 70 FROM generate_series(1, 10) i;
  SELECT lease.guard_table('public.album_contract', 'album-contract', ARRAY['rate']);
  CREATE TABLE public.later (id int); GRANT INSERT ON public.later TO PUBLIC;
  CREATE FUNCTION public.leaving() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body} RETURN NULL; END $$;
  CREATE CONSTRAINT TRIGGER leaving AFTER INSERT ON public.later DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION public.leaving();
  CREATE CONSTRAINT TRIGGER leaving AFTER UPDATE ON public.album_contract DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION public.leaving();
"""


def at_commit(body):
    """Puts itself off again and again: what it does in the end has the coordinator's own rights."""
    return f"SET CONSTRAINTS ALL DEFERRED; IF current_user <> 'lease_stamper' THEN {body} RETURN NULL; END IF; INSERT INTO public.later VALUES (1);"


def fails(code):
    return f"RAISE EXCEPTION 'once more' USING ERRCODE = '{code}';"


# Some would end the coordinator, and some mean, when the server says them of itself: try again. The last one is told by its lasting alone.
FAILURES = {code: fails(code) for code in ("P0001", "40001", "53100", "57014")} | {
    "26000": "RAISE WARNING 'mind this'; " + fails("26000"),
    "db_commit_distrusted": "PERFORM pg_terminate_backend(pg_backend_pid());"}

OTHERS = "EXECUTE 'DEALLOCATE apply'; EXECUTE 'PREPARE apply AS SELECT 1';"


@pytest.mark.parametrize("body,answer", [
    ("EXECUTE 'DEALLOCATE ALL';", "busy"),
    (OTHERS, "busy"),
    (at_commit(OTHERS), "granted"),
    (at_commit("SET default_transaction_read_only = on;"), "granted"),
    *((at_commit(failure), None) for failure in FAILURES.values()),
], ids=["takes statements away", "puts another in its place", "does so at the commit", "sets something there", *(f"fails there: {code}" for code in FAILURES)])
def test_the_start_is_answered_and_others_go_on(small_place, body, answer):
    small_place.database.query(TABLE.format(body=body))
    coordinator = small_place.coordinator(lanes=1).start()
    events, results, letters = small_place.events(), small_place.reader("lease.results"), small_place.reader("lease.dead-letters")
    for number in range(3):      # over one connection, if it is let be
        bad = events.send("settlement", "start", f"bad-{number}", {"holder": "a", "ttl_ms": 60000, "resources": [f"album-contract/{number + 1}"]})
        good = events.send("settlement", "start", f"good-{number}", {"holder": "a", "ttl_ms": 60000, "resources": [f"elsewhere/{number}"]})
        events.flush()
        assert results.wait_for(lambda record, wanted=good: record.value["command"]["id"] == wanted, 60).outcome == "granted"
        if answer:
            assert results.wait_for(lambda record, wanted=bad: record.value["command"]["id"] == wanted, 60).outcome == answer
        else:
            assert letters.wait_for(lambda record, wanted=f"bad-{number}".encode(): record.key == wanted, 60).headers["lease_dlq_reason"] == b"database_refused"
    assert "kind=fatal" not in coordinator.log_text() and coordinator.stop()


def test_what_it_locks_at_the_commit_is_let_go_before_the_next_message(small_place):
    """The journal's: nobody else could decide anything."""
    small_place.database.query(TABLE.format(body=at_commit("PERFORM pg_advisory_lock(1279611205, 1);")))
    small_place.coordinator(lanes=1).start()
    events, results = small_place.events(), small_place.reader("lease.results")
    events.send("settlement", "start", "r1", {"holder": "a", "ttl_ms": 60000, "resources": ["album-contract/1"]})
    events.flush()
    assert results.wait_for(lambda record: record.value["lease"] == "r1", 30).outcome == "granted"
    eventually(lambda: small_place.database.value("SELECT pg_try_advisory_xact_lock(1279611205, 1)"), 5, "the journal's lock is free")


# Row 1 leaves an error for the commit, put off as above; the others are as good as any.
LEAVING = """CREATE OR REPLACE FUNCTION public.leaving() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF NEW.id = 1 THEN
    SET CONSTRAINTS ALL DEFERRED;
    IF current_user NOT IN ('lease_stamper', 'lease_editor') THEN {failure} END IF;
    INSERT INTO public.later VALUES (1);
  END IF;
  RETURN NULL; END $$"""


@pytest.fixture
def waiting_place(small_place):
    """A run holds rows 1 to 3, and what they do when it has finished is bad."""
    database = small_place.database
    database.query(TABLE.format(body="") + "SELECT lease.allow_edits('album-contract');")
    coordinator = small_place.coordinator(lanes=1).start()
    events, results = small_place.events(), small_place.reader("lease.results")

    def answer_to(message, *but):
        events.flush()
        return results.wait_for(lambda record: record.value.get("command", {}).get("id") == message and record.outcome not in but, 30)

    def start(lease, *rows, **more):
        return events.send("settlement", "start", lease, {"holder": "a", "ttl_ms": 60000, "resources": [f"album-contract/{row}" for row in rows], **more})

    def finish(failure):
        database.query(LEAVING.format(failure=failure))
        grant = small_place.reader("lease.grants").wait_for(lambda record: record.value["lease"] == "r1", 30).value
        events.send("settlement", "finish", "r1", {name: grant[name] for name in ("holder", "fence", "claim_id", "token")})
        events.flush()

    assert answer_to(start("r1", 1, 2, 3)).outcome == "granted"
    yield events, start, finish, answer_to
    assert "kind=fatal" not in coordinator.log_text() and coordinator.stop()


CODES = pytest.mark.parametrize("code,failure", FAILURES.items(), ids=FAILURES)


def edit(events, row):
    return events.send("contract", "edit", f"album-contract/{row}", {"editor": "ann", "old": {"rate": "70"}, "new": {"rate": "60"}})


@CODES
def test_a_start_in_line_is_answered_and_who_waits_with_it_is_served(waiting_place, code, failure):
    events, start, finish, answer_to = waiting_place
    asked = [start(f"w{row}", row, wait_ms=60000) for row in (2, 1, 3)]
    assert [answer_to(message).outcome for message in asked] == ["waiting"] * 3
    parked = edit(events, 2)
    assert answer_to(parked).outcome == "parked"
    finish(failure)
    told = answer_to(asked[1], "waiting").value
    assert (told["outcome"], told["reason"], told["field"]) == ("malformed", "database_refused", code)
    assert [answer_to(message, "waiting").outcome for message in (asked[0], asked[2])] == ["granted"] * 2


@CODES
def test_a_parked_edit_is_answered_and_who_waits_with_it_is_served(waiting_place, code, failure):
    events, _, finish, answer_to = waiting_place
    asked = [edit(events, row) for row in (2, 1, 3)]
    assert [answer_to(message).outcome for message in asked] == ["parked"] * 3
    finish(failure)
    told = answer_to(asked[1], "parked").value
    assert (told["outcome"], told["reason"]) == ("bounced", f"refused_{code.lower()}")
    assert [answer_to(message, "parked").outcome for message in (asked[0], asked[2])] == ["applied"] * 2


def test_a_line_that_cannot_be_served_keeps_no_edit_waiting(small_place, waiting_place):
    events, start, finish, answer_to = waiting_place
    assert answer_to(start("w2", 2, wait_ms=60000)).outcome == "waiting"
    parked = edit(events, 3)
    assert answer_to(parked).outcome == "parked"
    small_place.database.query(
        "CREATE OR REPLACE FUNCTION lease.serve_line(p_limit int, p_at timestamptz DEFAULT NULL, p_refused bigint DEFAULT NULL, p_fault text DEFAULT NULL) "
        "RETURNS TABLE (served int, tried int, alone bigint) LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'not now' USING ERRCODE = '40001'; END $$")
    finish(fails("P0001"))
    assert answer_to(parked, "parked").outcome == "applied"
