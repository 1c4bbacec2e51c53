"""Each example's approval page in a real Chromium. The pictures are in build/test-files/."""

import contextlib
import csv
import datetime
import re
import tempfile
from pathlib import Path

import pytest

from browser import Browser
from django_example import edit
from example_approver import Approver
from example_database import OWNER
from example_shops import SERVERS, add_sellers, copied_shop, sell
from waiting import eventually

pytestmark = pytest.mark.long

WHO = ("--actor", "ann", "--reason", "a test")
# Submits an approval from the present page, with the tokens against forgery that this page has, except the omitted one.
POST = """
const [url, seal, omitted] = arguments;
const form = Object.assign(document.createElement('form'), {method: 'post', action: url});
form.append(Object.assign(document.createElement('input'), {name: 'seal', value: seal}));
form.append(...[...document.querySelectorAll('input[name*=csrf]')].filter(token => token.name !== omitted));
window.isOld = true;
document.body.appendChild(form).submit();"""
STATUS = "return !window.isOld && performance.getEntriesByType('navigation')[0].responseStatus"
PAGE_WITH_TOKEN = {"django": "/admin/", "spring": "/login"}
TOKENS = {"django": ["csrfmiddlewaretoken"], "spring": ["_csrf", "leasehold_csrf"]}
NAMES = {1: '=SUM(1,2)<img id="injected" src=x>', 2: "(주)한빛 김똠방"}
CURRENCY = {"django": "KRW", "spring": "USD"}


def read_an_unprotected_table(shop, framework):
    """The job then has a doubt."""
    if framework == "django":
        edit(shop.source / "shop/jobs.py", "import Payout", "import Approval, Payout")
        edit(shop.source / "shop/jobs.py", "    sellers = ", "    Approval.objects.count()\n    sellers = ")
    else:
        read = 'job.connection().createStatement().execute("SELECT count(*) FROM approval");'
        edit(shop.source / "src/main/java/shop/Royalties.java", "List<Long> page", f"{read} List<Long> page")


def seal_the_currency(shop, framework):
    if framework == "django":
        edit(shop.source / "shop/jobs.py", "amount=Payout.amount,", 'amount=Payout.amount, currency="currency",')
    else:
        job = shop.source / "src/main/java/shop/Royalties.java"
        edit(job, 'amount = "amount",', 'amount = "amount", currency = "currency",')


def log_in(browser, shop, name):
    browser.driver.delete_all_cookies()
    browser.open(shop.approval_url(shop.month))
    browser.find("[name=username]").send_keys(name)
    browser.find("[name=password]").send_keys(shop.password)
    browser.press_enter_on("[name=password]")
    eventually(lambda: "login" not in browser.driver.current_url, 60, f"{name} is logged in")


def post(browser, url, seal, omitted=None):
    """Returns the status of the page at which the browser arrives."""
    browser.run(POST, url, seal, omitted)
    return eventually(lambda: browser.run(STATUS), 60, "the form is answered")


def download(browser, name):
    """Returns the file's rows. The first cell keeps the byte order mark."""
    with tempfile.TemporaryDirectory() as folder:
        browser.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": folder})
        browser.press_enter_on("#download")
        file = Path(folder, name)
        eventually(lambda: file.exists() and file.stat().st_size, 60, f"{name} has arrived")
        return list(csv.reader(file.read_text(encoding="utf-8").splitlines()))


def shown(browser):
    """The page's text, with whole amounts as plain digits."""
    return re.sub(r"(?<=\d)(,|\.00\b)", "", browser.text())


