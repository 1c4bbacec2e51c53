"""The script of `leasectl apply --print-removal`."""

import contextlib
import re
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from adopters import application_on
from leasectl import CONFIGURATION, NO, YES, Leasectl
from mysql_guard import run_client
from outboxes import app_on
from pages import snippet
from waiting import eventually

on_postgresql = pytest.mark.parametrize("application", ["postgresql"], indirect=True)
on_mysql = pytest.mark.parametrize("application", ["mariadb", "mysql"], indirect=True)


def removal(place, application, *words):
    return Leasectl.of(place, app_database=application.owner.url)("apply", application.file, "--print-removal", *words)


@pytest.fixture
def other(request, folder, application):
    with application_on(request.node.callspec.params["application"], request, folder) as other:
        yield other


def schema_of(application):
    """The database's dump, and on MySQL the grants."""
    lines = [line for line in application.admin.dump().splitlines() if not re.match(r"--|\\(un)?restrict", line)]
    if application.is_mysql:
        for login in application.login, application.owner_login:
            lines += sorted(application.admin.query(f"SHOW GRANTS FOR {login}"))
    return lines


def run_over_contract(place, application, name):
    place.ctl(
        "run",
        f"settlement/{application.name}-{name}",
        "--resource",
        "contract/1",
        "--",
        "/bin/true",
        app_database=application.user.url,
    )


def interrupt_removal_at(table, place, application):
    """The guarded table must stay writable."""
    script = removal(place, application, "--drop-records").check(YES).out
    reader = application.admin.session()
    reader.query(f"SELECT * FROM {table}")
    with pytest.raises(AssertionError, match="timeout"):
        application.run_as_administrator(script)
    reader.commit()
    for change in "+ 1", "- 1":
        application.owner.query(f"UPDATE contract SET rate = rate {change}")


def test_removal__restores_the_schema_and_leaves_another_application_alone(request, folder, place, application):
    at_first = schema_of(application)
    application.set_up(place)
    with application_on(request.node.callspec.params["application"], request, folder) as other:
        before = [schema_of(application), schema_of(other)]
        other.edit("[files", "[fenced statement]\ncolumn = fence\n[files")
        other.set_up(place)
        run_over_contract(place, other, "only")
        other.user.session().enqueue(other.files, "waiting.png", delay=3600).commit()
        script = removal(place, other, "--drop-records").check(YES).out
        with pytest.raises(AssertionError, match="for another database"):
            application.run_as_administrator(script)
        other.run_as_administrator(script)
        assert [schema_of(application), schema_of(other)] == before

        application.apply(place, "--check").check(YES)
        run_over_contract(place, application, "afterwards")
        for table in application.admin.table_of(application.is_mysql), "contract", "leasehold_transfer":
            interrupt_removal_at(table, place, application)
        application.run_as_administrator(removal(place, application, "--drop-records").check(YES).out)
        assert schema_of(application) == at_first


@pytest.mark.parametrize("login", ["owner", "admin"])
def test_records__can_be_dropped_after_the_removal(place, application, login):
    application.set_up(place)
    script = removal(place, application).check(YES).out
    application.run_as_administrator(script)
    assert ("--   DROP DATABASE IF EXISTS lease_guard;" in script) == application.is_mysql
    application.user.query("SELECT * FROM leasehold_job")
    with pytest.raises(Exception, match="denied"):
        application.user.query("DELETE FROM leasehold_job")
    assert place.ctl_json("stuck", "--problem", "not_visible", app_database=application.owner.url, ok=(YES, NO)) == []
    later = application.apply(place, "--print-removal", "--drop-records", by=getattr(application, login))
    application.run_as_administrator(later.check(YES).out)
    assert "leasehold_" not in application.admin.dump()


@pytest.mark.parametrize("application", ["mysql"], indirect=True)
def test_shared_login__keeps_what_an_application_with_only_jobs_needs(place, application, other):
    other.write(f"[application]\nname = {{name}}\nlogin = {application.login}\n[jobs]\n")
    for one in application, other:
        one.apply(place, by=one.admin).check(YES)
    application.run_as_administrator(application.apply(place, "--print-removal", by=application.admin).check(YES).out)
    application.user.query("SELECT * FROM performance_schema.metadata_locks")


