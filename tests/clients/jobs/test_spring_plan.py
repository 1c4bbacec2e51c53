"""Jobs with a calendar and declared output in Java: the JUnit tests of java/, and an application that is ended."""

import datetime
import os
import signal

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from processes import Child
from royalties import java_sources, royalty_shop
from services import state_of
from spring_builds import CLIENTS, compile_java, join, kit, libraries, starter
from spring_plan_runner import check_on
from waiting import eventually


def test_calendars(place, request):
    check_on("postgresql", place, request, 4, ["CalendarTest"])


@pytest.mark.repeats
def test_plans(place, request):
    check_on("postgresql", place, request, 4, ["PlanTest", "BatchPlanTest", "TablesTest"])


@pytest.fixture
def shop(request, place):
    with royalty_shop("postgresql", request, place) as shop:
        yield shop


@pytest.fixture
def timers(place, shop, request):
    def start(*properties):
        classpath = starter() + kit() + libraries(4)
        classes = compile_java("junit", [*java_sources(4), CLIENTS / "spring/junit/Launch.java"], classpath)
        command = [*JAVA, *JVM_QUICK, "-cp", join([classes, *classpath]), "shop.Timers", *properties]
        log = f"{place.folder}/timers-{len(children)}-{request.node.name}.log"
        children.append(Child("timers", command, log, env=place.environment() | {"DATABASE": shop.jdbc_url}).start())
        return children[-1]

    children = []
    yield start
    for child in children:
        child.kill()


def await_text(child, text):
    eventually(lambda: text in child.log_tail(999), 300, text, every=0.1)


def test_sigterm__stops_at_the_next_chunk_and_thaws_while_other_tasks_run(place, shop, timers):
    month = f"{datetime.datetime.now(datetime.UTC).replace(day=1) - datetime.timedelta(days=1):%Y-%m}"
    child = timers("job=ended", f"first={month}")
    await_text(child, "chunk at 20")
    os.kill(child.pid, signal.SIGTERM)
    await_text(child, "ContextClosedEvent")
    shop.query("INSERT INTO receipt VALUES ('go', 1)")
    eventually(lambda: not child.is_running(), 120, "it exits", every=0.1)
    assert shop.query("SELECT count(*) FROM earning") == [(30,)] and state_of(place, f"ended/{month}") == "free"
    shop.query("UPDATE contract SET rate = 60")  # the lease would have lasted ten minutes
    timers("job=ended", f"first={month}")
    eventually(lambda: state_of(place, f"ended/{month}") == "finished", 300, "it finishes", every=0.2)
    assert shop.query(f"SELECT count(*), sum(rate) FROM earning WHERE period = '{month}'") == [(40, 2400)]


@pytest.mark.parametrize(
    ("setting", "cause"),
    [("first=2024-6", 'invalid first period "2024-6"'), ("zone=KST", "invalid zone"), ("output=a", "invalid output")],
)
def test_bad_attribute__stops_the_start_up(timers, setting, cause):
    child = timers("job=bad", setting, *(["first=2024-06"] if "first" not in setting else []))
    eventually(lambda: not child.is_running(), 300, "it exits", every=0.1)
    assert cause in child.log_tail(999) and "chunk at" not in child.log_tail(999)
