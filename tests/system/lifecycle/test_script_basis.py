"""leasectl run over the application's own database: watched queries and pins, with psql and mariadb as scripts."""

import contextlib
import re
import shlex

import psycopg2
import pymysql
import pytest

from fixtures import folder_of
from leasectl import CONFIGURATION, DATA, NO, TEMPORARY, UNAVAILABLE, USAGE, YES, Leasectl, small_topics
from place import Place
from stage import Stage
from waiting import eventually

LOST = 76
WHO = ("--actor", "ann", "--reason", "a test")
TABLES = [
    "CREATE TABLE contract (id int PRIMARY KEY, rate int, memo varchar(20))",
    "CREATE TABLE payout (run varchar(80), rate int)",
    "INSERT INTO contract VALUES (1, 70, NULL), (2, 50, '')",
]
EDIT = "UPDATE contract SET rate = 10 WHERE id = 1"
REFUSED = (psycopg2.Error, pymysql.Error)


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    try:
        place.copy_schema()
        small_topics(place, 1)
        yield Stage(place, lanes=1)
    finally:
        place.close()


class Application:
    """A database with contracts, and settlement scripts over it. Every run has the same name."""

    def __init__(self, stage, database, url, client, folder):
        self.coordinator, self.query, self.client, self.folder = stage.place.database, database.query, client, folder
        self.ctl, self.connect = Leasectl.of(stage.place, app_database=url), database.connect
        self.name, self.started = database.name, []
        self.label = f"settlement/{self.name}"
        for statement in TABLES:
            self.query(statement)

    def watch(self, query="SELECT id, rate, memo FROM contract;\n"):
        path = self.folder / "watched.sql"
        path.write_text(query)
        return "--watch", path

    def sql(self, statements):
        """A shell command; variables are expanded."""
        return f'{self.client} "{statements}"'

    def pay(self, verify=False):
        insert = f"INSERT INTO payout SELECT '{self.name}', rate FROM contract WHERE id = 1"
        return self.sql(f"BEGIN; {'${LEASEHOLD_VERIFY:?}; ' if verify else ''}{insert}; COMMIT")

    def run(self, script, *options):
        return self.ctl("run", self.label, "--once", *options, "--", "sh", "-ec", script)

    def start(self, script, *options):
        """Returns once the script is waiting for go()."""
        wait = f"echo; until [ -e {self.folder}/go ]; do sleep .02; done"
        self.started.append(
            self.ctl.start("run", self.label, "--once", *options, "--", "sh", "-ec", f"{wait}; {script}")
        )
        assert self.started[-1].stdout.readline() == b"\n", self.started[-1].stderr.read()
        return self.started[-1]

    def go(self):
        (self.folder / "go").touch()
        return self.started[-1].wait(60)

    def paid(self):
        return [row[0] for row in self.query("SELECT rate FROM payout ORDER BY rate DESC")]

    def basis(self):
        sql = "SELECT basis ->> 'basis' FROM lease.timeline WHERE subject = %s AND event = 'finished'"
        return [row[0] for row in self.coordinator.query(sql, [self.name])]

    def edits(self, statement=EDIT):
        try:
            self.query(statement)
        except REFUSED as error:
            assert self.name in str(error)
            return False
        return True


@pytest.fixture(params=["postgresql", "mysql"])
def app(request, stage, postgres, tmp_path):
    if request.param == "mysql":
        database = request.getfixturevalue("mysql_database")
        server, url = database.server, database.url()
        login = f"-h 127.0.0.1 -P {server.port} -u {server.user} -p{server.password}"
        client = f"{server.client_program()} --no-defaults {login} {database.name} -Ne"
    else:
        database = postgres.create_database("app")
        request.addfinalizer(database.drop)
        url = database.uri()
        client = f"psql -XqAt {shlex.quote(url)} -c"
    application = Application(stage, database, url, client, tmp_path)
    yield application
    for process in application.started:
        process.kill()
        process.communicate(timeout=30)


@pytest.fixture
def guarded(app, stage):
    """The options of a run over contract 1. Resources are global, so the type has the database's name."""
    app.type = app.name.replace("_", "-")
    assert "has no guard" in app.ctl("guard", "check").check(CONFIGURATION).err
    app.ctl("guard", "add", "contract", "--type", app.type, "--columns", "rate").check(YES)
    return "--resource", f"{app.type}/1", "--require-guarded"


