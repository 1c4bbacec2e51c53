"""A daily job of three years, in the console, the API and leasectl. LEASE_TEST_WRITE=1 renews the README's picture."""

import contextlib
import datetime
import functools
import json
import os
import pathlib
import random
import re

import jsonschema
import pytest

import harness
import rules
from browser import NARROW, WIDE, Browser
from console import Console
from console_walk import walk
from fixtures import folder_of
from leasectl import small_topics
from stage import Stage
from test_console_browser import CONTRAST, LOOKS
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("browser")]

ROOT = pathlib.Path(__file__).resolve().parents[3]
JOB = "/job?kind=settlement&job=royalties"
RELEASE = "/job?kind=settlement&job=send"
CLOSED, REDONE, CHANGED, RUNNING = 300, (140, 612, 1003), -9, -4
HOSTILE = '<img src=x>&"정산'
AGED = """
DELETE FROM lease.journal WHERE at < now() - interval '20 days';
DELETE FROM lease.lease WHERE state = 'finished' AND ended_at < now() - interval '20 days'
"""
# The words that are drawn on more than one line.
BROKEN = """
const broken = [], walker = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
while (walker.nextNode())
  for (const word of walker.currentNode.data.matchAll(/[!-~]+/g)) {
    const range = new Range();
    range.setStart(walker.currentNode, word.index);
    range.setEnd(walker.currentNode, word.index + word[0].length);
    if (new Set([...range.getClientRects()].map(box => Math.round(box.top))).size > 1) broken.push(word[0]);
  }
return broken;
"""


