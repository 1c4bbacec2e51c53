"""One run names a million rows of the application's database, with the client and the servers at their defaults."""

import contextlib
import random
import time

import pytest

from frameworks import leasehold
from holders import JavaHolder, PythonHolder
from pinned_rows import is_editable
from services import result_of
from shops import edit, pay, shop_on

ROWS = 10**6
PROBES = [1, ROWS // 2, ROWS]


@pytest.fixture(scope="module", params=["postgresql", "mariadb"])
def shop(request, place):
    with shop_on(request.param, request) as shop:
        last = ROWS + 1
        numbers = f"seq_1_to_{last}" if shop.dialect == "mysql" else f"generate_series(1, {last}) seq"
        shop.query(f"INSERT INTO contract (id, rate) SELECT seq, 70 FROM {numbers}")
        shop.query(f"INSERT INTO share SELECT id, id, 'ann' FROM contract WHERE id IN {tuple(PROBES)}")
        yield shop.guard(place)


@pytest.fixture(params=["python", "java"])
def holder(request, place, shop):
    if request.param == "python":
        with leasehold.Client(place.kafka.brokers, topic_prefix=place.prefix) as client:
            yield PythonHolder(client, shop)
    else:
        with contextlib.closing(JavaHolder(place, shop)) as holder:
            yield holder


def test_million_rows__are_frozen_until_the_finish(place, shop, holder, name):
    def lap(step):
        times.append(time.monotonic())
        print(f"{step}: {times[-1] - times[-2]:.1f} s")

    edits = [*map(edit, PROBES), *(f"UPDATE share SET payee = '{name[-6:]}' WHERE id = {id}" for id in PROBES)]
    resources, paid = [f"contract/{id}" for id in range(1, ROWS + 1)], len(shop.paid(ROWS))
    times = [time.monotonic()]
    with holder.run(name, resources, random.Random(0)) as run:
        lap("start")
        assert [one for one in edits if is_editable(shop, one)] == []
        assert is_editable(shop, edit(ROWS + 1))
        lap("edits")
        with run.transaction() as execute:
            execute(pay(ROWS))
        lap("transaction")
    lap("finish")
    assert (len(shop.paid(ROWS)), result_of(place, name, "finished")["basis"]) == (paid + 1, "unchanged")
    assert [one for one in edits if not is_editable(shop, one)] == []