@pytest.mark.parametrize(
    "statement, basis",
    [
        ("UPDATE contract SET id = id + 10 WHERE id = 1; UPDATE contract SET id = 1 WHERE id = 11", "unchanged"),
        ("UPDATE contract SET memo = '' WHERE id = 1", "changed"),
        ("UPDATE contract SET rate = 120 - rate", "changed"),
    ],
)
def test_watch__finds_a_change_during_the_command(app, statement, basis):
    done = app.run(app.sql(statement), *app.watch())
    assert (done.code, app.basis()) == (YES if basis == "unchanged" else DATA, [basis]), done


def test_watch__a_retry_continues_only_over_the_same_results(app):
    assert app.run(f"{app.pay()}; echo ${{LEASEHOLD_BASIS-none}}; exit 3", *app.watch()).check(3).out == "none\n"
    app.query(EDIT)
    assert "--afresh" in app.run(app.pay(), *app.watch()).check(DATA).err
    app.query("UPDATE contract SET rate = 70 WHERE id = 1")
    assert app.run(f"{app.pay()}; echo $LEASEHOLD_BASIS; exit 3", *app.watch()).check(3).out == "unchanged\n"
    assert app.paid() == [70, 70]
    app.query(EDIT)
    app.run(f"{app.sql('DELETE FROM payout')}; {app.pay()}", "--afresh", *app.watch()).check(YES)
    assert (app.paid(), app.basis()) == ([10], ["unchanged"])


def test_watch__a_query_that_fails_is_never_unchanged(app):
    assert "watched.sql" in app.run(app.pay(), *app.watch("SELECT nothing FROM contract")).check(DATA).err
    app.run(app.pay(), *app.watch("DELETE FROM contract RETURNING id"))
    assert app.paid() == [] and len(app.query("SELECT id FROM contract")) == 2
    app.run(app.sql("ALTER TABLE contract DROP COLUMN memo"), *app.watch()).check(DATA)
    assert app.basis() == ["unknown"]


def test_watch__that_is_slow_reports_progress(app):
    sleep = "sleep(3.5)" if "psql" not in app.client else "pg_sleep(3.5)::text"
    said = app.run("true", *app.watch(f"SELECT {sleep}")).check(YES).err
    assert "still reading the watched queries, after 3 s" in said and "before the end, after 3 s" in said


def test_watch__refuses_what_it_cannot_use(stage, tmp_path):
    ctl, query = Leasectl.of(stage.place), tmp_path / "query.sql"
    words = ["run", "refused", "--watch", query, "--", "echo", "ran"]
    assert "No such file" in ctl(*words).check(USAGE).err
    query.write_text(" \n")
    assert "one query" in ctl(*words).check(USAGE).err
    query.write_text("SELECT 1")
    assert "LEASE_APP_DATABASE_FILE" in ctl(*words).check(USAGE).err
    assert ctl(*words, LEASE_APP_DATABASE=f"host={tmp_path}").check(UNAVAILABLE).out == ""


def test_pin__is_extended_and_blocks_edits_until_the_end(app, guarded):
    app.start(app.pay(verify=True), *guarded)
    resource = guarded[1]
    first = app.ctl("who", resource, "-o", "json", LEASE_DATABASE=None).check(YES).json
    assert (first["state"], first["kind"], first["lease"]) == ("taken", "settlement", app.name)
    eventually(
        lambda: app.ctl("who", resource, "-o", "json").json["lease_until"] > first["lease_until"], 60, "extended"
    )
    assert not app.edits() and app.edits("UPDATE contract SET rate = 5 WHERE id = 2")
    assert app.ctl("can-edit", resource, "-o", "json").check(NO).json["fence"] == first["fence"]
    app.ctl("can-edit", f"{app.type}/2").check(YES)
    for id in ("3", "02", "둘'"):
        assert app.ctl("who", f"{app.type}/{id}", "-o", "json").check(YES).json["state"] == "absent"
        assert "no such row" in app.ctl("can-edit", f"{app.type}/{id}").check(DATA).out
    assert (app.go(), app.paid(), app.basis()) == (YES, [70], ["unchanged"])
    assert app.edits()
    assert app.ctl("who", resource, "-o", "json").json["state"] == "free"
    app.ctl("guard", "check").check(YES)
    app.ctl("guard", "remove", app.type).check(YES)
    app.ctl("guard", "check").check(CONFIGURATION)


