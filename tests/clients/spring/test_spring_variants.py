"""The endings of test_spring_transactions.py with JDBC's transaction manager, Kotlin beans, and the default TTL."""

import pytest

from applications import Application
from spring_builds import join, kotlin_beans
from test_spring_transactions import test_ending, test_job  # noqa: F401


@pytest.fixture(scope="module")
def app(place):
    with Application(place, "jdbc", join(kotlin_beans())) as app:
        yield app


@pytest.mark.parametrize("bean", ["Suspending", "ReturnsFlow", "ReturnsSequence", "ReturnsLambda"])
def test_kotlin__work_that_outlasts_the_call_is_refused_at_start_up(app, name, bean):
    assert "done its work when it returns" in app.call(name, f"start_up:payouts.{bean}")["message"]


def test_kotlin__a_blocking_function_takes_the_lease(app, name):
    assert app.outcome(name, "start_up:payouts.Blocking")[:2] == (None, "finished")


def test_cancel__rolls_back_at_the_default_ttl(app, name):
    assert app.outcome(name, "own(pay cancel)", ttl=30) == ("LeaseLost", "cancelled", 0, 0)
