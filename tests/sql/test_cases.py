"""What only people can decide: work from before fencing, and runs whose holder fell silent; listed with what is known of it, and resolved."""
import json

import pytest

from rules import Meanwhile, claim, command, eventually, moment, request, resolve, start, waits_for_a_lock

TTL, LIVE, LATE = 10_000, 1, 100


@pytest.fixture(name="lane")
def fixture_lane(undone_lane):
    return undone_lane


def unfenced(lane, kind="cleanup", lease="i1", fence=None, attempt=1):
    lane.query("INSERT INTO lease.lease (kind, lease, state, holder, fence, since, attempt) VALUES (%s, %s, 'held', 'host-3', %s, '2020-01-01Z', %s)",
               (kind, lease, fence, attempt))


def last(lane):
    return lane.journal()[-1]


def cases(lane):
    names = ("kind", "lease", "what", "holder", "fence", "attempt", "last_event")
    return [dict(zip(names, row)) for row in lane.query(f"SELECT {', '.join(names)} FROM lease.cases ORDER BY kind, lease")]


# ---- the three verdicts ----

@pytest.mark.parametrize("kind", ["cleanup", "settlement"])
@pytest.mark.parametrize("fence", [None, 7])
def test_done_ends_it_well_for_good(lane, kind, fence):
    unfenced(lane, kind, fence=fence)
    assert lane.outcomes(resolve(kind, "i1", "done", fence=fence), at=LIVE) == "finished"
    row = last(lane)
    assert row["operator"] == {"actor": "ann", "reason": "seen on the disk", "verdict": "done", "fence": fence}
    assert (row["state"], row["holder"], row["changes_lease"], row["is_grant"]) == ("finished", "host-3", True, False)
    assert row["min_fence"] >= 1
    assert lane.lease(kind, "i1")["state"] == "finished" and cases(lane) == []
    assert lane.outcomes(resolve(kind, "i1", "not_done", fence=fence), at=LIVE) == "final"


def test_not_done_gives_the_item_to_the_next_claim_and_burns_no_attempt(lane):
    unfenced(lane, attempt=3)
    answers = lane.outcomes(resolve("cleanup", "i1", "not_done"), claim("w1", 1), at=LIVE)
    assert answers == ["released", "granted"]
    lease = lane.lease("cleanup", "i1")
    assert (lease["holder"], lease["attempt"], lease["condition"]) == ("w1", 3, "held")


def test_not_done_sets_a_run_free_for_the_next_start(lane):
    unfenced(lane, "settlement", "s1")
    assert lane.outcomes(start("s1", holder="h2"), at=LIVE) == "held"
    assert lane.outcomes(resolve("settlement", "s1", "not_done"), start("s1", holder="h2"), at=LIVE) == ["released", "granted"]


def test_extended_work_is_left_to_its_holder_and_then_lapses(lane):
    unfenced(lane)
    answer = lane.decide(resolve("cleanup", "i1", "extend", ttl=TTL), at=0)
    assert (answer.outcome, answer.claim_id, answer.until) == ("renewed", None, moment(10))
    assert answer.fence == last(lane)["min_fence"] and not last(lane)["is_grant"]
    assert lane.lease("cleanup", "i1")["condition"] == "unfenced"
    assert [(case["what"], case["last_event"]) for case in cases(lane)] == [("extended", "renewed")]
    assert lane.outcomes(request("i1"), at=9) == "held"
    assert lane.reap(at=9)[0] == 0
    assert lane.reap(at=10)[0] == 1
    row = last(lane)
    assert (row["event"], row["state"]) == ("lapsed", "ready") and row["min_fence"] <= lane.claim_one("i1", at=LATE).fence


def test_extended_work_can_be_extended_again_never_shortened_and_still_be_resolved(lane):
    unfenced(lane)
    fence = None
    for ttl, until in ((TTL, 10), (2 * TTL, 20), (TTL, 20)):
        answer = lane.decide(resolve("cleanup", "i1", "extend", fence=fence, ttl=ttl), at=0)
        assert (answer.outcome, answer.until) == ("renewed", moment(until))
        fence = answer.fence
    assert lane.reap(at=19)[0] == 0
    assert lane.outcomes(resolve("cleanup", "i1", "done", fence=fence), at=19) == "finished"


