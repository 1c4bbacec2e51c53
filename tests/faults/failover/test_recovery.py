"""After a restore or a failover that lost commits, what was published as ended stays ended, and no generation is used
twice. The commands are decided again in any order, so a cancel can overtake its request, and a finish is stale."""

import contextlib
import re

import pytest

import kafka_loss
from audit import Books
from client import Client
from harness import eventually
from kafka_requests import delete_records
from leasectl import Leasectl

WHO = ("--actor", "kim", "--reason", "restored")
STATES = """SELECT lease, state FROM lease.leases WHERE kind = %(kind)s AND items IS NULL
            UNION ALL SELECT lease, state FROM lease.bundled_items WHERE kind = %(kind)s AND bundle IS NOT NULL"""


class RecoveryClient(Client):
    def __init__(self, place):
        super().__init__(place)
        self.coordinator = place.coordinator().start()
        self.workers = 0
        self.ask("cleanup", "cancel", "is-it-up")

    def ask(self, kind, command, subject, **data):
        return self.answer(self.events.send(kind, command, subject, data))

    def request(self, kind, names, **data):
        items = [{"lease": name, "payload": {"file": f"{name}.gz"}} for name in names]
        return self.ask(kind, "request", f"list-{names[0]}", items=items, **data)

    def claim(self, kind):
        self.workers += 1
        worker = f"worker-{self.workers}"
        self.ask(kind, "claim", worker, credit_total=1, refresh=1, ttl_ms=600000, bundles=True)
        return self.grants.wait_for(lambda record: record.value["holder"] == worker, 60, "a grant").value

    def night(self):
        grant = self.take("nightly", recurring=True)
        self.say(grant, "finish")
        return grant.get("generation", 1)

    def states(self, kind):
        return dict(self.place.database.query(STATES, {"kind": kind}))

    def lease(self, name):
        return self.place.database.query("SELECT state, generation FROM lease.leases WHERE lease = %s", (name,))[0]

    def pause(self):
        self.place.wait_idle()
        assert self.coordinator.stop()

    def resume(self):
        self.coordinator.start()
        self.place.wait_idle()

    def copy(self, source, target):
        server = self.place.database.server
        server.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s", (source,))
        server.query(f"DROP DATABASE IF EXISTS {target} WITH (FORCE)")
        server.query(f"CREATE DATABASE {target} TEMPLATE {source}")

    def back_up(self):
        self.pause()
        self.copy(self.place.database.name, f"{self.place.database.name}_backup")
        self.resume()

    def restore(self):
        self.pause()
        self.copy(f"{self.place.database.name}_backup", self.place.database.name)

    def jump(self, by="operator"):
        if by == "operator":
            self.place.ctl("jump", *WHO)
        else:  # as on a promoted standby
            self.place.database.query("UPDATE lease.identity SET timeline = timeline - 1")
        self.resume()

    def audit(self):
        self.place.wait_idle()
        found = Books(self.place).audit()
        assert found.code == 0, found


@pytest.fixture
def site(small_place):
    small_place.database.query("UPDATE lease.kind SET bundle_max = 10 WHERE kind = 'delivery'")
    with contextlib.closing(RecoveryClient(small_place)) as site:
        yield site
    small_place.database.server.query(f"DROP DATABASE IF EXISTS {small_place.database.name}_backup")


@pytest.mark.parametrize("by", ["operator", "coordinator"])
def test_ended_work__stays_ended_and_open_work_keeps_its_generation(site, by):
    held = site.take("held-at-backup", resources=["album/1"])
    site.request("delivery", ["a", "b", "c"])
    old_bundle = site.claim("delivery")
    site.request("delivery", ["d", "e", "f"])
    site.back_up()

    site.say(held, "finish")
    site.say(site.take("after-backup"), "finish")
    assert [site.night() for _ in range(4)] == [1, 2, 3, 4]
    for _ in range(2):
        site.say(site.take("unfinished", again=True), "finish")
    site.take("unfinished", again=True)
    site.request("delivery", ["g", "h"])
    site.say(site.claim("delivery"), "finish", result={"failed": []})
    site.say(old_bundle, "finish", result={"failed": [{"items": [1], "reason": "denied", "retry": False}]})
    for _ in range(2):
        site.request("cleanup", ["again"], again=True)
        site.say(site.claim("cleanup"), "finish")
    site.ask("cleanup", "pause", "cleanup")
    doomed = [f"doomed-{n}" for n in range(40)]
    site.request("cleanup", [*doomed, "retried", "waiting"])
    site.place.ctl("cancel", "--kind", "cleanup", "--prefix", "doomed-", *WHO)
    site.ask("cleanup", "cancel", "retried")
    site.ask("cleanup", "retry", "retried")
    before = {kind: site.states(kind) for kind in ("settlement", "delivery", "cleanup")}

    for _ in range(2):  # the same backup can be restored again
        site.restore()
        plan = site.place.ctl_json("jump", "--plan")
        counts = [plan[f"recovered_{what}"] for what in ("finished", "cancelled", "failed")]
        assert counts == [12, 41, 1] and plan["results_deleted"] == 0
        assert site.lease("held-at-backup") == ("held", 1)
        site.jump(by)
        after = {kind: site.states(kind) for kind in before}
        for states in (before, after):  # a replayed claim may be decided before the pause
            states["cleanup"].update(
                {name: "open" for name, state in states["cleanup"].items() if state in ("ready", "held")}
            )
        assert after == before
        assert [site.lease(name)[1] for name in ("nightly", "unfinished", "again")] == [4, 3, 2]

    assert site.night() == 5
    assert site.take("successor", resources=["album/1"])
    assert site.ask("cleanup", "retry", "doomed-7")["outcome"] == "retried"
    payload = "SELECT payload FROM lease.read_payload('cleanup', 'doomed-7')"
    assert site.place.database.value(payload) == {"file": "doomed-7.gz"}
    site.audit()