def assert_script_refuses(application, script, cause):
    with pytest.raises(AssertionError, match=f"nothing is removed: {cause}"):
        application.run_as_administrator(script)


def assert_both_refuse(place, application, script, cause):
    assert cause in (done := removal(place, application).check(NO)).err and done.out == ""
    assert_script_refuses(application, script, cause)


def try_open_work(place, application, script):
    def assert_refused(cause, undo):
        assert_both_refuse(place, application, script, cause)
        application.owner.query(undo)

    outbox = application.admin.table_of(application.is_mysql)
    application.owner.query(
        "INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES ('settlement/a/1', '', 0, 0, 'working')"
    )
    assert_refused("a period is running", "DELETE FROM leasehold_job WHERE state = 'working'")
    application.owner.query(
        "INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures)"
        " VALUES ('settlement/a/1', 'ann', 'returned', '10', 0, 1, 1, 0)"
    )
    assert_refused("a transfer is not recorded as sent", "DELETE FROM leasehold_transfer")
    application.user.session().enqueue(application.transfers, "settlement/a/1/ann").commit()
    assert_refused("the outbox has work", f"DELETE FROM {outbox}")
    application.user.session().enqueue(application.files, "a.png", {"leasehold.purge": True}, 3600).commit()
    if application.is_mysql:  # The forwarder marks a waiting purge in this way.
        application.owner.query(f"UPDATE {outbox} SET serial = 0")
    assert_refused("a file is in quarantine", snippet("removal.md", "purge").replace("lease_outbox.item", outbox))
    assert application.admin.keys("due_at < '2001-01-01'") == ["a.png"]
    application.owner.query(f"DELETE FROM {outbox}")


def try_dropping_the_record_of_a_payment(place, application):
    script = removal(place, application, "--drop-records").check(YES).out
    application.owner.query(
        "INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures)"
        " VALUES ('settlement/a/1', 'ann', 'sent', '10', 0, 1, 1, 0)"
    )
    assert "money that may have left: settlement/a/1" in removal(place, application, "--drop-records").check(NO).err
    assert_script_refuses(application, script, "the records are of money that may have left")


def try_run_in_progress(place, application, script, names_database=True):
    def call(routine, *arguments):
        marks = ", ".join(["%s"] * (2 + len(arguments)))
        verb = "CALL" if application.is_mysql else "SELECT * FROM"
        ((outcome, _),) = session.query(f"{verb} lease_guard.{routine}({marks})", fence, claim_id, *arguments)
        session.commit()
        return outcome

    ((fence,),) = place.database.query("SELECT nextval('lease.fence')")
    session, claim_id = application.user.session(), str(uuid.uuid4())
    if application.is_mysql and names_database:
        session.query("SET @lease_guard_database = DATABASE()")
    assert call("open_pin", "settlement/night", "batch-1", 600_000) == "intact"
    assert call("pin_rows", "contract", '["1"]') == "pinned"
    assert_both_refuse(place, application, script, "a run is in progress")
    call("close_pin")


def try_script_of_another_database(application, script):
    own_name = application.admin.database.name.encode().hex()
    assert_script_refuses(application, re.sub(f"(?i){own_name}", "00", script), "this script is for another database")


def try_own_sql(place, application, script):
    if application.is_mysql:
        application.owner.query("CREATE VIEW queued AS SELECT name FROM leasehold_outbox")
        assert_both_refuse(place, application, script, "your own SQL uses Leasehold")
    else:
        application.owner.query("CREATE VIEW queued AS SELECT name FROM lease_outbox.item")
        assert_script_refuses(application, script, r"an object of yours depends.*\s+DETAIL: +view queued")
    application.owner.query("DROP VIEW queued")