@functools.cache
def days():
    """The date is read when the stage is built, because a long suite may have passed midnight since its collection."""
    today = datetime.datetime.now(datetime.UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    return [today - datetime.timedelta(days=ago) for ago in range(1092, 0, -1)]


@functools.cache
def names():
    return [f"{day:%Y-%m-%d}" for day in days()]


def settle_the_past(lane):
    chance = random.Random(1)
    for no, day in enumerate(days()[:RUNNING]):
        name, at = f"royalties/{names()[no]}", (day - rules.BASE).total_seconds() + 87_000
        start = rules.start(name, "billing-2.9f3c51d07a6be842", job="royalties", afresh=True, ttl=3_600_000)
        if no == CLOSED:
            closing = rules.command("settlement", "cancel", name, holder="ann", why="by hand", code="paid_elsewhere")
            lane.decide(closing, at=at)
            continue
        grant, rows = lane.grant_of(start, at), int((40_000 + 55 * no) * (1.2 if day.weekday() > 4 else 1))
        if no in REDONE:
            at += 120
            lane.decide(grant.says("fail", why="the connection was reset", progress="40 chunks"), at=at)
            grant = lane.grant_of(start | {"id": f"again-{no}"}, at)
            lane.decide(grant.says("renew", why="what it reads has changed"), at=at)
        amount = f"{rows * chance.uniform(11, 13):.2f}"
        result = {"version": 1 + no // 500, "rows": {"payout.period": rows}, "totals": {"amount": amount}}
        at += rows / chance.uniform(330, 400)
        lane.decide(grant.says("finish", payload=json.dumps(result)), at=at)
    lane.commit()


def release_april(lane):
    prefix = "fees/2026-04/"
    grant = lane.grant_of(rules.start("send/2026-04", job="send"))
    transfers = {"kind": "delivery", "prefix": prefix, "count": 4, "last": "3"}
    lane.decide(grant.says("finish", payload=json.dumps({"transfers": transfers, "totals": {"amount": "30616"}})))
    for payee, code in (("1", None), ("2", "refused"), (HOSTILE, "undecided")):
        lane.decide(rules.request(prefix + payee, kind="delivery", payload='{"amount": "7654", "seal": "s"}'))
        grant = lane.claim_one(prefix + payee, kind="delivery")
        lane.decide(grant.fails(retry=False, code=code) if code else grant.says("finish"))


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = harness.Place(postgres, kafka, build, folder_of(request, build))
    request.addfinalizer(place.close)
    place.copy_schema()
    small_topics(place)
    with contextlib.closing(rules.Lane(place.database.conninfo)) as lane:
        settle_the_past(lane)
        calendar = json.dumps(
            {"every": "day", "first": names()[0], "next": names()[RUNNING], "zone": "UTC", "late_ms": 86_400_000}
        )
        for name, fields in (
            (f"royalties/{names()[RUNNING]}", {"payload": calendar}),
            (f"royalties/{names()[CHANGED]}", {"code": "changed", "why": "its watched rows have changed"}),
            ("fees/2026-05", {"code": "foreign"}),
        ):
            assert lane.outcomes(rules.command("settlement", "report", name, holder="h", **fields)) == "reported"
        for job, fields in (("fees", {"expect_every_ms": 1}), (HOSTILE, {})):
            grant = lane.grant_of(rules.start(f"{job}/2026-04", job=job, **fields))
            lane.decide(grant.says("finish", payload=json.dumps({"totals": {HOSTILE: "-1", "note": HOSTILE}})))
        release_april(lane)
        lane.commit()
    stage = Stage(place, lanes=1, console=f"127.0.0.1:{harness.free_port()}")
    start = {"holder": "billing-1.5d02c7e19b44a6f3", "job": "royalties", "ttl_ms": 3_600_000}
    stage.running = stage.as_holder(
        stage.grant(stage.ask("settlement", "start", f"royalties/{names()[RUNNING]}", start)["fence"])
    )
    place.wait_idle()
    place.database.query(AGED)
    progress(stage, "62 chunks, at 62000")
    return stage


def progress(stage, text):
    stage.ask("settlement", "renew", f"royalties/{names()[RUNNING]}", stage.running | {"progress": text})


@pytest.fixture(scope="module")
def console(stage):
    return Console(stage.coordinator)


@pytest.fixture(scope="module")
def browser(stage):
    with contextlib.closing(Browser(stage.place.folder)) as browser:
        Console(stage.coordinator).log_in(browser)
        yield browser


def test_leasectl_and_the_api__give_the_same_periods_and_attempts(stage, console):
    schemas = json.loads((ROOT / "schemas/reports.json").read_text(encoding="utf-8"))["definitions"]
    periods = stage.place.ctl_json("jobs", "royalties", "--limit", "2000")
    assert [row["period"] for row in periods] == names()
    assert [row["state"] for row in periods[-5:]] == ["finished", "running", "owed", "owed", "due"]
    assert (periods[CLOSED]["state"], periods[CHANGED]["state"]) == ("closed", "late_change")
    assert console.rows("periods", job="royalties", before=names()[200], limit=200) == periods[:200]
    name = names()[REDONE[0]]
    attempts = stage.place.ctl_json("jobs", "royalties", name)
    assert attempts == console.rows("attempts", lease=f"royalties/{name}")
    assert attempts == stage.place.ctl_json("jobs", f"settlement/royalties/{name}")
    assert [row.get("started_over") for row in attempts] == [None, "what it reads has changed"]
    assert abs(sum(row["duration_ms"] for row in attempts) - periods[REDONE[0]]["duration_ms"]) <= 1
    for report, rows in (("periods", periods[-10:]), ("attempts", attempts)):
        jsonschema.validate(rows, {"items": schemas[report] | {"additionalProperties": False}})
    assert [row["health"] for row in stage.place.ctl_json("jobs") if row["lease"] == "royalties"] == ["owed"]
    assert {row["lease"] for row in stage.place.ctl_json("jobs") if row["state"] == "job"} == {
        "royalties",
        "fees",
        "send",
        HOSTILE,
    }
    assert console.ask("/job?kind=settlement&job=nobody").status == 404


def test_jobs__give_the_whole_command_of_each_choice(stage):
    (blocked,) = [row for row in stage.place.ctl_json("jobs") if row["lease"] == "fees/2026-05"]
    close = "leasectl close settlement/fees/2026-05 --paid-elsewhere --actor NAME --reason TEXT"
    assert blocked["choices"][0]["command"] == close and close in blocked["last_error"]


@pytest.mark.parametrize("lease", ["royalties/{first}", "fees/2026-05", "never/2026-05"])
def test_a_period_without_a_lease__is_called_missing_only_if_nothing_is_known(console, lease):
    page = console.ask(f"/lease?kind=settlement&lease={lease.format(first=names()[0])}")
    is_unknown = lease.startswith("never")
    assert (page.status == 404, "There is no such lease" in page.text) == (is_unknown, is_unknown)


def test_pages__fit_can_be_read_and_break_no_word(browser, console):
    period = f"/lease?kind=settlement&lease=royalties/{names()[REDONE[0]]}"
    pages = {"job": JOB, "fees": "/job?kind=settlement&job=fees", "period": period, "jobs": "/jobs", "overview": "/"}
    pages["release"] = RELEASE
    for look, (size, is_dark) in LOOKS.items():
        for name, path in pages.items():
            browser.look(size, is_dark)
            browser.open(console.url(path))
            picture = browser.shoot(f"{name}-{look}")
            # A closed remedy is laid out in the width of its summary, which nobody sees.
            browser.run("document.querySelectorAll('main details').forEach(one => one.open = true)")
            assert (browser.complaints(), browser.run(BROKEN)) == ([], []), picture
            assert browser.run(CONTRAST)[0] >= 4.5, (browser.run(CONTRAST), picture)
            assert browser.run("return document.documentElement.scrollWidth <= innerWidth"), picture
    if os.environ.get("LEASE_TEST_WRITE"):
        browser.look((WIDE[0], 900))
        assert browser.open(console.url(JOB)).driver.save_screenshot(str(ROOT / "docs/console.png"))


def test_job_page__has_every_day_and_follows_progress(browser, console, stage):
    browser.look()
    browser.open(console.url(f"{JOB}&recent={len(names())}"))
    cells = browser.run("return [...document.querySelectorAll('.days a title')].map(title => title.textContent)")
    assert [cell[:10] for cell in cells] == names()
    boxes = browser.run("return [...document.querySelectorAll('.days rect')].map(one => one.getBoundingClientRect())")
    assert len({(box["x"], box["y"]) for box in boxes}) == len(names())
    assert re.findall("^[A-Z][a-z. ]+(?= last)", browser.text(".plots"), re.M) == [
        "Duration",
        "Total amount",
        "Rows in payout.period",
    ]
    progress(stage, "63 chunks, at 63000")
    browser.wait_text("#now", "63 chunks")
    browser.press_enter_on("#now tr:nth-child(2) summary")
    browser.press_enter_on("#now tr:nth-child(2) .copy")
    browser.driver.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite"]})
    (change,) = stage.place.ctl_json("stuck", "--problem", "late_change")
    command = change["choices"][0]["command"]
    assert f" settlement/royalties/{names()[CHANGED]} " in command
    eventually(lambda: browser.run("return navigator.clipboard.readText()") == command)
    browser.run("document.querySelectorAll('.days a')[arguments[0]].focus()", REDONE[0])
    browser.driver.switch_to.active_element.click()
    browser.wait_text("main", "what it reads has changed")
    assert "the connection was reset" in browser.text("main")


def test_page_of_a_release__counts_its_transfers_and_names_the_unpaid(browser, console):
    browser.look()
    browser.open(console.url(RELEASE))
    cells = "return [...document.querySelectorAll('#transfers td')].map(cell => [cell.dataset.name, cell.innerText])"
    shown = [(name.lower(), text) for name, text in browser.run(cells)]
    assert {name for name, text in shown if text == "1"} == {"waiting", "sent", "refused", "undecided"}
    assert {text.rpartition("/")[2] for name, text in shown if name == "transfer"} == {"2", HOSTILE}
    headings = browser.texts("#transfers h3")
    assert headings == ["2026-04: Undecided, and perhaps paid", "2026-04: Refused, and not paid"]
    assert ("total amount", "30616") in shown
    assert "7654" not in browser.text("main") and not browser.open(console.url(JOB)).all("#transfers")


def test_page_of_a_transfer__has_its_state_and_its_own_remedy(browser, console):
    browser.look()
    browser.open(console.url("/lease?kind=delivery&lease=fees/2026-04/2"))
    assert browser.text("#transfer h2") == "Refused, and not paid"
    assert "leasectl retry delivery/fees/2026-04/2 --actor" in browser.text("#transfer")
    assert "7654" not in browser.text("main") and "Show amount" in browser.text("main")
    browser.open(console.url("/lease?kind=delivery&lease=fees/2026-04/1"))
    assert browser.text("#transfer h2") == "Paid" and not browser.all("#transfer .choices")


def test_overview__counts_a_release_whose_transfers_have_stopped_as_in_trouble(browser, console):
    browser.look()
    browser.open(console.url("/"))
    assert "settlement/send" in browser.text("main") and "3 are late or in trouble" in browser.text("main")


def test_every_kind_of_link__leads_to_a_page(browser, console):
    browser.look(NARROW)
    paths, kinds = walk(browser, console)
    blocked = "/lease?kind=settlement&lease=fees%2F2026-05"
    assert {JOB, "/lease?kind=settlement&lease=fees", blocked} <= paths and any("before=" in path for path in paths)
    assert {f"is-{state}" for state in ("finished", "closed", "owed", "due")} <= {
        word for kind in kinds for word in kind[0].split(",")
    }
