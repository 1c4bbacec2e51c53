"""The coordinator grants a queued start with the end of its blocker, and never at that end's cost."""

import pytest

from stage import Stage

REFUSES = """
  CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE division_by_zero; END $$;
  CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON lease.lease INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.lease = 'next') EXECUTE FUNCTION refuse();
"""


@pytest.fixture
def stage(small_place):
    return Stage(small_place)


def finish_before_a_queued_start(stage):
    wanted = {"resources": ["album/1"], "ttl_ms": 600000}
    first = stage.ask("settlement", "start", "first", {"holder": "a", **wanted})
    queued = stage.ask("settlement", "start", "next", {"holder": "b", "wait_ms": 120000, **wanted})
    assert queued["outcome"] == "waiting"
    return stage.ask("settlement", "finish", "first", stage.as_holder(stage.grant(first["fence"])))


def test_successor__is_granted_in_the_same_transaction(stage):
    finished = finish_before_a_queued_start(stage)
    grant = stage.grants.wait_for(lambda record: record.value["lease"] == "next").value
    commits = "SELECT count(DISTINCT xmin::text) FROM lease.journal WHERE number IN (%s, %s)"
    assert stage.place.database.value(commits, [finished["number"], grant["number"]]) == 1
    assert stage.ask("settlement", "finish", "next", stage.as_holder(grant))["outcome"] == "finished"
    stage.balance()


def test_successor_that_the_database_refuses__does_not_take_the_finish_with_it(stage):
    stage.place.database.query(REFUSES)
    assert finish_before_a_queued_start(stage)["outcome"] == "finished"
    assert stage.event("malformed", "settlement", "next")["reason"] == "database_refused"
