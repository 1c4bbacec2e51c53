# ctest: LABEL clients,slow TIMEOUT 1800 TAKES 200
"""docs/jobs/corrections.md: its code, in each example, pays the three months of its table."""

import datetime
import re
import shlex
import textwrap

import pytest

from django_example import edit
from example_approver import Approver
from example_database import OWNER
from example_shops import SERVERS, add_sellers, copied_shop, sell
from pages import snippet

JAVA_IMPORTS = "java.math java.time java.util org.springframework.data.domain org.springframework.data.jpa.repository"
WHO = ("--actor", "ann", "--reason", "a test")


def block(name):
    return snippet("corrections.md", name)


def rewrite(path, pattern, new):
    text, count = re.subn(pattern, lambda _: new, path.read_text(encoding="utf-8"), count=1, flags=re.S)
    assert count, f"{path} has no {pattern}"
    path.write_text(text, encoding="utf-8")


def follow_in_django(shop):
    models, jobs = shop.source / "shop/models.py", shop.source / "shop/jobs.py"
    rewrite(models, r"(?<=what the seller gets\n)", textwrap.indent(block("django-fields"), "    "))
    rewrite(models, r"\Z", block("django-model"))
    rewrite(jobs, r"def pay.*?DONE\n", block("django-job"))
    rewrite(jobs, r"watch=[^\n]*", "watch=inputs,")
    edit(jobs, "check=covers_all_sales", "check=covers_all_inputs")
    shop.migrate = lambda: [shop.manage(command, login=OWNER) for command in ("makemigrations", "migrate")]


def follow_in_spring(shop):
    code = shop.source / "src/main/java/shop"
    (code / "Correction.java").write_text((code / "Sale.java").read_text().replace("Sale", "Correction"))
    rewrite(code / "Payout.java", r"(?=}\n\Z)", block("spring-payout"))
    rewrite(code / "Sellers.java", r"(?=}\n\Z)", block("spring-queries"))
    rewrite(code / "Sellers.java", r"(?=import)", "".join(f"import {name}.*;" for name in JAVA_IMPORTS.split()))
    rewrite(code / "Royalties.java", r"watch =.*?(?=output =)", block("spring-watch"))
    rewrite(code / "Royalties.java", r"job.inChunks.*?(?=job.check)", block("spring-loop"))
    for schema in (shop.source / "schema").iterdir():
        sale = re.search(r"CREATE TABLE sale \((.*?;)", schema.read_text(), re.S)[1]
        columns = ", ".join(f"ADD {name} decimal(15, 2) NOT NULL DEFAULT 0" for name in ("adjustment", "carried"))
        rewrite(schema, r"\Z", f"CREATE TABLE correction (reason text, {sale}\nALTER TABLE payout {columns};\n")


def month_before(month):
    return f"{datetime.date.fromisoformat(f'{month}-01') - datetime.timedelta(days=1):%Y-%m}"


@pytest.mark.parametrize("server", ["postgresql", "mysql"])
@pytest.mark.parametrize("framework", ["django", "spring"], ids=["python", "java"])
def test_page__pays_corrections_and_carries_small_and_negative_balances(own_place, framework, server):
    def correct(month, seller, amount):
        insert = "INSERT INTO correction (seller_id, amount, reason, booked_at) VALUES (%s, %s, 'a test', %s)"
        shop.database.admin.query(insert, [seller, amount, f"{month}-15"])

    def payouts_of(seller):
        query = "SELECT amount, carried FROM payout WHERE seller_id = %s ORDER BY period"
        return [tuple(map(int, row)) for row in shop.database.admin.query(query, [seller])]

    def late_changes():
        unpause = "last_position = replace(last_position, 'compare_at', 'compared_at')"
        shop.database.admin.query(f"UPDATE leasehold_job SET {unpause} WHERE state = 'calendar'")
        return own_place.ctl_json("stuck", "--problem", "late_change")

    table = [list(map(int, line.split()[1:])) for line in block("months").splitlines()[1:]]
    with copied_shop(own_place, framework, SERVERS[server]) as shop:
        months = [month_before(month_before(shop.month)), month_before(shop.month), shop.month]
        shop.month, approver = months[0], Approver(shop)
        (follow_in_django if framework == "django" else follow_in_spring)(shop)
        edit(shop.source / "leasehold.ini", "leave_open = ", "leave_open = correction, ")
        shop.set_up()
        add_sellers(shop, 503)
        for month, (share, correction, _, _) in zip(months, table, strict=True):
            if share:
                sell(shop, month, 1, share * 10 // 7)
            correct(month, 1, correction)
        sell(shop, months[0], 501, -100)  # a debt that is never paid off
        correct(months[1], 502, 1000)  # exactly the minimum, without a sale
        shop.start()
        for month in months:
            approver.approve(approver.wait_for_list(month))
        shop.wait_for(lambda: len(shop.payments()) >= 2, "both sellers are paid")

        assert payouts_of(1) == [(paid, carried) for _, _, paid, carried in table]
        assert [payouts_of(seller) for seller in (501, 502, 503)] == [[(0, -70)] * 3, [(1000, 0)], []]
        statement = sorted((paid["account"], int(paid["amount"])) for paid in shop.payments())
        assert statement == [("account-1", 1200), ("account-502", 1000)]
        shop.wait_for(lambda: own_place.ctl_json("stuck") == [], "nothing is stuck", 60)

        shop.database.admin.query("UPDATE seller SET rate = 0.5")
        sell(shop, months[2], 503, 5000)
        shop.wait_for(late_changes, "the late sale is listed")
        (problem,) = late_changes()
        correction, redo = problem["choices"]
        assert problem["subject"].endswith(months[2]) and "read from sale have changed" in problem["detail"]
        assert "correction" in correction["condition"] and "start-over" in redo["command"]
        own_place.ctl(*shlex.split(correction["command"])[1:])
        assert late_changes() == []

        shop.database.admin.query("UPDATE sale SET amount = -200 WHERE seller_id = 501")
        words = ("start-over", f"settlement/royalties/{months[0]}", "--discard", "--despite", "send-royalties", *WHO)
        own_place.ctl(*words, app_database=shop.database.url(OWNER))
        following = f"settlement/royalties/{months[1]}"
        shop.wait_for(lambda: following in [row["subject"] for row in late_changes()], "the next month is listed")
