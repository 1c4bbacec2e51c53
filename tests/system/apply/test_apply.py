"""leasectl apply brings an application to its set-up file, and never takes anything away."""

import concurrent.futures

import pytest

from adopters import application_on, other_than_in_place, states
from leasectl import DATA, NO, PERMISSION, YES, Leasectl
from postgres import Database, Postgres
from system import temporary_folder

WHO = ("--actor", "ann", "--reason", "a test")


def kind_of(place, name):
    return next((row for row in place.ctl_json("kind", "ls") if row["kind"] == name), None)


def guarded(place, application):
    rows = place.ctl_json("guard", "ls", app_database=application.admin.url)
    return {row["table"].split(".")[-1] for row in rows if row["protected"]}


def test_first_run__needs_at_most_one_script_and_the_second_changes_nothing(place, application):
    assert set(other_than_in_place(application.apply(place, "--plan").check(YES)).values()) == {"missing"}
    application.apply(place, "--check").check(NO)
    assert kind_of(place, application.files) is None

    application.set_up(place)
    assert guarded(place, application) == {"contract", "share"}
    place.ctl("guard", "check", app_database=application.admin.url)
    transfers, files = kind_of(place, application.transfers), kind_of(place, application.files)
    assert (transfers["rate"], transfers["keep_final_ms"], transfers["brake_after"]) == (25, 400 * 86400_000, 10)
    assert (files["attempts_max"], files["budget"], files["bundle_max"]) == (25, 100_000, 100)

    writer = application.user.session()
    writer.query("UPDATE contract SET memo = 'open'")
    writer.query("INSERT INTO share VALUES (1, 1, 50)")
    writer.enqueue(application.files, "a.png", delay=3600)
    for login in (application.owner, application.admin):
        again = application.apply(place, by=login).check(YES)
        assert other_than_in_place(again) == {} and "nothing was changed" in again.err
    application.apply(place, "--check", by=application.user).check(YES)
    assert (
        Leasectl.of(place, app_database=application.owner.url)("apply", application.file, "--print-sql").check(YES).out
        == ""
    )


def test_run_over_a_guarded_type__needs_the_database_or_the_choice_to_go_without(place, application):
    application.set_up(place)
    ctl, resource = Leasectl.of(place), ("--resource", "contract/1")
    assert "set LEASE_APP_DATABASE_FILE" in ctl("run", "a", *resource, "--", "true").check(DATA).err
    ctl("run", "a", *resource, "--", "true", LEASE_APP_DATABASE=application.user.url).check(YES)
    ctl("run", "a", *resource, "--allow-unguarded", "--", "true").check(YES)
    ctl("run", "a", "--resource", "report/daily", "--", "true").check(YES)
    assert "add --force" in ctl("hold", "contract/1", "--for", "1s", *WHO).check(NO).err
    ctl("hold", "contract/1", "--for", "1s", "--force", *WHO).check(YES)


def test_restricted_login__gets_everything_that_it_lacks_in_one_script(place, application):
    application.edit("[files", "[fenced statement]\n\n[files")
    done = application.apply(place, by=application.user).check(PERMISSION)
    assert str(application.script) in done.err
    left = {step for (step, _), state in states(done).items() if state == "left"}
    assert left - {"access"} == {"guard", "fenced table", "open tables", "outbox", "tables", "privileges"}
    for _ in range(2):
        application.run_as_administrator(application.script.read_text(encoding="utf-8"))
    assert set(other_than_in_place(application.apply(place, "--check", by=application.user).check(YES)).values()) <= {
        "unseen"
    }
    assert other_than_in_place(application.apply(place, by=application.admin).check(YES)) == {}
    if not application.is_mysql:
        owners = "SELECT DISTINCT nspowner::regrole::text FROM pg_namespace WHERE nspname LIKE 'lease%'"
        assert application.admin.query(owners) == [(application.owner_login,)]


