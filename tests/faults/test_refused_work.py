"""A server that is in order and refuses all the same: it has no connection left, or it ends a transaction to break a deadlock. Both pass, and nothing is lost."""
import psycopg2.extensions

from events import SOURCE
from stage import Stage
from waiting import eventually

LOCKS = "SELECT FROM lease.lease WHERE lease = %s FOR UPDATE"
WAITING = """SELECT count(*) FROM pg_stat_activity
              WHERE datname = current_database() AND wait_event_type = 'Lock' AND application_name LIKE 'lease-coordinator%'"""

# What another lane writes down of a message that it answers (lease.remember); the digest is that of other content.
ANSWERED = """
  INSERT INTO lease.dedup (slot, key, digest, outcome)
  SELECT s.dedup_slot, encode(substr(sha256(convert_to(%s || E'\\x01' || %s, 'UTF8')), 1, 16), 'hex')::uuid, '\\x00112233445566778899aabbccddeeff', 'granted' FROM lease.setting s"""


def test_no_connection_left__the_coordinator_waits_for_one(small_place):
    """Whoever starts while others have them all is not ready, and begins to work by itself."""
    conninfo = small_place.database.login("lease_coordinator")
    login = psycopg2.extensions.parse_dsn(conninfo)["user"]
    small_place.database.query(f'ALTER ROLE "{login}" CONNECTION LIMIT 0')
    coordinator = small_place.coordinator(database=conninfo).start(wait=False)
    eventually(lambda: "too many connections" in coordinator.log_text(), 60, "the server has refused it")
    assert not coordinator.is_ready()
    small_place.database.query(f'ALTER ROLE "{login}" CONNECTION LIMIT -1')
    coordinator.wait_ready()


def test_a_deadlock__its_batch_is_done_again(small_place):
    """Somebody has one of two items in hand and then wants the other, which the batch has: the server ends the batch's transaction."""
    stage = Stage(small_place, lanes=1)
    for item in ("a", "b"):
        assert stage.ask("cleanup", "request", item, {})["outcome"] == "requested"
    assert stage.ask("cleanup", "claim", "w", {"credit_total": 2, "refresh": 1, "wait_ms": 0, "ttl_ms": 600000})["count"] == 2
    small_place.wait_idle()
    stage.grants.read_all()
    items = [{name: record.value[name] for name in ("lease", "fence", "claim_id", "token")} for record in stage.grants.records]

    stranger = small_place.database.connect()
    stranger.autocommit = False
    cursor = stranger.cursor()
    cursor.execute("SET LOCAL deadlock_timeout = '30s'")      # the coordinator looks first
    cursor.execute(LOCKS, ("b",))
    asked = stage.events.place_of("cleanup", "finish", "w", {"holder": "w", "items": items})
    eventually(lambda: small_place.database.value(WAITING), 60, "the batch waits for the stranger")
    cursor.execute(LOCKS, ("a",))
    stranger.rollback()
    answer = stage.answer_to(asked, "w")
    assert (answer["outcome"], {item["outcome"] for item in answer["items"]}) == ("answered", {"finished"})
    assert "40P01" in stage.coordinator.log_text()


def test_a_serialization_failure__its_batch_is_done_again(small_place):
    """Another transaction answers a message of the same id while ours does: ours is ended when it comes to write that down."""
    stage = Stage(small_place, lanes=1)
    other = small_place.database.connect()
    other.autocommit = False
    other.cursor().execute(ANSWERED, (SOURCE, "twice"))
    asked = stage.events.place_of("settlement", "start", "run-1", {"holder": "a", "ttl_ms": 60000}, message_id="twice")
    eventually(lambda: small_place.database.value(WAITING), 60, "the batch waits for the other one")
    other.commit()
    answer = stage.answer_to(asked, "run-1")
    assert answer["outcome"] == "malformed" and "40001" in stage.coordinator.log_text()
