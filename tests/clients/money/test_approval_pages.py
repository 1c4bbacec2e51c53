"""Each example's approval page in a real Chromium, and Spring's logins. The pictures are in build/test-files/."""

import base64
import contextlib
import csv
import datetime
import os
import re
import shutil
import signal
import tempfile
import tomllib
import urllib.request
from pathlib import Path

import pytest

from browser import NARROW, WIDE, Browser
from django_example import edit
from example_approver import Approver
from example_database import OWNER
from example_shops import SERVERS, add_sellers, copied_shop, sell
from pages import ROOT
from processes import free_port
from test_approval_access import SOURCES, write_manuals_login
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("browser")]

WHO = ("--actor", "otto", "--reason", "a test")
STATES = tomllib.loads((ROOT / "clients/approval/page.toml").read_text())["states"]
# Submits an approval from the present page, with the tokens against forgery that this page has, except the omitted one.
POST = """
const [url, seal, omitted] = arguments;
const form = Object.assign(document.createElement('form'), {method: 'post', action: url});
form.append(Object.assign(document.createElement('input'), {name: 'seal', value: seal}));
form.append(...[...document.querySelectorAll('input[name*=csrf]')].filter(token => token.name !== omitted));
window.isOld = true;
document.body.appendChild(form).submit();"""
STATUS = "return !window.isOld && performance.getEntriesByType('navigation')[0].responseStatus"
CUT_OFF = """
return [...document.querySelectorAll('.payouts td, .payouts p, .payouts input')]
    .filter(one => one.getBoundingClientRect().right > innerWidth).map(one => one.textContent)"""
PAGE_WITH_TOKEN = {"django": "/admin/", "spring": "/login"}
TOKENS = {"django": ["csrfmiddlewaretoken"], "spring": ["_csrf", "leasehold_csrf"]}
NAMES = {1: '=SUM(1+2)<img id="injected" src=x>', 2: "(주)한빛 김똠방", 17: "W" * 90}
SELLERS, FIRST_CLOSED = 200, 51


def adapt_django(source):
    """Two people approve, as the manual says, and the first month has a doubt."""
    edit(source / "shop/admin.py", "    currency =", "    approvals = 2\n    currency =")
    edit(source / "shop/models.py", '"period", "seal"', '"period", "seal", "approver"')
    edit(source / "shop/migrations/0001_initial.py", '"period", "seal"', '"period", "seal", "approver"')
    edit(source / "shop/management/commands/add_staff.py", '"bob":', '"cy": ["add_approval"], "bob":')
    edit(source / "shop/jobs.py", "import Payout", "import Approval, Payout")
    read = "if not Payout.objects.exclude(period=chunk.period).exists():\n        Approval.objects.count()"
    edit(source / "shop/jobs.py", "    sellers = ", f"    {read}\n    sellers = ")


def adapt_spring(source):
    """The same, and the profiles of Logins.java."""
    code = source / "src/main/java/shop"
    edit(code / "Approvals.java", ".currency(", ".approvals(2).currency(")
    for schema in source.glob("schema/*.sql"):
        edit(schema, "varchar(64) PRIMARY KEY,", "varchar(64), PRIMARY KEY (seal, approver),")
    cy = 'User.withUsername("cy").password(hash).roles("APPROVER").build(),'
    edit(code / "Security.java", 'User.withUsername("bob")', f'{cy} User.withUsername("bob")')
    edit(code / "Security.java", "annotation.Bean;", "annotation.*;")
    edit(code / "Security.java", "class Security", '@Profile("default") class Security')
    read = 'job.connection().createStatement().execute("SELECT count(*) FROM approval");'
    is_first = 'job.period().equals(System.getenv("SHOP_FIRST_MONTH"))'
    edit(code / "Royalties.java", "List<Long> page", f"if ({is_first}) {read} List<Long> page")
    shutil.copy(SOURCES / "Logins.java", code)
    write_manuals_login(code, '@Configuration @Profile("manuals-login")')


def before(month):
    return f"{datetime.date.fromisoformat(f'{month}-01') - datetime.timedelta(days=1):%Y-%m}"


