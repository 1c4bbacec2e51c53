"""examples/spring: `./dev example spring`, the example's own tests, and what its pages promise beyond the story."""

import contextlib
import datetime
import json
import os
import pty
import re
import shutil
import subprocess
import sys
from pathlib import Path

import psycopg2
import pymysql
import pytest

import example
import example_spring
import system
from example_approver import Approver
from example_database import OWNER, OnMariadb, OnPostgresql
from example_shop import request
from example_shops import OnMysql
from example_story import Story
from maven import copy, mvn
from pages import ROOT, snippet
from processes import run
from story import Teller

SALES = "sale (seller_id, amount, booked_at)"
AS_A_USER = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] * (os.geteuid() == 0)  # root reads any folder
SECOND_CHUNK = 601  # a seller
MOMENT = datetime.timedelta(microseconds=1)
DUE = """SELECT seller.id, round(sum(amount) * rate, 2) FROM sale JOIN seller ON seller.id = seller_id
WHERE booked_at >= %s AND booked_at < %s GROUP BY seller.id, rate"""
WEBHOOK_IMPORTS = "leasehold org.springframework.beans.factory.annotation org.springframework.transaction.annotation"
WEBHOOK_IMPORTS += " org.springframework.web.bind.annotation"


def on(*servers):
    return pytest.mark.parametrize("server", servers, ids=[one.__name__[2:].lower() for one in servers])


def month_of(time):
    return f"{time + datetime.timedelta(days=1):%Y-%m}"


class Copy(example_spring.Example):
    """On a host whose zone is neither the calendar's nor the column's."""

    sellers = 30

    def environment(self, *login):
        return super().environment(*login) | {"TZ": "America/Los_Angeles"}

    def run_application(self, **settings):
        self.launch("application", self.command(), self.environment() | settings)

    def bounds(self, month):
        start = self.start_of(month)
        return start, self.start_of(month_of(start + datetime.timedelta(days=32)))

    def wait_until_settled(self, month):
        """Returns the payouts, which must be what the database itself computes."""
        Approver(self).wait_for_list(month)
        payouts = dict(self.database.admin.query("SELECT seller_id, amount FROM payout WHERE period = %s", [month]))
        assert payouts == dict(self.database.admin.query(DUE, self.bounds(month)))
        return payouts

    def approve(self, month):
        approver = Approver(self)
        approver.approve(approver.read(month))

    def post(self, path, **body):
        assert request("POST", self.url + path, json.dumps(body).encode())[0] == 200

    def log(self):
        return (self.folder / "application.log").read_text(encoding="utf-8")

    def warnings_of_doctor(self):
        words = ("doctor", self.source / "leasehold.ini")
        found = self.place.ctl_json(*words, ok=(0, 1), app_database=self.database.url(OWNER))
        assert {"set-up", "jobs"} <= {row["check"] for row in found}
        return [row for row in found if row["state"] != "ok" and row.get("subject") != "installation"]


@pytest.fixture
def shop(own_place, server):
    """A copy of the example on a running Leasehold, not yet set up."""
    with contextlib.ExitStack() as ending:
        folder = Path(own_place.folder).parent
        source = shutil.copytree(Copy.source, folder / "spring", ignore=shutil.ignore_patterns("target"))
        yield type("Shop", (Copy,), {"source": source, "new_database": server})(own_place, ending)


def replace(path, old, new):
    text = path.read_text(encoding="utf-8")
    assert text.count(old) == 1, old
    path.write_text(text.replace(old, new), encoding="utf-8")


def add_holds_and_returns(source):
    code = source / "src/main/java/shop"
    old = re.search(r"    @ItemHandler.*?\n    }\n", (code / "Transfers.java").read_text(encoding="utf-8"), re.S)[0]
    jdbc = "@org.springframework.beans.factory.annotation.Autowired org.springframework.jdbc.core.JdbcTemplate jdbc;"
    replace(code / "Transfers.java", old, jdbc + snippet("sender.md", "sender"))
    replace(code / "Security.java", '"/error"', '"/error", "/returns"')
    imports = "".join(f"import {name}.*;" for name in WEBHOOK_IMPORTS.split())
    (code / "ReturnController.java").write_text(f"package shop; {imports} {snippet('sender.md', 'webhook')}")
    for schema in (source / "schema").iterdir():
        schema.write_text(schema.read_text(encoding="utf-8") + snippet("sender.md", "receipt"))


