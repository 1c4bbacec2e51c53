"""The console as people see it, in a real Chromium: each page, wide and narrow, light and dark; a case that is resolved, one where somebody was
faster, and one without the right token. The pictures are in build/test-files/."""
import contextlib
import urllib.parse

import pytest
from selenium.webdriver.common.keys import Keys

from browser import NARROW, WIDE, Browser
from console import TOKEN, Listener
from waiting import eventually, pause

pytestmark = [pytest.mark.long, pytest.mark.needs("browser")]

PAGES = {"now": "/", "leases": "/leases?kind=settlement", "lease": "/lease?kind=settlement&lease=2026-06", "stuck": "/stuck", "waiting": "/waiting",
         "jobs": "/jobs", "workers": "/workers", "dead": "/leases?state=dead", "dead-letters": "/dead-letters", "live": "/live"}
LOOKS = {"light": (WIDE, False), "dark": (WIDE, True), "narrow": (NARROW, False), "narrow-dark": (NARROW, True)}

# Contrast of every text with what is behind it, by WCAG's formula; the lowest ratio and its text.
CONTRAST = """
const parse = color => { const found = color.match(/[0-9.]+/g).map(Number); return found.length > 3 && found[3] === 0 ? null : found; };
const light = ([r, g, b]) => [r, g, b].map(part => { part /= 255; return part <= .03928 ? part / 12.92 : ((part + .055) / 1.055) ** 2.4; })
  .reduce((sum, part, index) => sum + part * [.2126, .7152, .0722][index], 0);
let worst = [99, ''];
const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
while (walker.nextNode()) {
  const element = walker.currentNode.parentElement;
  if (!walker.currentNode.data.trim() || !element.checkVisibility() || element.closest('.skip')) continue;
  let behind = element;
  while (behind && !parse(getComputedStyle(behind).backgroundColor)) behind = behind.parentElement;
  const [one, other] = [light(parse(getComputedStyle(element).color)), behind ? light(parse(getComputedStyle(behind).backgroundColor)) : 1].sort((a, b) => b - a);
  const ratio = (one + .05) / (other + .05);
  if (ratio < worst[0]) worst = [ratio, walker.currentNode.data];
}
return worst;
"""


@pytest.fixture(scope="module")
def browser(stage, console):
    browser = console.log_in(Browser(stage.place.folder))
    yield browser
    browser.close()


@pytest.mark.parametrize("page", PAGES)
def test_a_page_fits_and_can_be_read(browser, console, page):
    for look, (size, is_dark) in LOOKS.items():
        browser.look(size, is_dark)
        browser.open(console.url(PAGES[page]))
        assert browser.complaints() == []
        ratio, text = browser.run(CONTRAST)
        picture = browser.shoot(f"{page}-{look}")
        assert browser.run("return document.documentElement.scrollWidth <= innerWidth"), f"{look}: wider than the window, see {picture}"
        assert ratio >= 4.5, f"{look}: {text!r} has a contrast of {ratio:.1f} only"


def test_the_live_page_follows(browser, console, stage):
    browser.look()
    browser.open(console.url("/live"))
    browser.wait_text("#pulse", "live")
    stage.ask("cleanup", "request", "seen-live", {})
    browser.wait_text("main tbody tr", "cleanup/seen-live")


def test_the_live_page_draws_what_came_while_nobody_looked(browser, console, stage):
    browser.open(console.url("/live"))
    browser.wait_text("#pulse", "live")
    look = "Object.defineProperty(document, 'hidden', {value: arguments[0], configurable: true}); document.dispatchEvent(new Event('visibilitychange'))"
    browser.run(look, True)
    browser.run("window.heard = 0; new EventSource('/api/v1/live').onmessage = () => { window.heard++; }")
    eventually(lambda: stage.ask("cleanup", "request", "seen-late", {}) and browser.run("return window.heard"), 60)
    pause(2.5)      # longer than a page waits before it draws
    browser.run(look, False)
    browser.wait_text("main tbody", "cleanup/seen-late")


def test_the_live_page_comes_back_after_it_was_sent_away(browser, other_console):
    """On a console that has had no stream yet: a closed one is noticed late, and would free a place for the page."""
    listeners = []
    try:
        while not listeners or listeners[-1].answer.status == 200:
            listeners.append(Listener(other_console, after=0))
        other_console.log_in(browser).open(other_console.url("/live"))
        browser.wait_text("#pulse", "disconnected")
    finally:
        for listener in listeners:
            listener.close()
    browser.wait_text("#pulse", "live")


