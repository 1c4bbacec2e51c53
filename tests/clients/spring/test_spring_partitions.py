"""A partition of a leased Spring Batch job that runs in a second JVM, which has no lease of its own."""

import pytest

from applications import Application
from services import state_of, wait_for_state


@pytest.fixture(scope="module", params=[3, 4])
def boot(request):
    return request.param


@pytest.fixture(scope="module")
def jvms(boot, place):
    options = {"boot": boot, "properties": {"leasehold.database": "dataSource"}}
    with Application(place, "jpa", **options) as manager, Application(place, "jpa", **options) as worker:
        yield manager, worker
    for (table,) in place.database.query("SELECT tablename FROM pg_tables WHERE tablename ~ '^batch_(job|step)'"):
        place.database.query(f"DROP TABLE {table} CASCADE")  # the next version has other tables


@pytest.mark.parametrize("launch", ["job:listener.manager(chunk)", "leased(job:manager(chunk))"])
def test_partition__commits_nothing_after_a_cancel(place, jvms, name, launch):
    manager, worker = jvms
    with manager.waiting(name, launch), worker.waiting(name, "job:worker(chunk(pay) chunk(pay wait))") as answer:
        place.ctl("cancel", f"settlement/{name}", "--actor", "ann", "--reason", "wrong month")
        wait_for_state(place, name, "cancelled")
    assert worker.rates(name) == [70] and answer["job"] != "COMPLETED"


def test_partition__of_a_live_run_commits(place, jvms, name):
    manager, worker = jvms
    with manager.waiting(name, "job:listener.manager(chunk)") as answer:
        assert worker.call(name, "job:worker(chunk(pay) chunk(pay))")["job"] == "COMPLETED"
    assert (answer["job"], worker.rates(name), state_of(place, name)) == ("COMPLETED", [70, 70], "finished")
