"""The overview and the problems, with 200 failing jobs. LEASE_TEST_WRITE=1 renews the manual's picture."""

import contextlib
import datetime
import json
import os

import pytest

import harness
import rules
from browser import WIDE, Browser
from console import TOKEN, Console
from console_walk import walk
from fixtures import folder_of
from leasectl import small_topics
from pages import ROOT
from stage import Stage
from test_console_browser import CONTRAST, LOOKS
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("browser")]

FAILING = 200
HOSTILE = "<img src=x>&\"정산 '$(id)"
BLOCKED = "/lease?kind=settlement&lease=fees/2026-05"
PAGES = {
    "overview": "/",
    "stuck": "/stuck",
    "failed": "/stuck?problem=failed",
    "jobs": "/jobs",
    "blocked": BLOCKED,
    "backlog": "/job?kind=settlement&job=streams",
}
# One script reads them all, because the page may replace its elements between two calls.
GROUP_COUNTS = """
return [...document.querySelectorAll('.group')].map(one => [one.id, one.querySelector('.count').innerText])"""
ITEMS = """
INSERT INTO lease.lease (kind, lease, state, ready_at)
  SELECT 'cleanup', 'file-' || i, 'ready', now() - interval '7 minutes' FROM generate_series(1, 1240) i;
INSERT INTO lease.lease (kind, lease, state, fence, ended_at)
  SELECT 'delivery', 'mail-' || i, CASE WHEN i <= 3 THEN 'dead' ELSE 'finished' END, nextval('lease.fence'), now()
    FROM generate_series(1, 5310) i"""


def texts_of(browser, selector):
    return browser.run("return [...document.querySelectorAll(arguments[0])].map(one => one.innerText)", selector)


def report(name, **fields):
    return rules.command("settlement", "report", name, holder="billing-1", **fields)


def owes(job, first, zone="Asia/Seoul"):
    calendar = {"every": "day", "first": str(first), "next": str(first), "zone": zone, "late_ms": 0}
    return report(f"{job}/{first}", payload=json.dumps(calendar))


def fail_jobs(lane):
    today = datetime.datetime.now(datetime.UTC).date()
    for no in range(FAILING):
        grant = lane.grant_of(rules.start(f"label-{no:03}/2026-06", job=f"label-{no:03}"))
        lane.decide(grant.says("fail", why="connection to db-2:3306 was refused", retry=True))
    lane.decide(lane.grant_of(rules.start("fees/2026-05", job="fees")).fails())
    lane.decide(lane.grant_of(rules.start("fees/2026-05", job="fees")).says("release", rolled_back=True))
    lane.decide(report("fees/2026-05", code="foreign", why="payout.period has 40 rows that the job did not write"))
    lane.decide(report(f"{HOSTILE}/2026-04", code="changed", why=HOSTILE))
    lane.decide(owes("streams", "2000-01-01"), owes("royalties", today - datetime.timedelta(days=4), "UTC"))
    lane.decide(owes("us-payouts", today, "America/New_York"))
    lane.query("UPDATE lease.calendar SET zone = 'US/Legacy' WHERE job = 'us-payouts'")
    lane.query(ITEMS)
    lane.commit()


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = harness.Place(postgres, kafka, build, folder_of(request, build))
    request.addfinalizer(place.close)
    place.copy_schema()
    small_topics(place)
    stage = Stage(place, lanes=1, console=f"127.0.0.1:{harness.free_port()}", console_token=TOKEN)
    stage.when_empty = Console(stage.coordinator).ask("/").text
    with contextlib.closing(rules.Lane(place.database.conninfo)) as lane:
        fail_jobs(lane)
    assert stage.coordinator.stop()  # it keeps the empty counts for a multiple of the time that they took
    stage.coordinator.start()
    place.wait_idle()
    return stage


@pytest.fixture(scope="module")
def console(stage):
    return Console(stage.coordinator)


@pytest.fixture(scope="module")
def browser(stage):
    with contextlib.closing(Browser(stage.place.folder)) as browser:
        Console(stage.coordinator).log_in(browser)
        yield browser


def test_overview__of_a_new_system_raises_no_alarm(stage):
    assert stage.when_empty.count('class="card good"') == 3 and "None is late" in stage.when_empty