def try_row_that_commits_during_the_script(application, script):
    waiting = (
        "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND (INSTR(state, 'metadata lock')"
        " OR id IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'))"
        if application.is_mysql
        else "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'"
    )
    session = application.user.session().enqueue(application.transfers, "settlement/a/1/ann")
    with ThreadPoolExecutor() as threads:
        refusal = threads.submit(assert_script_refuses, application, script, "the outbox has")
        eventually(lambda: refusal.done() or application.admin.query(waiting), 60, "the script waits", 0.2)
        session.commit()
        refusal.result()
    application.owner.query(f"DELETE FROM {application.admin.table_of(application.is_mysql)}")


def try_application_in_another_schema(place, application, script):
    application.owner.query("CREATE SCHEMA tenant CREATE TABLE leasehold_job (run text)")
    assert_both_refuse(place, application, script, "a coordinator or a second application is in this database")
    application.owner.query("DROP SCHEMA tenant CASCADE")


def try_trigger_that_the_script_lacks(application, script):
    """A client that goes on after the refusal must drop nothing either."""
    database, triggers = application.admin.database, len(application.admin.query("SHOW TRIGGERS"))
    application.admin.query("CREATE TRIGGER lease_guard_late BEFORE INSERT ON document FOR EACH ROW DO @lease_guard_x")
    assert_script_refuses(application, script, "print this script again, as the owner")
    with contextlib.suppress(AssertionError):  # The clients differ in their exit status.
        run_client(database.server, "mysql", "--force", database.name, given=script)
    assert len(application.admin.query("SHOW TRIGGERS")) == triggers + 1
    application.admin.query("DROP TRIGGER lease_guard_late")


def try_without_the_coordinator(place, application):
    ctl = Leasectl.of(place, app_database=application.owner.url)
    done = ctl("apply", application.file, "--print-removal", LEASE_DATABASE=None).check(CONFIGURATION)
    assert "LEASE_DATABASE" in done.err and done.out == ""


def try_period_that_is_sealed_again(application, script):
    application.owner.query("UPDATE leasehold_job SET fence = fence + 1")
    assert_script_refuses(application, script, "a period was sealed or redone")
    application.owner.query("UPDATE leasehold_job SET fence = fence - 1")


def try_neighbor_with_only_jobs(place, application):
    """Returns a script, as for a neighbor that leaves too."""
    neighbor = application.folder / "neighbor.ini"
    neighbor.write_text("[application]\nname = neighbor\n[jobs]\n")
    place.ctl("apply", neighbor, app_database=application.owner.url)
    assert "another application is set up in this database: neighbor" in removal(place, application).check(NO).err
    return removal(place, application, "--despite", "former,neighbor").check(YES).out


def try_guard_of_another_database(request, place, application, script):
    """Ends with the removal, which must leave that guard in force."""
    with app_on(request.node.callspec.params["application"], request) as other:
        other.query("CREATE TABLE album (id int PRIMARY KEY, document_id int)")
        link = f"{application.admin.database.name}.document(id)=album(document_id)"
        place.ctl("guard", "add", "album", "--type", "album", "--reference", link, app_database=other.url)
        assert_both_refuse(place, application, script, "a guard has tables in this database and in another")
        place.ctl("guard", "remove", f"album@{other.database.name}", app_database=application.admin.url)
        place.ctl("guard", "add", "album", "--type", "album", app_database=other.url)
        application.run_as_administrator(script)
        place.ctl("guard", "check", app_database=other.url)
        place.ctl("guard", "remove", "album", app_database=other.url)


