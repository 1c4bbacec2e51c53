"""The console of a release that has periods and transfers in many states, as its operator uses it."""

import contextlib
import json
import re

import pytest
from selenium.webdriver.common.keys import Keys

import harness
import rules
from browser import NARROW, Browser
from console import TOKEN, Console
from console_walk import walk
from fixtures import folder_of
from leasectl import USAGE, Leasectl, small_topics
from pages import ROOT
from stage import Stage
from test_console_browser import CONTRAST, act, confirm_action
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("browser")]

WHO = {"actor": "bo", "reason": "fraud"}
JOB = "/job?kind=settlement&job=send"
LONG = "a-payee-with-a-name-that-is-much-longer-than-any-line-of-a-phone-or-of-a-table-cell"
ENDINGS = {
    "01": {"ann": "refused", "raced": "refused", LONG: "refused", "bo": "undecided", "cy": "returned", "di": "failed"},
    "02": {"ann": "sent", "bo": "dropped"},
    "03": {"ann": "held", "bo": "held"},
    "04": {"ann": "sent"},
    "05": {"ann": "sent"},
}
PERIODS = {
    "send/2026-01": "needs_operator",
    "send/2026-02": "partly_paid",
    "send/2026-03": "sending",
    "send/2026-04": "finished",
    "send/2026-06": "awaiting_approval",
    "fees/closed": "closed",
    "fees/running": "running",
    "fees/blocked": "blocked",
    "fees/failed": "failed",
    "fees/cancelled": "cancelled",
    "fees/doubted": "doubted",
    "fees/changed": "late_change",
    "fees/left": "owed",
    "fees/waiting": "open",
    "fees/stopped": "unfinished",
}
# The commands of which a word begins above the end of the word before it.
OUT_OF_ORDER = """return [...document.querySelectorAll('.command code')].filter(code => {
  const boxes = [], walker = document.createTreeWalker(code, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    if (!walker.currentNode.data.trim()) continue;
    const range = new Range();
    range.selectNodeContents(walker.currentNode);
    boxes.push(...range.getClientRects());
  }
  return boxes.some((box, index) => index > 0 && box.top < boxes[index - 1].top - 5);
}).map(code => code.textContent)"""


def report(name, **fields):
    return rules.command("settlement", "report", name, holder="h", **fields)


def release(lane, month, endings):
    prefix = f"settlement/pay/2026-{month}/"
    transfers = {"kind": "delivery", "prefix": prefix, "count": len(endings), "last": list(endings)[-1]}
    grant = lane.grant_of(rules.start(f"send/2026-{month}", job="send"))
    lane.decide(grant.says("finish", payload=json.dumps({"transfers": transfers, "totals": {"amount": "30616"}})))
    for payee, ending in endings.items():
        payload = json.dumps({"amount": "7654", "seal": "a" * 64})
        lane.decide(rules.request(prefix + payee, kind="delivery", payload=payload))
        grant = lane.claim_one(prefix + payee, kind="delivery")
        code = None if ending == "failed" else ending
        lane.decide(grant.says("finish") if ending == "sent" else grant.fails(retry=False, code=code))


def add_periods(lane):
    def begin(name, **fields):
        return lane.grant_of(rules.start(f"fees/{name}", job="fees", **fields))

    doubt = {"seal": "a" * 64, "doubts": ["it started over [blind_start_over]"]}
    lane.decide(begin("doubted").says("finish", payload=json.dumps(doubt)))
    lane.decide(begin("changed").says("finish"), begin("failed").fails(retry=False))
    begin("stopped")
    lane.decide(rules.command("settlement", "cancel", "fees/stopped"))
    lane.decide(rules.command("settlement", "retry", "fees/stopped"))
    begin("cancelled")
    lane.decide(rules.command("settlement", "cancel", "fees/cancelled"))
    lane.decide(rules.command("settlement", "cancel", "fees/closed", code="paid_elsewhere"))
    for name, code in (("changed", "changed"), ("blocked", "foreign"), ("left", "left"), ("waiting", "waiting")):
        lane.decide(report(f"fees/{name}", code=code))
    lane.decide(report("send/2026-06", code="waiting", why="the result is not approved [awaiting_approval]"))
    lane.decide(report("bonus/2026-06", code="unprepared", why="no such table: approval"))


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = harness.Place(postgres, kafka, build, folder_of(request, build))
    request.addfinalizer(place.close)
    place.copy_schema()
    small_topics(place)
    with contextlib.closing(rules.Lane(place.database.conninfo)) as lane:
        for month, endings in ENDINGS.items():
            release(lane, month, endings)
        add_periods(lane)
        lane.commit()
    place.database.query("UPDATE lease.period_report SET since = now(), late_at = late_at + (now() - since)")
    stage = Stage(place, lanes=1, console=f"127.0.0.1:{harness.free_port()}", console_token=TOKEN)
    start = {"holder": "h", "job": "fees", "ttl_ms": 3_600_000}
    stage.ask("settlement", "start", "fees/running", start)
    return stage