def test_administrator__does_it_all_from_several_hosts_at_once(place, application):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda _: application.apply(place, by=application.admin).check(YES), range(3)))
    assert sorted("done" in states(run).values() for run in runs) == [False, False, True]
    assert guarded(place, application) == {"contract", "share"}


def test_mistakes__are_all_named_with_their_lines_before_any_change(place, application):
    application.edit("child = share", "child = shares")
    application.edit("[files", "[fenced nowhere]\n[kind nothing]\n[files")
    done = application.apply(place, by=application.admin).check(DATA)
    for mistake in (":5: guard contract", "shares", ":12: fenced table nowhere", ":13: kind nothing"):
        assert mistake in done.err
    assert "nothing was changed" in done.err and kind_of(place, application.transfers) is None


def test_misspelled_login__is_not_created(place, application):
    application.edit(application.login, "app_typo")
    assert "no login app_typo" in application.apply(place, by=application.admin).check(DATA).err


@pytest.mark.default_for("postgresql")
def test_operators_decisions__stay_and_nothing_is_narrowed(place, application):
    application.edit("[files", "[fenced statement]\n[files")
    application.apply(place, by=application.admin).check(YES)
    place.ctl("pause", application.transfers, *WHO)
    place.ctl("kind", "set", application.files, "--budget", "5")

    application.write(
        "[application]\nname = {name}\n[guard contract]\ncolumns = rate\n[transfers transfers-{tag}]\nkeep = 9d\n"
    )
    assert other_than_in_place(application.apply(place, by=application.admin).check(NO)) == {
        ("kind", application.transfers): "differs",
        ("guard", "contract"): "differs",
        ("section", "fenced statement"): "undeclared",
        ("section", f"files {application.files}"): "undeclared",
    }
    application.write("[application]\nname = {name}\n[guard contract]\nleave_open = share\n[files files-{tag}]\n")
    assert states(application.apply(place, by=application.admin).check(NO))["open tables", "contract"] == "differs"

    assert guarded(place, application) == {"contract", "share", "statement"}
    transfers = kind_of(place, application.transfers)
    assert (transfers["is_paused"], transfers["keep_final_ms"]) == (True, 400 * 86400_000)
    assert kind_of(place, application.files)["budget"] == 5


def test_changed_file__widens_the_guard_between_runs_and_sets_the_kind(place, application):
    application.apply(place, by=application.admin).check(YES)
    application.edit("child = share\nleave_open = payout, bonus", "child = share, bonus\nleave_open = payout")
    application.edit("25/s", "50")
    changes = {("kind", application.transfers): "outdated", ("guard", "contract"): "outdated"}
    assert other_than_in_place(application.apply(place, "--check", by=application.admin).check(NO)) == changes

    ctl = Leasectl.of(place, app_database=application.admin.url)
    during = ctl(
        "run",
        f"settlement/{application.name}",
        "--resource",
        "contract/1",
        "--",
        ctl.program,
        "apply",
        application.file,
    )
    assert during.code != YES and guarded(place, application) == {"contract", "share"}, during

    application.apply(place, by=application.admin).check(YES)
    assert (
        guarded(place, application) == {"contract", "share", "bonus"}
        and kind_of(place, application.transfers)["rate"] == 50
    )
    application.apply(place, "--check", by=application.admin).check(YES)


def test_drift__is_found_and_mended(place, application):
    application.apply(place, by=application.admin).check(YES)
    application.admin.query(f"REVOKE UPDATE ON leasehold_transfer FROM {application.login}")
    application.admin.query("DROP TABLE leasehold_due")
    place.kafka.delete_topics({f"{place.prefix}{application.files}.events"})
    expected = {
        ("kind", application.files): "outdated",
        ("tables", application.name): "missing",
        ("privileges", application.login): "missing",
    }
    assert other_than_in_place(application.apply(place, "--check", by=application.admin).check(NO)) == expected
    assert other_than_in_place(application.apply(place, by=application.admin).check(YES)) == dict.fromkeys(
        expected, "done"
    )
    application.apply(place, "--check", by=application.admin).check(YES)


