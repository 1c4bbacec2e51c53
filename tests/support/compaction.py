"""Has the broker compact lease.state now."""

from confluent_kafka.admin import ConfigResource

from topics import read_topic
from waiting import eventually

AT_ONCE = {
    "cleanup.policy": "compact",
    "segment.ms": "200",
    "min.cleanable.dirty.ratio": "0.001",
    "min.compaction.lag.ms": "0",
    "max.compaction.lag.ms": "500",
    "delete.retention.ms": "0",
}


def compacted_state(place):
    """The records by key, once the tombstones and older records are gone. A running relay's marks roll the segments."""
    admin = place.kafka.admin()
    for future in admin.alter_configs(
        [ConfigResource("topic", f"{place.prefix}lease.state", set_config=AT_ONCE)]
    ).values():
        future.result(60)

    def compacted():
        records = [
            one
            for one in read_topic(place.kafka.brokers, place.prefix, "lease.state")
            if not one.key.startswith(b"~mark")
        ]
        by_key = {one.key: one for one in records if one.raw is not None}
        assert len(by_key) == len(records), f"{len(records)} records for {len(by_key)} keys"
        return by_key

    return eventually(compacted, 240, "lease.state is compacted", every=1)
