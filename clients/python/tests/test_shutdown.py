"""How a job stops when its process is asked to end."""

import concurrent.futures
import signal

import pytest
from payroll import KIND


@pytest.fixture
def take_sigterm():
    """Holds SIGTERM back from this thread. The function returns whether one would have ended the process."""

    def take():
        return signal.SIGTERM in signal.sigpending() and bool(signal.sigwait([signal.SIGTERM]))

    previous = signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    yield take
    take()
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
    signal.signal(signal.SIGTERM, previous)


def deliver_sigterm():
    signal.getsignal(signal.SIGTERM)(signal.SIGTERM, None)


@pytest.mark.parametrize(("signals", "ends_in_chunk"), [(1, False), (2, True)])
def test_sigterm_without_a_handler__ends_the_process_after_the_call_or_a_second_signal(
    payroll, take_sigterm, signals, ends_in_chunk
):
    def in_chunk():
        for _ in range(signals):
            deliver_sigterm()
        assert take_sigterm() == ends_in_chunk

    payroll.hooks[0] = in_chunk
    assert (payroll.settle(), payroll.paid(), take_sigterm()) == ("STOPPED", [1], True)


def test_sigterm__ends_the_wait_for_rows_that_another_run_holds(payroll, take_sigterm):
    def reads(_):
        deliver_sigterm()
        return "contract/*"

    payroll.kit.hold(KIND, "other", ["contract/1"])
    assert (payroll.settle(reads=reads), take_sigterm()) == ("STOPPED", True)


def test_job_on_another_thread__leaves_the_signal_alone(payroll):
    with concurrent.futures.ThreadPoolExecutor() as threads:
        assert threads.submit(payroll.settle).result() == "FINISHED"


def test_applications_handler__runs_at_once(payroll, take_sigterm):
    signal.signal(signal.SIGTERM, lambda *_: payroll.positions.append("signal"))
    payroll.hooks[0] = deliver_sigterm
    assert (payroll.settle(), payroll.positions, take_sigterm()) == ("STOPPED", [0, "signal"], False)
