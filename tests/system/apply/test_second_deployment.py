"""leasectl apply meets an operator's values, another database's kinds, and logins that may not do everything."""

import shlex
import subprocess

import psycopg2
import pymysql
import pytest

from adopters import application_on, other_than_in_place, states
from leasectl import NO, PERMISSION, YES, Leasectl
from outboxes import app_on
from postgres import program_folder
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
on_postgresql = pytest.mark.parametrize("shop", ["postgresql"], indirect=True)


@pytest.fixture
def other(request, folder, shop):
    with application_on(request.node.callspec.params["shop"], request, folder) as other:
        yield other


def setting(place, kind, name):
    return place.database.query(f"SELECT {name} FROM lease.kinds WHERE kind = %s", [kind])[0][0]


def listed(place, shop):
    rows = place.ctl_json("stuck", "--problem", "setup_differs", "-n", "1000", ok=(YES, NO))
    return [row for row in rows if row["subject"] == shop.name]


def forward_once(place, shop):
    forwarder = shop.admin.forwarder(place, app_setup=shop.file)
    allowed = "SELECT 1 FROM lease.outbox_sources WHERE is_allowed AND kind IN (%s, %s)"
    eventually(lambda: len(place.database.query(allowed, [shop.files, shop.transfers])) == 2, 60)
    forwarder.kill()


@on_postgresql
def test_operators_value__is_named_if_overwritten_and_stays_if_the_key_is_removed(place, shop):
    shop.set_up(place)
    place.ctl("kind", "set", shop.transfers, "--rate", "2")
    assert "rate from an operator's 2 to 25" in shop.apply(place).check(YES).err
    assert setting(place, shop.transfers, "rate") == 25
    place.ctl("kind", "set", shop.transfers, "--rate", "2")
    shop.edit("rate = 25/s", "")
    assert "not from the file: rate 2" in shop.apply(place).check(YES).out
    assert setting(place, shop.transfers, "rate") == 2


@pytest.mark.default_for("postgresql-apply")
@pytest.mark.parametrize("known_by", ["apply", "forwarder"])
def test_staging__does_not_change_productions_kind(place, shop, other, known_by):
    shop.set_up(place)
    if known_by == "forwarder":  # as after an upgrade from 0.7.0
        forward_once(place, shop)
        place.database.query("DELETE FROM lease.kind_setup WHERE application = %s", [shop.name])
    assert "Rename the kind" in shop.apply(place, by=other.admin).check(YES).err
    shop.edit("25/s", "900/s")
    assert states(shop.apply(place, by=other.admin).check(NO))["kind", shop.transfers] == "differs"
    assert setting(place, shop.transfers, "rate") == 25

    shop.edit("900/s", "30/s")
    shop.apply(place).check(YES)
    assert setting(place, shop.transfers, "rate") == 30
    (problem,) = listed(place, shop)
    assert other.admin.database.name in problem["cause"] and "rate from 25 to 900" in problem["cause"]
    place.ctl(*shlex.split(problem["choices"][1]["command"])[1:])
    assert listed(place, shop) == []


@pytest.mark.parametrize("how", ["move", "shard", "take-over"])
def test_database_that_an_operator_has_accepted__changes_the_kind(request, place, shop, how):
    shop.write("[application]\nname = {name}\n[transfers transfers-{tag}]\nrate = 25/s\n[files files-{tag}]\n")
    shop.apply(place, by=shop.admin).check(YES)
    forward_once(place, shop)
    with app_on(request.node.callspec.params["shop"], request) as new:
        new.load(shop.admin.dump())
        shop.apply(place, by=new).check(YES)
        shop.edit("25/s", "30/s")
        shop.apply(place, by=new).check(NO)
        if how == "take-over":
            shop.apply(place, "--take-over", by=new).check(YES)
        else:
            place.ctl("outbox", "allow", shop.transfers, *WHO, *["--move"] * (how == "move"), app_database=new.url)
        shop.edit("30/s", "35/s")
        shop.apply(place, by=new).check(YES)
    assert setting(place, shop.transfers, "rate") == 35 and listed(place, shop) == []


@on_postgresql
def test_shared_kind__has_each_key_from_one_application_and_gets_its_own_value_back(place, shop, other):
    built_in = setting(place, "settlement", "ttl_max_ms")
    shop.write("[application]\nname = {name}\n[kind settlement]\nttl_max = 5h\n")
    shop.apply(place).check(YES)
    other.write("[application]\nname = {name}\n[kind settlement]\nttl_max = 6h\n")
    assert f"belongs to the application {shop.name}" in other.apply(place).check(NO).err
    other.edit("ttl_max = 6h", "max_held = 50")
    other.apply(place).check(YES)
    shop.edit("ttl_max = 5h", "")
    shop.apply(place).check(YES)
    assert setting(place, "settlement", "ARRAY[ttl_max_ms, max_held]") == [built_in, 50]


