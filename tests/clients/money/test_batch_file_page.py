"""docs/jobs/money.md: the Django example pays by a batch file, which the application's own login exports."""

import csv
import shlex

import pytest

from example_approver import Approver
from example_database import LOGIN
from example_shops import SERVERS, add_sellers, copied_shop, sell
from own_corrections import rewrite
from pages import snippet


@pytest.mark.parametrize("server", ["postgresql", "mysql"])
def test_page__exports_with_the_restricted_login(own_place, server):
    def ctl(*words, **options):
        return own_place.ctl(*words, app_database=shop.database.url(LOGIN), **options)

    def is_waiting_for_file():
        return "unexported" in ctl("books", "payments", "settlement/royalties", ok=(0, 1))

    with copied_shop(own_place, "django", SERVERS[server]) as shop:
        rewrite(shop.source / "shop/transfers.py", r"Sender\(send, find=bank\.find,", "Sender(leasehold.to_batch_file,")
        approver = Approver(shop)
        shop.set_up()
        add_sellers(shop, 20)
        sell(shop, shop.month, 17, 2000)
        shop.start()
        approver.approve(approver.wait_for_list(shop.month))
        shop.wait_for(is_waiting_for_file, "the transfer waits for a file")

        command = snippet("money.md", "export").replace("2026-06", shop.month).partition(">")[0]
        lines = csv.DictReader(ctl(*shlex.split(command)[1:]).splitlines(), delimiter="\t")
        assert [(line["payee"], line["account"]) for line in lines] == [("17", "account-17")]
        assert not is_waiting_for_file() and not shop.payments()
