"""A job in a copy of its database, on the same coordinator as the original."""

import contextlib

import pytest

from callers import KIND, WHO, caller_of
from fixtures import folder_of
from planned_jobs import JUNE
from shops import shop_on


@pytest.fixture(params=["postgresql", "mariadb", "mysql"])
def shops(request):
    with shop_on(request.param, request) as original, shop_on(request.param, request) as copy:
        for shop in original, copy:
            shop.query("CREATE TABLE paid (period varchar(20), tag varchar(20))")
            shop.query("CREATE TABLE sales AS SELECT 5 AS total")
        yield original, copy


@pytest.fixture(params=["python java", "java python"])
def callers(request, shops, place, build):
    """Those of the original and of the copy, and the copy's client in the original."""
    first, second = request.param.split()
    with contextlib.ExitStack() as stack:
        yield [
            stack.enter_context(caller_of(client, shop, place, folder_of(request, build) / f"{number}.log"))
            for number, (client, shop) in enumerate([(first, shops[0]), (second, shops[1]), (second, shops[0])])
        ]


def test_copy__leaves_a_finished_period_alone_and_a_restore_does_not(callers, shops, place, name):
    (original, copy, restored), run = callers, f"{name}/{JUNE}"
    assert original.call(name, f"month {JUNE}", ["output"], "-", "new") == "finished"
    for _ in range(2):
        assert copy.call(name, f"month {JUNE}", ["output"], "-", "new") == "refused"
    assert (copy.observe(run), shops[1].query("SELECT count(*) FROM paid")) == (["finished", None, "blocked"], [(0,)])
    assert place.database.query("SELECT state FROM lease.periods WHERE lease = %s", [run]) == [("finished",)]
    assert original.call(name, f"month {JUNE}", ["output"], "-", "new") == "already-finished"

    shops[0].query("DELETE FROM leasehold_job")
    assert restored.call(name, JUNE, ["output"], "-", "new") == "refused"
    assert restored.observe(run)[:2] == ["failed", "record_lost"]

    place.ctl("start-over", f"{KIND}/{run}", "--discard", "--app-database", shops[0].url, *WHO)
    assert original.call(name, JUNE, ["output"], "-", "again") == "finished"


def test_restore_into_another_database__starts_over_when_told(shops, place, name, tmp_path):
    with (
        caller_of("python", shops[0], place, None) as lost,
        caller_of("java", shops[1], place, tmp_path / "log") as new,
    ):
        assert lost.call(name, JUNE, ["output"], "-", "earlier") == "finished"
        assert new.call(name, JUNE, ["output"], "-", "new") == "refused"
        place.ctl("start-over", f"{KIND}/{name}/{JUNE}", "--discard", "--app-database", shops[1].url, *WHO)
        assert new.call(name, JUNE, ["output"], "-", "new") == "finished"
        assert new.observe(f"{name}/{JUNE}") == ["finished", None, None]


def test_copy__does_not_hide_a_report_on_the_original(shops, place, name):
    with caller_of("python", shops[0], place, None) as original, caller_of("python", shops[1], place, None) as copy:
        assert original.call(name, JUNE, ["output"], "-", "new") == "finished"
        data = {"holder": "test", "code": "changed", "reason": "a late sale"}
        original.call.__self__.client._connect().link.call(KIND, "report", f"{name}/{JUNE}", data, "reported")
        assert copy.call(name, JUNE, ["output"], "-", "new") == "refused"
        assert copy.observe(f"{name}/{JUNE}") == ["finished", None, "changed"]