@pytest.mark.parametrize(("framework", "server"), [("django", "postgresql"), ("spring", "mariadb")])
def test_page__lets_only_an_approver_approve_the_amounts_that_it_has_shown(own_place, folder, framework, server):
    def operate(command, *words):
        own_place.ctl(command, f"settlement/royalties/{month}", *words, *WHO, app_database=shop.database.url(OWNER))

    def redo(total, *words):
        operate("start-over", "--discard", "--new-rates", *words)
        shop.wait_for(lambda: approver.wait_for_list(month).number("total") == total, "the month is redone")

    def approvers():
        return [name for (name,) in shop.database.admin.query("SELECT approver FROM approval")]

    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        month, url, approver = shop.month, shop.approval_url(shop.month), Approver(shop)
        code = CURRENCY[framework]
        read_an_unprotected_table(shop, framework)
        shop.set_up()
        add_sellers(shop, 4)
        for seller, name in NAMES.items():
            shop.database.admin.query("UPDATE seller SET name = %s WHERE id = %s", [name, seller])
        for seller, amount in {1: 1000, 2: 3000, 3: -100}.items():
            sell(shop, month, seller, amount)
        shop.start()
        seal = approver.wait_for_list(month).hidden_fields()["seal"]
        browser = shop.ending.enter_context(contextlib.closing(Browser(folder)))

        assert "2800" not in shown(browser.open(url))
        assert post(browser, url, seal) == 200 and "login" in browser.driver.current_url
        log_in(browser, shop, "bob")
        browser.wait_text("body", "Forbidden")
        assert "Forbidden" in browser.open(f"{url}&download={seal}").text()
        assert post(browser.open(shop.url + PAGE_WITH_TOKEN[framework]), url, seal) == 403

        log_in(browser, shop, "ann")
        browser.wait_text("#doubts", "[unprotected_read]")
        listed = rf"pays 2800 {code}. Payees: 2.*Largest.*\n2 .* 2100 {code}\n1 .* 700 {code}\nNegative.*3 Seller -70"
        assert re.search(listed, shown(browser), re.S)
        assert f"2 {NAMES[2]} 2,100" in browser.text() and NAMES[1] in browser.text() and not browser.all("#injected")
        cents = ".00" if code == "USD" else ""
        assert download(browser, f"royalties-{month}.csv") == [
            ["\ufeffreference", "payee", "name", "amount", "currency"],
            [f"settlement/royalties/{month}/1", "1", f"'{NAMES[1]}", f"700{cents}", code],
            [f"settlement/royalties/{month}/2", "2", NAMES[2], f"2100{cents}", code],
        ]
        for token in TOKENS[framework]:
            assert post(browser.open(url), url, seal, omitted=token) == 403

        sell(shop, month, 1, 1000)
        shop.wait_for(lambda: "[late_rows]" in browser.open(url).text("#warnings"), "the page shows the late sale")
        browser.look()
        browser.shoot("list")
        redo(3500)
        browser.press_enter_on("#approve")
        browser.wait_text("#error", "The amounts have changed")
        assert approvers() == [] and "pays 3500" in shown(browser)
        browser.press_enter_on("#approve")
        browser.wait_text("#approval", "Approved by ann")
        assert approvers() == ["ann"] and shop.payments() == [] and f"Not sent yet: 3500 {code}" in shown(browser)
        operate("dismiss", "--doubts", *own_place.seen(f"settlement/royalties/{month}", "doubts"))
        shop.wait_for(lambda: sorted(int(paid["amount"]) for paid in shop.payments()) == [1400, 2100], "both are paid")
        assert f"Not sent yet: 0 {code}" in shown(browser.open(url))

        sell(shop, month, 2, -1000)
        sell(shop, month, 4, 100)
        redo(2870, "--despite", "send-royalties")
        listed = rf"Not sent yet: 70 {code}.*New since.*\n4 Seller 70 {code}\nPaid too much.*\n2 \D* 700 {code}"
        assert re.search(listed, shown(browser.open(url)), re.S)
        browser.shoot("redone")

        shop.database.admin.query("UPDATE payout SET amount = 9000 WHERE seller_id = 4")
        assert "leasectl explain" in browser.open(url).text("#error") and not browser.all("#approve")
        assert "has not finished" in browser.open(shop.approval_url("2001-01")).text("#error")


@pytest.mark.parametrize(("framework", "server"), [("django", "mysql"), ("spring", "postgresql")])
def test_page__shows_each_currency_of_the_seal_beside_the_previous_month(own_place, framework, server):
    def read():
        return " ".join(re.sub(r"<[^>]*>", " ", Approver(shop).wait_for_list(month).text).split())

    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        seal_the_currency(shop, framework)
        shop.set_up()
        by_seller = "GENERATED ALWAYS AS (CASE WHEN seller_id = 2 THEN 'EUR' ELSE 'JPY' END) STORED"
        shop.database.admin.query(f"ALTER TABLE payout ADD COLUMN currency varchar(3) {by_seller}")
        add_sellers(shop, 3)
        for seller, amount in {1: 1000, 2: 3000, 3: 100}.items():
            sell(shop, shop.month, seller, amount)
        month = shop.month
        shop.month = f"{datetime.date.fromisoformat(f'{month}-01') - datetime.timedelta(days=1):%Y-%m}"
        sell(shop, shop.month, 1, 2000)
        sell(shop, shop.month, 3, -100)
        shop.start()

        text = read()
        assert "The period pays 2,100.00 EUR and 770 JPY . Payees: 3" in text
        assert f"This period Previous ({shop.month}) 2,100.00 EUR 0.00 EUR 770 JPY 1,400 JPY" in text
        assert "2 Seller 2,100.00 EUR 1 Seller 700 JPY 3 Seller 70 JPY" in text
        assert CURRENCY[framework] not in text

        shop.database.admin.query("UPDATE payout SET amount = 5 WHERE period = %s", [shop.month])
        assert f"The totals of {shop.month} are not shown" in read()
