"""docs/jobs/corrections.md: in each example, its code pays the months of its table. money.md exports them."""

import shlex

import pytest

from example_approver import Approver
from example_database import OWNER
from example_shops import SERVERS, add_sellers, copied_shop, sell
from own_corrections import add_minimum, month_before, rewrite
from pages import snippet

LATE_AMOUNT = 500
LINES_MAX = 5
DJANGO_IMPORT = """import django.db, leasehold
from shop.jobs import share_of
from shop.models import Payout, Sale
sale = Sale.objects.get(amount=%d)
%s"""
SPRING_IMPORT = """package shop;
import java.math.*;
import leasehold.*;
@org.springframework.stereotype.Component
class LateSales {
    @org.springframework.beans.factory.annotation.Autowired Leasehold leasehold;
    @org.springframework.beans.factory.annotation.Autowired Payouts payouts;
    @org.springframework.beans.factory.annotation.Autowired Sales sales;

    @org.springframework.scheduling.annotation.Scheduled(fixedDelay = 500)
    @org.springframework.transaction.annotation.Transactional
    public void book() {
        for (Sale sale : sales.findAll()) {
            if (sale.getAmount().intValue() == %d) {
                %s
            }
        }
    }
}"""
SPRING_MEMBERS = {
    "Payouts": "Payout findByPeriodAndSellerId(String period, long sellerId);",
    "Payout": "BigDecimal getRate() { return rate; }",
    "Sale": """Long getId() { return id; }
        Seller getSeller() { return seller; }
        BigDecimal getAmount() { return amount; }""",
}


def late_sale_code(framework, month):
    code = snippet("corrections.md", f"{framework}-correct").replace("2026-06", month)
    assert len(code.splitlines()) <= LINES_MAX
    return (DJANGO_IMPORT if framework == "django" else SPRING_IMPORT) % (LATE_AMOUNT, code)


def add_spring_import(source, month):
    code = source / "src/main/java/shop"
    (code / "LateSales.java").write_text(late_sale_code("spring", month))
    for name, members in SPRING_MEMBERS.items():
        rewrite(code / f"{name}.java", r"(?=}\n\Z)", members)


@pytest.mark.parametrize("server", ["postgresql", "mysql"])
@pytest.mark.parametrize("framework", ["django", "spring"], ids=["python", "java"])
def test_page__pays_corrections_and_carries_small_and_negative_balances(own_place, framework, server):
    def ctl(command):
        words = shlex.split(command.replace("2026-06", months[2]))[1:]
        return own_place.ctl(*words, app_database=shop.database.url(OWNER))

    def books(*words):
        return own_place.ctl_json("books", *words, app_database=shop.database.url(OWNER))

    def has_open_correction():
        return any(row["type"] == "correction" for row in books("entries", "settlement/royalties", "--open"))

    def read_open_amounts():
        return sorted(float(row["amount"]) for row in books("entries", "settlement/royalties", "--open"))

    table = [line.split()[1:] for line in snippet("corrections.md", "months").splitlines()[1:]]
    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        months = [month_before(month_before(shop.month)), month_before(shop.month), shop.month]
        shop.month, approver = months[0], Approver(shop)
        add_minimum(framework, shop.source)
        if framework == "spring":
            add_spring_import(shop.source, months[2])
        shop.set_up()
        add_sellers(shop, 503)
        for month, amount in zip(months, (1000, 0, 2000), strict=True):
            sell(shop, month, 17 if amount else 2, amount or 10)
        shop.start()
        for month in months:
            approver.wait_for_list(month)
        redo = "leasectl start-over settlement/royalties/{} --discard --actor ann --reason corrected"
        correct = "leasectl books correct settlement/royalties --payee 17 --actor ann --reason test"
        for month, (_, correction, *_) in zip(months[1:], table[1:], strict=True):
            ctl(f"{correct} --amount {correction} --key {month}")
            ctl(redo.format(month))
            shop.wait_for(lambda: not has_open_correction(), "the redo has taken the correction")
        for month in months:
            approver.approve(approver.wait_for_list(month))
        shop.wait_for(lambda: shop.payments(), "the seller is paid")

        statements = books("statement", "settlement/royalties", "--payee", "17")
        assert [float(row["paid"]) for row in statements] == [float(row[3]) for row in table]
        assert [(paid["account"], float(paid["amount"])) for paid in shop.payments()] == [("account-17", 1200)]
        shop.wait_for(lambda: own_place.ctl_json("stuck") == [], "nothing is stuck", 60)
        (payment,) = books("payments", "settlement/royalties", "--payee", "17")
        assert (payment["approver"], payment["account"], float(payment["amount"])) == ("ann", "t-17", 1200)

        for page, block in (("money.md", "payments"), ("corrections.md", "differences"), ("corrections.md", "command")):
            for command in snippet(page, block).splitlines():
                ctl(command)
        sell(shop, months[2], 17, LATE_AMOUNT)
        if framework == "django":
            shop.manage("shell", "-c", late_sale_code(framework, months[2]))
        shop.wait_for(lambda: read_open_amounts() == [350, 1000], "both corrections are booked", 60)
        entries = books("entries", "settlement/royalties", "--open")
        assert {(row["payee"], row["origin"], row["author"]) for row in entries} == {("17", months[2], "ann")}
        admin = shop.database.admin
        admin.query(ctl("leasectl books payments --view"))
        admin.query("CREATE TABLE bank_line (reference varchar(200), amount decimal(15, 2))")
        query = snippet("money.md", "reconcile").replace("2026-06", months[2])
        assert [tuple(row) for row in admin.query(query)] == [(payment["reference"], 1200, 0)]
        admin.query("INSERT INTO bank_line VALUES (%s, 1200)", [payment["reference"]])
        assert not admin.query(query)