def test_revoked_privilege__is_found_by_the_owner(place, application):
    application.set_up(place)
    privilege = (
        f"EXECUTE ON `{application.admin.database.name}`.*" if application.is_mysql else "USAGE ON SCHEMA lease_outbox"
    )
    application.admin.query(f"REVOKE {privilege} FROM {application.login}")
    assert states(application.apply(place, "--check").check(NO))["privileges", application.login] == "missing"
    application.set_up(place).apply(place, "--check").check(YES)
    application.user.session().enqueue(application.files, "a.png").commit()


def test_second_application__does_not_get_the_first_ones_kind(place, application):
    place.ctl("kind", "add", application.files, "--mode", "pool", "--outbox-of", "other")
    assert "belongs to the application other" in application.apply(place).check(DATA).err


def test_single_commands__give_a_file_that_changes_no_guard(place, application):
    application.owner.query(
        'CREATE TABLE "정산 line" (id int PRIMARY KEY, share_id int)'.replace('"', '`"'[not application.is_mysql])
    )
    link = '"정산 line"(share_id)=share(id)'.replace('"', '`"'[not application.is_mysql])
    ctl = Leasectl.of(place, app_database=application.admin.url)
    ctl("guard", "add", "contract", "--type", "deal", "--columns", "rate", "--child", "share", "--child", link).check(
        YES
    )
    ctl("guard", "fence", "statement").check(YES)
    ctl("guard", "grant", application.login).check(YES)
    ctl("outbox", "install").check(YES)
    ctl(
        "kind", "add", application.files, "--mode", "pool", "--attempts", "25", "--bundle", "100", "--budget", "7"
    ).check(YES)
    writer = application.admin.session().enqueue(application.files, "a.png", delay=3600)
    writer.commit()

    text = ctl("apply", "--print-file").check(YES).out
    for line in (f"login = {application.login}", "[guard deal]", "columns = rate", f"child = {link}", "budget = 7"):
        assert line in text.splitlines(), text
    application.file.write_text(text, encoding="utf-8")
    changes = other_than_in_place(application.apply(place, by=application.admin).check(YES))
    assert {step for step, _ in changes} - {"access"} == {"kind", "privileges", "tables"}  # The tables get indexes.
    assert ctl("apply", "--print-file").out == text


@pytest.mark.parametrize("server", ["mariadb", "mysql"])
@pytest.mark.parametrize("pattern", ["app%", "{}"])
def test_mysql_grant_on_a_pattern__is_not_shadowed(place, request, folder, server, pattern):
    with application_on(server, request, folder) as application:
        pattern = pattern.format(application.admin.database.name.replace("_", r"\_"))
        application.admin.query(f"GRANT SELECT ON `{pattern}`.* TO {application.login}")
        application.owner.query("CREATE TABLE country (id int)")
        application.set_up(place)
        assert application.user.query("SELECT * FROM country") == []
        application.user.session().enqueue(application.files, "a.png").commit()


def test_owner_without_createrole__is_told_and_later_roles_work(build):
    """On a server of its own, because roles belong to the server."""
    with temporary_folder(in_memory=True) as data:
        server = Postgres(f"{data}/postgres", fsync=False).start()
        try:
            server.query("CREATE ROLE owner LOGIN PASSWORD 'owner'")
            server.query("CREATE DATABASE shop OWNER owner")
            ctl = Leasectl(
                f"{build}/coordinator/cli/leasectl",
                app_database=server.conninfo("shop", user="owner", password="owner"),
            )
            assert "'leasectl apply' gives" in ctl("outbox", "install").check(YES).err
            server.query("CREATE ROLE lease_gate_user; CREATE ROLE lease_gate_keeper")
            assert "cannot create the roles" not in ctl("outbox", "install").check(YES).err
            function = "lease_gate.require(text, bigint, uuid, text)"
            may = f"SELECT has_function_privilege('lease_gate_user', '{function}', 'EXECUTE')"
            assert Database(server, "shop").value(may)
        finally:
            server.stop()
