"""An input topic that is no longer what the stored offsets are about: its partition halts and says so; the others go on.

What would go wrong: reading on at a stored offset of a topic that was deleted and made anew starts in the middle of other
records, and everything before is never answered (F11). Records gone before they were read, a log that ends before the stored
offset, and keys that a new partition has moved lose messages, or the order of a lease's commands, just as silently.
"""
import re
import time

import pytest
from confluent_kafka.admin import NewPartitions, NewTopic

from audit import Books
from events import structured
from kafka_requests import delete_records
from leasectl import NO, Leasectl
from stage import Stage
from waiting import eventually, pause

TOPIC = "settlement.events"
BEFORE = 5      # records that were consumed before the change


class Site(Stage):
    """A stage whose settlement topic comes to harm in partition 0."""

    def __init__(self, place, first_ms=0, **settings):
        super().__init__(place, **settings)
        self.topic = place.prefix + TOPIC
        self.sent = 0
        self.send(BEFORE, time_ms=first_ms)
        place.wait_idle()

    def send(self, count, partition=0, time_ms=0):
        """Starts of new runs."""
        for _ in range(count):
            self.sent += 1
            value, headers = structured("settlement", "start", f"run-{self.sent}", {"holder": "a"}, f"m-{self.sent}")
            self.events.send_raw(TOPIC, f"run-{self.sent}", value, headers, partition=partition, time_ms=time_ms)
        self.events.flush()

    def delete_topic(self):
        self.place.kafka.delete_topics([self.topic])
        eventually(lambda: self.topic not in self.place.kafka.topics(), 60, "the topic is gone")

    def create_topic(self, partitions=12):
        admin = self.place.kafka.admin()      # its futures end with it
        for future in admin.create_topics([NewTopic(self.topic, partitions, 1)]).values():
            future.result()
        eventually(lambda: self.topic in self.place.kafka.topics(), 60, "the topic is there again")

    def add_partitions(self, count=13):
        admin = self.place.kafka.admin()
        for future in admin.create_partitions([NewPartitions(self.topic, count)]).values():
            future.result()
        eventually(lambda: self.place.kafka.partition_count(self.topic) == count, 60, "the broker tells of the new partitions")

    def answered(self):
        """Runs of which the journal knows."""
        return {subject for subject, in self.place.database.query(
            "SELECT subject FROM lease.timeline WHERE kind = 'settlement' AND command = 'start'")}

    def wait_halted(self, codes, partitions=1):
        """Readiness, metrics and log tell of the halt, and of its reason."""
        def is_named(text):
            return any(code in text for code in codes.split("|"))

        def is_told():
            status, text = self.coordinator.get("/readyz")
            assert status == 503 and is_named(text) and self.topic in text, f"{status} {text}"
            assert self.coordinator.metric("lease_partitions_halted") == partitions
            return True

        eventually(is_told, 60, f"the halt by {codes} is told")
        log = [line for line in self.coordinator.log_text().splitlines()
               if "partition halted" in line and "kafka_unknown_topic" not in line]       # while it was not there
        assert all(is_named(line) for line in log)
        halted = {re.search(r"topic=\S+ partition=\d+", line)[0] for line in log}       # once more each time it is assigned
        assert len(halted) == partitions
        assert self.coordinator.get("/livez")[0] == 200, "a halted partition is no reason to be restarted"

    def wait_told(self, code):
        """The log tells of the topic, and readiness did for a while."""
        eventually(lambda: any(code in line and self.topic in line for line in self.coordinator.log_text().splitlines()), 60,
                   f"{code} is told")

    def check_others_go_on(self):
        assert self.ask("cleanup", "request", "item-1", {})["outcome"] == "requested"

    def check_nothing_read(self):
        self.check_others_go_on()
        assert self.answered() == {f"run-{number}" for number in range(1, BEFORE + 1)}


def recreate(length):
    def change(site):
        site.delete_topic()
        site.create_topic()
        site.send(length)
    return change


def lose_records(site):
    site.send(10)
    assert delete_records(site.place.kafka.brokers, site.topic, 0, BEFORE + 3) == BEFORE + 3


# What happens while no coordinator runs, the reason it then gives, the partitions that halt.
CHANGES = [
    pytest.param(recreate(BEFORE + 4), "topic_recreated", 1, id="F11_recreated_with_a_longer_log"),
    pytest.param(recreate(BEFORE), "topic_recreated", 1, id="F11_recreated_with_a_log_of_the_same_length"),
    pytest.param(recreate(BEFORE - 2), "offset_beyond_log", 1, id="recreated_with_a_shorter_log"),
    pytest.param(lose_records, "offset_before_log", 1, id="records_are_gone_unread"),
    pytest.param(Site.add_partitions, "partition_count_changed", 13, id="another_partition"),
]