def test_a_page_outlives_what_is_no_page(browser, console):
    """A proxy's own answer, while the coordinator is started anew."""
    browser.open(console.url("/stuck"))
    browser.run("window.ask = fetch; window.fetch = async () => new Response('<h1>502 Bad Gateway</h1>', {status: 502})")
    browser.wait_text("#pulse", "is unavailable")
    assert browser.all("main article")
    browser.run("window.fetch = window.ask")
    eventually(lambda: browser.text("#pulse") == "", 60)


def test_pages_can_be_walked_by_keyboard(browser, console):
    browser.look()
    browser.open(console.url("/"))
    focused = "return document.activeElement.textContent"
    for wanted in ("Skip to content", "Overview", "Leases"):
        browser.driver.switch_to.active_element.send_keys(Keys.TAB)
        assert browser.run(focused) == wanted
    browser.driver.switch_to.active_element.send_keys(Keys.ENTER)
    browser.wait_text("h1", "Leases")


def open_case(browser, console, lease):
    browser.look()
    browser.open(console.url("/stuck"))
    browser.press_enter_on(f"button[data-lease='{lease}']")
    assert f"cleanup/{lease}" in browser.text("dialog") and "host-" in browser.text("#resolve-evidence")


def fill_in(browser, verdict, token=TOKEN):
    browser.find(f"[name=verdict][value={verdict}]").click()
    for name, text in (("actor", "ann"), ("reason", "seen on the disk"), ("token", token)):
        field = browser.find(f"dialog [name={name}]")
        field.clear()
        field.send_keys(text)


def say(browser, verdict, token=TOKEN):
    fill_in(browser, verdict, token)
    browser.find("dialog [type=submit]").click()


def confirm(browser):
    """Not too hastily: a second press that comes at once counts for nothing."""
    def is_taken():
        if "This applies only if" in browser.text("#resolve-said"):
            browser.find("dialog [type=submit]").click()
        return "This applies only if" not in browser.text("#resolve-said")

    eventually(is_taken, 60, every=1)


def test_a_case_is_resolved_after_its_consequence_was_confirmed(browser, console):
    open_case(browser, console, "f6")
    browser.shoot("dialog")
    say(browser, "done")
    browser.wait_text("#resolve-said", "cleanup/f6 will be marked finished")
    assert console.rows("cases", lease="f6"), "nothing was sent before it was confirmed"
    browser.shoot("dialog-confirm")
    confirm(browser)
    browser.wait_text("#resolve-said", "Result: finished.")
    browser.find("#resolve-back").click()
    assert not console.rows("cases", lease="f6")
    eventually(lambda: not browser.all("[data-lease=f6]"), 60, "the page lets go of the case")


def test_an_answer_belongs_to_its_own_case(browser, console):
    open_case(browser, console, "f9")
    browser.run("window.fetch = (...words) => new Promise(done => { window.answer = () => done(new Response('{\"answer\": {\"event\": \"finished\"}}')); })")
    say(browser, "extend")
    browser.wait_text("#resolve-said", "held for 30 minutes")
    confirm(browser)
    browser.wait_text("#resolve-said", "Sent")
    browser.find("#resolve-back").click()
    browser.press_enter_on("button[data-lease=f10]")
    browser.run("window.answer(); return new Promise(setTimeout)")
    assert browser.text("#resolve-said") == "" and browser.text("#resolve-title") == "cleanup/f10"
    assert browser.run("const form = document.forms[0]; return [form.verdict.value, form.reason.value, form.actor.value]") == ["", "", "ann"]


def test_two_presses_at_once_send_nothing(browser, console):
    open_case(browser, console, "f11")
    browser.run("window.sent = 0; window.fetch = (_, how) => { window.sent += how.method === 'POST'; return new Promise(() => {}); }")
    fill_in(browser, "done")
    browser.run("document.forms[0].requestSubmit(); document.forms[0].requestSubmit()")
    assert "This applies only if" in browser.text("#resolve-said") and browser.run("return window.sent") == 0


def test_a_page_says_that_it_stands_still(browser, console):
    open_case(browser, console, "f11")
    browser.find("#resolve-back").click()
    browser.wait_text("#pulse", "refresh paused")


def test_what_is_refused_is_told_with_the_field(browser, console):
    open_case(browser, console, "f12")
    say(browser, "extend")
    browser.find("#resolve-back").click()
    browser.run("document.forms[0].minutes.value = 1440")
    browser.find("dialog [type=submit]").click()
    browser.wait_text("#resolve-said", "1440 minutes")
    confirm(browser)
    browser.wait_text("#resolve-said", "ttl_ms")