def test_who_did_not_see_that_somebody_is_still_at_it_is_told_to_look_again(lane):
    """And the resource stays covered, under the fence that it has now."""
    lane.query("CREATE TEMPORARY TABLE old_cleanup AS SELECT '17' AS id, 'IN_PROGRESS' AS status, 'host-3' AS claim_owner")
    lane.query("SELECT * FROM lease.import_claims('old_cleanup', 'ann', 'the cut-over')")
    seen = lane.lease("cleanup", "17")["fence"]
    assert lane.outcomes(resolve("cleanup", "17", "extend", fence=seen, ttl=TTL)) == "renewed"
    for verdict in ("done", "not_done"):
        assert lane.outcomes(resolve("cleanup", "17", verdict, fence=seen)) == "stale"
    writes = start("w1", kind="file-write", resources=["file/17"])
    assert lane.outcomes(writes) == "held" and last(lane)["blocker"]["fence"] == lane.lease("cleanup", "17")["fence"]


def test_an_extension_is_bounded_by_the_kind(lane):
    unfenced(lane)
    assert lane.outcomes(resolve("cleanup", "i1", "extend", ttl=3600001), at=0) == "malformed"
    assert (last(lane)["reason"], last(lane)["field"]) == ("ttl_above_maximum", "ttl_ms")


def test_an_extended_item_at_its_last_attempt_is_dead_when_it_lapses(lane):
    unfenced(lane, attempt=5)
    assert lane.outcomes(resolve("cleanup", "i1", "extend", ttl=TTL), at=0) == "renewed"
    lane.reap(at=LATE)
    assert (last(lane)["event"], lane.lease("cleanup", "i1")["state"]) == ("dead", "dead")


# ---- whom it does not touch ----

def test_what_became_of_live_work_is_for_its_holder_to_say(lane):
    grant = lane.grant_of(start("s1", ttl=TTL), at=0)
    for verdict in ("done", "not_done"):
        assert lane.outcomes(resolve("settlement", "s1", verdict, fence=grant.fence), at=LIVE) == "held"
        assert last(lane)["blocker"]["holder"] == "h1" and last(lane)["operator"]["verdict"] == verdict
    assert lane.outcomes(grant.says("renew"), at=LIVE) == "renewed"


def test_a_fence_that_is_not_the_leases_any_more_is_stale(lane):
    grant = lane.grant_of(start("s1", ttl=TTL), at=0)
    second = lane.grant_of(start("s1", holder="h2", ttl=TTL), at=LATE)
    for fence in (grant.fence, None, second.fence + 1):
        assert lane.outcomes(resolve("settlement", "s1", "done", fence=fence), at=LATE * 2) == "stale"
    row = last(lane)
    assert (row["holder"], row["fence"], row["operator"]["actor"], row["changes_lease"]) == (None, second.fence + 1, "ann", False)


@pytest.mark.parametrize("fence", [None, 7])
def test_who_contradicts_an_operator_that_was_faster_is_told_to_look_again(lane, fence):
    unfenced(lane, fence=fence)
    assert lane.outcomes(resolve("cleanup", "i1", "not_done", fence=fence), at=LIVE) == "released"
    row = last(lane)
    assert (row["fence"], row["min_fence"]) == (fence, lane.lease("cleanup", "i1")["fence"] + 1)
    assert lane.outcomes(resolve("cleanup", "i1", "done", fence=fence), at=LIVE) == "stale"


def test_what_a_released_run_covered_can_be_taken_in_the_same_batch(lane):
    grant = lane.grant_of(start("s1", ttl=TTL, resources=["album/1"]), at=0)
    assert lane.outcomes(resolve("settlement", "s1", "release", fence=grant.fence), start("s2", resources=["album/1"]), start("s1"), at=LIVE) == [
        "released", "granted", "granted"]


def test_the_silent_holder_of_a_run_that_an_operator_set_free_is_not_heard_any_more(lane):
    for _ in range(3):
        grant = lane.grant_of(start("s1", ttl=TTL), at=0)
        assert lane.outcomes(grant.fails(), at=0) == "failed"
    grant = lane.grant_of(start("s1", ttl=TTL), at=0)
    assert lane.outcomes(resolve("settlement", "s1", "not_done", fence=grant.fence), at=LATE) == "released"
    assert lane.outcomes(grant.says("finish"), at=LATE) == "stale"
    assert lane.lease("settlement", "s1")["attempt"] == 3
    assert lane.outcomes(resolve("settlement", "s1", "not_done", fence=lane.lease("settlement", "s1")["fence"]), at=LATE) == "released"
    assert lane.lease("settlement", "s1")["attempt"] == 3


