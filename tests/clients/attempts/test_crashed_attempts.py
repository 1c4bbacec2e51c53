"""A holder is killed halfway, the rate is edited, and the run is retried."""

import pytest

from applications import Application
from leasectl import Leasectl
from services import state_of, wait_for_state

# Scripts whose payout the client does not see, and one whose payout is rolled back, with its options.
CRASHES = {
    "jpa": (["leased(pay hang)", "run(pay hang)", "own(outside(pay) hang)"], "own(pay hang)", {}),
    "django": (["run(pay_in_select hang)", "run(pay_by_driver hang)"], "run(tx(pay hang))", {"transactional": True}),
    "psycopg": (["autocommit(run(pay hang))"], "run(tx(pay hang))", {"transactional": True}),
}


@pytest.mark.parametrize("framework", CRASHES)
def test_retry__runs_only_if_nothing_can_have_committed(place, framework):
    unseen, enclosed, options = CRASHES[framework]
    names, clean = [f"{framework}-{at}" for at in range(len(unseen))], f"{framework}-clean"
    with Application(place, framework) as app:
        for number in [*map(app.begin, names, unseen, strict=True), app.begin(clean, enclosed, **options)]:
            app.process.wait_for("hangs", 120, number=number)
        app.process.kill()
        app.start()
        for name in [*names, clean]:
            wait_for_state(place, name, "free")
            app.set_rate(name, 10)
            app.call(name, "run(tx(pay))")
        assert {name: (app.rates(name), state_of(place, name)) for name in [*names, clean]} == {
            **dict.fromkeys(names, ([70], "free")),
            clean: ([10], "finished"),
        }

        # An operator discards the output, and the unchanged program runs again.
        app.query("DELETE FROM payout WHERE name = %s", [names[0]])
        Leasectl.of(place)("run", f"settlement/{names[0]}", "--once", "--afresh", "--", "false").check(1)
        assert app.outcome(names[0], "run(tx(pay))") == (None, "finished", 1, 0)


@pytest.mark.parametrize("boot", [3, 4])
def test_job__continues_after_its_committed_chunks_once_it_is_recovered(place, name, boot):
    with Application(place, "jpa", boot=boot) as app:
        app.process.wait_for("hangs", 120, number=app.begin(name, "job:listener(chunk(pay) chunk(pay hang))"))
        app.process.kill()
        app.start()
        wait_for_state(place, name, "free")
        assert app.call(name, "job:listener(chunk(pay) chunk(pay))")["error"] == "JobExecutionAlreadyRunning"
        assert app.call(name, "job:listener.recover(chunk(pay) chunk(pay))")["job"] == "COMPLETED"
        assert (app.rates(name), state_of(place, name)) == ([70, 70], "finished")
        for (table,) in app.query("SELECT tablename FROM pg_tables WHERE tablename LIKE 'batch%%'"):
            app.query(f"DROP TABLE {table} CASCADE")  # the two versions have different schemas
