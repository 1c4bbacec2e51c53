"""docs/jobs/corrections.md: its code, in each example, pays the three months of its table."""

import shlex

import psycopg2
import pymysql
import pytest

from corrections_page import block, differences_query, follow, month_before
from example_approver import Approver
from example_database import OWNER
from example_shops import SERVERS, add_sellers, copied_shop, sell
from pages import snippet

WHO = ("--actor", "ann", "--reason", "a test")
UNDERPAID = "COALESCE(p.amount, 0) - CAST(t.amount AS DECIMAL(20, 2))"
ALLOW_NO_RATE = {"postgresql": "ALTER rate DROP NOT NULL", "mysql": "MODIFY rate decimal(5, 4)"}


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
        follow(framework, shop.source)
        if framework == "django":
            shop.migrate = lambda: [shop.manage(command, login=OWNER) for command in ("makemigrations", "migrate")]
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
        (approval,) = shop.database.admin.query(snippet("money.md", "approver").replace("2025-04", months[2]))
        assert "ann" in approval

        shop.database.admin.query("UPDATE seller SET rate = 0.5")
        sell(shop, months[2], 503, 5000)
        shop.wait_for(late_changes, "the late sale is listed")
        (problem,) = late_changes()
        correction, redo = problem["choices"]
        assert problem["subject"].endswith(months[2]) and "read from sale have changed" in problem["detail"]
        assert "correction" in correction["condition"] and "start-over" in redo["command"]
        differences = differences_query(framework, server, months[2])
        assert [row[:3] for row in shop.database.admin.query(differences)] == [(503, 2500, months[2])]
        shop.database.admin.query(block("book") + differences)
        shop.database.admin.query("UPDATE seller SET rate = 0.6")
        assert not shop.database.admin.query(differences)
        own_place.ctl(*shlex.split(correction["command"])[1:])
        assert late_changes() == []
        shop.database.admin.query("UPDATE correction SET rate = 0.6 WHERE seller_id = 503")
        assert [row[:2] for row in shop.database.admin.query(differences)] == [(503, 500)]
        shop.database.admin.query(block("book") + differences)

        shop.database.admin.query("UPDATE sale SET amount = -200 WHERE seller_id = 501")
        first_differences = differences_query(framework, server, months[0])
        assert [row[:2] for row in shop.database.admin.query(first_differences)] == [(501, -70)]
        shop.database.admin.query("UPDATE payout SET rate = 0.9")
        assert [row[:2] for row in shop.database.admin.query(first_differences)] == [(501, -90)]
        shop.database.admin.query(f"ALTER TABLE payout {ALLOW_NO_RATE[server]}")
        shop.database.admin.query("UPDATE payout SET rate = NULL")
        assert [row[:2] for row in shop.database.admin.query(first_differences)] == [(501, None)]
        with pytest.raises((psycopg2.IntegrityError, pymysql.IntegrityError), match="amount"):
            shop.database.admin.query(block("book") + first_differences)

        words = ("start-over", f"settlement/royalties/{months[0]}", "--discard", "--despite", "send-royalties", *WHO)
        own_place.ctl(*words, app_database=shop.database.url(OWNER))
        following = f"settlement/royalties/{months[1]}"
        shop.wait_for(lambda: following in [row["subject"] for row in late_changes()], "the next month is listed")

        taxed = differences.replace(UNDERPAID, block("taxed"))
        shop.database.admin.query("UPDATE leasehold_transfer SET amount = '1160' WHERE payee = '1'")
        assert [row[:2] for row in shop.database.admin.query(differences)] == [(1, 40)]
        assert not shop.database.admin.query(taxed)
        shop.database.admin.query("UPDATE payout SET amount = 2200 WHERE amount = 1200")
        assert [row[:2] for row in shop.database.admin.query(taxed)] == [(1, 1000)]