@pytest.mark.parametrize("change, code, partitions", CHANGES)
def test_a_change_while_nobody_reads_is_seen_at_the_start(place, change, code, partitions):
    site = Site(place)
    assert site.coordinator.stop()
    change(site)
    site.coordinator.start(wait=False)
    site.wait_halted(code, partitions)
    site.check_nothing_read()
    assert site.coordinator.stop(), "halted partitions do not keep a coordinator from stopping"


def test_a_topic_deleted_under_a_running_coordinator_is_told_and_the_others_go_on(place):
    site = Site(place)
    site.delete_topic()
    site.wait_told("kafka_unknown_topic")
    site.check_nothing_read()
    assert site.coordinator.stop(), "the deleted topic keeps the coordinator from stopping"


def test_F11_a_topic_recreated_under_a_running_coordinator_is_not_read_on(place):
    """The client would go on at its offset as soon as the topic is there again: only a new look at the record before tells."""
    site = Site(place, kafka_topic_metadata_refresh_interval_ms=500)
    site.delete_topic()
    site.wait_told("kafka_unknown_topic")
    site.create_topic()
    site.send(BEFORE + 20)
    site.wait_halted("topic_recreated|offset_beyond_log")      # as soon as it is assigned, full or empty
    site.check_nothing_read()


def test_another_partition_under_a_running_coordinator_halts_the_topic(place):
    """Only the new partition is assigned then; the others would go on with keys that have moved away from them."""
    site = Site(place, kafka_topic_metadata_refresh_interval_ms=500)
    site.add_partitions()
    site.wait_halted("partition_count_changed", 13)
    site.events = place.events()      # a new producer knows the new partition
    site.send(3)
    site.send(3, partition=12)
    site.check_nothing_read()


def test_records_gone_by_retention_after_they_were_read_are_missed_by_nobody(place):
    """The record before the stored offset is not there to compare with: that alone is no harm."""
    site = Site(place)
    assert site.coordinator.stop()
    site.send(3)
    delete_records(place.kafka.brokers, site.topic, 0, BEFORE)
    site.coordinator.start()
    eventually(lambda: len(site.answered()) == BEFORE + 3, 60, "what is left is answered")


@pytest.mark.parametrize("was_taken", [True, False], ids=["after_it_was_taken", "before_any_coordinator_ran"])
def test_first_records_that_are_gone_unread_halt_their_partition(place, was_taken):
    topic, coordinator = place.prefix + TOPIC, place.coordinator()
    if was_taken:
        coordinator.start()
        eventually(lambda: place.database.query("SELECT 1 FROM lease.partitions WHERE topic = %s AND partition = 0", (topic,)))
        assert coordinator.stop()
    events = place.events()
    for name in ("gone", "gone-too", "left"):
        events.send_raw(TOPIC, name, *structured("settlement", "start", name, {"holder": "a"}, name), partition=0)
    events.flush()
    assert delete_records(place.kafka.brokers, topic, 0, 2) == 2
    coordinator.start(wait=False)
    eventually(lambda: "offset_before_log" in coordinator.get("/readyz")[1], 60)
    assert "offset_before_log" in place.ctl("lag")
    assert place.database.query("SELECT lease FROM lease.leases") == []
    place.ctl("accept", topic, "--actor", "kim", "--reason", "they are sent again")
    eventually(lambda: place.database.query("SELECT lease FROM lease.leases") == [("left",)], 60)
    coordinator.wait_ready()
    check_books(place)


def test_a_partition_for_which_an_earlier_release_stored_no_offset_begins_where_its_log_begins(place):
    """Its records were of aborted transactions, which such a release passed over without storing an offset."""
    topic, coordinator = place.prefix + TOPIC, place.coordinator()
    coordinator.start()
    eventually(lambda: place.database.query("SELECT 1 FROM lease.partitions WHERE topic = %s AND partition = 0", (topic,)))
    assert coordinator.stop()
    place.database.query("UPDATE lease.partition SET has_open_start = true")
    events = place.events()
    for name in ("gone", "gone-too", "left"):
        events.send_raw(TOPIC, name, *structured("settlement", "start", name, {"holder": "a"}, name), partition=0)
    events.flush()
    assert delete_records(place.kafka.brokers, topic, 0, 2) == 2
    coordinator.start(wait=False)
    eventually(lambda: place.database.query("SELECT lease FROM lease.leases") == [("left",)], 20)
    eventually(lambda: not place.database.query("SELECT 1 FROM lease.partition WHERE has_open_start"))
    check_books(place)


