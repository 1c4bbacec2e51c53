"""A client that is switched off connects to nothing, and runs nothing."""

from unittest.mock import Mock

import pytest

import leasehold


@pytest.fixture(autouse=True)
def switched_off(monkeypatch):
    monkeypatch.setenv("LEASEHOLD_ENABLED", "false")
    for name in ("Producer", "Consumer"):
        monkeypatch.setattr(f"leasehold._link.kafka.{name}", Mock(side_effect=AssertionError("it has connected")))


def test_job__does_not_run_and_says_so(caplog):
    work, connect = Mock(), Mock()
    with leasehold.Client(database=connect) as client:
        assert client.settle("pay", "2026-06", work, reads=[]) is leasehold.Outcome.STOPPED
        assert client.release("send", after="pay", to="transfers", approved=work) is leasehold.Outcome.STOPPED
    assert not work.called and not connect.called
    assert caplog.text.count("does not run, because Leasehold is disabled") == 2


def test_commands__fail_and_a_worker_stays_idle():
    handler = Mock()
    with leasehold.Client() as client:
        client.worker("cleanup", handler)
        for call in (lambda: client.run("settlement", "a"), lambda: client.request("cleanup", "a"), client.results):
            with pytest.raises(leasehold.LeaseError, match="disabled by LEASEHOLD_ENABLED"):
                call()
    assert not handler.called


def test_kit__runs_jobs_all_the_same(payroll):
    assert payroll.settle() == "FINISHED"


def test_misspelled_value__is_refused(monkeypatch):
    monkeypatch.setenv("LEASEHOLD_ENABLED", "flase")
    with pytest.raises(ValueError, match="must be true or false"):
        leasehold.Client()
