"""Each example's approval page in a real Chromium. The pictures are in build/test-files/."""

import contextlib
import re

import pytest

from browser import Browser
from django_example import edit
from example_approver import Approver
from example_database import OWNER
from example_shops import SERVERS, add_sellers, copied_shop, sell
from waiting import eventually

pytestmark = pytest.mark.long

WHO = ("--actor", "ann", "--reason", "a test")
# Sends an approval from the present page, with the token against forgery that this page has, if it is wanted.
POST = """
const [url, seal, withToken] = arguments, body = new URLSearchParams({seal});
const token = document.querySelector('[name=csrfmiddlewaretoken], [name=_csrf]');
if (withToken) body.set(token.name, token.value);
return fetch(url, {method: 'POST', body}).then(answer => [answer.status, answer.url]);"""
PAGE_WITH_TOKEN = {"django": "/admin/", "spring": "/login"}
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
        edit(shop.source / "shop/jobs.py", "amount=Payout.amount)", 'amount=Payout.amount, currency="currency")')
    else:
        job = shop.source / "src/main/java/shop/Royalties.java"
        edit(job, 'amount = "amount")', 'amount = "amount", currency = "currency")')


def log_in(browser, shop, name):
    browser.driver.delete_all_cookies()
    browser.open(shop.approval_url(shop.month))
    browser.find("[name=username]").send_keys(name)
    browser.find("[name=password]").send_keys(shop.password)
    browser.press_enter_on("[name=password]")
    eventually(lambda: "login" not in browser.driver.current_url, 60, f"{name} is logged in")


def shown(browser):
    """The page's text, with whole amounts as plain digits."""
    return re.sub(r"(?<=\d)(,|\.00\b)", "", browser.text())


@pytest.mark.parametrize(("framework", "server"), [("django", "postgresql"), ("spring", "mariadb")])
def test_page__lets_only_an_approver_approve_the_amounts_that_it_has_shown(own_place, folder, framework, server):
    def operate(command, *words):
        own_place.ctl(command, f"settlement/royalties/{month}", *words, *WHO, app_database=shop.database.url(OWNER))

    def redo(total, *words):
        operate("start-over", "--discard", *words)
        shop.wait_for(lambda: approver.wait_for_list(month).number("total") == total, "the month is redone")

    def approvers():
        return [name for (name,) in shop.database.admin.query("SELECT approver FROM approval")]

    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        month, url, approver = shop.month, shop.approval_url(shop.month), Approver(shop)
        code = CURRENCY[framework]
        read_an_unprotected_table(shop, framework)
        shop.set_up()
        add_sellers(shop, 4)
        for seller, amount in {1: 1000, 2: 3000, 3: -100}.items():
            sell(shop, month, seller, amount)
        shop.start()
        seal = approver.wait_for_list(month).hidden_fields()["seal"]
        browser = shop.ending.enter_context(contextlib.closing(Browser(folder)))

        assert "2800" not in shown(browser.open(url))
        assert "login" in browser.run(POST, url, seal, True)[1]
        log_in(browser, shop, "bob")
        browser.wait_text("body", "Forbidden")
        assert browser.open(shop.url + PAGE_WITH_TOKEN[framework]).run(POST, url, seal, True)[0] == 403

        log_in(browser, shop, "ann")
        browser.wait_text("#doubts", "[unprotected_read]")
        listed = rf"pays 2800 {code} to 2 sellers.*Largest.*2 2100 {code}\n1 700 {code}\nNegative.*3 -70 {code}"
        assert re.search(listed, shown(browser), re.S)
        assert "2 2,100" in browser.text()
        assert browser.run(POST, url, seal, False)[0] == 403
        browser.shoot("list")

        sell(shop, month, 1, 1000)
        redo(3500)
        browser.press_enter_on("#approve")
        browser.wait_text("#error", "The amounts have changed")
        assert approvers() == [] and "pays 3500" in shown(browser)
        browser.press_enter_on("#approve")
        browser.wait_text("#approval", "Approved by ann")
        assert approvers() == ["ann"] and shop.payments() == []
        operate("dismiss", "--doubts")
        shop.wait_for(lambda: sorted(int(paid["amount"]) for paid in shop.payments()) == [1400, 2100], "both are paid")

        sell(shop, month, 2, -1000)
        sell(shop, month, 4, 100)
        redo(2870, "--despite", "send-royalties")
        listed = rf"be sent: 70 {code}.*New since.*\n4 70 {code}\nPaid too much.*\n2 700 {code}"
        assert re.search(listed, shown(browser.open(url)), re.S)
        browser.shoot("redone")

        shop.database.admin.query("UPDATE payout SET amount = 9000 WHERE seller_id = 4")
        assert "seal" in browser.open(url).text("#error") and not browser.all("#approve")
        assert browser.open(shop.approval_url("2001-01")).text("#error") == "The month has not finished."


@pytest.mark.parametrize(("framework", "server"), [("django", "postgresql"), ("spring", "mariadb")])
def test_page__shows_each_currency_of_the_seal(own_place, framework, server):
    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        seal_the_currency(shop, framework)
        shop.set_up()
        by_seller = "GENERATED ALWAYS AS (CASE WHEN seller_id = 2 THEN 'EUR' ELSE 'JPY' END) STORED"
        shop.database.admin.query(f"ALTER TABLE payout ADD COLUMN currency varchar(3) {by_seller}")
        add_sellers(shop, 3)
        for seller, amount in {1: 1000, 2: 3000, 3: 100}.items():
            sell(shop, shop.month, seller, amount)
        shop.start()

        page = Approver(shop).wait_for_list(shop.month)
        text = " ".join(re.sub(r"<[^>]*>", " ", page.text).split())
        euros = {"django": "2,100 EUR", "spring": "2,100.00 EUR"}[framework]
        assert f"The month pays {euros} and 770 JPY to 3 sellers" in text
        assert f"2 {euros} 1 700 JPY 3 70 JPY" in text
        assert CURRENCY[framework] not in text