def test_a_marker_gone_by_retention_is_missed_by_nobody(place):
    """A transaction's marker stands behind the last record, and is none: it goes unread, and an idle topic has nothing left then."""
    site = Site(place)
    with site.events.transaction():
        site.send(3)
    eventually(lambda: place.consumed()[TOPIC, 0] == BEFORE + 4, 60, "reading goes on behind it")
    assert site.coordinator.stop()
    assert delete_records(place.kafka.brokers, site.topic, 0, BEFORE + 4) == BEFORE + 4
    site.coordinator.start()
    site.send(1)
    eventually(lambda: len(site.answered()) == BEFORE + 4, 60, "what came since is answered")


def test_an_output_topic_that_is_away_while_the_database_comes_back_ends_nobody(place):
    """Whoever connects looks at the topics first."""
    site, name = Site(place), place.prefix + "lease.dead-letters"
    place.kafka.delete_topics([name])
    eventually(lambda: name not in place.kafka.topics(), 60, "the topic is gone")
    place.postgres.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s AND application_name LIKE 'lease-%%'", (place.database.name,))
    eventually(lambda: "code=witness_topic_missing" in site.coordinator.log_text(), 60, "it is missed")
    place.make_topics(["lease.dead-letters"], 12)
    assert site.ask("settlement", "start", "behind-it", {"holder": "a"})["outcome"] == "granted"
    site.coordinator.wait_ready()


# ---- until somebody says that it is meant ----

def look_at(site):
    """What an operator is shown of partition 0."""
    return site.place.ctl_json("accept", site.topic, "--plan")[0]


def accept(site):
    site.place.ctl("accept", site.topic, "--actor", "kim", "--reason", "it is meant")
    [told] = site.place.database.query("SELECT holder, reason, operator ->> 'topic' FROM lease.timeline WHERE event = 'topic_accepted'")
    assert told == ("kim", "it is meant", site.topic)


def wait_read(site, count):
    """By the coordinator that had halted it, as it runs."""
    eventually(lambda: len(site.answered()) == count, 60, f"{count} runs are answered")
    eventually(lambda: site.coordinator.metric("lease_partitions_halted") == 0, 60, "nothing is halted")


def check_books(place):
    place.wait_idle()
    assert Books(place).audit().broken == {}


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "started_behind_it"])
def test_more_partitions_are_read_once_somebody_accepts_them(place, is_running):
    """Each of the new ones, by a process that had none of them."""
    site = Site(place, kafka_topic_metadata_refresh_interval_ms=500)
    if not is_running:
        assert site.coordinator.stop()
    site.add_partitions(15)
    if not is_running:
        site.coordinator = place.coordinator().start(wait=False)
    site.wait_halted("partition_count_changed", 15)
    site.events = place.events()      # a new producer knows the new partitions
    site.send(3)
    site.send(3, partition=12)
    site.send(3, partition=14)
    seen = look_at(site)
    assert (seen["halted"], seen["next_offset"], seen["start_offset"]) == ("partition_count_changed", BEFORE, BEFORE)
    site.check_nothing_read()
    accept(site)
    wait_read(site, BEFORE + 9)
    check_books(place)


def test_another_partition_halts_those_of_other_coordinators_too(place):
    """Whoever is not given the new one is told nothing by the group."""
    def halted():
        return sum(one.metric("lease_partitions_halted") or 0 for one in all_three)

    site = Site(place, kafka_topic_metadata_refresh_interval_ms=500)
    more = [place.coordinator(kafka_topic_metadata_refresh_interval_ms=500).start() for _ in range(2)]
    all_three = [site.coordinator, *more]
    [[site.topic]] = eventually(lambda: place.database.query("SELECT topic FROM lease.partitions GROUP BY topic HAVING count(DISTINCT owner) > 1 LIMIT 1"), 60,
                              "a topic is read by more than one")
    site.add_partitions()
    eventually(lambda: halted() == 13, 60, "all of its partitions are halted")
    accept(site)
    eventually(lambda: halted() == 0, 60, "all are read")


def test_accept_in_the_middle_of_a_taking_leaves_no_partition_halted(place):
    site = Site(place, session_timeout_ms=None)
    assert site.coordinator.stop()
    site.topic = place.prefix + "lease.renewals"      # which is taken first
    site.add_partitions()
    site.coordinator.start(crash="assign.offset_read:6:stop", wait=False)
    eventually(site.coordinator.crashes, 60, "half of the topic is taken")
    accept(site)
    site.coordinator.thaw()
    eventually(lambda: "partition_count_changed" in site.coordinator.log_text(), 30, "the first half was taken with the old count")
    # The log has the halt before /readyz does, so only records that are read prove that the halt is over.
    events = place.events()
    for partition in range(13):
        events.send_raw("lease.renewals", "key", b"no event", [], partition=partition)
    events.flush()
    read = "SELECT count(*) FROM lease.partitions WHERE topic = %s AND next_offset > 0"
    eventually(lambda: place.database.value(read, [site.topic]) == 13, 30, "each partition is read")
    site.coordinator.wait_ready(30)
    assert site.coordinator.metric("lease_partitions_halted") == 0


