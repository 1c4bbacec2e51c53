"""Kafka loses lease.state, or everything. A topic gate that took an empty or partial topic for the whole state would
admit a holder that the coordinator calls stale."""

import contextlib
import pathlib
import signal

import pytest
from confluent_kafka.admin import ConfigResource, NewPartitions

import kafka_loss
import release
import system
from audit import Books
from compaction import compacted_state
from gate_process import GateProcess
from kafka import Kafka
from kafka_requests import delete_records
from leasectl import NO, YES, Leasectl
from place import Place
from processes import run
from stage import Stage
from topics import read_topic
from waiting import eventually

LONG = 900000
MANY = """INSERT INTO lease.lease (kind, lease, state, fence, claim_id, holder, ended_at)
          SELECT 'cleanup', 'old-' || n, 'finished', nextval('lease.fence'), gen_random_uuid(), 'w', now()
            FROM generate_series(1, %s) n"""


class Scene(Stage):
    """One lease in each condition that a gate must tell apart."""

    def __init__(self, place, stack, **settings):
        super().__init__(place, **settings)
        self.stack = stack
        replaced = self.start("taken-over", ttl_ms=200)
        self.event("lapsed", "settlement", "taken-over")
        released, finished = self.start("released"), self.start("finished")
        self.ask("settlement", "release", "released", self.as_holder(released))
        self.ask("settlement", "finish", "finished", self.as_holder(finished))
        self.held = self.start("taken-over")
        self.stale, self.valid = [replaced, released], [self.held, finished]
        place.wait_idle()
        self.rebuild = kafka_loss.wait_rebuilt(place)

    def start(self, lease, ttl_ms=LONG):
        return self.grant(self.ask("settlement", "start", lease, {"holder": "h", "ttl_ms": ttl_ms})["fence"])

    def gate(self, **options):
        return self.stack.enter_context(contextlib.closing(GateProcess(self.place, **options)))

    def disconnect(self):
        for reader in (self.results, self.grants, self.state, self.dead_letters):
            reader.close()

    def connect(self):
        self.events = self.place.events()
        self.results, self.grants = self.place.reader("lease.results"), self.place.reader("lease.grants")

    def wait_rebuilt(self):
        self.rebuild = kafka_loss.wait_rebuilt(self.place, self.rebuild)

    def check(self, gate):
        kafka_loss.catch_up(gate)
        assert verdicts(gate, self.stale) == {"stale"}
        assert verdicts(gate, self.valid) == {"admit"}


def verdicts(gate, grants):
    return {gate.admit(f"settlement/{grant['lease']}", grant) for grant in grants}


@pytest.fixture
def stack():
    with contextlib.ExitStack() as made:
        yield made


@pytest.fixture
def own_place(postgres, build, folder, stack):
    """On a broker that the test may replace."""
    broker = Kafka(pathlib.Path(stack.enter_context(system.temporary_folder(in_memory=True))) / "kafka").start()
    stack.callback(broker.stop)
    place = Place(postgres, broker, build, folder)
    stack.callback(place.close)
    return place.prepare()


def problems(place):
    return {row["problem"] for row in place.ctl_json("stuck")}


def test_new_topics__no_gate_admits_until_the_state_is_rebuilt(place, stack):
    scene = Scene(place, stack)
    running = scene.gate().wait_ready()
    assert scene.coordinator.stop()
    scene.disconnect()
    kafka_loss.delete_topics(place)
    eventually(lambda: not running.poll()[1], 60, "the running gate misses its topic")
    assert "lease.state is new" in Leasectl.of(place)("topics", "apply").check(YES).err
    assert kafka_loss.doctor(place, "state")["state"] == "problem"
    early = scene.gate()
    for gate in (running, early):
        assert not gate.poll(1500)[1] and not gate.poll(1500)[1]
        assert verdicts(gate, scene.stale + scene.valid) == {"not-ready"}

    scene.coordinator.start(wait=False)
    scene.wait_rebuilt()
    for gate in (running, early, scene.gate()):
        scene.check(gate)
    assert kafka_loss.doctor(place, "state")["state"] == "ok"

    eventually(lambda: "halted" in problems(place), 60)
    halted = place.ctl_json("accept", "--all", "--plan")
    assert {row["topic"] for row in halted} == {place.prefix + "settlement.events"}
    kafka_loss.recover(place)
    assert place.ctl_json("accept", "--all", "--plan") == []
    scene.connect()
    assert scene.ask("settlement", "finish", "taken-over", scene.as_holder(scene.stale[0]))["outcome"] == "stale"
    assert scene.ask("settlement", "finish", "taken-over", scene.as_holder(scene.held))["outcome"] == "finished"
    place.wait_idle()
    found = Books(place).audit()
    assert found.code == 0 and "before Kafka lost it" in found.text, found


