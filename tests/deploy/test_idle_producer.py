"""A broker forgets an idle producer and then accepts any sequence number, so a record can overtake a refused one."""

import pytest

from kafka import Kafka
from stage import Stage
from system import temporary_folder
from waiting import pause

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def kafka():
    properties = {"producer.id.expiration.ms": 1000, "producer.id.expiration.check.interval.ms": 100}
    with temporary_folder(in_memory=True) as folder:
        broker = Kafka(folder, properties=properties)
        try:
            yield broker.start()
        finally:
            broker.stop()


def test_a_refused_dead_letter_is_not_overtaken_after_an_idle_period(small_place):
    stage = Stage(small_place, mark_interval_ms=500)
    stage.ask("settlement", "start", "run", {"holder": "a"})
    pause(3)
    # One transaction, so that the relay reads both at once.
    small_place.database.query(
        "INSERT INTO lease.journal (number, at, event, reason, changes_lease, is_grant, raw_key, raw_value)"
        " SELECT number, clock_timestamp(), 'dead_letter', 'invalid_json', false, false, 'k', repeat('x', size)::bytea"
        " FROM (VALUES (2, 1048588), (3, 10)) letter (number, size)"
    )
    small_place.wait_idle()
    assert [letter.number for letter in stage.dead_letters.read_all()] == [2, 3]
