"""What the Java and Python clients offer beyond the C library."""

import json

import pytest

from services import LONG, SHORT, request, result_of, state_of, wait_for_state
from topics import Record
from waiting import eventually

pytestmark = pytest.mark.parametrize("language", ["java", "python"])


@pytest.fixture(scope="module")
def albums(place):
    place.database.query("CREATE TABLE album (id int PRIMARY KEY, rate int); INSERT INTO album VALUES (1, 70)")
    place.database.query("SELECT lease.guard_table('album', 'album', ARRAY['rate'])")


@pytest.fixture
def bundles(place):
    place.database.query("UPDATE lease.kind SET bundle_max = 1000 WHERE kind = 'delivery'")


def request_items(service, kind, items):
    return service.ask(f"items {kind} {json.dumps(items, separators=(',', ':'))}")


def written(worker):
    return sorted(name for batch in worker.find("batch") for name in batch["written"])


def test_block__finishes_unless_it_raises(place, services, language, name):
    service = services.run()
    assert service.ask(f"block {name} 0 raise")["message"] == "first line\nsecond line"
    assert result_of(place, name, "failed")["reason"].endswith("first line second line")
    if language == "java":
        service.ask(f"start {name} 0")
        service.ask("close")
    assert state_of(place, name) == "free"
    assert service.ask(f"block {name} 0 return")["status"] == "accepted"
    assert service.ask(f"block {name} 0 return")["error"] == "Final"


def test_block__that_stops_early_after_a_loss_does_not_finish(place, services, name):
    service = services.run(ttl_ms=SHORT, timeout_ms=1)
    assert service.ask(f"block {name} {LONG} return")["error"] == "LeaseLost"
    wait_for_state(place, name, "free")


def test_blocked_handler__keeps_its_lease_up_to_the_timeout(place, services, name):
    request(place, name + "slow", mode="stuck", ms=SHORT + 1000)
    request(place, name + "stuck", mode="stuck", ms=LONG)
    worker = services.pool(ttl_ms=SHORT, timeout_ms=SHORT + 1000)
    assert worker.wait_for("settled", lease=name + "slow", outcome="finished")["attempt"] == 1
    assert worker.wait_for("settled", lease=name + "stuck", outcome="finished")["attempt"] == 2
    assert worker.ask("stop 100", "stopped")["outcomes"] == {"finished": 2, "lost": 1}
    assert [loss["lease"] for loss in worker.find("lost")] == [name + "stuck"]


def test_large_results__are_split_and_an_oversized_one_is_replaced(place, services, name):
    request(place, *[f"{name}-{number}" for number in range(20)], mode="large", bytes=65000)
    request(place, name, mode="large", bytes=66000)
    worker = services.pool(credit=30)
    worker.wait_for("settled", count=21)
    assert worker.ask("stop 60000", "stopped")["outcomes"] == {"finished": 21}
    assert "65536 bytes" in result_of(place, name, "finished")["result"]["result_error"]


def test_basis__a_change_raises(place, albums, services, name):
    service = services.run(ttl_ms=SHORT, timeout_ms=1)
    service.ask(f"start {name} 0 album/1")
    wait_for_state(place, name, "free")
    place.database.query("UPDATE album SET rate = rate + 1")
    answer = service.ask("finish 0")
    assert answer["error"] == "BasisChanged" and len(answer["changes"]) == 1


@pytest.mark.parametrize("error", [None, "BasisChanged"])
def test_basis__survives_a_lost_result(place, albums, services, mirror, name, error):
    mirror.lose_first(lambda record: record.outcome == "finished")
    crashed, service = services.run(transactional=1), services.run(transactional=1)
    fence = crashed.ask(f"start {name} 0 album/1")["fence"]
    crashed.kill()
    place.ctl("release", f"settlement/{name}", "--fence", fence, "--actor", "test", "--reason", "it has crashed")
    if error:
        place.database.query("UPDATE album SET rate = rate + 1")
    service.ask(f"start {name} 0 album/1")
    assert service.ask("finish 0").get("error") == error and mirror.lost


def test_unguarded__is_reported_or_refused(albums, services, name):
    service = services.run()
    assert "not_guarded" in service.ask(f"guarded {name} 0 albums/1")["message"]
    assert service.ask(f"start {name} 0 album/1 albums/1")["unguarded"] == ["albums"]
    assert service.ask("finish 0")["status"] == "accepted"


def test_steps__a_successor_learns_the_last_one(services, name):
    service = services.run("share-ratio")
    service.ask(f"start {name} 0")
    assert service.ask("advance deleting 0")["status"] == "accepted"
    service.ask("release 0")
    assert service.ask(f"start {name} 0")["step"] == "deleting"
    assert service.ask("finish 0")["outcome"] == "out_of_step"