def test_restricted_login__gets_a_script_that_freezes_the_new_column(place, shop):
    shop.edit("child = share", "child = share\ncolumns = rate")
    shop.set_up(place)
    assert listed(place, shop) == []
    shop.edit("columns = rate", "columns = rate, memo")
    shop.apply(place, by=shop.user).check(PERMISSION)
    assert "guard contract" in listed(place, shop)[0]["cause"]
    shop.run_as_administrator(shop.script.read_text(encoding="utf-8"))
    shop.apply(place, by=shop.user).check(YES)
    assert listed(place, shop) == []

    words = ["run", f"settlement/{shop.name}", "--resource", "contract/1", "--", "sh", "-c"]
    began, may_end = shop.folder / "began", shop.folder / "may-end"
    script = 'touch "$0"; until [ -e "$1" ]; do sleep 0.1; done'
    environment = place.environment(app_database=shop.admin.url) | {"PATH": "/usr/bin:/bin"}
    with subprocess.Popen([place.program("leasectl"), *words, script, began, may_end], env=environment):
        try:
            eventually(began.exists, 60)
            with pytest.raises((psycopg2.Error, pymysql.Error), match=shop.name):
                shop.user.query("UPDATE contract SET memo = 'late' WHERE id = 1")
        finally:
            may_end.touch()


@on_postgresql
def test_table_that_was_guarded_by_hand__stays_and_the_advice_removes_one_of_the_file(place, shop):
    shop.edit("payout, bonus", "payout")
    shop.set_up(place)
    shop.owner.query("SELECT lease.guard_related('contract', 'bonus', 'child')")
    assert "not from the file: public.bonus" in shop.apply(place).check(YES).out
    shop.edit("child = share", "")
    for _ in range(2):
        assert "'leasectl guard remove contract'" in shop.apply(place).check(NO).err
    place.ctl("guard", "remove", "contract", app_database=shop.owner.url)
    shop.apply(place).check(YES)
    assert listed(place, shop) == []


@pytest.mark.default_for("postgresql")
def test_former_login__keeps_its_privileges_only_while_it_is_connected(place, shop):
    shop.set_up(place)
    new = shop.add_login(f"new_{shop.tag}")
    shop.edit(shop.login, f"new_{shop.tag}")
    revoke = ("--revoke", shop.login)
    session = shop.user.session()
    assert "still connected" in shop.apply(place, *revoke, by=shop.admin).check(YES).err and listed(place, shop)
    if shop.is_mysql:  # The owner sees no other login's sessions.
        shop.apply(place, *revoke).check(PERMISSION)
        with pytest.raises(AssertionError, match="still connected"):
            shop.run_as_administrator(shop.script.read_text(encoding="utf-8"))
    session.enqueue(shop.files, "a.png").commit()
    shop.user.ending.close()
    step = {("former login", shop.login): "outdated"}
    eventually(lambda: other_than_in_place(shop.apply(place, "--check", *revoke, by=shop.admin).check(NO)) == step)

    script = Leasectl.of(place, app_database=shop.owner.url)("apply", shop.file, "--print-sql", *revoke).check(YES).out
    for _ in range(2):
        shop.run_as_administrator(script)
    assert other_than_in_place(shop.apply(place).check(YES)) == {} and listed(place, shop) == []
    with pytest.raises((psycopg2.Error, pymysql.Error), match="denied"):
        shop.user.query("DELETE FROM leasehold_transfer")
    shop.user.query("SELECT * FROM contract")
    new.session().enqueue(shop.files, "b.png").commit()


@pytest.mark.default_for("postgresql")
def test_second_login__locks_nobody_out_until_the_advice_is_run(place, shop):
    shop.set_up(place)
    new = shop.add_login(f"new_{shop.tag}")
    if not shop.is_mysql:
        shop.admin.query(f"GRANT {shop.login} TO new_{shop.tag}")
    shop.edit(shop.login, f"new_{shop.tag}")
    shop.apply(place, by=shop.admin).check(YES)
    rows = shop.apply(place, "--check", by=shop.admin).check(YES).json
    shop.user.session().enqueue(shop.files, "a.png").commit()
    shop.user.ending.close()
    assert listed(place, shop) == []

    (advice,) = (
        shlex.split(row["detail"].partition("run: leasectl")[2]) for row in rows if row["step"] == "former login"
    )
    ctl = Leasectl.of(place, app_database=shop.admin.url)
    eventually(lambda: "still connected" not in ctl(*advice).check(YES).err)
    with pytest.raises((psycopg2.Error, pymysql.Error), match="denied"):
        shop.user.query("DELETE FROM leasehold_transfer")
    new.session().enqueue(shop.files, "b.png").commit()