def test_once__plays_the_story_and_exits(postgres, kafka, build):
    given = ["--broker", kafka.brokers, "--database", postgres.conninfo(), "--build", build]
    said = run([sys.executable, "-B", ROOT / "tools/local/example.py", "spring", *given, "--once"], limit=1200)
    assert "1,799 payments" in said and "/.quarantine/" in said and "leftover" not in said


def test_own_tests__pass(installed_java_client, tmp_path):
    folder = copy("examples/spring", tmp_path)
    mvn(folder, "test")
    assert len(list(folder.glob("target/surefire-reports/TEST-*.xml"))) == len(list(folder.glob("src/**/*Test.java")))


def test_set_up_file_of_the_files_page__is_a_part_of_the_example_s():
    whole = (Copy.source / "leasehold.ini").read_text(encoding="utf-8")
    assert all(section in whole for section in snippet("cleanup-spring.md", "file").split("\n\n"))


@on(OnMysql, OnMariadb, OnPostgresql)
def test_after_the_story__the_last_seller_is_paid_a_file_is_restored_and_nothing_is_warned_of(shop):
    shop.set_up()
    shop.fill()
    shop.start()
    refused = Story(shop, Teller(shop.place, print)).play()
    key = system.keep_token_key(shop.place)["token_key_file"]
    lines = [line for line in example.what_next(shop, refused, key).splitlines() if line.startswith("  ")]
    run(["sh", "-ec", "\n".join(lines)], env={"no_proxy": "127.0.0.1"})
    payouts = shop.wait_until_settled(shop.month)
    shop.wait_for(lambda: len(shop.payments()) == len(payouts), "the last seller is paid")
    assert {one["account"]: one["amount"] for one in shop.payments()} == {
        f"account-{seller}": amount for seller, amount in payouts.items()
    }
    shop.wait_for(lambda: shop.place.ctl_json("stuck") == [], "nothing is stuck", 60)
    assert shop.warnings_of_doctor() == []
    warnings = [line for line in shop.log().splitlines() if " WARN " in line and " leasehold " in line]
    warnings = [line for line in warnings if " will retry: " not in line]  # a busy machine's first lookup in Kafka
    assert len(warnings) == 1 and "[transfer_refused]" in warnings[0], warnings
    assert not re.search(r"(account|closed)-\d", shop.log())

    def follow(line):
        return run(shop.command(*line.removeprefix("java -jar app.jar").split()), env=shop.environment())

    (quarantined,) = shop.files.glob(".quarantine/~/pictures/*")
    name = f"pictures/{quarantined.name}"
    assert request("PUT", f"{shop.url}/sellers/2/picture", b"in use")[0] == 200
    assert f"\nquarantined\t{name}\t" in follow(snippet("cleanup-spring.md", "report"))
    follow(re.sub(r"pictures/.*", name, snippet("cleanup-spring.md", "restore").splitlines()[1]))
    assert (shop.files / name).read_bytes().startswith(b"a picture")


@on(OnPostgresql)
def test_report_on_a_terminal__asks_before_it_queues_and_passes_an_unreadable_folder(shop):
    def queue(answer):
        ours, theirs = pty.openpty()
        os.write(ours, f"{answer}\n".encode())
        command = [*AS_A_USER, *shop.command(*snippet("cleanup-spring.md", "queue").split()[3:])]
        streams = {"stdin": theirs, "stdout": subprocess.PIPE, "stderr": theirs}
        done = subprocess.run(command, **streams, text=True, env=os.environ | shop.environment())
        shown = os.read(ours, 65536).decode()
        os.close(ours), os.close(theirs)
        assert done.returncode == 0 and "Queue 1 files" in shown, done.stdout + shown
        assert "\nunreadable\tlost+found/\t" in done.stdout
        return shop.database.admin.value("SELECT count(*) FROM lease_outbox.item")

    shop.set_up()
    shop.fill()
    (shop.files / "pictures").mkdir(parents=True)
    (shop.files / "lost+found").mkdir(mode=0)
    for name in "used", "orphan":
        (shop.files / "pictures" / name).touch()
        os.utime(shop.files / "pictures" / name, (0, 0))
    shop.database.admin.query("UPDATE seller SET picture = 'pictures/used' WHERE id = 1")
    assert (queue("no"), queue("yes")) == (0, 1)