@pytest.mark.parametrize("change, code, partitions", CHANGES[:-1])
def test_another_log_is_read_from_its_beginning_once_somebody_accepts_it(place, change, code, partitions):
    site = Site(place)
    assert site.coordinator.stop()
    change(site)
    site.coordinator.start(wait=False)
    site.wait_halted(code, partitions)
    seen = look_at(site)
    assert (seen["halted"], seen["next_offset"], seen["start_offset"]) == (code, BEFORE, seen["low_offset"])
    accept(site)
    wait_read(site, BEFORE + seen["end_offset"] - seen["low_offset"])
    check_books(place)


def test_F11_a_topic_that_is_made_anew_at_once_is_not_read_on_for_long(place):
    """The client finds its place in the new log, and notices nothing: the beginning would never be read."""
    site = Site(place, session_timeout_ms=60000)
    site.coordinator.freeze()      # it would notice a log that is still too short
    place.kafka.delete_topics([site.topic])
    site.create_topic()
    site.send(BEFORE + 6)
    site.coordinator.thaw()
    site.wait_halted("topic_recreated")
    seen = look_at(site)
    assert (seen["halted"], seen["start_offset"], seen["end_offset"]) == ("topic_recreated", 0, BEFORE + 6)
    accept(site)
    wait_read(site, BEFORE + BEFORE + 6)
    check_books(place)


@pytest.mark.parametrize("behind", [6, 0], ids=["a_longer_log", "a_log_that_ends_there"])
def test_F11_a_topic_that_is_made_anew_with_a_marker_where_the_last_record_was_is_not_read_on(place, behind):
    """No record stands there then, as if it had gone with time."""
    site = Site(place, session_timeout_ms=60000)
    assert site.coordinator.stop()
    site.coordinator.start()
    site.check_others_go_on()      # it has looked at the last record, and knows the log by it
    site.coordinator.freeze()
    place.kafka.delete_topics([site.topic])
    site.create_topic()
    with site.events.transaction():
        site.send(BEFORE - 1)
    with site.events.transaction():
        site.send(behind)
    site.coordinator.thaw()
    site.wait_halted("topic_recreated")
    assert look_at(site)["next_offset"] == BEFORE


def test_F11_how_far_the_old_log_was_read_is_known_also_when_its_records_have_gone_with_time(place):
    site = Site(place, session_timeout_ms=60000)
    looks = 6      # seconds: longer than from one look to the next
    pause(looks)
    assert delete_records(place.kafka.brokers, site.topic, 0, BEFORE) == BEFORE
    for _ in range(2):
        site.send(2)
        pause(looks)
    place.wait_idle()
    site.coordinator.freeze()
    place.kafka.delete_topics([site.topic])
    site.create_topic()
    site.send(BEFORE + 10)
    site.coordinator.thaw()
    site.wait_halted("topic_recreated")
    assert look_at(site)["next_offset"] == BEFORE + 4


def test_a_log_that_was_only_cut_is_not_decided_again_from_its_beginning(place):
    """Ids are remembered for a week: what is older would be taken for new."""
    site = Site(place, first_ms=int(time.time() - 9 * 24 * 3600) * 1000)
    site.send(3)
    place.wait_idle()
    assert site.coordinator.stop()
    place.database.query("UPDATE lease.consumed SET next_offset = next_offset + 50, last_offset = last_offset + 50 WHERE last_offset = %s", (BEFORE + 2,))
    seen = look_at(site)
    assert (seen["halted"], seen["start_offset"], seen["end_offset"]) == ("offset_beyond_log", BEFORE, BEFORE + 3)


def test_a_topic_that_nothing_happened_to_is_read_on_after_a_word_too(place):
    site = Site(place)
    assert "halted" not in look_at(site)
    accept(site)
    site.send(1)
    wait_read(site, BEFORE + 1)
    assert "no coordinator has read topic" in Leasectl.of(place)("accept", place.prefix + "lease.results", "--plan").check(NO).err


def test_a_look_that_is_out_of_date_changes_nothing(place):
    """Two operators: the second one's word is about a log that is read by now."""
    site = Site(place)
    word = "SELECT lease.accept_topic(%s, 12, ARRAY[0], ARRAY[%s]::bigint[], ARRAY[0]::bigint[], 'kim', 'it is meant')"
    assert site.coordinator.stop()
    assert place.database.value(word, (site.topic, BEFORE - 1)) is False
    assert place.database.value(word, (site.topic, BEFORE)) is True
    assert place.database.value(word, (site.topic, BEFORE)) is False
