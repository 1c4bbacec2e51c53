"""An input topic carries only its own commands, unless the coordinators are told otherwise."""

import json

import pytest

# "write" ends the name of the built-in kind "file-write".
COMMANDS = [
    ("cleanup.pause", "lease.renewals"),
    ("cleanup.resume", "delivery.events"),
    ("write.pause", "file-write.events"),
]


@pytest.mark.parametrize("is_allowed", [False, True])
def test_command_on_another_topic(small_place, is_allowed):
    place, events = small_place, small_place.events()
    place.ctl("kind", "add", "write", "--mode", "run")
    place.coordinator(any_input_topic=str(is_allowed).lower()).start()
    for name, topic in COMMANDS:
        event = {"specversion": "1.0", "id": name, "source": "/test", "type": name, "subject": name.split(".")[0]}
        events.send_raw(topic, event["subject"], json.dumps(event).encode(), [])
    events.flush()
    results = place.reader("lease.results")
    for name, _ in COMMANDS:
        result = results.wait_for(lambda record, name=name: record.value["command"]["id"] == name, 60, name).value
        if is_allowed:
            assert result["outcome"] in ("paused", "resumed")
        else:
            assert (result["outcome"], result["reason"]) == ("malformed", "wrong_topic")
            assert f"{place.prefix}{result['kind']}.events" in result["detail"]
