"""Two applications on one coordinator give a job, or a release, the same name."""

import shlex

import pytest

from leasectl import NO, YES, Leasectl
from outboxes import app_on
from payers import TABLES, payer_of
from shops import mysql_shop, postgresql_shop

SEALED = {"seal": ["payee", "amount"]}


def other_application(month, request, folder, dump=None):
    """Its database stays as long as the first, because on MySQL dropping it also drops the server's gate."""
    parameters = request.node.callspec.params
    app = month.app.ending.enter_context(app_on(parameters["app"], request, None if dump else Leasectl.of(month.place)))
    if dump:
        app.load(dump)
    else:
        for statement in TABLES:
            app.query(statement.format(" CHARSET utf8mb4 COLLATE utf8mb4_bin" * app.is_mysql))
        app.query("INSERT INTO earning VALUES (1, 'zoe', '5')")
    shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
    return payer_of(parameters["payer"], shop, month.bank, month.place, folder)


def listed(month, job):
    rows = month.place.ctl_json("stuck", "--problem", "name_taken", "-n", "1000", ok=(YES, NO))
    return [row for row in rows if row["subject"] == f"settlement/{job}"]


@pytest.mark.parametrize("choice", ["dismiss", "retire"])
def test_newcomer__takes_no_period_and_is_told_to_rename(month, request, tmp_path, choice):
    month.earn({"ann": "10"})
    assert month.compute() == "finished"
    with other_application(month, request, tmp_path) as newcomer:
        for _ in range(2):
            assert "Give this job another name" in newcomer.compute(month.job, "2026-07", SEALED)
        assert month.payer.compute(month.job, "2026-07", SEALED) == "finished"
        assert "rename it" in newcomer.compute(month.job, "2026-07", SEALED)

        (problem,) = listed(month, month.job)
        command = next(one["command"] for one in problem["choices"] if choice in one["command"])
        month.place.ctl(*shlex.split(command.replace("NAME", "ann").replace("TEXT", "renamed"))[1:])
        assert listed(month, month.job) == []
        assert (newcomer.compute(month.job, "2026-08", SEALED) == "finished") == (choice == "retire")


@pytest.mark.default_for("postgresql-django")
def test_newcomers_release__does_not_replace_the_established_one(month, request, tmp_path):
    month.earn({"ann": "10"})
    assert (month.compute(), month.release()) == ("finished", "finished")
    with other_application(month, request, tmp_path) as newcomer:
        assert newcomer.compute(own := f"own-{month.job}", month.period, SEALED) == "finished"
        for after in (own, month.job):
            said = newcomer.release(month.release_job, month.period, after, month.kind, "*")
            assert "Give this job another name" in said
    prefixes = month.place.database.query("SELECT prefix FROM lease.releases WHERE job = %s", [month.release_job])
    assert prefixes == [(f"settlement/{month.job}/{month.period}/",)] and listed(month, month.release_job)


def test_database_that_has_moved__keeps_its_names(month, request, tmp_path):
    month.earn({"ann": "10"})
    assert month.compute() == "finished"
    with other_application(month, request, tmp_path, month.app.dump()) as moved:
        assert moved.compute(month.job, "2026-07", SEALED) == "finished"


def test_tenants_whose_periods_have_other_names__share_a_job(month, request, tmp_path):
    month.earn({"ann": "10"})
    assert month.payer.compute(month.job, "shop1-2026-06", SEALED) == "finished"
    with other_application(month, request, tmp_path) as tenant:
        assert "Give this job another name" in tenant.compute(month.job, "shop1-2026-07", SEALED)
        assert tenant.compute(month.job, "shop2-2026-06", SEALED) == "finished"


@pytest.mark.parametrize("periods", [("2025", "2026", "2027"), ("may", "june", "july")], ids=["numbers", "words"])
def test_shards_with_undated_periods__both_pay_and_get_a_notice(month, request, tmp_path, periods):
    def notices():
        rows = month.place.ctl_json("stuck", "--problem", "name_shared", "-n", "1000")
        return [row for row in rows if row["subject"] == f"settlement/{month.job}"]

    month.earn({"ann": "10"})
    assert month.payer.compute(month.job, periods[0], SEALED) == "finished"
    with other_application(month, request, tmp_path) as shard:
        assert shard.compute(month.job, periods[1], SEALED) == "finished"
        (notice,) = notices()
        month.place.ctl(
            *shlex.split(notice["choices"][0]["command"].replace("NAME", "ann").replace("TEXT", "shards"))[1:]
        )
        assert shard.compute(month.job, periods[2], SEALED) == "finished"
        assert notices() == listed(month, month.job) == []


def test_series__is_known_only_of_a_name_with_a_date(place):
    dated = ["2026-06", "2026-06-30", "202606", "20260630", "2026-W07", "2026Q1"]
    undated = ["481", "2026", "12026061", "202613", "batch-2031", "2026-481", "may", "2026_06", "2026년 6월"]
    undated += ["2026-47", "2026-7"]
    expected = dict.fromkeys(dated, "") | dict.fromkeys(undated) | {"shop1-2026-06": "shop1-", "2026-06-1": "-1"}
    assert {name: place.database.query("SELECT lease.series_of(%s)", [name])[0][0] for name in expected} == expected