class Story:
    """An example whose timer is off, with three months of 200 sellers. 150 of their accounts are closed."""

    def __init__(self, shop, framework):
        self.shop, self.framework = shop, framework
        self.april = shop.month
        self.march = before(self.april)
        self.february = shop.month = before(self.march)
        self.seen = set()
        (adapt_django if framework == "django" else adapt_spring)(shop.source)
        shop.set_up()
        self.query = shop.database.admin.query
        add_sellers(shop, SELLERS)
        self.query("UPDATE seller SET account = CONCAT('closed-', id) WHERE id >= %s", [FIRST_CLOSED])
        for seller, name in NAMES.items():
            self.query("UPDATE seller SET name = %s WHERE id = %s", [name, seller])
        sales = "INSERT INTO sale (seller_id, amount, booked_at) SELECT id, {}, TIMESTAMP '{}-15 00:00:00' FROM seller"
        self.query(sales.format("id * 10000", self.february))
        self.query(sales.format("id * 10000", self.march))
        self.query(sales.format("id * CASE id WHEN 17 THEN 100000 ELSE 10000 END", self.april) + " WHERE id <> 150")
        self._start()

    def _start(self):
        shop = self.shop
        if self.framework == "django":
            shop.start()
            shop.cron = None
        else:
            shop.launch("application", shop.command(), shop.environment() | {"SHOP_CRON": "-"})
        shop.wait_for(lambda: Approver(shop).read(self.march).status, "the application listens", 600)

    def call_timer(self):
        if self.framework == "django":
            self.shop.manage("pay_royalties")
        else:
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            direct.open(f"{self.shop.url}/sellers/timer/call", timeout=600).close()

    def operate(self, *words):
        self.shop.place.ctl(*words, *WHO, app_database=self.shop.database.url(OWNER))

    def approve_as(self, name, month):
        approver = Approver(self.shop, name)
        approver.approve(approver.read(month))

    # ---- the browser ----

    def open_browser(self, folder):
        self.browser = self.shop.ending.enter_context(contextlib.closing(Browser(folder)))
        return self.browser

    def log_in(self, name):
        self.browser.driver.delete_all_cookies()
        self.browser.open(self.shop.approval_url(self.march))
        self.enter_password(name)

    def enter_password(self, name):
        self.browser.find("[name=username]").send_keys(name)
        self.browser.find("[name=password]").send_keys(self.shop.password)
        self.press("[name=password]")

    def press(self, selector):
        """Returns the status of the page at which the browser arrives."""
        self.browser.run("window.isOld = true")
        self.browser.press_enter_on(selector)
        return eventually(lambda: self.browser.run(STATUS), 60, "the page is answered")

    def post(self, month, seal, omitted=None):
        self.browser.run(POST, self.shop.approval_url(month), seal, omitted)
        return eventually(lambda: self.browser.run(STATUS), 60, "the form is answered")

    def see(self, month, state, *actions):
        """Waits for the state, and takes its pictures. The month "" leaves the choice to the page."""
        browser = self.browser

        def has_state():
            assert browser.open(self.shop.approval_url(month)).find("#state").get_attribute("class") == state
            return True

        self.shop.wait_for(has_state, f"{month} is {state}", 300)
        assert [button.get_attribute("id") for button in browser.all("#approve, #withdraw")] == list(actions)
        assert "leasectl" not in browser.text("#state")
        for name, size in {"phone": NARROW, "wide": WIDE}.items() if state not in self.seen else ():
            browser.look(size)
            assert browser.run(CUT_OFF) == []
            browser.shoot(f"{self.framework}-{state}-{name}")
        self.seen.add(state)

    def shown(self, selector="body"):
        """The text in one line, with whole amounts as plain digits."""
        return " ".join(re.sub(r"(?<=\d)(,|\.00\b)| KRW| USD", "", self.browser.text(selector)).split())

    def download(self, month):
        with tempfile.TemporaryDirectory() as folder:
            behavior = {"behavior": "allow", "downloadPath": folder}
            self.browser.driver.execute_cdp_cmd("Browser.setDownloadBehavior", behavior)
            self.browser.press_enter_on("#download")
            file = Path(folder, f"royalties-{month}.csv")
            eventually(lambda: file.exists() and file.stat().st_size, 60, "the file has arrived")
            return {row["payee"]: row for row in csv.DictReader(file.read_text(encoding="utf-8-sig").splitlines())}


def close_february(story):
    month = story.february
    story.log_in("ann")
    story.see("", "no_periods")
    story.call_timer()
    story.see("", "doubted", "approve")
    assert story.shown("#state").startswith(f"The money of {month} is held")
    assert "[unprotected_read]" in story.shown("#reasons")
    story.operate("close", f"settlement/send-royalties/{month}", "--paid-elsewhere")
    story.see(month, "paid_elsewhere")
    assert "Not sent yet" not in story.shown()
    assert "[unprotected_read]" not in story.shown()