def test_a_chain_of_steps_that_stopped_half_way_can_be_said_to_be_done(lane):
    grant = lane.grant_of(start("r1", kind="share-ratio", ttl=TTL), at=0)
    assert lane.outcomes(grant.says("advance", step="deleting"), at=LIVE) == "advanced"
    assert lane.outcomes(resolve("share-ratio", "r1", "extend", fence=grant.fence, ttl=TTL), at=LATE) == "out_of_step"
    assert [(case["what"], case["fence"]) for case in cases(lane)] == [("lapsed", grant.fence)]
    assert lane.outcomes(resolve("share-ratio", "r1", "done", fence=grant.fence), at=LATE) == "finished"
    assert last(lane)["step"] == "deleting" and cases(lane) == []


def test_a_resolve_that_comes_twice_is_answered_once(lane):
    unfenced(lane)
    once = resolve("cleanup", "i1", "done")
    assert [lane.outcomes(once, at=LIVE), lane.outcomes(once, at=LIVE)] == ["finished", "duplicate"]
    assert lane.outcomes(resolve("cleanup", "nowhere", "done"), at=LIVE) == "unknown"


# ---- what an operator may do to a live lease ----

def test_a_released_run_is_free_at_once_and_its_holder_stale(lane):
    grant = lane.grant_of(start("s1", ttl=TTL, resources=["album/1"]), at=0)
    answer = lane.decide(resolve("settlement", "s1", "release", fence=grant.fence), at=LIVE)
    assert (answer.outcome, answer.fence) == ("released", grant.fence)
    row = last(lane)
    assert (row["state"], row["holder"], row["fence"], row["min_fence"], row["changes_lease"]) == (
        "free", "h1", grant.fence, lane.lease("settlement", "s1")["fence"] + 1, True)
    assert row["operator"]["actor"] == "ann" and cases(lane) == []
    for word in ("renew", "finish", "release"):
        assert lane.outcomes(grant.says(word), at=LIVE) == "stale"
    second = lane.grant_of(start("s2", holder="h2", ttl=TTL, resources=["album/1"]), at=LIVE)
    assert second.fence >= row["min_fence"]
    assert lane.lease("settlement", "s1")["attempt"] == 0


def test_a_released_run_that_was_still_covering_leaves_nothing_covered(lane):
    grant = lane.grant_of(start("s1", ttl=TTL, more=True, tables=["album"]), at=0)
    assert lane.outcomes(start("s2", holder="h2", more=True, tables=["album"]), at=LIVE) == "held"
    assert lane.outcomes(resolve("settlement", "s1", "release", fence=grant.fence), start("s2", holder="h2", more=True, tables=["album"]), at=LIVE) == ["released", "granted"]
    assert lane.outcomes(grant.says("cover", resources=["album/1"]), at=LIVE) == "stale"


def test_a_released_item_goes_to_the_next_claim_and_burns_no_attempt(lane):
    grant = lane.claim_one("i1", "w1", at=0, ttl=TTL)
    assert lane.outcomes(resolve("cleanup", "i1", "release", fence=grant.fence), claim("w2", 1), at=LIVE) == ["released", "granted"]
    lease = lane.lease("cleanup", "i1")
    assert (lease["holder"], lease["attempt"]) == ("w2", 1) and lease["fence"] > grant.fence
    assert lane.outcomes(grant.says("finish"), at=LIVE) == "stale"


def test_a_release_that_comes_after_the_lapse_still_shuts_the_holder_out(lane):
    grant = lane.grant_of(start("s1", ttl=TTL), at=0)
    assert lane.outcomes(resolve("settlement", "s1", "release", fence=grant.fence), at=LATE) == "released"
    assert lane.outcomes(grant.says("finish"), at=LATE) == "stale"


def test_a_release_meets_only_the_lease_that_the_operator_saw(lane):
    grant = lane.grant_of(start("s1", ttl=TTL), at=0)
    for fence in (grant.fence - 1, grant.fence + 1, None):
        assert lane.outcomes(resolve("settlement", "s1", "release", fence=fence), at=LIVE) == "stale"
        assert last(lane)["blocker"]["fence"] == grant.fence
    assert lane.outcomes(grant.says("finish"), at=LIVE) == "finished"
    assert lane.outcomes(resolve("settlement", "s1", "release", fence=grant.fence), at=LIVE) == "final"


