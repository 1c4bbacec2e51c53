"""Topics created by hand store records as the producer compressed them, and may take less than a dead letter."""

from confluent_kafka import Producer
from confluent_kafka.admin import ConfigResource

from audit import Books
from stage import Stage
from waiting import eventually


def set_limit(place, topic, size):
    admin = place.kafka.admin()
    resource = ConfigResource("topic", place.prefix + topic, set_config={"max.message.bytes": str(size)})
    admin.alter_configs([resource])[resource].result(30)
    eventually(lambda: admin.describe_configs([resource])[resource].result(30)["max.message.bytes"].value == str(size))


def send(place, records, codec="gzip"):
    settings = {"bootstrap.servers": place.kafka.brokers, "compression.type": codec, "message.max.bytes": 10**8}
    producer, errors = Producer(settings), []
    for record in records:
        topic = place.prefix + "settlement.events"
        producer.produce(topic, partition=0, on_delivery=lambda error, _: errors.append(error), **record)
    producer.flush(60)
    assert errors == [None] * len(records)


def dead_letters(place):
    """In the order sent, from a coordinator that still grants afterwards and passes the audit."""
    stage = Stage(place)
    assert stage.ask("settlement", "start", "after", {"holder": "a"})["outcome"] == "granted"
    place.wait_idle()
    stage.coordinator.wait_ready()
    found = Books(place).audit()
    assert found.code == 0, found
    return sorted(stage.dead_letters.read_all(), key=lambda letter: letter.number)


def is_truncated(letter):
    return letter.headers.get("lease_dlq_detail", b"").startswith(b"cut to fit the topic")


def test_records_that_inflate_past_the_default_size_become_truncated_dead_letters(small_place):
    large = b"x" * 2_000_000
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        send(small_place, [{"key": b"k", "value": large}], codec)
    send(small_place, [{"key": large, "value": large, "headers": [("h", large[:1000])] * 2000}])
    send(small_place, [{"key": b"k", "value": large[:900_000]}])
    letters = dead_letters(small_place)
    assert [is_truncated(letter) for letter in letters] == [True] * 5 + [False]
    assert [int(letter.headers["lease_dlq_offset"]) for letter in letters] == list(range(6))
    assert letters[-1].raw == large[:900_000]


def test_a_small_topic_truncates_only_what_does_not_fit_and_the_journal_keeps_it(small_place):
    set_limit(small_place, "lease.dead-letters", 100_000)
    sizes = [30_000] * 20 + [500_000, 30_000]
    send(small_place, [{"key": b"k", "value": b"x" * size} for size in sizes])
    assert [is_truncated(letter) for letter in dead_letters(small_place)] == [size > 100_000 for size in sizes]
    kept = "SELECT array_agg(length(raw_value) ORDER BY number) FROM lease.journal WHERE event = 'dead_letter'"
    assert small_place.database.value(kept) == sizes


def test_a_grant_that_does_not_fit_waits_until_the_limit_is_raised(small_place):
    set_limit(small_place, "lease.grants", 5000)
    stage = Stage(small_place)
    payload = {"text": "x" * 10_000}
    stage.events.place_of("settlement", "start", "run", {"holder": "a", "payload": payload})
    eventually(lambda: "until its max.message.bytes is raised" in stage.coordinator.log_text())
    set_limit(small_place, "lease.grants", 1_000_000)
    assert stage.grant(1)["payload"] == payload
    stage.coordinator.wait_ready()