@on(OnMysql, OnPostgresql)
def test_two_months__pay_each_sale_once_whatever_the_host_s_zone(shop):
    shop.set_up()
    shop.fill()
    earlier = month_of(shop.start_of(shop.month) - datetime.timedelta(days=10))
    times = [
        bound - by for bound in sorted({*shop.bounds(earlier), *shop.bounds(shop.month)}) for by in (MOMENT, 0 * MOMENT)
    ]
    shop.insert(SALES, [(10, 10**number, time) for number, time in enumerate(times)])
    shop.database.admin.query("UPDATE seller SET rate = 1 WHERE id = 10")
    shop.run_application(SHOP_FIRST_MONTH=earlier)
    assert [shop.wait_until_settled(month)[10] for month in (earlier, shop.month)] == [110, 11000]
    shop.approve(earlier)
    shop.wait_for(shop.payments, "the earlier month is paid")
    assert [one["reference"] for one in shop.payments()] == [f"settlement/royalties/{earlier}/10"]


@contextlib.contextmanager
def during_a_run(shop):
    """The job's second chunk waits for an uncommitted payout until the block ends."""
    shop.sellers = 700
    shop.set_up()
    shop.fill()
    with contextlib.closing(shop.database.admin.connect()) as brake:
        brake.cursor().execute("BEGIN")
        payout = "INSERT INTO payout (period, seller_id, revenue, rate, amount) VALUES (%s, %s, 0, 0, 0)"
        brake.cursor().execute(payout, [shop.month, SECOND_CHUNK])
        shop.run_application()
        shop.wait_for(lambda: shop.database.admin.value("SELECT count(*) FROM payout"), "a chunk has committed")
        yield
        brake.cursor().execute("ROLLBACK")
    shop.wait_until_settled(shop.month)


def go_on_selling(shop):
    """What must disturb no run."""
    shop.insert(SALES, [(1, 500, shop.bounds(shop.month)[1])])
    assert request("PUT", f"{shop.url}/sellers/1/account", b"a new account")[0] == 200


@on(OnMariadb)
@pytest.mark.parametrize("is_edited", [False, True], ids=["next_month", "edited_sale"])
def test_watch__starts_over_only_after_a_change_of_the_month_s_inputs(shop, is_edited):
    with during_a_run(shop):
        go_on_selling(shop)
        if is_edited:
            shop.database.admin.query("UPDATE sale SET amount = 1 WHERE seller_id = 1")
    assert ("starts over" in shop.log()) == is_edited


@on(OnMysql, OnPostgresql)
def test_guard__refuses_an_edit_during_the_run(shop):
    edit = "UPDATE seller SET rate = 0.1 WHERE id = 1"
    add = "INSERT INTO seller (name, account, rate) VALUES ('New', 'new', 0.5)"
    with during_a_run(shop):
        for refused in (edit, add, "DELETE FROM seller WHERE id = 10"):
            with pytest.raises((psycopg2.Error, pymysql.Error), match=f"royalties/{shop.month}"):
                shop.database.admin.query(refused)
        go_on_selling(shop)
    assert "starts over" not in shop.log()
    assert shop.warnings_of_doctor() == []
    shop.database.admin.query(edit)


@on(OnMariadb)
def test_sender_of_the_reference__holds_books_and_reverses(shop):
    def receipts():
        return dict(shop.database.admin.query("SELECT reference, bank_id FROM receipt"))

    def state_of(seller):
        listed = shop.place.ctl_json("transfer", "ls", f"settlement/send-royalties/{shop.month}")
        return next((one["state"] for one in listed if one["payee"] == str(seller)), None)

    add_holds_and_returns(shop.source)
    shop.set_up()
    shop.fill()
    shop.database.admin.query("UPDATE seller SET account = '' WHERE id = 2")
    shop.run_application()
    paid = len(shop.wait_until_settled(shop.month)) - 2
    shop.approve(shop.month)
    shop.wait_for(lambda: len(receipts()) == paid and state_of(2) == "held", "all but two sellers are paid")
    assert receipts() == {one["reference"]: one["id"] for one in shop.payments()}
    reference = f"settlement/royalties/{shop.month}/1"
    shop.post("/returns", reference=reference, id=receipts()[reference], reason="account closed")
    shop.wait_for(lambda: state_of(1) == "returned", "the return is listed")
    assert len(receipts()) == paid - 1 and reference not in receipts()
