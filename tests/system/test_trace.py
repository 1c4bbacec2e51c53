"""A trace goes on through Leasehold: from a command to its answer, to the grant, to the state, to what happens to the lease later, and into the log."""
import re

import pytest
from stage import Stage
from waiting import eventually


def context(number):
    """A trace context and its trace id."""
    trace_id = f"{number:032x}"
    return f"00-{trace_id}-00f067aa0ba902b7-01", trace_id


def of(record):
    return record.headers.get("ce_traceparent", b"").decode()


def lease_is(name, outcome=None):
    return lambda record: record.value and record.value.get("lease") == name and outcome in (None, record.headers["ce_type"].decode().rpartition(".")[2])


@pytest.fixture
def stage(small_place):
    return Stage(small_place, log_level="debug")


@pytest.mark.parametrize("mode", ["structured", "binary"])
def test_a_command_s_trace_is_on_its_answer_the_grant_and_the_state(stage, mode):
    trace, trace_id = context(1)
    answer = stage.ask("settlement", "start", "run-1", {"holder": "a", "ttl_ms": 600000}, mode=mode, extra={"traceparent": trace})
    assert of(stage.results.wait_for(lease_is("run-1"))) == trace
    assert of(stage.grants.wait_for(lease_is("run-1"))) == trace
    assert of(stage.state.wait_for(lease_is("run-1"))) == trace
    line = eventually(lambda: [line for line in stage.coordinator.log_text().splitlines() if f"trace_id={trace_id}" in line], 30, "the log names the trace")[0]
    assert "event=answered" in line and "subject=run-1" in line and f"outcome={answer['outcome']}" in line
    assert f"offset={answer['origin']['offset']}" in line


def test_who_waits_is_granted_under_the_trace_that_he_asked_under(stage):
    first, second = context(2)[0], context(3)[0]
    stage.ask("settlement", "start", "run-1", {"holder": "a", "ttl_ms": 600000, "resources": ["album/1"]}, extra={"traceparent": first})
    stage.ask("settlement", "start", "run-2", {"holder": "b", "ttl_ms": 600000, "resources": ["album/1"], "wait_ms": 600000}, extra={"traceparent": second})
    grant = stage.grants.wait_for(lease_is("run-1")).value
    stage.ask("settlement", "finish", "run-1", stage.as_holder(grant), extra={"traceparent": first})
    assert of(stage.grants.wait_for(lease_is("run-2"))) == second


def test_an_item_is_granted_under_its_worker_s_trace(stage):
    request, claim = context(4)[0], context(5)[0]
    stage.ask("cleanup", "claim", "worker-1", {"credit_total": 1, "refresh": 1, "wait_ms": 600000}, extra={"traceparent": claim})
    stage.ask("cleanup", "request", "file-1", {}, extra={"traceparent": request})
    assert of(stage.results.wait_for(lease_is("file-1", "requested"))) == request
    assert of(stage.grants.wait_for(lease_is("file-1"))) == claim


def test_a_lapse_belongs_to_the_trace_that_was_heard_last(stage):
    trace = context(6)[0]
    stage.ask("settlement", "start", "run-1", {"holder": "a", "ttl_ms": 300}, extra={"traceparent": trace})
    assert of(stage.results.wait_for(lease_is("run-1", "lapsed"))) == trace


def test_a_dead_letter_is_logged_with_its_trace(stage):
    trace, trace_id = context(7)
    stage.events.send_raw("settlement.events", b"run-1", b"{", [("traceparent", trace.encode())])
    stage.events.flush()
    line = eventually(lambda: re.search(rf'.*event="dead letter" trace_id={trace_id} .*', stage.coordinator.log_text()), 60, "the log names it").group(0)
    assert "level=warning" in line and "reason=" in line and "offset=0" in line