def test_work_under_no_grant_cannot_be_taken_away(lane):
    """No fence would stop who does it: somebody has to know what became of it."""
    unfenced(lane, fence=7)
    assert lane.outcomes(resolve("cleanup", "i1", "release", fence=7), at=LIVE) == "out_of_step"
    assert lane.lease("cleanup", "i1")["condition"] == "unfenced" and "blocker" not in {name for name, value in last(lane).items() if value}


def test_an_extended_lease_lives_on_without_its_holder_and_is_never_shortened(lane):
    grant = lane.grant_of(start("s1", ttl=TTL), at=0)
    answers = [lane.decide(resolve("settlement", "s1", "extend", fence=grant.fence, ttl=ttl), at=LIVE) for ttl in (5 * TTL, TTL)]
    assert [(answer.outcome, answer.until) for answer in answers] == [("renewed", moment(51))] * 2
    assert lane.reap(at=50)[0] == 0 and lane.outcomes(start("s1", holder="h2"), at=50) == "held"
    assert lane.outcomes(grant.says("advance", step="calculated"), at=50) == "advanced"
    assert lane.decide(grant.says("renew"), at=50).until == moment(60)      # by the ttl that its holder asked for
    assert lane.reap(at=60)[0] == 1
    assert lane.outcomes(resolve("settlement", "s1", "extend", fence=grant.fence, ttl=TTL), at=60) == "out_of_step"


def test_what_operators_hold_is_no_case_when_its_time_is_over_and_says_why(lane):
    hold = start("album/7", holder="ann", kind="maintenance", resources=["album/7", "album/8"], ttl=TTL, payload='{"reason": "a new disk"}')
    grant = lane.grant_of(hold, at=0)
    assert last(lane)["operator"] == {"actor": "ann", "reason": "a new disk"}
    assert lane.outcomes(start("s1", resources=["album/8"]), at=LIVE) == "held"
    assert lane.reap(at=LATE)[0] == 1
    assert cases(lane) == [] and lane.outcomes(start("s1", resources=["album/8"]), at=LATE) == "granted"
    again = lane.grant_of(dict(hold, id="again", resources=["album/7"]), at=LATE)
    assert again.fence > grant.fence
    assert lane.outcomes(resolve("maintenance", "album/7", "release", fence=again.fence), start("s2", resources=["album/7"]), at=LATE) == ["released", "granted"]


# ---- against others at the same moment ----

def test_two_operators_at_once__one_is_heard_the_other_is_told(database, new_lane):
    a, b = new_lane(), new_lane()
    unfenced(a)
    a.commit()
    assert a.apply(resolve("cleanup", "i1", "done")).outcome == "finished"
    other = Meanwhile(b.decide, resolve("cleanup", "i1", "not_done", actor="bob"))
    waits_for_a_lock(new_lane(), b)
    a.commit()
    assert other.end().outcome == "final"


def test_a_release_against_a_finish__whoever_comes_first_is_heard(database, new_lane):
    a, b = new_lane(), new_lane()
    grant = a.grant_of(start("s1", ttl=3600000))
    assert a.apply(grant.says("finish")).outcome == "finished"
    other = Meanwhile(b.decide, resolve("settlement", "s1", "release", fence=grant.fence))
    waits_for_a_lock(new_lane(), b)
    a.commit()
    assert other.end().outcome == "final"
    grant = a.grant_of(start("s2", ttl=3600000))
    assert a.apply(resolve("settlement", "s2", "release", fence=grant.fence)).outcome == "released"
    other = Meanwhile(b.decide, grant.says("finish"))
    waits_for_a_lock(new_lane(), b)
    a.commit()
    assert other.end().outcome == "stale"


def test_what_is_in_progress_keeps_a_writer_off_the_file(lane):
    """The fence that the importer draws is on the resource; the operator's word takes it away."""
    table(lane, ("17", "IN_PROGRESS", None, None))
    lane.query("SELECT lease.import_claims('old_cleanup', 'ann', 'cut-over')")
    fence = lane.lease("cleanup", "17")["fence"]
    write = dict(holder="h1", resources=["file/17"], kind="file-write")
    assert lane.outcomes(start("w1", **write), at=LIVE) == "held"
    assert last(lane)["blocker"] == {"kind": "cleanup", "lease": "17", "resource": "file/17", "holder": "unknown",
                                     "fence": fence, "since": "2026-09-02T10:00:00.000000Z"}
    assert lane.outcomes(resolve("cleanup", "17", "done", fence=fence), start("w2", **write), at=LIVE) == ["finished", "granted"]


