"""What every client does under kills, pauses, outages, contention, and lost or repeated records."""

import os

import pytest

from broker_link import BrokerLink
from services import LONG, SHORT, request, result_of, state_of, wait_for_state
from topics import Record
from waiting import eventually

pytestmark = pytest.mark.parametrize("language", ["c", "java", "python"])


@pytest.fixture
def link(place, tmp_path_factory):
    if os.geteuid() != 0:
        pytest.skip("a network namespace needs root")
    link = BrokerLink(place.kafka.brokers, str(tmp_path_factory.mktemp("link") / "broker"))
    yield link
    link.close()


def answers_a_finish(record):
    return record.outcome == "answered" and record.value["command"]["type"] == "cleanup.finish"


def test_kill__a_successor_finishes_and_renews_meanwhile(place, services, name):
    request(place, name, mode="slow", ms=SHORT + 1000)
    first = services.pool(ttl_ms=SHORT, concurrency=1, credit=1)
    fence = first.wait_for("begin", lease=name)["fence"]
    first.kill()
    second = services.pool(ttl_ms=SHORT)
    assert second.wait_for("settled", lease=name, outcome="finished")["fence"] > fence
    assert not second.find("lost")


def test_pause__the_worker_stops_and_its_finish_is_stale(place, services, name):
    request(place, name, mode="stubborn", ms=3000)
    first = services.pool(ttl_ms=SHORT, concurrency=1, credit=1)
    first.wait_for("effect", lease=name)
    first.freeze()
    second = services.pool(ttl_ms=LONG)
    taken = second.wait_for("begin", lease=name)
    second.freeze()
    first.thaw()
    assert first.wait_for("settled", lease=name)["outcome"] == "stale"
    second.thaw()
    second.wait_for("settled", outcome="finished")
    assert [loss["mine"] for loss in first.find("lost")] == [False]
    assert first.find("effect")[-1]["looked"] < taken["at"]


def test_pause__the_run_is_lost_to_a_queued_start(place, services, name):
    first, second = services.run(ttl_ms=SHORT), services.run(ttl_ms=LONG)
    fence = first.ask(f"start {name} 60000")["fence"]
    first.freeze()
    assert second.ask(f"patient {name} 60000")["fence"] > fence
    first.thaw()
    first.wait_for("lost", mine=False)
    assert first.ask("finish 60000")["status"] == "refused"
    assert second.ask("finish 60000")["status"] == "accepted"
    assert len(first.find("lost")) == 1


def test_broker_away__short_outages_lose_nothing(place, link, services, name):
    link.cut()
    worker = services.pool(link=link, ttl_ms=LONG)
    request(place, *[f"{name}-{number}" for number in range(40)], mode="slow", ms=200)
    link.mend()
    worker.wait_for("settled", count=8)
    link.cut()
    link.mend()
    worker.wait_for("settled", count=40)
    assert len(worker.find("begin")) == len(worker.find("settled", outcome="finished")) == 40
    assert not worker.find("lost")


def test_broker_away__work_stops_before_the_successor_begins(place, link, services, name):
    request(place, name, mode="slow", ms=SHORT + 1000)
    first = services.pool(link=link, ttl_ms=SHORT, concurrency=1, credit=1)
    first.wait_for("effect", lease=name)
    link.cut()
    second = services.pool(ttl_ms=LONG)
    taken = second.wait_for("begin", lease=name)
    first.wait_for("lost", mine=False)
    assert first.find("effect")[-1]["looked"] < taken["at"]
    link.mend()
    second.wait_for("settled", outcome="finished")
    second.end()
    request(place, name + "next")
    first.wait_for("settled", lease=name + "next", outcome="finished")
    assert len(first.find("lost")) == 1


