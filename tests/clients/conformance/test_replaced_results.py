"""A results reader that resumes at the offsets of a replaced topic misses none of the new topic's results."""

import contextlib
import os
import subprocess

import pytest

import kafka_loss
from harness import read_topic
from services import Services, request


def numbers(place):
    place.wait_idle()
    return {
        int(one.headers["lease_number"]) for one in read_topic(place.kafka.brokers, place.prefix, "lease.results", True)
    }


def replace_outputs(place):
    before = kafka_loss.wait_rebuilt(place)
    kafka_loss.delete_topics(place, ["lease.results", "lease.grants", "lease.state", "lease.dead-letters"])
    kafka_loss.recover(place)
    kafka_loss.wait_rebuilt(place, before)


def read_in_c(place, positions):
    """How many results it gets, and its positions after them."""
    words = [*place.command("gate_process"), "results", str(10**9), place.prefix + "lease.results"]
    settings = os.environ | place.environment()
    lines = subprocess.check_output(words, input=positions, text=True, env=settings, timeout=120).splitlines()
    kept = [line.removeprefix("position ") for line in lines if line.startswith("position ")]
    return sum(line.startswith("record ") for line in lines), "\n".join(kept)


@pytest.mark.parametrize("lands_on", ["result", "mark"])
def test_old_offsets__skip_nothing(place, folder, lands_on):
    replace_outputs(place)
    request(place, f"{lands_on}-old")
    old = numbers(place)
    with contextlib.ExitStack() as stack:
        readers = []
        for language in ("java", "python"):
            (folder / language).mkdir()
            services = Services(place, language, folder / language)
            stack.callback(services.end)
            readers.append(services.run())
            assert set(readers[-1].ask(f"results {len(old)}")["numbers"]) == old
        count, positions = read_in_c(place, "")
        assert count == len(old) == 1

        replace_outputs(place)
        request(place, f"{lands_on}-old")  # its result stands where the old one stood
        place.wait_idle()
        if lands_on == "mark":
            assert place.coordinators[0].stop()
            place.coordinators[0].start()
        request(place, *(f"{lands_on}-new-{number}" for number in range(30)))
        new = numbers(place)
        for reader in readers:
            assert set(reader.ask(f"results {len(new)}")["numbers"]) == new
        assert read_in_c(place, positions)[0] == len(new) == 31
