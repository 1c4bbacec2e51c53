"""A script that reads a standby must not pay an old rate and end `unchanged`."""

import shlex

from leasectl import DATA, TEMPORARY, YES, Leasectl
from waiting import eventually


def test_watch__compares_the_replica_with_the_primary(world, small_place, tmp_path):
    small_place.coordinator().start()
    primary = world.server("primary")
    primary.query("CREATE TABLE contract AS SELECT 70 AS rate")
    standby = world.follower("standby", of=primary)
    (tmp_path / "rates.sql").write_text("SELECT rate FROM contract")
    ctl = Leasectl.of(small_place, app_database=primary.account(), app_replica=standby.account())
    read = f"psql -XAt {shlex.quote(standby.account())} -f {tmp_path}/rates.sql"

    def run(script, *options):
        return ctl("run", "settlement/june", "--watch", tmp_path / "rates.sql", *options, "--", "sh", "-ec", script)

    standby.query("SELECT pg_wal_replay_pause()")
    edit = f"psql -Xq {shlex.quote(primary.account())} -c 'UPDATE contract SET rate = 10'"
    done = run(f"{edit}; {read}").check(DATA)
    assert done.out == "70\n" and "basis changed" in done.err
    done = run(read, "--wait", "2s").check(TEMPORARY)
    assert done.out == "" and "replica" in done.err
    standby.query("SELECT pg_wal_replay_resume()")
    assert run(read).check(YES).out == "10\n"


def test_doctor__reports_a_standby_until_it_is_synchronous(world, small_place, tmp_path):
    def is_reported():
        rows = Leasectl.of(small_place, app_database=primary.account())("doctor", file, "-o", "json").json
        return "async_replica" in {row["check"] for row in rows if row["state"] != "ok"}

    (file := tmp_path / "leasehold.ini").write_text("[application]\nname = shop\n[transfers]\n")
    primary = world.server("primary")
    assert not is_reported()
    world.follower("standby", of=primary)
    eventually(is_reported, 30, every=0.5)
    primary.query("ALTER SYSTEM SET synchronous_standby_names = '*'")
    primary.query("SELECT pg_reload_conf()")
    eventually(lambda: not is_reported(), 30, every=0.5)