@pytest.mark.default
def test_enqueued_items__that_ended_stay_ended_and_others_can_be_enqueued_again(site):
    def enqueue():
        site.place.database.query(
            """SELECT lease.enqueue('cleanup', u, '{"file": "x"}') FROM unnest('{a,b}'::text[]) u"""
        )
        eventually(lambda: site.states("cleanup").get("b") == "ready", 60, "both are requested")

    site.back_up()
    enqueue()
    site.ask("cleanup", "cancel", "a")
    site.restore()
    site.jump()
    enqueue()
    assert site.states("cleanup") == {"a": "cancelled", "b": "ready"}
    refusal = site.ask("cleanup", "retry", "a")
    assert (refusal["outcome"], refusal["reason"]) == ("out_of_step", "payload_lost")

    site.place.database.query("UPDATE lease.setting SET dedup_window = '0'; SELECT lease.housekeep()")
    kept = "SELECT lease FROM lease.recovered UNION ALL SELECT 'a command' FROM lease.lost_command"
    assert site.place.database.query(kept) == [("a",)]


def test_deleted_results__are_reported_and_the_state_topic_still_tells(site):
    site.say(site.take("nightly", recurring=True), "fail")
    site.back_up()
    site.night()
    site.take("nightly", recurring=True)
    site.say(site.take("june"), "finish")
    site.restore()
    for topic in ("lease.results", "settlement.events"):
        for partition in range(3):
            delete_records(site.place.kafka.brokers, site.place.prefix + topic, partition, -1)

    plan = Leasectl.of(site.place)("jump", "--plan", "-o", "json")
    assert plan.json["results_deleted"] > 0 and "retention has deleted results" in plan.err
    assert "the restore has undone it" in plan.err
    reader = Leasectl.of(site.place, database=site.place.database.login("lease_reader"))("jump", "--plan", "-o", "json")
    assert reader.code == 0 and "recovered_finished" not in reader.json and "lease_coordinator" in reader.err
    site.place.ctl("jump", *WHO)
    site.place.ctl("accept", f"{site.place.prefix}settlement.events", *WHO)
    site.resume()
    assert site.start("june")["outcome"] == "final"
    assert ("settlement", "june") in site.place.database.query(re.search("SELECT .*'finished'", plan.err)[0])
    assert site.night() == 4


def test_digest_and_commit__of_a_lost_attempt_still_count(site):
    site.back_up()
    site.say(site.take("june"), "renew", digest="aa", committing=True)
    site.restore()
    site.jump()
    site.place.database.query("UPDATE lease.lease SET lease_until = now(), check_at = now() WHERE lease = 'june'")
    second = site.take("june", "h2")
    assert second["earlier_commits"] is True
    assert site.say(second, "renew", digest="bb")["basis"] == "changed"


def test_backup_from_before_a_rebuild__recovers_only_what_ended_after_it(site):
    """The rebuilt topic is longer than the old one, and republishes ends that the backup has. Listing those as
    recovered would tell the operator to repeat their work."""
    place = site.place
    site.say(site.take("before"), "finish")
    later = [site.take(f"later-{number}") for number in range(60)]
    site.back_up()
    for grant in later:
        site.say(grant, "release")
    site.request("cleanup", [f"item-{number}" for number in range(300)])
    place.ctl("cancel", "--kind", "cleanup", "--prefix", "item-", *WHO)
    site.pause()
    known = kafka_loss.wait_rebuilt(place)
    for reader in (site.results, site.grants):
        reader.close()
    kafka_loss.delete_topics(place, ["lease.state", "lease.results"])
    place.make_topics(["lease.state", "lease.results"], 3)
    site.resume()
    rebuilt = kafka_loss.wait_rebuilt(place, known)

    site.restore()
    plan = place.ctl_json("jump", "--plan")
    assert (plan["recovered_finished"], plan["recovered_cancelled"]) == (0, 300)
    site.jump()
    kafka_loss.wait_rebuilt(place, rebuilt)