def refuse_others(story):
    browser, month = story.browser, story.march
    story.see(month, "waiting", "approve")
    seal = browser.find("[name=seal]").get_attribute("value")
    for token in TOKENS[story.framework]:
        story.see(month, "waiting", "approve")
        assert story.post(month, seal, omitted=token) == 403 or "Nothing was stored" in story.shown("#error")
    story.see(month, "waiting", "approve")
    browser.driver.delete_cookie("sessionid" if story.framework == "django" else "JSESSIONID")
    story.press("#approve")
    story.enter_password("ann")
    assert "waits for approval" in story.shown("#state")
    assert story.framework == "django" or "your session had ended" in story.shown("#error")
    story.log_in("bob")
    story.see(month, "waiting")
    assert len(story.download(month)) == SELLERS
    browser.open(story.shop.url + PAGE_WITH_TOKEN[story.framework])
    assert story.post(month, seal) == 403
    assert not story.query("SELECT 1 FROM approval")
    story.log_in("ann")


def approve_april_first(story):
    story.see("", "waiting", "approve")
    assert story.shown("#state").startswith(story.march)
    story.query("UPDATE seller SET account = 'account-9999' WHERE id = 5")
    story.see(story.april, "behind", "approve")
    assert f"17 {NAMES[17]} 119000 1190000 +1071000" in story.shown("#table-changes")
    assert "150 Seller 1050000" in story.shown("#table-missing")
    assert "5 Seller nt-5 9999" in story.shown("#table-new_accounts")
    assert story.shown("#table-own_totals")
    story.query("UPDATE seller SET account = 'account-5' WHERE id = 5")
    assert story.press("#approve") == 409 and "Nothing was approved" in story.shown("#error")
    story.press("#approve")
    story.approve_as("cy", story.april)
    story.see(story.april, "approved_behind", "withdraw")
    story.call_timer()
    (cause,) = [one["cause"] for one in story.shop.place.ctl_json("stuck") if one.get("code") == "approval_skipped"]
    assert f"{story.april} is approved, but nobody is paid, because settlement/royalties/{story.march}" in cause
    story.press("#withdraw")
    assert not story.query("SELECT 1 FROM approval")


def redo_march(story):
    month = story.march
    story.approve_as("cy", month)
    story.see(month, "signed", "approve", "withdraw")
    story.press("#approve")
    story.see(month, "approved", "withdraw")
    assert story.shown(".approval") == "Approved by ann and cy."
    story.query("UPDATE payout SET amount = amount + 1 WHERE period = %s AND seller_id = 1", [month])
    story.see(month, "edited", "withdraw")
    assert f"1 {NAMES[1]} 7000 7001 +1" in story.shown() and not story.browser.all("#injected")
    story.query("UPDATE payout SET amount = amount - 1 WHERE period = %s AND seller_id = 1", [month])
    sell(story.shop, month, 1, 1000)
    story.call_timer()
    story.see(month, "held", "withdraw")
    story.operate("start-over", f"settlement/royalties/{month}", "--discard", "--new-rates")
    story.see(month, "unfinished")
    story.operate("books", "correct", "settlement/royalties", "--payee", "2", "--amount", "500", "--key", "ticket-1")
    story.call_timer()
    story.see(month, "redone", "approve")
    assert "approved by cy and ann" in story.shown(".former")
    assert story.shown("#table-redone").endswith(f"7000 7700 +700 2 {NAMES[2]} 14000 14500 +500")
    assert f"2 {NAMES[2]} +500 a test otto" in story.shown("#table-corrections")
    story.press("#table-corrections a")
    assert story.shown("#table-statement").endswith("0 500 14000 14500 0")
    story.browser.shoot(f"{story.framework}-one-payee")
    story.approve_as("ann", month)
    story.approve_as("cy", month)


