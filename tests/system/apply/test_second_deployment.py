"""leasectl apply meets an operator's values, another database's kinds, and logins that may not do everything."""

import shlex
import subprocess

import psycopg2
import pymysql
import pytest

from adopters import application_on, other_than_in_place, states
from leasectl import NO, PERMISSION, YES, Leasectl
from mysql_guard import run_client
from outboxes import app_on
from postgres import program_folder
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
on_postgresql = pytest.mark.parametrize("application", ["postgresql"], indirect=True)


@pytest.fixture
def other(request, folder, application):
    with application_on(request.node.callspec.params["application"], request, folder) as other:
        yield other


def setting(place, kind, name):
    return place.database.query(f"SELECT {name} FROM lease.kinds WHERE kind = %s", [kind])[0][0]


def listed(place, application):
    rows = place.ctl_json("stuck", "--problem", "setup_differs", "-n", "1000", ok=(YES, NO))
    return [row for row in rows if row["subject"] == application.name]


def forward_once(place, application):
    forwarder = application.admin.forwarder(place, app_setup=application.file)
    allowed = "SELECT 1 FROM lease.outbox_sources WHERE is_allowed AND kind IN (%s, %s)"
    eventually(lambda: len(place.database.query(allowed, [application.files, application.transfers])) == 2, 60)
    forwarder.kill()


@on_postgresql
def test_operators_value__is_named_if_overwritten_and_stays_if_the_key_is_removed(place, application):
    application.set_up(place)
    place.ctl("kind", "set", application.transfers, "--rate", "2")
    assert "rate from an operator's 2 to 25" in application.apply(place).check(YES).err
    assert setting(place, application.transfers, "rate") == 25
    place.ctl("kind", "set", application.transfers, "--rate", "2")
    application.edit("rate = 25/s", "")
    assert "not from the file: rate 2" in application.apply(place).check(YES).out
    assert setting(place, application.transfers, "rate") == 2


@pytest.mark.default_for("postgresql-apply")
@pytest.mark.parametrize("known_by", ["apply", "forwarder"])
def test_staging__does_not_change_productions_kind(place, application, other, known_by):
    application.set_up(place)
    if known_by == "forwarder":  # as after an upgrade from 0.7.0
        forward_once(place, application)
        place.database.query("DELETE FROM lease.kind_setup WHERE application = %s", [application.name])
    assert "Rename the kind" in application.apply(place, by=other.admin).check(YES).err
    application.edit("25/s", "900/s")
    assert states(application.apply(place, by=other.admin).check(NO))["kind", application.transfers] == "differs"
    assert setting(place, application.transfers, "rate") == 25

    application.edit("900/s", "30/s")
    application.apply(place).check(YES)
    assert setting(place, application.transfers, "rate") == 30
    (problem,) = listed(place, application)
    assert other.admin.database.name in problem["cause"] and "rate from 25 to 900" in problem["cause"]
    place.ctl(*shlex.split(problem["choices"][1]["command"])[1:])
    assert listed(place, application) == []


@pytest.mark.parametrize("how", ["move", "shard", "take-over"])
def test_database_that_an_operator_has_accepted__changes_the_kind(request, place, application, how):
    application.write("[application]\nname = {name}\n[transfers transfers-{tag}]\nrate = 25/s\n[files files-{tag}]\n")
    application.apply(place, by=application.admin).check(YES)
    forward_once(place, application)
    with app_on(request.node.callspec.params["application"], request) as new:
        new.load(application.admin.dump())
        application.apply(place, by=new).check(YES)
        application.edit("25/s", "30/s")
        application.apply(place, by=new).check(NO)
        if how == "take-over":
            application.apply(place, "--take-over", by=new).check(YES)
        else:
            place.ctl(
                "outbox", "allow", application.transfers, *WHO, *["--move"] * (how == "move"), app_database=new.url
            )
        application.edit("30/s", "35/s")
        application.apply(place, by=new).check(YES)
    assert setting(place, application.transfers, "rate") == 35 and listed(place, application) == []


@pytest.mark.parametrize("application", ["mariadb", "mysql"], indirect=True)
def test_dump_without_routines__is_completed_by_apply(request, place, application):
    application.write("[application]\nname = {name}\n[transfers transfers-{tag}]\n[files files-{tag}]\n")
    application.apply(place, by=application.admin).check(YES)
    forward_once(place, application)
    database = application.admin.database
    with app_on(request.node.callspec.params["application"], request) as new:
        new.load(run_client(database.server, "mysqldump", "--hex-blob", database.name))
        application.apply(place, by=new).check(YES)
        routines = "SELECT routine_name FROM information_schema.routines WHERE routine_schema = DATABASE() ORDER BY 1"
        assert new.query(routines) == application.admin.query(routines)