def test_a_run_that_lapsed_cannot_be_extended(browser, console, stage):
    fence = stage.ask("settlement", "start", "silent", {"holder": "run-s", "ttl_ms": 1500})["fence"]
    stage.event("lapsed", "settlement", "silent")
    browser.open(console.url("/stuck"))
    browser.press_enter_on("button[data-lease=silent]")
    assert browser.find("[name=verdict][value=done]").is_displayed() and not browser.find("[name=verdict][value=extend]").is_displayed()
    answer = console.resolve("silent", kind="settlement", fence=fence, verdict="extend", ttl_ms=60000)
    assert answer.status == 409 and answer.json["error"] == "out_of_step" and "Only held work can be extended" in answer.json["message"]


def test_who_was_slower_is_told(browser, console):
    open_case(browser, console, "f7")
    [case] = console.rows("cases", lease="f7")
    assert console.resolve("f7", fence=case["fence"], verdict="not_done").status == 200
    say(browser, "done")
    confirm(browser)
    browser.wait_text("#resolve-said", "fence has changed")
    browser.shoot("dialog-conflict")


def test_another_token_resolves_nothing(browser, console):
    open_case(browser, console, "f8")
    say(browser, "done", "some other token")
    confirm(browser)
    browser.wait_text("#resolve-said", "wrong console token")
    assert console.rows("cases", lease="f8")


def test_a_link_logs_in_and_its_token_leaves_the_address(console, stage):
    link = console.url("/stuck#" + urllib.parse.urlencode({"token": TOKEN}))
    with contextlib.closing(Browser(stage.place.folder)) as browser:
        browser.look(NARROW)
        browser.open(console.url("/stuck"))
        assert "cleanup/" not in browser.driver.page_source
        browser.find("[name=token]").send_keys("some other token", Keys.ENTER)
        browser.wait_text("#login-said", "not the console's token")
        browser.shoot("login")
        for _ in ("on the form", "once logged in"):
            browser.open(link)
            browser.wait_text("main", "cleanup/")
            eventually(lambda: browser.driver.current_url == console.url("/stuck"), 60)
        assert [cookie["httpOnly"] for cookie in browser.driver.get_cookies()] == [True]
        browser.driver.delete_all_cookies()
        browser.wait_text("h1", "Log in")
    assert TOKEN not in stage.coordinator.child.log_tail(10000)


def test_everything_is_readable_without_the_script(console, stage):
    browser = Browser(stage.place.folder, has_script=False)
    try:
        console.log_in(browser)
        browser.look()
        browser.open(console.url("/stuck"))
        assert not any(button.is_displayed() for button in browser.all("main button"))
        browser.find("article summary").click()
        assert "leasectl resolve cleanup/" in browser.text("article code")
        browser.open(console.url("/leases"))
        field = browser.find("[name=kind]")
        field.send_keys("settlement", Keys.ENTER)
        browser.wait_text("tbody", "settlement/2026-06")
        assert "cleanup/" not in browser.text("tbody")
    finally:
        browser.close()


def act(browser, action, expected, token=TOKEN):
    eventually(lambda: browser.all(f"[data-action={action}]"), 60)
    browser.press_enter_on(f"[data-action={action}]")
    confirm_action(browser, action, expected, token)
    browser.press_enter_on("#action-close")
    # The dialog's close event comes later, and takes the focus from whatever has it by then.
    eventually(lambda: browser.run("return document.activeElement.matches('main, body')"), 60)


def confirm_action(browser, action, expected, token=TOKEN):
    eventually(lambda: browser.find("#action [type=submit]").is_enabled(), 60)
    for name, text in (("actor", "ann"), ("reason", "endpoint fixed"), ("token", token)):
        field = browser.find(f"dialog [name={name}]")
        if field.is_displayed():
            field.clear()
            field.send_keys(text)
    browser.shoot(f"action-{action}")
    browser.press_enter_on("dialog [type=submit]")
    browser.wait_text("dialog", expected)


def test_a_dead_item_is_found_inspected_retried_and_cancelled(browser, console, stage):
    name = "invoice/7 a&b+c"
    stage.ask("delivery", "request", name, {"payload": {"id": 9007199254740993, "note": "<b>x</b>"}})
    stage.ask("delivery", "claim", "courier", {"credit_total": 1, "refresh": 1, "wait_ms": 60000})
    grant = stage.grants.wait_for(lambda record: record.value["lease"] == name).value
    stage.ask("delivery", "fail", name, stage.as_holder(grant, reason="<h1>410 Gone</h1>", retry=False))
    browser.look()
    browser.open(console.url("/leases"))
    browser.run("document.querySelector('[name=prefix]').focus()")
    browser.driver.switch_to.active_element.send_keys("invoice/", Keys.ENTER)
    eventually(lambda: len(browser.all("tbody tr")) == 1, 60)
    browser.press_enter_on("tbody a")
    browser.wait_text("#errors", "attempt 1 (courier): <h1>410 Gone</h1>")
    browser.shoot("dead-item")
    act(browser, "payload", "wrong console token", token="other")
    act(browser, "payload", '{"id":9007199254740993,"note":"<b>x</b>"}')
    act(browser, "retry", "Result: retried.")
    act(browser, "cancel", "Result: cancelled.")
    browser.open(console.url("/"))
    browser.press_enter_on("a[href$='condition=cancelled']")
    browser.wait_text("tbody", name)