def test_pin__of_a_killed_run_expires_and_the_retry_does_not_mix_rates(app, guarded):
    whole = ("--resource", f"{app.type}/*", "--require-guarded")
    app.run(f"{app.pay(verify=True)}; exit 3", *whole).check(3)
    app.start("true", *whole, "--ttl", "2s").kill()
    eventually(app.edits, 60, "the rows thaw")
    assert "basis changed" in app.run(app.pay(verify=True), *whole, "--line", "1m").check(DATA).err
    assert app.paid() == [70] and app.edits("UPDATE contract SET rate = 20 WHERE id = 1")


@pytest.mark.parametrize("command", ["cancel", "release", "cancel --kind"])
def test_operator__stops_the_commit_before_the_next_renewal(app, guarded, command):
    app.start(app.pay(verify=True), *guarded, "--ttl", "10m")
    fence = app.ctl("who", guarded[1], "-o", "json").json["fence"]
    app.ctl("release", app.label, "--fence", fence + 1, *WHO).check(NO)
    assert not app.edits()
    words = {
        "cancel": ["cancel", app.label],
        "release": ["release", app.label, "--fence", fence],
        "cancel --kind": ["cancel", "--kind", "settlement", "--state", "held", "--prefix", app.name],
    }
    assert "revoked the pin" in app.ctl(*words[command], *WHO).check(YES).err
    assert app.edits()
    assert app.go() in (1, LOST)  # the extension that follows the start's report may meet the revocation first
    assert (app.paid(), app.basis()) == ([], [])


def test_who__does_not_call_a_locked_table_free(app, guarded):
    with contextlib.closing(app.connect()) as other:
        other.cursor().execute("BEGIN; LOCK contract" if "psql" in app.client else "LOCK TABLES contract WRITE")
        answer = app.ctl("who", guarded[1], "-o", "json").check(TEMPORARY).json
    assert (answer["state"], answer["reason"]) == ("unknown", "locked")


def test_lost_pin__stops_the_command(app, guarded):
    process = app.start(app.pay(), *guarded, "--ttl", "3s")
    app.query(f"{'SELECT' if 'psql' in app.client else 'CALL'} lease_guard.revoke_pin('{app.label}')")
    assert process.wait(60) == LOST and b"pin is revoked" in process.stderr.read()


def test_verify__also_works_in_the_coordinators_database(stage):
    database = stage.place.database
    database.query(
        "CREATE TABLE public.price AS SELECT 1 AS id, 5 AS amount; ALTER TABLE public.price ADD PRIMARY KEY (id)"
    )
    ctl = Leasectl.of(stage.place)
    ctl("guard", "add", "price", "--type", "price", "--columns", "amount").check(YES)
    verify = 'psql -XqAt "$LEASE_DATABASE" -c "${LEASEHOLD_VERIFY:?}"'
    cancel = f"{ctl.program} cancel settlement/prices --actor ann --reason test >&2"
    words = ["run", "settlement/prices", "--resource", "price/1", "--", "sh", "-ec"]
    ctl(*words, verify, LEASE_APP_DATABASE=database.conninfo).check(YES)
    done = ctl(*words, f"{cancel}; {verify}; echo committed", LEASE_APP_DATABASE=database.conninfo).check(1)
    assert done.out == "" and "cancelled" in done.err and "not revoked" not in done.err


def test_pin__that_is_refused_leaves_the_run_free(app, guarded):
    done = app.run("echo ran", "--resource", f"{app.type}/3").check(DATA)
    assert f"no such row: {app.type}/3" in done.err and done.out == ""
    app.start("true", *guarded)
    other = app.ctl("run", f"{app.label}-all", "--resource", f"{app.type}/*", "--", "echo", "ran").check(TEMPORARY)
    assert app.label in other.err and other.out == ""
    assert (app.go(), app.basis()) == (YES, ["unchanged"])


@pytest.fixture
def fenced(app):
    """A script's statement that pays into a fenced table."""
    app.query("ALTER TABLE payout ADD fence bigint")
    app.ctl("guard", "fence", "payout").check(YES)
    app.ctl("guard", "check").check(YES)
    return app.sql("INSERT INTO payout VALUES ('', 70, $LEASEHOLD_FENCE)")


def test_fenced_table__takes_rows_of_a_run_without_resources(app, fenced):
    app.run(fenced).check(YES)
    assert (app.paid(), app.basis()) == ([70], [None])
    assert [line["protected"] for line in app.ctl("guard", "ls", "-o", "json").json] == [True]
    app.ctl("guard", "remove", "--fenced", "payout").check(YES)
    app.ctl("guard", "check").check(CONFIGURATION)