@on_postgresql
def test_shared_kind__has_each_key_from_one_application_and_gets_its_own_value_back(place, application, other):
    built_in = setting(place, "settlement", "ttl_max_ms")
    application.write("[application]\nname = {name}\n[kind settlement]\nttl_max = 5h\n")
    application.apply(place).check(YES)
    other.write("[application]\nname = {name}\n[kind settlement]\nttl_max = 6h\n")
    assert f"belongs to the application {application.name}" in other.apply(place).check(NO).err
    other.edit("ttl_max = 6h", "max_held = 50")
    other.apply(place).check(YES)
    application.edit("ttl_max = 5h", "")
    application.apply(place).check(YES)
    assert setting(place, "settlement", "ARRAY[ttl_max_ms, max_held]") == [built_in, 50]


def test_restricted_login__gets_a_script_that_freezes_the_new_column(place, application):
    application.edit("child = share", "child = share\ncolumns = rate")
    application.set_up(place)
    assert listed(place, application) == []
    application.edit("columns = rate", "columns = rate, memo")
    application.apply(place, by=application.user).check(PERMISSION)
    assert "guard contract" in listed(place, application)[0]["cause"]
    application.run_as_administrator(application.script.read_text(encoding="utf-8"))
    application.apply(place, by=application.user).check(YES)
    assert listed(place, application) == []

    words = ["run", f"settlement/{application.name}", "--resource", "contract/1", "--", "sh", "-c"]
    began, may_end = application.folder / "began", application.folder / "may-end"
    script = 'touch "$0"; until [ -e "$1" ]; do sleep 0.1; done'
    environment = place.environment(app_database=application.admin.url) | {"PATH": "/usr/bin:/bin"}
    with subprocess.Popen([place.program("leasectl"), *words, script, began, may_end], env=environment):
        try:
            eventually(began.exists, 60)
            with pytest.raises((psycopg2.Error, pymysql.Error), match=application.name):
                application.user.query("UPDATE contract SET memo = 'late' WHERE id = 1")
        finally:
            may_end.touch()


@on_postgresql
def test_table_that_was_guarded_by_hand__stays_and_the_advice_removes_one_of_the_file(place, application):
    application.edit("payout, bonus", "payout")
    application.set_up(place)
    application.owner.query("SELECT lease.guard_related('contract', 'bonus', 'child')")
    assert "not from the file: public.bonus" in application.apply(place).check(YES).out
    application.edit("child = share", "")
    for _ in range(2):
        assert "'leasectl guard remove contract'" in application.apply(place).check(NO).err
    place.ctl("guard", "remove", "contract", app_database=application.owner.url)
    application.apply(place).check(YES)
    assert listed(place, application) == []


@pytest.mark.default_for("postgresql", "mariadb")
def test_former_login__keeps_its_privileges_only_while_it_is_connected(place, application):
    application.set_up(place)
    new = application.add_login(f"new_{application.tag}")
    application.edit(application.login, f"new_{application.tag}")
    revoke = ("--revoke", application.login)
    session = application.user.session()
    assert "still connected" in application.apply(place, *revoke, by=application.admin).check(YES).err and listed(
        place, application
    )
    if application.is_mysql:  # The owner sees no other login's sessions.
        application.apply(place, *revoke).check(PERMISSION)
        with pytest.raises(AssertionError, match="still connected"):
            application.run_as_administrator(application.script.read_text(encoding="utf-8"))
    session.enqueue(application.files, "a.png").commit()
    application.user.ending.close()
    step = {("former login", application.login): "outdated"}
    eventually(
        lambda: (
            other_than_in_place(application.apply(place, "--check", *revoke, by=application.admin).check(NO)) == step
        )
    )

    script = (
        Leasectl.of(place, app_database=application.owner.url)("apply", application.file, "--print-sql", *revoke)
        .check(YES)
        .out
    )
    for _ in range(2):
        application.run_as_administrator(script)
    assert other_than_in_place(application.apply(place).check(YES)) == {} and listed(place, application) == []
    with pytest.raises((psycopg2.Error, pymysql.Error), match="denied"):
        application.user.query("DELETE FROM leasehold_transfer")
    application.user.query("SELECT * FROM contract")
    new.session().enqueue(application.files, "b.png").commit()


def test_login_that_stays_the_forwarders__loses_nothing_while_it_is_connected(place, application):
    application.set_up(place)
    application.add_login(f"new_{application.tag}")
    application.edit(
        f"login = {application.login}", f"login = new_{application.tag}\nforwarder_login = {application.login}"
    )
    revoke = ("--revoke", application.login)
    session = application.user.session()
    assert "still connected" in application.apply(place, *revoke, by=application.admin).check(YES).err
    if application.is_mysql:
        application.apply(place, *revoke).check(PERMISSION)
        with pytest.raises(AssertionError, match="still connected"):
            application.run_as_administrator(application.script.read_text(encoding="utf-8"))
    session.query("DELETE FROM leasehold_transfer")
    application.user.ending.close()

    eventually(lambda: "still connected" not in application.apply(place, *revoke, by=application.admin).check(YES).err)
    with pytest.raises((psycopg2.Error, pymysql.Error), match="denied"):
        application.user.query("DELETE FROM leasehold_transfer")