def test_a_kind_is_paused_and_resumed(browser, console, stage):
    paused = "SELECT kind FROM lease.kinds WHERE is_paused"
    browser.look()
    browser.open(console.url("/"))
    act(browser, "pause", "Result: paused.")
    assert stage.place.database.query(paused) == [("cleanup",)]
    browser.wait_text("#queues", "Paused kinds")
    browser.press_enter_on("#paused > summary")
    browser.wait_text("#paused", "paused by ann")
    browser.open(console.url("/"))
    act(browser, "resume", "Result: resumed.")
    assert stage.place.database.query(paused) == []


def test_a_failed_and_overdue_job_is_dismissed_and_retired(browser, console):
    browser.look()
    browser.open(console.url("/"))
    browser.press_enter_on("#failed > summary")
    browser.wait_text("main", "it failed once (the bank answered <503>)")
    browser.open(console.url("/jobs"))
    act(browser, "dismiss", "Result: dismissed.")
    eventually(lambda: not browser.all("[data-action=dismiss]"), 60)
    act(browser, "retire", "Result: retired.")
    browser.wait_text("main", "No run has failed or is expected.")


def test_a_late_change_is_dismissed_only_as_its_page_has_shown_it(browser, console, stage):
    def report(sale):
        change = {"holder": "timer", "code": "changed", "reason": f"sale {sale} is late [late_rows]", "again": True}
        assert stage.ask("settlement", "report", "fees/2026-06", change)["outcome"] == "reported"

    stage.ask("settlement", "start", "fees/2026-06", {"holder": "timer", "job": "fees"})
    grant = stage.grants.wait_for(lambda record: record.value["holder"] == "timer").value
    stage.ask("settlement", "finish", "fees/2026-06", stage.as_holder(grant))
    report(1)
    browser.open(console.url("/jobs?kind=settlement"))
    browser.press_enter_on("[data-action=dismiss][data-finding=late_rows]")
    report(2)
    confirm_action(browser, "dismiss-unseen", "Nothing was done")
    browser.open(console.url("/jobs?kind=settlement"))
    browser.wait_text("main", "sale 2 is late")
    browser.press_enter_on("[data-action=dismiss][data-finding=late_rows]")
    confirm_action(browser, "dismiss-seen", "Result: dismissed.")
    assert console.rows("stuck", problem="late_change") == []


def test_a_workers_items_die_and_are_retried_together(browser, console, stage):
    stage.ask("delivery", "request", "all", {"items": [{"lease": f"mail/{n}"} for n in range(4)]})
    stage.ask("delivery", "claim", "postman", {"credit_total": 6, "refresh": 1, "wait_ms": 600000, "ttl_ms": 600000})
    grants = [stage.grants.wait_for(lambda record, n=n: record.value["lease"] == f"mail/{n}").value for n in range(4)]

    def kill(grant):
        stage.ask("delivery", "fail", grant["lease"], stage.as_holder(grant, reason="<b>550</b> no such mailbox", retry=False))

    browser.look()
    browser.open(console.url("/workers?kind=delivery"))
    assert browser.text("tbody tr").split()[:4] == ["delivery", "postman", "4", "2"]
    browser.shoot("workers-busy")
    for grant in grants[:3]:
        kill(grant)
    browser.open(console.url("/leases?state=held&holder=postman"))
    assert browser.all("tbody tr") and not browser.all("[data-action]")
    browser.open(console.url("/leases?state=dead&prefix=mail/"))
    assert browser.text("tbody").count("<b>550</b> no such mailbox") == 3
    browser.shoot("dead-list")
    browser.look()
    browser.press_enter_on("[data-action=retry]")
    browser.wait_text("#action [type=submit]", "Retry 3 leases")
    kill(grants[3])
    confirm_action(browser, "retry-3", "4 match now")
    browser.wait_text("#action [type=submit]", "Retry 4 leases")
    confirm_action(browser, "retry-4", "Result: 4 retried.")
    browser.press_enter_on("#action-close")
    browser.wait_text("main", "No matching leases.")
