"""A host that enables unclean leader election by default, and forbids some topic settings without saying which."""

import contextlib
from pathlib import Path

import pytest
from confluent_kafka.admin import ConfigResource

import release
from kafka import Kafka, jars
from leasectl import NO, TOPICS, YES, Leasectl
from place import Place
from processes import run
from stage import Stage
from system import temporary_folder
from waiting import eventually

UNCLEAN, LAG, COMPRESSION = "unclean.leader.election.enable", "min.compaction.lag.ms", "compression.type"
LOSSES = {UNCLEAN: "loses commands and published decisions", LAG: "admits a stale holder", COMPRESSION: "truncated"}


@pytest.fixture(scope="module")
def host():
    with temporary_folder(in_memory=True) as folder:
        run(["javac", "-proc:none", "-cp", f"{jars()}/*", "-d", folder, Path(__file__).with_name("FixedSettings.java")])
        policies = dict.fromkeys(("create.topic.policy.class.name", "alter.config.policy.class.name"), "FixedSettings")
        broker = Kafka(f"{folder}/kafka", properties={UNCLEAN: "true", **policies}, classes=folder)
        try:
            yield broker.start()
        finally:
            broker.stop()


@pytest.fixture
def forbidding(postgres, host, build, folder):
    with contextlib.ExitStack() as cleanup:

        def place_without(*settings):
            place = Place(postgres, host, build, folder, prefix="".join(f"no-{one}." for one in settings) or None)
            cleanup.callback(place.close)
            place.ctl("migrate")
            return place

        yield place_without


def settings_of(place, topic):
    admin = place.kafka.admin()
    (answer,) = admin.describe_configs([ConfigResource("topic", place.prefix + topic)]).values()
    return {key: entry.value for key, entry in answer.result(30).items()}


def warnings_of(text):
    return {key for key, loss in LOSSES.items() for line in text.splitlines() if key in line and loss in line}


@pytest.mark.parametrize("forbidden", [(), (LAG,), (UNCLEAN,), (UNCLEAN, LAG, COMPRESSION)])
def test_only_what_is_forbidden_is_omitted_and_its_loss_is_named(forbidding, forbidden):
    place = forbidding(*forbidden)
    leasectl = Leasectl.of(place, token_key=place.token_key)
    assert warnings_of(leasectl("topics", "apply").check(YES).err) == set(forbidden)
    assert warnings_of(leasectl("topics", "plan").check(YES).err) == set(forbidden)
    findings = leasectl("doctor", "-o", "jsonl").check(YES).lines
    assert warnings_of("\n".join(line for line in findings if '"warning"' in line)) == set(forbidden)
    assert {settings_of(place, topic)[UNCLEAN] for topic in TOPICS} == {"true" if UNCLEAN in forbidden else "false"}
    assert settings_of(place, "lease.state")[LAG] == ("0" if LAG in forbidden else "60000")
    assert settings_of(place, "lease.renewals")[COMPRESSION] == (
        "producer" if COMPRESSION in forbidden else "uncompressed"
    )
    assert Stage(place).ask("settlement", "start", "run", {"holder": "a"})["outcome"] == "granted"


def test_a_forbidden_required_setting_is_an_error(forbidding):
    leasectl = Leasectl.of(forbidding("cleanup.policy"))
    done = leasectl("topics", "apply")
    assert done.code != YES and "does not offer one of the settings" in done.err, done
    assert {row["state"] for row in leasectl("topics", "-o", "json").check(NO).json} == {"missing"}


def test_topics_of_an_earlier_release_get_clean_elections_and_keep_their_other_settings(forbidding):
    place = forbidding()
    release.view_of(place, release.V0_2_0).ctl("topics", "apply", "--kind", "sweep")
    place.database.query(
        "INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary) VALUES ('sweep', 'pool', 1, 1, '')"
    )
    admin = place.kafka.admin()
    chosen = {"lease.results": {"retention.ms": "999999999"}, "lease.grants": {UNCLEAN: "true"}}
    for topic, settings in chosen.items():
        for answer in admin.alter_configs([ConfigResource("topic", place.prefix + topic, settings)]).values():
            answer.result(30)
        eventually(lambda topic=topic, settings=settings: settings_of(place, topic)["max.message.bytes"] != "1048576")
    topics = (*TOPICS, "sweep.events")
    before = {topic: settings_of(place, topic) for topic in topics}
    leasectl = Leasectl.of(place, token_key=place.token_key)
    assert "and 12 more" in leasectl("doctor").out

    assert (
        f"{UNCLEAN}=false is not in effect on {place.prefix}lease.grants:" in leasectl("topics", "apply").check(YES).err
    )
    expected = {topic: before[topic] | {UNCLEAN: str(topic == "lease.grants").lower()} for topic in topics}
    eventually(lambda: {topic: settings_of(place, topic) for topic in topics} == expected)


def test_a_host_that_forbids_the_change_gets_a_warning(forbidding):
    place = forbidding(UNCLEAN)
    release.view_of(place, release.V0_2_0).ctl("topics", "apply")
    told = Leasectl.of(place)("topics", "apply").check(YES).err
    assert f"cannot set {UNCLEAN}=false" in told and warnings_of(told) == {UNCLEAN}
