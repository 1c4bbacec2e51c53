"""An ordinary migration changes a guarded table, and the owner repairs the guard as the manual says."""

import secrets
import subprocess

import psycopg2
import pymysql
import pytest

from leasectl import NO, PERMISSION, YES, Leasectl
from waiting import eventually

COLUMNS = "columns = rate, memo"
# For each migration: its statement, the edit of the set-up file, and an edit that the guard must reject afterwards.
MIGRATIONS = {
    "rename column": ("contract RENAME COLUMN rate TO pct", (COLUMNS, "columns = pct, memo"), "contract SET pct"),
    "retype column": ("contract ALTER rate TYPE decimal(7, 2)", None, "contract SET rate"),
    "drop column": ("contract DROP memo", (COLUMNS, "columns = rate"), "contract SET rate"),
    "rename table": ("contract RENAME TO deal", (COLUMNS, f"{COLUMNS}\ntable = deal"), "deal SET rate"),
    "rename child": ("share RENAME TO part", ("child = share", "child = part"), "part SET pct"),
    "rename column of child": ("share RENAME COLUMN pct TO part", None, "share SET part"),
    "rename key": ("share RENAME COLUMN contract_id TO deal_id", None, "share SET pct"),
}


def run_over_contract(application, *command):
    return ["run", f"settlement/{application.name}-{secrets.token_hex(2)}", "--resource", "contract/1", "--", *command]


def damage(place, application):
    """PostgreSQL's guard shows its damage only to the tables' owner."""
    login = application.user if application.is_mysql else application.owner
    return place.ctl_json("stuck", "--problem", "guard", app_database=login.url, ok=(YES, NO))


def assert_rejected_during_a_run(place, application, statement):
    began, may_end = application.folder / "began", application.folder / "may-end"
    words = run_over_contract(
        application, "sh", "-c", 'touch "$0"; until [ -e "$1" ]; do sleep 0.1; done', began, may_end
    )
    environment = place.environment(app_database=application.user.url) | {"PATH": "/usr/bin:/bin"}
    with subprocess.Popen([place.program("leasectl"), *words], env=environment) as run:
        try:
            eventually(lambda: began.exists() or run.poll() is not None, 60)
            with pytest.raises((psycopg2.Error, pymysql.Error), match=application.name):
                application.owner.query(statement)
        finally:
            may_end.touch()


@pytest.mark.parametrize("migration", MIGRATIONS)
def test_migration__is_reported_if_it_stops_starts_and_apply_repairs_it(place, application, migration):
    statement, edit, rejected = MIGRATIONS[migration]
    application.owner.query("INSERT INTO share VALUES (1, 1, 50)")
    application.edit("child = share", f"child = share\n{COLUMNS}")
    application.set_up(place)
    application.owner.query(
        "ALTER TABLE " + (statement.replace("ALTER rate TYPE", "MODIFY rate") if application.is_mysql else statement)
    )
    start = Leasectl.of(place, app_database=application.user.url)(*run_over_contract(application, "/bin/true"))
    assert bool(damage(place, application)) == (start.code != YES), start

    if edit:
        application.edit(*edit)
    if application.apply(place).code == PERMISSION:
        application.run_as_administrator(application.script.read_text(encoding="utf-8"))
    application.apply(place, "--check").check(YES)
    assert damage(place, application) == []
    assert_rejected_during_a_run(place, application, f"UPDATE {rejected} = 7 WHERE id = 1")


def test_guard_without_any_trigger__is_reported(place, application):
    """So it looks after a restore without triggers. To a restricted login on MySQL, every guard looks so."""
    if not application.is_mysql:
        pytest.skip("every login sees PostgreSQL's triggers")
    application.set_up(place)
    for name, *_ in application.admin.query("SHOW TRIGGERS"):
        application.admin.query(f"DROP TRIGGER `{name}`")
    (problem,) = damage(place, application)
    assert "a trigger is missing" in problem["cause"]