# ---- the importer ----

def table(lane, *rows, columns="claim_owner text, lease_until timestamptz, claim_token text, claim_fence bigint NOT NULL DEFAULT 0"):
    """The old file server's: a status, and the columns that came later, which older claims do not fill."""
    lane.query(f"CREATE TEMPORARY TABLE old_cleanup (id text PRIMARY KEY, status text NOT NULL, path text, updated_at timestamptz, {columns}) ON COMMIT DROP")
    for lease, status, owner, until in rows:
        lane.query("INSERT INTO old_cleanup (id, status, path, updated_at, claim_owner, lease_until, claim_token, claim_fence) VALUES "
                   "(%s, %s, 'a/' || %s, '2026-09-02 10:00Z', %s, %s, 'secret-' || %s, 2)", (lease, status, lease, owner, until, lease))


def imported(lane, **options):
    given = "".join(f", p_{name} => %({name})s" for name in options)
    return dict(lane.query(f"SELECT * FROM lease.import_claims('pg_temp.old_cleanup', 'ann', 'cut-over'{given})", options))


def test_rows_of_the_old_shape_become_leases_each_once(lane):
    table(lane, ("1", "IN_PROGRESS", None, None), ("2", "IN_PROGRESS", "host-3", None), ("3", "IN_PROGRESS", "host\t4", moment(60)),
          ("4", "PENDING", None, None), ("5", "DONE", "host-3", None), ("6\t6", "DONE", None, None))
    assert imported(lane) == {"held": 3, "ready": 1, "finished": 1, "unnameable": 1}
    assert imported(lane) == {"unnameable": 1}
    rows = {row["subject"]: row for row in lane.journal()}
    assert {row["event"] for row in rows.values()} == {"imported"} and len(rows) == 5
    assert {row["operator"]["actor"] for row in rows.values()} == {"ann"} and all(row["changes_lease"] for row in rows.values())
    told = {lease: (row["state"], row["condition"], row["holder"], row["lease_until"], row["attempt"]) for lease in "12345"
            for row in [lane.lease("cleanup", lease)]}
    assert told == {"1": ("held", "unfenced", "unknown", None, 2), "2": ("held", "unfenced", "host-3", None, 2),
                    "3": ("held", "unfenced", "unknown", moment(60), 2), "4": ("ready", "ready", None, None, 2),
                    "5": ("finished", "finished", None, None, 2)}
    assert [(case["lease"], case["what"]) for case in cases(lane)] == [("1", "unfenced"), ("2", "unfenced"), ("3", "extended")]
    payload = json.loads(lane.value("SELECT payload::text FROM lease.lease WHERE lease = '1'"))
    assert payload["path"] == "a/1" and not any(str(value).startswith("secret") for value in payload.values())
    assert not any("secret" in str(row) for row in rows.values())


def test_what_was_in_progress_is_taken_by_nobody_but_what_waits_is_claimed(lane):
    table(lane, ("1", "IN_PROGRESS", None, None), ("2", "IN_PROGRESS", "h1", moment(60)), ("3", "PENDING", None, None), ("4", "COMPLETED", None, None))
    imported(lane)
    before = lane.last_number()
    assert lane.outcomes(claim("w1", 10, wait_ms=86400000), at=LIVE) == "granted"
    assert [grant.subject for grant in lane.grants_after(before)] == ["3"]
    for at in (10, 70, 10000):
        lane.reap(at=at)
    assert {grant.subject for grant in lane.grants_after(before)} == {"2", "3"}
    assert lane.lease("cleanup", "1")["condition"] == "unfenced"
    assert lane.outcomes(command("cleanup", "finish", "1", holder="unknown", fence=lane.lease("cleanup", "1")["fence"], token_fits=True), at=LIVE) == "stale"


def test_a_large_table_comes_in_parts(lane):
    table(lane, *((f"{number:03}", "IN_PROGRESS", None, None) for number in range(25)))
    assert [imported(lane, limit=10) for _ in range(4)] == [{"held": 10}, {"held": 10}, {"held": 5}, {}]
    assert len({row["fence"] for row in lane.journal()}) == 25