def test_gate__admits_an_effect_once_and_no_stale_fence(place, services, name):
    service = services.run()
    service.ask(f"start {name} 0")
    assert "autocommit" in service.ask("once pay autocommit")["message"]
    assert [service.ask(f"once pay {end}")["new"] for end in ("rollback", "commit", "commit")] == [True, True, False]
    service.ask("release 0")
    fence = service.ask(f"start {name} 0")["fence"]
    assert not service.ask("once pay commit")["new"]
    place.database.query("SELECT lease_gate.raise_floor(%s, %s::bigint[])", [[f"settlement/{name}"], [fence + 1]])
    assert service.ask("once refund commit")["error"] == "LeaseLost"


def test_again__is_a_generation_with_its_own_effects(services, name):
    service, generations = services.run(), []
    for _ in range(2):
        generations.append(service.ask(f"again {name} 0")["generation"])
        assert service.ask("once pay commit")["new"]
        service.ask("finish 0")
    assert 1 == generations[0] < generations[1]
    assert "min_hold" in service.ask(f"again {name} {LONG}")["message"]


@pytest.mark.parametrize("start", ["again", "resume"])
def test_again__after_an_exception_or_a_crash_is_new_work_unless_resumed(place, services, name, start):
    monday, tuesday = services.run(ttl_ms=SHORT), services.run()
    monday.ask(f"{start} {name} 0")
    assert monday.ask("once bill commit")["new"]
    monday.ask("throw")
    if start == "again":
        assert "min_hold" in tuesday.ask(f"again {name} {LONG}")["message"]
    monday.ask(f"{start} {name} 0")
    assert monday.ask("once bill commit")["new"] == (start == "again")
    monday.kill()
    wait_for_state(place, name, "free")
    tuesday.ask(f"{start} {name} {SHORT}")
    assert tuesday.ask("once bill commit")["new"] == (start == "again")
    assert tuesday.ask("finish 0")["status"] == "accepted"


def test_again__continues_a_generation_that_an_operator_retried(place, services, name):
    service = services.run()
    service.ask(f"again {name} 0")
    service.ask("once bill commit")
    service.ask("throw")
    place.ctl("retry", f"settlement/{name}", "--actor", "test", "--reason", "test")
    service.ask(f"again {name} 0")
    assert not service.ask("once bill commit")["new"]


def test_once__is_rolled_back_if_the_item_is_then_failed(place, services, name):
    request(place, name, mode="declined")
    worker = services.pool()
    worker.wait_for("settled", lease=name, outcome="finished")
    assert [once["new"] for once in worker.find("once")] == [True, True]
    assert result_of(place, name, "failed")["reason"] == "declined"


def test_later__rolls_back_waits_and_uses_no_attempt(place, services, name):
    worker = services.pool()
    request(place, name + "long", mode="later", ms=3600000)
    worker.wait_for("settled", lease=name + "long", outcome="released")
    request(place, name, mode="later", ms=200)
    worker.wait_for("settled", lease=name, outcome="finished")
    assert [(once["attempt"], once["new"]) for once in worker.find("once", lease=name)] == [(1, True)] * 2
    assert (state_of(place, name + "long"), len(worker.find("begin", lease=name + "long"))) == ("ready", 1)


def test_cancel__ends_an_item_or_a_run(place, services, name):
    service = services.run(ttl_ms=SHORT)
    for again in ("", " again"):
        assert service.ask(f"request cleanup {name}{again}")["status"] == "accepted"
        assert service.ask(f"cancel cleanup {name}")["status"] == "accepted"
        assert service.ask(f"request cleanup {name}")["error"] == "Final"
    service.ask(f"start {name}run 0")
    service.ask(f"cancel settlement {name}run")
    service.wait_for("lost")
    assert service.ask("finish 0")["error"] == "LeaseLost"
    assert state_of(place, name) == state_of(place, name + "run") == "cancelled"


def test_enqueue__follows_the_transaction(place, services, name):
    worker = services.pool()
    worker.ask(f"enqueue {name}no rollback")
    worker.ask(f"enqueue {name} commit")
    assert worker.wait_for("begin", lease=name)["payload"] == {"to": "민수"}
    assert state_of(place, name + "no") is None


def test_batches__fail_items_one_by_one(place, bundles, services, name):
    """The probe fails every fifth item with a long reason of its own, and lets every hundredth be retried."""
    worker = services.pool("delivery", batches=1)
    assert worker.ask(f"bulk delivery {name} 1200")["refused"] == {}
    eventually(lambda: sum(batch["size"] for batch in worker.find("batch")) == 1200 + 11, 90, "all were handled")
    assert set(worker.ask("stop 60000", "stopped")["outcomes"]) == {"finished"}
    assert written(worker) == sorted(f"{name}-{number}" for number in range(1, 1200) if number % 5 or number % 100 == 0)
    assert max(batch["size"] for batch in worker.find("batch")) > 100
    assert [state_of(place, f"{name}-{number}") for number in (5, 100)] == ["dead", "finished"]
    assert worker.ask(f"bulk delivery {name} 2")["refused"] == {f"{name}-0": "final", f"{name}-1": "final"}


