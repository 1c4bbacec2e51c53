"""The code of stale-workers.md, with the grants of a real coordinator and an S3-compatible server."""

import contextlib

import pytest

from pages import snippet
from stage import Stage


def load(block):
    names = {}
    exec(snippet("stale-workers.md", block), names)
    return names


def test_conditional_write__loses_to_a_successor_that_writes_in_between(store):
    put_fenced = load("conditional")["put_fenced"]

    def write_in_between(**_):
        store.meta.events.unregister("before-call.s3.PutObject", write_in_between)
        assert put_fenced(store, "reports", "june", b"new", 8)

    store.create_bucket(Bucket="reports")
    assert [put_fenced(store, "reports", "june", body, 7) for body in (b"first", b"second")] == [True, True]
    store.meta.events.register("before-call.s3.PutObject", write_in_between)
    assert not put_fenced(store, "reports", "june", b"stale", 7)
    assert store.get_object(Bucket="reports", Key="june")["Body"].read() == b"new"


def test_consumer__accepts_only_the_present_holder(small_place):
    def grant_to(holder):
        fence = stage.ask("settlement", "start", "june", {"holder": holder, "ttl_ms": 600_000})["fence"]
        stage.state.wait_for(lambda record: record.value.get("fence") == fence)
        return stage.grant(fence)

    def end(command, grant):
        number = stage.ask("settlement", command, "june", stage.as_holder(grant))["number"]
        stage.state.wait_for(lambda record: record.value.get("number") == number)

    def is_current(grant):
        return state.is_current("settlement/june", grant["fence"], grant["claim_id"])

    stage = Stage(small_place)
    old = grant_to("a")
    state = load("follow")["LeaseState"](small_place.kafka.brokers, f"{small_place.prefix}lease.state")
    with contextlib.closing(state.consumer):
        assert is_current(old)
        end("release", old)
        assert not is_current(old)
        new = grant_to("b")
        assert [is_current(one) for one in (old, new, new | {"claim_id": old["claim_id"]})] == [False, True, False]
        with pytest.raises(LookupError):
            is_current(new | {"fence": new["fence"] + 1})
        end("finish", new)
        assert not is_current(new)