@pytest.fixture(scope="module")
def console(stage):
    return Console(stage.coordinator)


@pytest.fixture(scope="module")
def browser(stage, console):
    with contextlib.closing(Browser(stage.place.folder)) as browser:
        yield console.log_in(browser)


def open_transfer(browser, console, name):
    browser.look()
    return browser.open(console.url(f"/lease?kind=delivery&lease=settlement/pay/2026-{name}"))


def test_every_link_and_dialog__works(browser, console):
    browser.look()
    paths, _ = walk(browser, console)
    assert {
        "/leases?kind=delivery&condition=resting",
        "/pauses?kind=delivery",
        "/job?kind=settlement&job=bonus",
    } <= paths
    assert any(path.startswith("/transfers?") for path in paths)


def test_page_of_a_period__begins_with_its_state(browser, console):
    sentences = dict(re.findall(r'{"(\w+)", ".?", "(.*)",', (ROOT / "coordinator/console/period_state.c").read_text()))
    browser.look(NARROW)
    shown = {}
    for name, state in PERIODS.items():
        browser.open(console.url(f"/lease?kind=settlement&lease={name}"))
        shown[name] = browser.text("#state")
        picture = browser.shoot(f"period-{state}")
        assert browser.run(CONTRAST)[0] >= 4.5, picture
        assert browser.run("return document.documentElement.scrollWidth <= innerWidth"), picture
    assert shown == {name: f"{name.partition('/')[2]} {sentences[state]}" for name, state in PERIODS.items()}


def test_unpaid_month__is_counted_and_listed_on_its_page_and_on_its_jobs(browser, console):
    browser.look()
    for path in (JOB, "/lease?kind=settlement&lease=send/2026-01"):
        browser.open(console.url(path)).shoot("release" if path == JOB else "month")
        assert browser.text("#state").startswith("2026-01 was released, and some of its transfers wait")
        assert browser.texts("#transfers [data-name=PERIOD]")[-1] == "2026-01"
        assert "2026-01: Refused, and not paid" in browser.texts("#transfers h3")
        act(browser, "payload", "7654")
    browser.press_enter_on("#transfers [data-name=RETURNED] a")
    browser.wait_text("h1", "Transfers")
    assert browser.texts("[data-name=TRANSFER]") == ["delivery/settlement/pay/2026-01/cy"]


def test_release_with_a_refused_transfer__has_one_verdict(browser, console, stage):
    (row,) = [row for row in stage.place.ctl_json("jobs") if row["lease"] == "send"]
    assert row["health"].startswith("transfer_") and "2026-01" in row["last_error"]
    browser.look()
    for path in ("/jobs", "/"):
        assert re.search(f"settlement/send\\s+{row['health']}", browser.open(console.url(path)).text("main"))
    browser.shoot("overview")
    assert "settlement/send/2026-06 waits for its approval" in browser.text("#jobs")


@pytest.mark.parametrize(
    ("name", "offered"),
    [
        ("01/ann", ["Retry", "Dismiss"]),
        ("01/bo", ["Dismiss"]),
        ("01/cy", ["Retry", "Dismiss"]),
        ("01/di", ["Retry", "Dismiss"]),
        ("02/ann", []),
        ("02/bo", ["Retry"]),
        ("03/ann", ["Cancel"]),
    ],
)
def test_transfer__has_the_buttons_that_work(browser, console, name, offered):
    labels = open_transfer(browser, console, name).texts("main .actions button")
    assert labels == [f"{label}…" for label in (*offered, "Show amount", "Pause all transfers")]


