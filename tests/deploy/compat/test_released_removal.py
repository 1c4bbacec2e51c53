"""The removal takes away what an older release has put into an application's database, with or without an upgrade."""

import pytest

import release
from adopters import application_on
from leasectl import YES, Leasectl


def schema_of(application):
    lines = [line for line in application.admin.dump().splitlines() if not line.startswith(("--", "\\"))]
    grants = application.admin.query(f"SHOW GRANTS FOR {application.login}") if application.is_mysql else []
    return lines + sorted(grants)


def remove(place, application):
    script = application.apply(place, "--print-removal", "--drop-records", by=application.admin).check(YES).out
    application.run_as_administrator(script)


@pytest.mark.parametrize("is_upgraded", [False, True], ids=["as-it-was", "upgraded"])
@pytest.mark.parametrize("commit", release.since("0.3.0"))
def test_guard_on_postgresql__is_removed_whole(request, folder, place, commit, is_upgraded):
    with application_on("postgresql", request, folder) as application:
        at_first = schema_of(application)
        old = Leasectl(f"{release.build(commit)}/coordinator/cli/leasectl")
        words = "guard", "add", "contract", "--type", "contract", "--columns", "rate", "--child", "share"
        old(*words, "--app-database", application.owner.url).check(YES)
        if is_upgraded:
            place.ctl(*words, app_database=application.owner.url)
        remove(place, application)
        assert schema_of(application) == at_first


@pytest.mark.parametrize("commit", release.since("0.4.0"))
def test_guard_on_postgresql__is_upgraded_by_apply(request, folder, place, commit):
    with application_on("postgresql", request, folder) as application:
        old = Leasectl(f"{release.build(commit)}/coordinator/cli/leasectl")
        words = "guard", "add", "contract", "--type", "contract", "--columns", "rate", "--child", "share"
        old(*words, "--app-database", application.owner.url).check(YES)
        application.apply(place).check(YES)
        application.apply(place, "--check").check(YES)


@pytest.mark.parametrize("server", ["postgresql", "mariadb"])
@pytest.mark.parametrize("commit", release.since("0.7.0"))
def test_set_up__is_removed_with_its_grants(request, folder, place, commit, server):
    with application_on(server, request, folder) as application:
        at_first = schema_of(application)
        old = Leasectl(f"{release.build(commit)}/coordinator/cli/leasectl")
        script = old("apply", application.file, "--print-sql", "--app-database", application.admin.url).check(YES).out
        application.run_as_administrator(script)
        remove(place, application)
        assert schema_of(application) == at_first
