"""An operator's steps after Kafka has lost its data, and what topic gates must say afterwards."""

import contextlib

from confluent_kafka import KafkaException

from leasectl import Leasectl
from topics import ends_of
from waiting import eventually

# Grants whose lease has moved on, or has ended in another way than by their finish.
STALE = """SELECT j.kind || '/' || j.subject, j.fence, j.claim_id::text
             FROM lease.journal j JOIN lease.lease l ON l.kind = j.kind AND l.lease = j.subject
            WHERE j.is_grant AND (l.fence IS DISTINCT FROM j.fence OR l.state NOT IN ('held', 'finished'))"""


def delete_topics(place, names=None):
    """Deletes these topics of the place, or all of them."""
    own = {name for name in place.kafka.topics() if name.startswith(place.prefix)}
    gone = {place.prefix + name for name in names} if names else own
    place.kafka.delete_topics(gone)
    eventually(lambda: not gone & place.kafka.topics(), 60, "the topics are gone")


def recover(place):
    """The steps of docs/operating/new-kafka.md."""
    place.ctl("topics", "apply", "--wait", "120")
    place.ctl("accept", "--all", "--actor", "kim", "--reason", "a new Kafka cluster")

    def answers():  # the tests' own client knew the old topics
        with contextlib.suppress(KafkaException):
            return ends_of(
                place.kafka.brokers, [name for name in place.kafka.topics() if name.startswith(place.prefix)]
            )
        return False

    eventually(answers, 60, "the new topics answer")


def doctor(place, check):
    """That line of leasectl doctor."""
    found = Leasectl.of(place, token_key=place.token_key)("doctor", "-o", "json").json
    (row,) = [row for row in found if row["check"] == check]
    return row


def latest_rebuild(place):
    """(rebuild, is_loss, leases so far, is complete)"""
    query = "SELECT rebuild, is_loss, restated, completed_at IS NOT NULL FROM lease.state_rebuilds ORDER BY 1 DESC"
    return next(iter(place.database.query(query)), (0, False, 0, False))


def wait_rebuilt(place, after=0, limit=120):
    """Waits for a complete rebuild that is later than `after`, and returns its number."""

    def rebuilt():
        rebuild, _, _, is_complete = latest_rebuild(place)
        return rebuild if rebuild > after and is_complete else None

    return eventually(rebuilt, limit, "lease.state is rebuilt", every=0.1)


def catch_up(gate):
    """Until the gate is ready, and has had nothing to read for a second."""
    eventually(lambda: (before := gate.poll())[1] and gate.poll(1000)[:2] == before[:2], 600, "the gate has caught up")


def stale_grants_admitted(place, gate):
    stale = place.database.query(STALE)
    assert stale, "no grant is stale"
    place.wait_idle()
    catch_up(gate)
    return [one for one in stale if gate.admit(one[0], {"fence": one[1], "claim_id": one[2]}) != "stale"]