def test_duplicates__start_no_item_twice(place, services, mirror, name):
    grants = []

    def repeat_all_grants(record):
        if record.topic == "lease.grants":
            grants.append(record)
        return [record, record, *grants]

    mirror.rule = repeat_all_grants
    request(place, *[f"{name}-{number}" for number in range(6)])
    worker = services.pool(ttl_ms=LONG, concurrency=1, credit=1)
    worker.wait_for("settled", count=6, outcome="finished")
    worker.end()
    assert len(worker.find("begin")) == len(worker.find("settled")) == 6


def test_lost_result__the_item_is_settled_and_not_repeated(place, services, mirror, name):
    mirror.lose_first(answers_a_finish)
    request(place, name)
    worker = services.pool(ttl_ms=LONG, answer_ms=1000)
    assert worker.wait_for("settled", lease=name)["outcome"] == "final"
    assert mirror.lost and len(worker.find("begin")) == 1 and state_of(place, name) == "finished"


def test_lost_result__the_run_resends_under_the_same_id(services, mirror, name):
    mirror.lose_first(lambda record: record.outcome == "finished")
    service = services.run(ttl_ms=LONG)
    service.ask(f"start {name} 60000")
    eventually(lambda: service.ask("finish 2000")["status"] == "accepted", 60, "the finish is answered")
    ids = [sent.headers["ce_id"] for sent in mirror.commands if sent.headers["ce_type"] == b"settlement.finish"]
    assert len(ids) > 1 and len(set(ids)) == 1


def test_lost_grant__its_credit_is_claimed_again(place, services, mirror, name):
    mirror.lose_first(lambda record: record.topic == "lease.grants")
    request(place, name)
    worker = services.pool(ttl_ms=SHORT, concurrency=1, credit=1)
    assert worker.wait_for("settled", lease=name, outcome="finished")["attempt"] == 2


def test_late_grant__the_deadline_counts_from_the_start(place, services, mirror, name):
    mirror.lose_first(lambda record: record.topic == "lease.grants")
    service = services.run(ttl_ms=1000)
    service.say(f"start {name} 60000")
    wait_for_state(place, name, "free")
    mirror.publish(eventually(lambda: mirror.lost)[0])
    assert service.wait_for("answer")["status"] == "refused"


def test_worker__reads_only_its_own_partitions(place, link, services, mirror, name):
    worker, size = services.pool(link=link, ttl_ms=LONG), 500000
    request(place, name)
    worker.wait_for("settled")
    for topic in ("lease.grants", "lease.results"):
        for partition in range(3):
            mirror.publish(Record(topic, partition, 0, b"another worker", os.urandom(size), []))
    request(place, name + "next")
    worker.wait_for("settled", count=2)
    assert link.bytes_from_broker() // size == 2


def test_drain__finishes_running_items_and_releases_the_rest(place, services, name):
    names = [f"{name}-{number}" for number in range(3)]
    request(place, *names, kind="delivery", mode="slow", ms=3000)
    place.wait_idle()
    worker = services.pool("delivery", ttl_ms=LONG, concurrency=1, credit=100)
    running = worker.wait_for("begin")["lease"]
    worker.ask("stop 60000", "stopped")
    assert len(worker.find("begin")) == 1 and state_of(place, running) == "finished"
    for waiting in set(names) - {running}:
        assert result_of(place, waiting, "released")["holder"] == worker.holder
        assert state_of(place, waiting) == "ready"


def test_queue__a_start_that_gives_up_leaves_it(place, services, name):
    holder, waiter = services.run(ttl_ms=LONG), services.run(ttl_ms=LONG)
    assert holder.ask(f"many {name} 60000 t{name[-6:]} 12000")["status"] == "accepted"
    assert waiter.ask(f"patient {name}2 1000 t{name[-6:]}/11999")["held_by"]["holder"] == holder.holder
    place.wait_idle()
    assert holder.ask("finish 60000")["status"] == "accepted"
    assert holder.ask(f"start {name}3 60000 t{name[-6:]}/11999")["status"] == "accepted"