@on_postgresql
def test_rate_for_a_minute__is_set_printed_and_removed(place, shop):
    for old, new, stored in ("25/s", "90/min", [2, 90]), ("90/min", "3", [3, None]), ("= 3", "= 15/min", [1, 15]):
        shop.edit(old, new)
        shop.apply(place).check(YES)
        assert setting(place, shop.transfers, "ARRAY[rate, rate_per_minute]") == stored
    forward_once(place, shop)
    assert "rate = 15/min" in shop.apply(place, "--print-file").check(YES).out
    shop.edit("15/min", "0.25/s")
    assert "such as 25/s or 15/min" in shop.apply(place).err
    shop.edit("rate = 0.25/s", "")
    shop.apply(place).check(YES)
    assert setting(place, shop.transfers, "ARRAY[rate, rate_per_minute]") == [None, None]


def test_outdated_procedure__is_named_until_it_is_replaced(place, shop):
    def reports():
        doctor = Leasectl.of(place, app_database=shop.admin.url)("doctor", shop.file).out
        return ["leasehold_withdraw" in said for said in (shop.apply(place, by=shop.admin).check(YES).err, doctor)]

    if not shop.is_mysql:
        pytest.skip("an upgrade on PostgreSQL replaces the functions itself")
    shop.set_up(place)
    definition = shop.admin.query("SHOW CREATE PROCEDURE leasehold_withdraw")[0][2]
    shop.admin.query("DROP PROCEDURE leasehold_withdraw")
    shop.admin.query("\n".join(line for line in definition.splitlines() if "v.kind" not in line))
    assert reports() == [True, True]
    shop.admin.query("DROP PROCEDURE leasehold_withdraw")
    place.ctl("outbox", "install", app_database=shop.admin.url)
    assert reports() == [False, False]


def test_former_login__still_works_in_another_database(place, shop, other):
    other.edit(other.login, shop.login)
    for application in (shop, other):
        application.apply(place, by=application.admin).check(YES)
    shop.edit(shop.login, other.login)
    assert (
        states(shop.apply(place, "--revoke", shop.login, by=shop.admin).check(YES))["former login", shop.login]
        == "done"
    )
    other.apply(place, "--check", by=other.admin).check(YES)


@on_postgresql
@pytest.mark.parametrize("may_join", [True, False])
def test_hosted_administrator__runs_the_script_or_is_told_the_grant(place, shop, may_join):
    hosted = shop.add_login(name := f"hosted_{shop.tag}")
    shop.admin.query(f"ALTER DATABASE {shop.admin.database.name} OWNER TO {name}")
    if may_join:
        shop.admin.query(f"ALTER ROLE {name} CREATEROLE")
        if int(shop.admin.query("SHOW server_version_num")[0][0]) >= 160000:  # as if it had created the role
            shop.admin.query(f"GRANT {shop.owner_login} TO {name} WITH ADMIN true, SET false, INHERIT false")
    shop.apply(place).check(PERMISSION)
    words = [f"{program_folder()}/psql", "-X", "-v", "ON_ERROR_STOP=1", "-f", shop.script, hosted.url]
    done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=120)
    if may_join:
        assert done.returncode == 0, done.stderr
        assert hosted.query("SELECT pg_has_role(%s, 'USAGE')", shop.owner_login) == [(False,)]
    else:
        assert (grant := f"GRANT {shop.owner_login} TO {name}") in done.stderr
        shop.admin.query(grant)
        subprocess.run(words, capture_output=True, check=True, timeout=120)
    shop.apply(place, "--check").check(YES)


def test_script__gives_up_on_a_record_of_transfers_that_is_in_use(place, shop):
    shop.set_up(place)
    shop.admin.query(
        "ALTER TABLE leasehold_transfer DROP currency, DROP payment, DROP keyed_at, DROP verdict, DROP noticed"
    )
    script = Leasectl.of(place, app_database=shop.admin.url)("apply", shop.file, "--print-sql").check(YES).out
    sender = shop.user.session()
    sender.query("SELECT * FROM leasehold_transfer")
    with pytest.raises(AssertionError, match=r"(?i)lock (wait )?timeout"):
        shop.run_as_administrator(script)
    sender.commit()
    shop.run_as_administrator(script)
    shop.apply(place, "--check").check(YES)