def test_retry__is_refused_if_somebody_has_dismissed_the_transfer_meanwhile(browser, console, stage):
    name = "settlement/pay/2026-01/raced"
    open_transfer(browser, console, "01/raced").press_enter_on("[data-action=retry]")
    assert stage.ask("delivery", "dismiss", name, WHO)["outcome"] == "dismissed"
    confirm_action(browser, "retry", "Nothing was done")
    assert console.rows("transfers", lease=name)[0]["state"] == "dropped"
    act(open_transfer(browser, console, "01/raced"), "retry", "Result: retried.")


def test_resting_transfer__is_listed_as_such_and_can_be_cancelled(browser, console):
    assert not [row for row in console.rows("leases", condition="dead") if "2026-03" in row["lease"]]
    browser.open(console.url("/leases?kind=delivery&condition=resting"))
    assert browser.texts("[data-name=CONDITION]") == ["resting"] * 2
    act(open_transfer(browser, console, "03/bo"), "cancel", "Result: cancelled.")


@pytest.mark.parametrize("name", ["delivery/settlement/pay/2026-04/ann", "settlement/send/2026-04"])
def test_search__finds_a_name_as_the_pages_show_it(browser, console, name):
    browser.open(console.url("/leases")).run("document.querySelector('[name=prefix]').focus()")
    browser.driver.switch_to.active_element.send_keys(name, Keys.ENTER)
    eventually(lambda: browser.texts("[data-name=LEASE]") == [name], 60)
    assert "No matching" not in browser.text("main")


def test_pauses__say_who_has_made_them_and_why(browser, console, stage):
    act(open_transfer(browser, console, "01/ann"), "pause", "Result: paused.")
    stage.ask("delivery", "resume", "delivery", WHO)
    browser.open(console.url("/")).press_enter_on("a[href='/pauses?kind=delivery']")
    browser.wait_text("h1", "Pauses of delivery")
    browser.shoot("pauses")
    assert browser.texts("[data-name=WHY]") == ["by bo: fraud", "by ann: endpoint fixed"]


def test_blocked_period_without_a_lease__is_dismissed(browser, console, stage):
    stage.ask("settlement", "report", "other/2026-01", {"holder": "h", "code": "foreign"})
    browser.open(console.url("/jobs")).press_enter_on("[data-action=dismiss][data-lease='other/2026-01']")
    confirm_action(browser, "dismiss", "Result: dismissed.")


@pytest.mark.parametrize("blank", [{"actor": " "}, {"reason": "\u3000"}], ids=["actor", "reason"])
def test_blank_name_or_reason__is_refused(console, stage, blank):
    who = WHO | blank
    answer = console.ask("/api/v1/pause", "POST", {"Authorization": f"Bearer {TOKEN}"}, json.dumps(who), kind="cleanup")
    assert (answer.status, answer.json["error"]) == (400, "missing")
    Leasectl.of(stage.place)("pause", "cleanup", "--actor", who["actor"], "--reason", who["reason"]).check(USAGE)


def test_wrapped_command__reads_in_order(browser, console):
    for size in (NARROW, (1280, 900)):
        browser.look(size)
        for path in ("/stuck", "/jobs", f"/lease?kind=delivery&lease=settlement/pay/2026-01/{LONG}"):
            browser.open(console.url(path)).run("document.querySelectorAll('details').forEach(one => one.open = true)")
            picture = browser.shoot(f"commands-{path[1:5]}-{size[0]}")
            assert browser.run(OUT_OF_ORDER) == [], picture
            assert browser.run("return document.documentElement.scrollWidth <= innerWidth"), picture


def test_refresh__keeps_the_position_and_what_was_typed(browser, console):
    browser.look(NARROW)
    browser.open(console.url("/leases")).find("[name=holder]").send_keys("bill")
    browser.run("window.shown = document.querySelector('main'); shown.focus(); scrollTo(0, 900)")
    eventually(lambda: not browser.run("return shown.isConnected"), 60, "the page is refreshed")
    assert browser.run("return [scrollY, document.querySelector('[name=holder]').value]") == [900, "bill"]


def test_frozen_coordinator__is_announced_while_a_link_has_the_focus(browser, console, stage):
    browser.look()
    browser.open(console.url("/")).run("document.querySelector('main a').focus()")
    stage.coordinator.freeze()
    try:
        browser.wait_text("#outage", "The coordinator does not answer")
        browser.shoot("outage")
    finally:
        stage.coordinator.thaw()
    eventually(lambda: browser.text("#outage") == "", 60)
