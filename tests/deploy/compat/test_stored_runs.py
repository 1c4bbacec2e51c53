"""The unfinished runs and rebuilds that a release has stored go on like new ones."""

import release
from leasectl import YES, Leasectl
from rules import Lane, command, start


def test_unfinished_runs_of_the_release__get_their_advice(bare_place):
    ctl = Leasectl.of(bare_place)
    ctl("migrate", "--sql-dir", release.source(release.V0_3_0) / "sql").check(YES)
    lane = Lane(bare_place.database.conninfo)
    for name in ("changed", "cancelled", "finished"):
        grant = lane.grant_of(start(name, resources=[f"album/{name}"], pinned=["album"]))
        lane.decide(grant.says("renew", committing=True))
        endings = {
            "changed": grant.says("fail", why="its rows changed; discard that output, then start it afresh"),
            "cancelled": command("settlement", "cancel", name),
            "finished": grant.says("finish"),
        }
        lane.decide(endings[name])
    lane.close()
    ctl("migrate").check(YES)
    advice = bare_place.database.query("SELECT lease, split_part(command, ' ', 2) FROM lease.run_problems ORDER BY 1")
    assert advice == [("cancelled", "retry"), ("changed", "start-over")]
    assert bare_place.database.value("SELECT bool_and(has_pin) FROM lease.run_work")


def test_rebuild_in_the_second_pass_of_0_9_0__restates_every_lease(bare_place):
    ctl = Leasectl.of(bare_place)
    ctl("migrate", "--sql-dir", release.source(release.V0_9_0) / "sql").check(YES)
    lane = Lane(bare_place.database.conninfo)
    for name in "abc":
        lane.decide(lane.grant_of(start(name)).says("finish"))
    epoch = lane.value("SELECT epoch FROM lease.relay_take('test')")
    lane.query("SELECT lease.relay_advance(%s, 1, '{}', '{}', '{}')", (epoch,))
    lane.query("SELECT lease.begin_rebuild(%s, true)", (epoch,))
    while not lane.value("SELECT restated FROM lease.state_rebuild"):
        lane.query("SELECT lease.continue_rebuild(%s, 1)", (epoch,))
    lane.commit()
    ctl("migrate").check(YES)
    assert lane.value("SELECT is_last FROM lease.continue_rebuild(%s, 1000)", (epoch,))
    assert {row["subject"] for row in lane.journal() if row["reason"] == "rebuilt"} == set("abc")
    lane.close()