def test_batches__an_item_failed_after_once_gets_its_effect_on_the_retry(place, bundles, services, name):
    worker, names = services.pool("delivery", batches=1), [name + end for end in ("a", "late", "z")]
    request_items(worker, "delivery", {one: {} for one in names})
    for one in names:
        wait_for_state(place, one, "finished")
    assert written(worker) == names and {batch["size"] for batch in worker.find("batch")} == {1}
    assert result_of(place, name + "late", "failed")["reason"] == "declined"


@pytest.mark.parametrize("ending", ["busy", "caught-busy"])
@pytest.mark.parametrize("others", ["", "ab"])
def test_batches__later_keeps_the_bundle_whole_and_fails_nothing(bundles, services, name, ending, others):
    worker, names = services.pool("delivery", batches=1), sorted(name + end for end in (*others, ending))
    request_items(worker, "delivery", {one: {} for one in names})
    worker.wait_for("settled", outcome="finished")
    assert [(one["outcome"], one["attempt"]) for one in worker.find("settled")] == [("released", 1), ("finished", 1)]
    assert written(worker) == names


def test_batches__a_handler_that_returns_its_work_has_not_done_it(bundles, services, language, name):
    if language == "java":
        pytest.skip("a Java handler returns nothing")
    worker = services.pool("delivery", batches=1)
    request_items(worker, "delivery", {name + "lazy": {}})
    worker.wait_for("settled", outcome="finished")
    assert written(worker) == [name + "lazy"]


def test_bulk__names_bad_items_and_loses_no_other(place, services, name):
    bad = {"": {}, "a\nb": {}, "e\u0301": {}, "list": [], "nul": {"a": "\0"}, "half": {"a": "\ud800"}}
    bad |= {"key": {"\0": 1}, "number": {"a": [10**64]}}
    worker = services.pool()
    answer = request_items(worker, "cleanup", {name + "a": {"😀\\u0000": 10**63}, **bad, name + "z": {}})
    assert answer["refused"] == dict.fromkeys(bad, "malformed")
    for end in "az":
        wait_for_state(place, name + end, "finished")
    assert "wrong_kind" in request_items(worker, "settlement", {"a": {}, "b": {}})["message"]


def test_mistakes__are_named(services, name):
    worker = services.pool(ttl_ms=86400000)
    assert "ttl_above_maximum" in worker.ask("serve")["message"]
    assert "thumbnail.events" in worker.ask(f"request thumbnail {name}")["message"]
    assert "1200 bytes" in worker.ask(f"request cleanup {'가' * 401}")["message"]
    assert "control characters" in worker.ask("request cleanup a\x01b")["message"]
    assert "NFC" in worker.ask("request cleanup e\u0301")["message"]


def test_unanswered_start__is_released_when_its_grant_arrives_and_has_no_basis(place, albums, services, mirror, name):
    mirror.lose_first(lambda record: record.topic == "lease.grants")
    service = services.run(ttl_ms=LONG, answer_timeout_ms=5000)
    assert service.ask(f"start {name} 0 album/1")["error"] == "Unanswered"
    mirror.publish(eventually(lambda: mirror.lost)[0])
    assert result_of(place, name, "released")["holder"] == service.holder
    place.database.query("UPDATE album SET rate = rate + 1")
    service.ask(f"start {name} 0 album/1")
    assert service.ask("finish 0")["status"] == "accepted"


def test_unanswered_finish__is_resent_after_it_has_raised(place, services, mirror, name):
    service = services.run(ttl_ms=LONG, answer_timeout_ms=5000)
    service.ask(f"start {name} 0")
    mirror.forwards = lambda command: command.headers["ce_type"] != b"settlement.finish"
    assert service.ask("finish 0")["error"] == "Unanswered" and state_of(place, name) == "held"
    mirror.forwards = lambda command: True
    assert result_of(place, name, "finished")["result"] == {"rows": 3}


def test_results__drop_duplicates_and_stale_fences_and_resume(services, mirror):
    def publish(number, outcome, fence, epoch=2, **more):
        value = {"number": number, "outcome": outcome, "kind": "cleanup", "lease": "a", "fence": fence}
        headers = {"lease_number": str(number), "lease_epoch": str(epoch), **more}
        mirror.publish(Record("lease.results", 0, 0, b"a", json.dumps(value), list(headers.items())))

    mirror.rule = lambda record: []
    publish(1, "granted", 7)
    publish(1, "granted", 7)
    publish(9, "granted", 9, lease_mark="1")
    publish(9, "granted", 9, epoch=1)
    publish(2, "finished", 6)
    publish(3, "lapsed", 7)
    publish(3, "lapsed", 7)
    publish(4, "finished", 7)
    service = services.run()
    assert [service.ask(f"results {count}")["numbers"] for count in (2, 1)] == [[1, 3], [4]]