def pay_march(story):
    month, transfers = story.march, f"transfers/settlement/royalties/{story.march}"
    story.operate("cancel", f"{transfers}/3")
    story.operate("transfer", "resolve", f"{transfers}/4", "--paid-elsewhere", "--amount", "28000")
    story.see(month, "approved", "withdraw")
    (forwarder,) = [child.process.pid for child in story.shop.children if "forward" in child.name]
    os.kill(forwarder, signal.SIGSTOP)
    try:
        story.call_timer()
        assert story.press("#withdraw") == 409 and "Nothing was withdrawn" in story.shown("#error")
        story.see(month, "sending")
        story.operate("pause", "transfers")
    finally:
        os.kill(forwarder, signal.SIGCONT)
    story.see(month, "paused")
    story.operate("resume", "transfers")
    story.see(month, "partly_paid")
    assert "49 of 200 payments" in story.shown("#state") and "4 Seller 28000" in story.shown("#table-by_hand")
    unpaid = story.shown("#table-unpaid")
    assert len(re.findall(r"Refused \D*closed", unpaid)) == 150 and "3 Seller 21000 Stopped by an operator" in unpaid
    rows = story.download(month)
    assert [rows[payee]["state"] for payee in "234"] == ["Paid", "Stopped by an operator", "Paid by hand"]
    assert "closed" in rows["200"]["reason"] and (rows["1"]["name"], rows["2"]["name"]) == (f"'{NAMES[1]}", NAMES[2])

    story.query("UPDATE seller SET account = CONCAT('account-', id)")
    story.operate("retry", f"{transfers}/3")
    story.operate("retry", "--kind", "transfers")
    story.query("UPDATE payout SET amount = 1 WHERE period = %s AND seller_id = 6", [month])
    story.see(month, "paid")
    assert "6 Seller 42000 1 -41999" in story.shown() and "changed no payment" in story.shown(".note.edited")
    assert len(story.shop.payments()) == SELLERS - 1


def abandon_april(story):
    """Only faults and earlier versions lead to the first four states, so these are written into the record."""
    month = story.april
    change = "UPDATE leasehold_job SET last_position = REPLACE(last_position, %s, %s) WHERE run = %s"
    for state, new in {"unsendable": '"unsendable": "a fault", "seal":', "unsealed": '"former_seal":'}.items():
        story.query(change, ['"seal":', new, f"settlement/royalties/{month}"])
        story.see(month, state)
        story.query(change, [new, '"seal":', f"settlement/royalties/{month}"])
    release = f"settlement/send-royalties/{month}"
    for state, stored in {"outside": "finished", "closed": "closed"}.items():
        insert = "INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES (%s, '', 0, 0, %s)"
        story.query(insert, [release, stored])
        story.see(month, state)
        story.query("DELETE FROM leasehold_job WHERE run = %s", [release])
    story.operate("close", release, "--abandoned")
    story.see("", "abandoned")


@pytest.mark.parametrize(("framework", "server"), [("django", "mysql"), ("spring", "mariadb")])
def test_page__begins_with_each_state(own_place, folder, framework, server):
    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        story = Story(shop, framework)
        story.open_browser(folder)
        for chapter in (close_february, refuse_others, approve_april_first, redo_march, pay_march, abandon_april):
            chapter(story)
        assert story.seen == STATES.keys()


def test_spring__follows_the_applications_own_logins(own_place):
    """MockMvc has neither a second host nor the dispatch to /error, so these run on Tomcat."""

    @contextlib.contextmanager
    def host(profiles):
        port = free_port()
        settings = {"SERVER_PORT": str(port), "SHOP_CRON": "-", "SPRING_PROFILES_ACTIVE": profiles}
        command = shop.command("--approver.password-hash={noop}secret")
        child = shop.launch(f"host-{port}", command, shop.environment() | settings)
        url = shop.approval_url(story.march).replace(str(shop.port), str(port))
        shop.wait_for(lambda: Approver(shop).open(url).status, f"the host with {profiles} listens", 600)
        yield url
        shop.children.remove(child)
        child.stop()

    def with_password(name):
        return Approver(shop, headers={"Authorization": f"Basic {base64.b64encode(name + b':secret').decode()}"})

    with copied_shop(own_place, "spring", SERVERS["mariadb"]) as shop:
        story = Story(shop, "spring")
        story.call_timer()
        form = Approver(shop).read(story.march).hidden_fields()

        with host("two-factors") as url:
            assert 'id="total"' not in with_password(b"ann").open(url).text
            assert 'id="approve"' in with_password(b"cy").open(url).text

        with host("tokens") as url:
            member = Approver(shop, headers={"Token": "valid", "Cookie": f"leasehold_csrf={form['leasehold_csrf']}"})
            page = member.open(url)
            assert "approverName" in page.text and 'id="total"' in page.text and 'id="approve"' not in page.text
            assert member.open(url, form).status == 403
        assert not story.query("SELECT 1 FROM approval")

        with host("manuals-login,tokens") as first, host("manuals-login,tokens") as second:
            assert Approver(shop).open(first).status == 401
            ann = with_password(b"ann")
            assert "Approved by ann" in ann.open(second, ann.open(first).hidden_fields()).text