def test_empty_broker__running_coordinators_and_gates_recover_at_the_defaults(own_place, stack):
    scene = Scene(own_place, stack, session_timeout_ms=None)
    place, running, cut_off = scene.place, scene.gate().wait_ready(), scene.gate().wait_ready()
    second = place.coordinator(session_timeout_ms=None).start()
    expiring = scene.start("expires-meanwhile", ttl_ms=3000)
    scene.stale.append(expiring)
    place.database.query(MANY, [3000])  # so that the new log is longer than the old one
    cut_off.process.send_signal(signal.SIGSTOP)
    scene.disconnect()
    place.kafka.replace()
    eventually(lambda: not running.poll()[1], 60, "the running gate misses its topic")
    eventually(lambda: "no_topic" in problems(place), 60)
    eventually(lambda: not scene.coordinator.is_ready() and not second.is_ready(), 60)

    kafka_loss.recover(place)
    eventually(lambda: running.poll() and verdicts(running, [expiring]) != {"not-ready"}, 120)
    assert verdicts(running, scene.stale) == {"stale"}
    cut_off.process.send_signal(signal.SIGCONT)
    eventually(lambda: cut_off.poll() and verdicts(cut_off, [expiring]) == {"stale"}, 60)
    for gate in (running, cut_off, scene.gate()):
        scene.check(gate)
    scene.connect()
    origin = scene.events.place_of("settlement", "finish", "taken-over", scene.as_holder(scene.held))
    place.wait_idle(150)
    assert scene.answer_to(origin)["outcome"] == "finished"
    for one in (scene.coordinator, second):
        one.wait_ready(120)
    eventually(lambda: problems(place) <= {"case"}, 60)


def recreate(place):
    kafka_loss.delete_topics(place, ["lease.state"])
    place.ctl("topics", "apply")


def expire_beginning(place):
    """As retention does, on a topic that was created with the wrong cleanup policy."""
    name = place.prefix + "lease.state"
    admin = place.kafka.admin()
    for future in admin.alter_configs(
        [ConfigResource("topic", name, set_config={"cleanup.policy": "delete"})]
    ).values():
        future.result(60)
    eventually(lambda: delete_records(place.kafka.brokers, name, 1, 2) == 2, 30)


@pytest.mark.parametrize("harm", [recreate, expire_beginning])
@pytest.mark.parametrize("is_running", [True, False], ids=["running", "stopped"])
def test_lost_records__are_noticed_and_rebuilt(small_place, stack, harm, is_running):
    scene = Scene(small_place, stack, mark_interval_ms=5000)
    running = scene.gate().wait_ready()
    scene.disconnect()
    if not is_running:
        assert scene.coordinator.stop()
    harm(scene.place)
    if not is_running:
        assert kafka_loss.doctor(scene.place, "state")["state"] == "problem"
        assert not any(gate.poll(500)[1] for gate in [scene.gate()] * 4)
        scene.coordinator.start()
    scene.wait_rebuilt()
    assert scene.place.database.value("SELECT bool_or(is_loss) FROM lease.state_rebuilds")
    scene.check(scene.gate())
    scene.connect()
    scene.ask("settlement", "release", "taken-over", scene.as_holder(scene.held))
    eventually(lambda: running.poll() and verdicts(running, [scene.held]) == {"stale"}, 60)


def test_more_partitions__a_running_gate_reads_them(small_place, stack):
    scene = Scene(small_place, stack)
    place, running = scene.place, scene.gate().wait_ready()
    assert scene.coordinator.stop()
    admin, name = place.kafka.admin(), place.prefix + "lease.state"
    admin.create_partitions([NewPartitions(name, 30)])[name].result()
    eventually(lambda: place.kafka.partition_count(name) == 30)
    scene.coordinator.start()
    scene.wait_rebuilt()
    scene.ask("settlement", "release", "taken-over", scene.as_holder(scene.held))
    place.wait_idle()
    records = read_topic(place.kafka.brokers, place.prefix, "lease.state")
    assert max(one.partition for one in records if one.key == b"settlement/taken-over") >= 3
    eventually(lambda: running.poll() and verdicts(running, [scene.held]) == {"stale"}, 60)


