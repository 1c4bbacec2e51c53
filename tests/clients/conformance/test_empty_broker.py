"""Every client goes on by itself after an empty broker has replaced the old one."""

import contextlib
import pathlib

import pytest

import kafka_loss
import system
from kafka import Kafka
from services import LONG, Services, request, state_of
from waiting import eventually


@pytest.fixture(scope="module")
def kafka():
    with system.temporary_folder(in_memory=True) as folder:
        broker = Kafka(pathlib.Path(folder) / "kafka").start()
        yield broker
        broker.stop()


def test_empty_broker__holders_finish_and_workers_get_new_items(place, folder):
    with contextlib.ExitStack() as stack:
        holders, workers = {}, {}
        for language, kind in (("c", "cleanup"), ("java", "delivery"), ("python", "thumbnail")):
            (folder / language).mkdir()
            services = Services(place, language, folder / language)
            stack.callback(services.end)
            if kind == "thumbnail":
                place.ctl("kind", "add", kind, "--mode", "pool")
            holders[language], workers[kind] = services.run(ttl_ms=5 * LONG), services.pool(kind=kind)
            assert holders[language].ask(f"start {language} 60000")["status"] == "accepted"
            request(place, *(f"{kind}-before-{number}" for number in range(50)), kind=kind)
            workers[kind].wait_for("settled", count=50)
        place.wait_idle()

        place.kafka.replace()
        kafka_loss.recover(place)
        assert {place.kafka.partition_count(f"{place.prefix}lease.{name}") for name in ("results", "grants")} == {3}
        for kind in workers:
            request(place, f"{kind}-after", kind=kind)
        for kind in workers:
            eventually(lambda kind=kind: state_of(place, f"{kind}-after") == "finished", 150, f"{kind} is worked on")
        for language, holder in holders.items():
            assert holder.ask("finish 60000")["status"] == "accepted", language
            assert holder.ask(f"start {language}-next 60000")["status"] == "accepted", language
            assert holder.ask("finish 60000")["status"] == "accepted", language
