"""A job after a dump was restored over its database."""

import contextlib
import subprocess

import pytest

from frameworks import client_of, leasehold, stack_of
from mysql_guard import run_client
from postgres import program_folder
from royalties import CONTRACTS, Royalties, royalty_shop
from waiting import eventually


@pytest.fixture(params=["postgresql", "any_mysql"])
def job(request, place, name):
    with royalty_shop(request.param, request, place) as shop, stack_of(shop, "driver") as stack:
        with client_of(place) as client:
            yield Royalties(client, shop, stack.database, name)


@contextlib.contextmanager
def undone(shop, request):
    """Dumps the database before the block, and restores that afterwards."""
    if shop.dialect == "mysql":
        server, name = request.getfixturevalue("any_mysql_server"), shop.login["database"]
        dump = run_client(server, "mysqldump", name)
        yield
        ((second,),) = shop.query("SELECT UNIX_TIMESTAMP()")  # MySQL dates tables by the second
        eventually(lambda: shop.query("SELECT UNIX_TIMESTAMP(NOW(3))")[0][0] - second > 1.05)
        run_client(server, "mysql", name, given=dump)
    else:
        dump = subprocess.check_output([f"{program_folder()}/pg_dump", "--clean", "--if-exists", shop.url])
        yield
        restore = [f"{program_folder()}/psql", "-qX", "-v", "ON_ERROR_STOP=1", shop.url]
        subprocess.run(restore, input=dump, capture_output=True, check=True)


@pytest.mark.parametrize("has_finished", [False, True])
def test_dump_older_than_the_record__needs_a_start_over(request, place, job, has_finished):
    with undone(job.shop, request):
        job() if has_finished else job.fail_at(20)
    with pytest.raises(leasehold.LeaseError, match="older dump"):
        job()
    where = ["--app-database", job.shop.url, "--actor", "ann", "--reason", "a restore"]
    place.ctl("start-over", f"settlement/{job.run}", "--output-discarded", *where)
    assert (job(), job.paid()) == (leasehold.Outcome.FINISHED, (CONTRACTS, CONTRACTS, {70}))


def test_dump_with_the_record__continues_from_its_position(request, job):
    job.fail_at(10)
    with undone(job.shop, request):
        job.fail_at(30)
    assert (job(), job.paid()) == (leasehold.Outcome.FINISHED, (CONTRACTS, CONTRACTS, {70}))
    assert job.positions[0] == 10