@pytest.mark.parametrize("command", ["cancel", "release"])
def test_fenced_table__refuses_a_script_that_the_operator_has_stopped(app, fenced, command):
    app.start(fenced, "--ttl", "10m")
    ((fence,),) = app.query("SELECT fence FROM lease_guard.pinned")
    assert "revoked the pin" in app.ctl(command, app.label, *["--fence", fence] * (command == "release"), *WHO).err
    assert app.go() in (1, LOST) and app.paid() == []


def test_cancel__is_temporary_for_as_long_as_a_transaction_may_commit(app, fenced):
    app.start(fenced, "--ttl", "10m")
    ((fence,),) = app.query("SELECT fence FROM lease_guard.pinned")
    cancel = ("cancel", app.label, "--wait", "3", *WHO)
    with contextlib.closing(app.connect()) as writer:
        writer.cursor().execute("BEGIN")
        writer.cursor().execute(f"INSERT INTO payout VALUES ('', 70, {fence})")
        for _ in range(2):
            assert "may still commit" in app.ctl(*cancel).check(TEMPORARY).err
        writer.cursor().execute("ROLLBACK")
    assert "may still commit" not in app.ctl(*cancel).check(NO).err
    assert app.go() in (1, LOST) and app.paid() == []


def test_fenced_table__names_the_cause_when_the_run_has_no_pin(app, fenced):
    with pytest.raises(Exception, match="lost: .* does not name this database"):
        app.query("INSERT INTO payout VALUES ('', 70, 7)")


def test_run__does_not_finish_after_its_pin_without_rows_was_lost(app, fenced):
    revoke = app.sql(f"{'SELECT' if 'psql' in app.client else 'CALL'} lease_guard.revoke_pin('{app.label}')")
    app.run(f"{fenced}; {revoke}", "--ttl", "10m").check(LOST)
    assert app.basis() == []


def test_job_without_resources__runs_while_the_database_is_down(stage, tmp_path):
    done = Leasectl.of(stage.place, app_database=f"host={tmp_path}")("run", "nightly", "--", "echo", "ran").check(YES)
    assert done.out == "ran\n" and "without a pin" in done.err


def test_password__is_read_from_its_file_again_for_each_connection(app, guarded, tmp_path):
    is_mysql, user, path = "psql" not in app.client, f"renewed_{app.name}"[:32], tmp_path / "url"

    def set_password(verb, password):
        app.query(f"{verb} USER {user} {'IDENTIFIED BY' if is_mysql else 'PASSWORD'} '{password}'")
        path.touch(0o600)
        path.write_text(re.sub("//.*@", f"//{user}:{password}@", url) + "\n")

    url = app.ctl.environment.pop("LEASE_APP_DATABASE")
    app.ctl.environment["LEASE_APP_DATABASE_FILE"] = str(path)
    set_password("CREATE", "first")
    app.query(f"GRANT ALL ON *.* TO {user}" if is_mysql else f"ALTER USER {user} SUPERUSER")
    try:
        app.start("true", *guarded, *app.watch())
        set_password("ALTER", "second")
        assert (app.go(), app.basis()) == (YES, ["unchanged"])
    finally:
        app.query(f"DROP USER {user}")


@pytest.mark.parametrize("app", ["postgresql"], indirect=True)
def test_watch__reads_times_in_the_zone_of_the_login(app):
    app.query(f"ALTER DATABASE {app.name} SET timezone = 'Asia/Seoul'")
    app.query("CREATE TABLE sale AS SELECT timestamptz '2026-06-01 01:00+09' AS at, 5 AS amount")
    watch = app.watch("SELECT amount FROM sale WHERE at >= '2026-06-01'")
    app.run(app.sql("UPDATE sale SET amount = 6"), *watch).check(DATA)
    assert app.basis() == ["changed"]


def test_run__says_what_its_pin_waits_for_and_fails_as_blocked(app, guarded):
    editor = app.connect()
    editor.cursor().execute("BEGIN")
    editor.cursor().execute(EDIT)
    with contextlib.closing(editor):
        assert "the pin waits for a transaction" in app.run(app.pay(), *guarded, "--wait", "3").check(TEMPORARY).err
    assert app.ctl("show", app.label, "-o", "json").json["code"] == "blocked"
    app.run(app.pay(), *guarded).check(YES)
