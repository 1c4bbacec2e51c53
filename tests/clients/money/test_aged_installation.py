"""What runs by itself or every day costs what is open, and not what is past. The servers say which statements ran."""

import contextlib
import datetime
import re

import pytest

import system
from aged_installation import WHO, AgedInstallation
from console import Console
from harness import Place
from leasectl import YES, small_topics
from outboxes import App
from postgres import Postgres
from waiting import eventually

PAYEES, DAYS = 40, 70
SLACK = 25  # An index gains a level, and a table of a few pages is read whole.
# The coordinator keeps house once a minute, and plans anew then. Each round has the test's own call instead.
POSTGRESQL_COSTS = """
SELECT query, sum(shared_blks_hit + shared_blks_read) / sum(calls) FROM pg_stat_statements
 WHERE query <> 'SELECT lease.housekeep()' OR userid = current_user::regrole GROUP BY 1"""
MYSQL_TABLES = [f"performance_schema.events_statements_summary_by_{name}" for name in ("digest", "program")]
MYSQL_COSTS = f"""
SELECT digest_text, sum_rows_examined / count_star FROM {MYSQL_TABLES[0]} WHERE schema_name = DATABASE()
UNION ALL SELECT object_name, sum_rows_examined / count_star FROM {MYSQL_TABLES[1]} WHERE count_star > 0"""


@pytest.fixture(
    scope="module", params=["django on postgresql", "java on mysql", "django on mysql", "java on postgresql"]
)
def aged(request, kafka, build):
    client, _, server = request.param.split()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(system.temporary_folder(in_memory=True))
        settings = {"shared_preload_libraries": "pg_stat_statements"}
        postgres = Postgres(f"{folder}/postgres", settings=settings).create()
        stack.callback(postgres.kill)
        postgres.start()
        postgres.query("CREATE EXTENSION pg_stat_statements")
        place = stack.enter_context(contextlib.closing(Place(postgres, kafka, build, f"{folder}/place")))
        place.ctl("migrate")
        database = (request.getfixturevalue("mysql_server") if server == "mysql" else postgres).create_database("app")
        stack.callback(database.drop)
        app = App(database, server == "mysql")
        stack.enter_context(app.ending)
        aged = stack.enter_context(AgedInstallation(small_topics(place), app, client)).set_up()
        aged.add_payees(PAYEES)
        aged.add_days(DAYS)
        aged.costs_when_young = measure(aged)
        aged.add_days(9 * DAYS)
        yield aged


def measure(aged):
    """Returns each statement's least buffers or rows for one call, because a session's first plans cost more."""
    first, second = measure_once(aged), measure_once(aged)
    return {text: min(cost, first.get(text, cost)) for text, cost in second.items()}


def measure_once(aged):
    aged.place.postgres.query("SELECT pg_stat_statements_reset()")
    for table in MYSQL_TABLES if aged.app.is_mysql else ():
        aged.app.query(f"TRUNCATE {table}")
    began = aged.place.database.value("SELECT now()")
    for work in aged.everyday_work().values():
        work()
    heard = "SELECT 1 FROM lease.outbox_source WHERE seen_at > %s + interval '5 seconds'"
    eventually(lambda: aged.place.database.query(heard, [began]), 60, "the forwarder has made a round", every=0.5)
    return dict(
        aged.place.postgres.query(POSTGRESQL_COSTS) + (aged.app.query(MYSQL_COSTS) if aged.app.is_mysql else [])
    )


def test_ten_times_the_history__costs_no_statement_more_than_twice_as_much(aged):
    young, old = aged.costs_when_young, measure(aged)
    assert any("watched_state" in text for text in old) and any("leasehold_transfer" in text for text in old)
    grown = [
        f"{young[text]:.0f} to {cost:.0f}: {' '.join(text.split())[-300:]}"
        for text, cost in old.items()
        if text in young and cost > 2 * young[text] + SLACK
    ]
    assert not grown, "\n".join(grown)


def test_purged_day__is_counted_and_listed_and_takes_a_return(aged):
    day = aged.day - datetime.timedelta(days=405)
    period, name = f"settlement/send/{day}", f"transfers/settlement/pay/{day}/paid7"
    assert "set LEASE_APP_DATABASE_FILE" in aged.ctl("transfer", "ls", period, LEASE_APP_DATABASE=None).err

    def states():
        return {one["id"]: one["state"] for one in aged.ctl("transfer", "ls", period, "-o", "json").json}

    def counts():
        (row,) = aged.ctl("transfer", "count", period, "-o", "json").json
        return row["sent"], row["returned"], row["dropped"], row["waiting"], row["purged"]

    before = states()
    assert (list(before.values()), counts()) == (["sent"] * (PAYEES + 1), (PAYEES + 1, 0, 0, 0, 0))
    aged.ctl("transfer", "resolve", name, "--returned", *WHO).check(YES)
    eventually(lambda: counts() == (PAYEES, 1, 0, 0, 0), 60, every=0.3)
    console = Console(aged.coordinator)
    page = console.ask("/job?kind=settlement&job=send").text
    assert f"{day}: needs_operator" in page
    assert re.search(f'data-name="RETURNED" class="number needs_operator"><a href="[^"]*{day}[^"]*">1<', page)
    assert page.index('data-name="TOTAL AMOUNT"') < page.index('data-name="SENT"')
    eventually(lambda: "Transfers wait for an operator" in console.ask("/").text, 60, every=0.5)
    aged.ctl("dismiss", name, *WHO).check(YES)
    assert (states(), counts()) == (before | {name: "dropped"}, (PAYEES, 0, 1, 0, 0))


def test_start_over_of_an_old_day__is_settled_and_released_at_the_next_call(aged):
    marks = "SELECT count(basis) FROM leasehold_job WHERE state = 'calendar'"
    assert (aged.call_jobs(), aged.app.query(marks)) == (["already_finished"] * 2, [(2,)])
    aged.ctl("start-over", f"settlement/pay/{aged.day}", "--discard", "--despite", "send", *WHO).check(YES)
    assert aged.call_jobs() == ["finished", "finished"]


def test_missing_index__is_reported_and_built_by_the_advice_or_by_apply(aged):
    def advice():
        return [
            one["advice"] for one in aged.ctl("doctor", aged.file, "-o", "json").json if one["check"] == "index_missing"
        ]

    drop = "DROP INDEX leasehold_transfer_by_receipt" + " ON leasehold_transfer" * aged.app.is_mysql
    aged.app.query(drop)
    aged.ctl("apply", aged.file, "--check").check(YES)
    aged.app.load(*advice())
    aged.app.query(drop)
    assert "their indexes" in aged.ctl("apply", aged.file).check(YES).out
    assert advice() == []