@pytest.mark.default_for("postgresql", "mariadb")
def test_removal__is_refused_by_the_command_and_by_an_earlier_script(request, place, application):
    """The obstacles share one set-up, because that takes longer than all of them."""
    application.set_up(place)
    application.owner.query(
        "INSERT INTO leasehold_job (run, part, fence, commits, state, last_position)"
        """ VALUES ('settlement/sealed/1', '', 0, 1, 'finished', '{"seal": "5"}')"""
    )
    script = removal(place, application).check(YES).out
    try_without_the_coordinator(place, application)
    try_open_work(place, application, script)
    try_dropping_the_record_of_a_payment(place, application)
    try_period_that_is_sealed_again(application, script)
    try_run_in_progress(place, application, script)
    try_script_of_another_database(application, script)
    try_own_sql(place, application, script)
    try_row_that_commits_during_the_script(application, script)
    if application.is_mysql:
        try_trigger_that_the_script_lacks(application, script)
    else:
        try_application_in_another_schema(place, application, script)
    application.apply(place, "--check").check(YES)

    whole_file = application.file.read_text(encoding="utf-8")
    application.write("[application]\nname = {name}\n[jobs]\n")
    assert "what the file lacks: guard contract" in removal(place, application).check(NO).err
    application.write(whole_file)
    if application.is_mysql:
        try_guard_of_another_database(request, place, application, script)
    else:
        application.run_as_administrator(try_neighbor_with_only_jobs(place, application))


FUNCTION = "CREATE FUNCTION tidy() RETURNS void LANGUAGE plpgsql {} AS $$ BEGIN PERFORM {}; END $$"


@on_postgresql
def test_removal__is_refused_for_each_use_on_postgresql(place, application):
    application.set_up(place)
    script = removal(place, application, "--drop-records").check(YES).out
    for setting, use in [
        ("", "lease_outbox.enqueue('files', 'a')"),
        ("", '"lease_outbox" . "status"()'),
        ("", "LEASE_OUTBOX.ENQUEUE('files', 'a')"),
        ("", "enqueue('files', 'a')"),
        ("SET search_path = lease_outbox", "FROM item"),
        ("", "FROM lease.guarded"),
        ("", "FROM leasehold_transfer"),
    ]:
        application.owner.query(FUNCTION.format(setting, use))
        assert_script_refuses(application, script, "your own SQL uses Leasehold: tidy")
        assert "uses Leasehold: tidy" in removal(place, application, "--drop-records").check(NO).err
        application.owner.query("DROP FUNCTION tidy")
    call = "SELECT lease_outbox.enqueue('files', 'a')"
    for what, rest in [
        ("PROCEDURE tidy()", f"LANGUAGE sql BEGIN ATOMIC {call}; END"),
        ("RULE tidy", f"AS ON DELETE TO document DO ALSO {call}"),
        ("TABLE lease_outbox.archive", "AS TABLE document"),
        ("TABLE lease.archive", "AS TABLE document"),
        ("FUNCTION lease_gate.own()", "RETURNS int RETURN 1"),
        ("TABLE note", "(run text, part text, FOREIGN KEY (run, part) REFERENCES leasehold_job)"),
    ]:
        application.owner.query(f"CREATE {what} {rest}")
        assert_script_refuses(application, script, "an object of yours depends")
        application.owner.query(f"DROP {what} {'ON document' if 'RULE' in what else ''}")


@on_postgresql
def test_removal__as_the_named_owner_spares_similar_names_and_own_grants(place, application):
    def grants():
        return application.owner.query(
            "SELECT relname, relacl::text FROM pg_class WHERE relname IN ('leasehold_job', 'leasehold_due') ORDER BY 1"
        )

    application.set_up(place)
    application.owner.query("CREATE FUNCTION withdraw(int) RETURNS int RETURN 1")
    application.owner.query(FUNCTION.format("", "withdraw(lease.id), version() FROM contract lease, leasehold_job"))
    application.owner.query("CREATE FUNCTION noted() RETURNS int LANGUAGE sql AS 'SELECT 1 -- was lease_outbox'")
    application.owner.query(f"GRANT ALL ON leasehold_job TO {application.login}")
    application.owner.query(f"GRANT SELECT ON leasehold_due TO {application.login} WITH GRANT OPTION")
    before = grants()
    script = removal(place, application, "--despite", "noted").check(YES).out
    assert f"run this as {application.owner_login}, " in script
    application.owner.query(script)
    assert grants() == before
    assert application.owner.query("SELECT nspname FROM pg_namespace WHERE nspname ~ '^lease'") == []
    application.owner.query("SELECT tidy(), noted()")