def test_intact_topic__is_not_rebuilt_after_compaction_or_a_restart(small_place, stack):
    scene = Scene(small_place, stack)
    compacted_state(scene.place)
    scene.coordinator.kill()
    scene.coordinator.start()
    scene.start("later")
    scene.place.wait_idle()
    scene.check(scene.gate())
    assert scene.place.database.query("SELECT rebuild, is_loss FROM lease.state_rebuilds") == [(scene.rebuild, False)]


def test_large_state__is_continued_by_successors_while_commands_are_decided(small_place, stack):
    count = 60000
    scene = Scene(small_place, stack, relay_batch=100)
    place, gate = scene.place, scene.gate().wait_ready()
    place.database.query(MANY, [count])
    scene.state.close()
    recreate(place)

    def has_restated(least):
        rebuild, _, restated, is_complete = kafka_loss.latest_rebuild(place)
        return rebuild > scene.rebuild and restated >= least and not is_complete

    eventually(lambda: has_restated(1), 90)
    for _ in range(3):
        done = kafka_loss.latest_rebuild(place)[2]
        eventually(lambda done=done: has_restated(done + 1000), 60)
        scene.coordinator.kill()
        assert "state_incomplete" in problems(place)
        Leasectl.of(place, token_key=place.token_key)("doctor").check(NO)
        for one in (gate, scene.gate()):
            eventually(lambda one=one: one.poll(500) == one.poll(500) and not one.poll(500)[1], 60)
            assert verdicts(one, scene.stale) == {"not-ready"}
        scene.coordinator.start()
    scene.valid.append(scene.start("meanwhile"))
    assert has_restated(1), "the start was decided and published before the rebuild's end"
    scene.wait_rebuilt()
    scene.check(gate)
    repeated = "SELECT count(*) - count(DISTINCT subject) FROM lease.journal WHERE reason = 'rebuilt'"
    assert place.database.value(repeated) == 0
    assert len({one.key for one in read_topic(place.kafka.brokers, place.prefix, "lease.state", True)}) == count + 4
    assert problems(place) == set()
    found = Books(place).audit()
    assert found.code == 0, found


def test_released_gate__judges_rightly_on_a_rebuilt_topic(small_place, stack):
    source, build = release.source(release.LATEST), release.build(release.LATEST)
    program = f"{small_place.folder}/gate_process"
    libraries = run(["pkg-config", "--libs", "rdkafka", "libcrypto", "jansson", "zlib"]).split()
    main, library = next(source.glob("tests/*/gate_process.c")), build / "common/liblease_common.a"
    run(["cc", "-w", "-D_GNU_SOURCE", "-I", source, main, library, *libraries, "-o", program])
    scene = Scene(small_place, stack)
    scene.check(scene.gate(program=program))
    scene.disconnect()
    recreate(scene.place)
    scene.wait_rebuilt()
    scene.check(scene.gate(program=program))


def test_upgrade__fills_a_topic_that_was_lost_under_the_last_release(bare_place, stack):
    old = release.view_of(bare_place, release.LATEST).prepare()
    stage = Stage(old, database=old.database.conninfo)
    grant = stage.grant(stage.ask("settlement", "start", "may", {"holder": "h", "ttl_ms": LONG})["fence"])
    stage.ask("settlement", "release", "may", stage.as_holder(grant))
    old.wait_idle()
    gate = stack.enter_context(contextlib.closing(GateProcess(bare_place))).wait_ready()
    assert verdicts(gate, [grant]) == {"stale"}, "a new gate works with the last release's coordinator"
    assert stage.coordinator.stop()
    stage.state.close()
    recreate(old)
    # The last release waits 30 s, perhaps several times, where a stored position is just the end of a new partition.
    old.database.query(
        """UPDATE lease.relay_progress SET offsets = ARRAY(
             SELECT CASE WHEN t ~ 'lease.state$' THEN 0 ELSE o END FROM unnest(topics, offsets) u (t, o))"""
    )
    stage.coordinator.start()
    stage.ask("cleanup", "request", "item", {})
    assert stage.coordinator.stop()

    bare_place.ctl("migrate")
    bare_place.coordinator().start()
    kafka_loss.wait_rebuilt(bare_place)
    gate = stack.enter_context(contextlib.closing(GateProcess(bare_place))).wait_ready()
    assert verdicts(gate, [grant]) == {"stale"}
