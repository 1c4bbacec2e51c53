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