def test_a_file_that_somebody_writes_comes_later_and_one_that_lapsed_is_overtaken(lane):
    live = lane.grant_of(start("w1", kind="file-write", resources=["file/1"], ttl=3600000))
    silent = lane.grant_of(start("w2", kind="file-write", resources=["file/2"], ttl=1))
    eventually(lambda: lane.reap()[0] == 1, what="a lapse")
    table(lane, ("1", "IN_PROGRESS", None, None), ("2", "IN_PROGRESS", None, None))
    assert imported(lane) == {"held": 1, "covered": 1}
    assert lane.outcomes(silent.says("finish")) == "stale"
    assert lane.outcomes(live.says("finish")) == "finished"
    assert imported(lane) == {"held": 1}


def test_what_waits_behind_covered_files_is_brought_over(lane):
    lane.grant_of(start("w", kind="file-write", resources=["file/1"], ttl=600000))
    lane.query("CREATE TEMPORARY TABLE old_cleanup AS SELECT '1' AS id, 'IN_PROGRESS' AS status, 'h' AS claim_owner UNION ALL SELECT '2', 'PENDING', NULL")
    assert imported(lane, limit=1) == {"ready": 1}
    assert imported(lane, limit=1) == {"covered": 1}


def test_an_expiry_that_never_comes_is_none(lane):
    lane.query("CREATE TEMPORARY TABLE old_cleanup AS SELECT '1' AS id, 'IN_PROGRESS' AS status, 'h' AS claim_owner, 'infinity'::timestamptz AS lease_until")
    assert imported(lane) == {"held": 1}
    assert lane.lease("cleanup", "1")["lease_until"] is None
    assert lane.outcomes(request("1"), start("w", kind="file-write", resources=["file/1"])) == ["held", "held"]


def test_an_import_that_waited_takes_no_fence_back(new_lane):
    writer, other, importer, watcher = (new_lane() for _ in range(4))
    writer.decide(writer.grant_of(start("w", kind="file-write", resources=["file/2"])).says("release"))
    importer.query("CREATE TEMPORARY TABLE old_cleanup AS SELECT u AS id, 'IN_PROGRESS' AS status, 'h' AS claim_owner FROM unnest('{1,2}'::text[]) u")
    importer.commit()
    other.query("INSERT INTO lease.resource (resource) VALUES ('file/1')")
    waiting = Meanwhile(importer.query, "SELECT lease.import_claims('pg_temp.old_cleanup', 'ann', 'cut-over')")
    waits_for_a_lock(watcher, importer)
    second = writer.grant_of(start("w", kind="file-write", resources=["file/2"]))
    writer.decide(second.says("finish"))
    other.commit()
    waiting.end()
    importer.commit()
    assert importer.value("SELECT fence FROM lease.resource WHERE resource = 'file/2'") > second.fence


def test_other_names_and_words_are_given(lane):
    lane.query('CREATE TEMPORARY TABLE old_cleanup ("Item No" int, state text, worker text) ON COMMIT DROP')
    lane.query("INSERT INTO old_cleanup VALUES (1, 'busy', 'w7'), (2, 'lost', NULL)")
    assert imported(lane, columns='{"id": "Item No", "status": "state", "owner": "worker"}', states='{"busy": "held", "lost": "dead"}') == {"held": 1, "dead": 1}
    assert (lane.lease("cleanup", "1")["holder"], lane.lease("cleanup", "2")["state"]) == ("w7", "dead")


@pytest.mark.parametrize("options, code, words", [
    ({"states": '{"DONE": "finished"}'}, "22023", "IN_PROGRESS"), ({"states": '{"IN_PROGRESS": "free"}'}, "22023", "p_states"),
    ({"columns": '{"owner": "worker"}'}, "42703", "owner"), ({"columns": '{"id": "no"}'}, "42703", "id"),
    ({"kind": "settlement"}, "22023", "pool"), ({"kind": "nothing"}, "22023", "pool")])
def test_what_will_not_do_is_refused_whole(lane, options, code, words):
    table(lane, ("1", "IN_PROGRESS", None, None))
    with pytest.raises(Exception, match=words) as refused:
        imported(lane, **options)
    assert refused.value.pgcode == code


@pytest.mark.parametrize("actor, reason", [("", "why"), (None, "why"), ("ann", None), ("ann", ""), ("Ann\tB", "why"), ("ann", "two\nlines")])
def test_who_and_why_are_asked_for(lane, actor, reason):
    table(lane)
    with pytest.raises(Exception, match="p_actor .* are required") as refused:
        lane.query("SELECT lease.import_claims('old_cleanup', %s, %s)", (actor, reason))
    assert refused.value.pgcode == "22023"