@pytest.mark.default_for("postgresql")
def test_second_login__locks_nobody_out_until_the_advice_is_run(place, application):
    application.set_up(place)
    new = application.add_login(f"new_{application.tag}")
    if not application.is_mysql:
        application.admin.query(f"GRANT {application.login} TO new_{application.tag}")
    application.edit(application.login, f"new_{application.tag}")
    application.apply(place, by=application.admin).check(YES)
    rows = application.apply(place, "--check", by=application.admin).check(YES).json
    application.user.session().enqueue(application.files, "a.png").commit()
    application.user.ending.close()
    assert listed(place, application) == []

    (advice,) = (
        shlex.split(row["detail"].partition("run: leasectl")[2]) for row in rows if row["step"] == "former login"
    )
    ctl = Leasectl.of(place, app_database=application.admin.url)
    eventually(lambda: "still connected" not in ctl(*advice).check(YES).err)
    with pytest.raises((psycopg2.Error, pymysql.Error), match="denied"):
        application.user.query("DELETE FROM leasehold_transfer")
    new.session().enqueue(application.files, "b.png").commit()


@on_postgresql
def test_rate_for_a_minute__is_set_printed_and_removed(place, application):
    for old, new, stored in ("25/s", "90/min", [2, 90]), ("90/min", "3", [3, None]), ("= 3", "= 15/min", [1, 15]):
        application.edit(old, new)
        application.apply(place).check(YES)
        assert setting(place, application.transfers, "ARRAY[rate, rate_per_minute]") == stored
    forward_once(place, application)
    assert "rate = 15/min" in application.apply(place, "--print-file").check(YES).out
    application.edit("15/min", "0.25/s")
    assert "such as 25/s or 15/min" in application.apply(place).err
    application.edit("rate = 0.25/s", "")
    application.apply(place).check(YES)
    assert setting(place, application.transfers, "ARRAY[rate, rate_per_minute]") == [None, None]


def test_outdated_procedure__is_named_until_it_is_replaced(place, application):
    def reports():
        doctor = Leasectl.of(place, app_database=application.admin.url)("doctor", application.file).out
        return [
            "leasehold_withdraw" in said
            for said in (application.apply(place, by=application.admin).check(YES).err, doctor)
        ]

    if not application.is_mysql:
        pytest.skip("an upgrade on PostgreSQL replaces the functions itself")
    application.set_up(place)
    definition = application.admin.query("SHOW CREATE PROCEDURE leasehold_withdraw")[0][2]
    application.admin.query("DROP PROCEDURE leasehold_withdraw")
    application.admin.query("\n".join(line for line in definition.splitlines() if "v.kind" not in line))
    assert reports() == [True, True]
    application.admin.query("DROP PROCEDURE leasehold_withdraw")
    place.ctl("outbox", "install", app_database=application.admin.url)
    assert reports() == [False, False]


def test_former_login__still_works_in_another_database(place, application, other):
    other.edit(other.login, application.login)
    for one in (application, other):
        one.apply(place, by=one.admin).check(YES)
    application.edit(application.login, other.login)
    assert (
        states(application.apply(place, "--revoke", application.login, by=application.admin).check(YES))[
            "former login", application.login
        ]
        == "done"
    )
    other.apply(place, "--check", by=other.admin).check(YES)


@on_postgresql
@pytest.mark.parametrize("may_join", [True, False])
def test_hosted_administrator__runs_the_script_or_is_told_the_grant(place, application, may_join):
    hosted = application.add_login(name := f"hosted_{application.tag}")
    application.admin.query(f"ALTER DATABASE {application.admin.database.name} OWNER TO {name}")
    if may_join:
        application.admin.query(f"ALTER ROLE {name} CREATEROLE")
        if int(application.admin.query("SHOW server_version_num")[0][0]) >= 160000:  # as if it had created the role
            application.admin.query(
                f"GRANT {application.owner_login} TO {name} WITH ADMIN true, SET false, INHERIT false"
            )
    application.apply(place).check(PERMISSION)
    words = [f"{program_folder()}/psql", "-X", "-v", "ON_ERROR_STOP=1", "-f", application.script, hosted.url]
    done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=120)
    if may_join:
        assert done.returncode == 0, done.stderr
        assert hosted.query("SELECT pg_has_role(%s, 'USAGE')", application.owner_login) == [(False,)]
    else:
        assert (grant := f"GRANT {application.owner_login} TO {name}") in done.stderr
        application.admin.query(grant)
        subprocess.run(words, capture_output=True, check=True, timeout=120)
    application.apply(place, "--check").check(YES)


def test_script__gives_up_on_a_record_of_transfers_that_is_in_use(place, application):
    application.set_up(place)
    application.admin.query("ALTER TABLE leasehold_transfer DROP seal, DROP sent_at, DROP account")
    script = (
        Leasectl.of(place, app_database=application.admin.url)("apply", application.file, "--print-sql").check(YES).out
    )
    sender = application.user.session()
    sender.query("SELECT * FROM leasehold_transfer")
    with pytest.raises(AssertionError, match=r"(?i)lock (wait )?timeout"):
        application.run_as_administrator(script)
    sender.commit()
    application.run_as_administrator(script)
    application.apply(place, "--check").check(YES)