def test_overview__tells_all_on_the_first_screen(browser, console):
    eventually(lambda: "polygon" in (page := console.ask("/").text) and "1240 ready" in page, 60, "it is current")
    browser.look()
    browser.open(console.url("/"))
    verdicts = texts_of(browser, ".verdict")
    assert verdicts == ["Commands are decided", f"{FAILING + 5} are late or in trouble", "1240 ready, 0 held, 3 dead"]
    late = [text.split("\n") for text in texts_of(browser, ".late-jobs li")]
    assert [one[:2] for one in late[:2]] == [["settlement/streams", "owed"], ["settlement/royalties", "owed"]]
    assert (late[0][2].split(", ")[1], late[1][2].split(", ")[1]) == ("31+ periods", "4 periods")
    counts = dict(browser.run(GROUP_COUNTS))
    assert counts.items() >= {"failed": str(FAILING), "blocked": "1", "unknown_zone": "1", "owed": "35+"}.items()
    assert browser.run("return document.querySelector('#dead').getBoundingClientRect().bottom") <= WIDE[1]
    assert "leasectl" not in browser.text("main") and "was refused" not in browser.text("main")


def test_overview__says_when_commands_are_held_up(browser, console, stage):
    query = stage.place.database.query
    query("SELECT lease.note_fault('c9', 'late_commands', 'lease.renewals', 'they wait', 600000)")
    try:
        browser.look()
        browser.open(console.url("/"))
        browser.shoot("held-up")
        assert browser.text("#decisions.bad").startswith(
            "DECISIONS\nCommands are held up\nTopics with delayed commands"
        )
    finally:
        query("DELETE FROM lease.coordinator_fault WHERE instance = 'c9'")


def test_overview__does_not_call_well_what_it_cannot_read(console, stage):
    query = stage.place.database.query
    query("ALTER VIEW lease.run_problems RENAME TO hidden_problems")
    try:
        page = console.ask("/")
    finally:
        query("ALTER VIEW lease.hidden_problems RENAME TO run_problems")
    assert (page.status, page.text.count(">Unknown<"), "card good" in page.text) == (500, 2, False)


def test_a_group__opens_to_its_choices_and_leads_to_the_rest(browser, console, stage):
    browser.look()
    browser.open(console.url("/"))
    for summary in (
        "#late_change > summary",
        "#late_change .entries details:not(.finding) summary",
        "#failed > summary",
    ):
        browser.press_enter_on(summary)
    browser.shoot("opened")
    (changed,) = stage.place.ctl_json("stuck", "--problem", "late_change")
    assert browser.texts("#late_change code:not(.finding code)") == [one["command"] for one in changed["choices"]]
    assert browser.text("#late_change .finding summary") == "About late_change"
    findings = browser.run("return [...document.querySelectorAll('.finding')].map(one => one.textContent)")
    assert "\\n" not in "".join(findings)
    assert changed["cause"] in browser.text("#late_change") and not browser.all("main img")
    assert browser.text("#late_change .destroys").startswith("this destroys the period's output")
    assert (len(browser.all("#failed .entries > li")), browser.text("#failed .rest")) == (5, "Show the others")
    browser.press_enter_on("#failed .rest a")
    browser.wait_text("h1", "Stuck")
    assert (len(browser.all(".group")), len(browser.all(".entries > li"))) == (1, FAILING)


def test_a_blocked_period__has_one_state_and_one_count_of_attempts(browser, console, stage):
    assert stage.place.ctl_json("show", "settlement/fees/2026-05")["state"] == "free"
    browser.look()
    browser.open(console.url(BLOCKED))
    pairs = [text.split("\n")[:2] for text in browser.texts("main dl > div")]
    assert [value for name, value in pairs if name in ("STATE", "CONDITION")] == ["blocked"]
    assert [value for name, value in pairs if name.startswith("ATTEMPT")] == ["2"]
    assert "free" not in browser.text("main") and browser.text("main").count("--paid-elsewhere") == 1


@pytest.mark.parametrize("page", PAGES)
def test_pages__fit_and_can_be_read(browser, console, page):
    for look, (size, is_dark) in LOOKS.items():
        browser.look(size, is_dark)
        browser.open(console.url(PAGES[page]))
        picture = browser.shoot(f"{page}-{look}")
        browser.run("document.querySelectorAll('main details').forEach(one => { one.open = true; })")
        assert browser.complaints() == [] and not browser.all(".fault"), picture
        assert browser.run(CONTRAST)[0] >= 4.5, (browser.run(CONTRAST), picture)
        assert browser.run("return document.documentElement.scrollWidth <= innerWidth"), picture


def test_a_dismissed_problem__leaves_the_overview(browser, console, stage):
    _, seen = stage.place.seen(f"settlement/{HOSTILE}/2026-04")
    stage.ask("settlement", "dismiss", f"{HOSTILE}/2026-04", {"seen": seen})
    browser.look()
    browser.open(console.url("/"))
    assert browser.text("#jobs .verdict").startswith(str(FAILING + 4)) and not browser.all("#late_change")
    if os.environ.get("LEASE_TEST_WRITE"):
        assert browser.driver.save_screenshot(str(ROOT / "docs/overview.png"))


def test_every_link_and_dialog__works(browser, console):
    browser.look()
    assert "/stuck?problem=failed" in walk(browser, console)[0]