@on_postgresql
def test_default_privileges__stay(place, application):
    usual = "SELECT, INSERT, UPDATE, DELETE"
    application.owner.query(f"ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT {usual} ON TABLES TO {application.login}")
    application.set_up(place)
    application.run_as_administrator(removal(place, application).check(YES).out)
    application.user.query("DELETE FROM leasehold_due WHERE run = ''")


@on_mysql
def test_removal__is_refused_for_each_use_on_mysql(place, application, other):
    application.set_up(place)
    script = removal(place, application, "--drop-records").check(YES).out
    own, trigger = application.admin.database.name, "AFTER DELETE ON document FOR EACH ROW"
    call = "leasehold_enqueue('files', 'a', NULL, 0)"
    for one, what, rest in [
        (application, "TRIGGER tidy", f"{trigger} CALL {call}"),
        (application, "TRIGGER leasehold_tidy", f"{trigger} call\n`{own}`.{call.upper()}"),
        (application, "TRIGGER noted", "AFTER INSERT ON leasehold_outbox FOR EACH ROW DO 0"),
        (application, "PROCEDURE leasehold_outbox_tidy", "() DELETE FROM `leasehold_fate`"),
        (application, "EVENT tidy", f"ON SCHEDULE EVERY 1 DAY DISABLE DO CALL {call}"),
        (application, "VIEW paid", "AS SELECT run FROM leasehold_transfer"),
        (other, "TRIGGER tidy", f"{trigger} CALL `{own}`.{call}"),
        (other, "VIEW queued", f"AS SELECT name FROM `{own}`.leasehold_outbox"),
    ]:
        one.admin.query(f"CREATE {what} {rest}")
        assert_script_refuses(application, script, f"your own SQL uses Leasehold: {what.split()[1]}")
        one.admin.query(f"DROP {what}")

    other.admin.query(f"CREATE TRIGGER tidy {trigger} CALL {call}")
    application.admin.query("CREATE PROCEDURE leasehold_outbox_own() DO 0")
    application.admin.query(f"CREATE TRIGGER lease_guard_own {trigger} DO 0")
    application.admin.query(f"GRANT ALL ON leasehold_job TO {application.login}")
    application.run_as_administrator(removal(place, application).check(YES).out)
    assert [name for name, *_ in application.admin.query("SHOW TRIGGERS")] == ["lease_guard_own"]
    application.user.query("DELETE FROM leasehold_job WHERE run = ''")
    application.user.query("CALL leasehold_outbox_own()")


@on_mysql
def test_script__refuses_after_a_guard_has_changed(place, application):
    """The new triggers are as many as the former ones."""
    application.edit("child = share", "child = share\ncolumns = rate")
    application.set_up(place)
    script = removal(place, application).check(YES).out
    application.edit("columns = rate", "columns = rate, memo")
    application.apply(place, by=application.admin).check(YES)
    assert_script_refuses(application, script, "print this script again")


@on_mysql
def test_removal__waits_for_a_run_that_has_not_named_its_database(place, application):
    application.set_up(place)
    try_run_in_progress(place, application, removal(place, application).check(YES).out, names_database=False)


@on_mysql
def test_guard_over_two_databases__stops_the_removal_of_both(place, application, other):
    def removal_by_administrator(one):
        return one.apply(place, "--print-removal", by=one.admin)

    other.write("[application]\nname = {name}\n[jobs]\n")
    other.apply(place).check(YES)
    link = f"{other.admin.database.name}.document(id)=contract(rate)"
    application.edit("child = share", f"child = share\nreference = {link}")
    application.apply(place, by=application.admin).check(YES)
    guard = f"contract@{application.admin.database.name}"
    for one in application, other:
        assert f"in this database and in another: {guard}" in removal_by_administrator(one).check(NO).err
    assert "as an administrator" in removal(place, other).check(NO).err

    place.ctl("guard", "remove", guard, app_database=application.admin.url)
    for one in application, other:
        one.run_as_administrator(removal_by_administrator(one).check(YES).out)
        assert one.admin.query("SHOW TRIGGERS") == []
