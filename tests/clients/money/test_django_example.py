"""examples/django: `./dev example django`, the example's own tests, and what its two pages promise beyond the story."""

import contextlib
import re
import shlex
import signal
import sys
import urllib.request
from pathlib import Path

import psycopg2
import pymysql
import pytest

import example
import example_django
import system
from applications import python
from django_example import SELLERS, copy_example
from example_database import OWNER, OnMariadb, OnPostgresql
from example_shop import request
from example_story import Story
from pages import ROOT, snippet
from processes import Child, run
from story import Teller
from waiting import eventually

SERVERS = pytest.mark.parametrize("server", [OnPostgresql, OnMariadb], ids=["postgresql", "mariadb"])
PAUSED_JOB = """
import pathlib, time
from shop import jobs

def pay(chunk, pay=jobs.pay):
    if chunk.position:
        pathlib.Path("paused").touch()
        while not pathlib.Path("go").exists():
            time.sleep(0.05)
    return pay(chunk)

jobs.pay = pay
print(jobs.settle_royalties().name)
"""
NEW_SELLER = "INSERT INTO seller (name, picture, account, rate) VALUES ('New', '', 'new', 0.5)"
WRONG_PAYOUTS = """
SELECT count(*) FROM payout JOIN seller ON seller.id = seller_id WHERE amount <> floor(sales * seller.rate + 0.5)"""


@pytest.fixture
def shop(own_place, server):
    """A copy of the example on a running Leasehold, not yet set up."""
    with contextlib.ExitStack() as ending:
        folder = Path(own_place.folder).parent

        class Copy(example_django.Example):
            source = copy_example(folder / "django")
            new_database = server

            def python(self):
                return python()  # it has MySQL's driver

        yield Copy(own_place, ending)


def command(postgres, kafka, build, *words):
    given = ["--broker", kafka.brokers, "--database", postgres.conninfo(), "--build", build]
    return [sys.executable, "-B", ROOT / "tools/local/example.py", "django", *given, *words]


def warnings_of_doctor(shop):
    words = ("doctor", shop.source / "leasehold.ini")
    found = shop.place.ctl_json(*words, ok=(0, 1), app_database=shop.database.url(OWNER))
    assert {"set-up", "jobs"} <= {row["check"] for row in found}, found
    return [row for row in found if row["state"] != "ok" and row.get("subject") != "installation"]


def test_once__plays_the_story_and_exits(postgres, kafka, build):
    said = run(command(postgres, kafka, build, "--once"), limit=900)
    assert "1,959 payments" in said and "/.quarantine/" in said and "leftover" not in said


@pytest.mark.repeats
def test_without_once__stays_up_until_ctrl_c(postgres, kafka, build, folder):
    child = Child("example", command(postgres, kafka, build), folder / "example.log").start()
    try:
        eventually(lambda: child.must_run() or "until Ctrl-C" in child.log_tail(), 900, "the story ends", every=1)
        console, token = re.search(r"The console .* (http://\S+)#token=(\w+)", child.log_tail()).groups()
        with urllib.request.urlopen(
            urllib.request.Request(console, headers={"Authorization": f"Bearer {token}"})
        ) as page:
            assert b"royalties" in page.read()
        child.signal(signal.SIGINT)
        assert child.wait(120) == 0 and "leftover" not in child.log_tail()
    finally:
        child.stop()


@SERVERS
def test_after_the_story__the_printed_commands_pay_the_last_seller_and_nothing_is_warned_of(shop):
    shop.set_up()
    shop.fill()
    shop.start()
    story = Story(shop, Teller(shop.place, print))
    refused = story.play()
    key = system.keep_token_key(shop.place)["token_key_file"]
    lines = [line for line in example.what_next(shop, refused, key).splitlines() if line.startswith("  ")]
    run(["sh", "-ec", "\n".join(lines)], env={"no_proxy": "127.0.0.1"})
    approved = story.approver.read(shop.month)
    shop.wait_for(lambda: len(shop.payments()) == approved.number("payees"), "the last seller is paid")
    assert sum(int(one["amount"]) for one in shop.payments()) == approved.number("total")
    assert shop.database.admin.value(WRONG_PAYOUTS) == 0
    for line in snippet("job-django.md", "look").splitlines():
        words = line.replace("2026-06", shop.month).split()[1:]
        shop.place.ctl(*words, app_database=shop.database.url(OWNER))
    shop.wait_for(lambda: shop.place.ctl_json("stuck") == [], "nothing is stuck", 60)
    assert warnings_of_doctor(shop) == []
    assert "no issues (0 silenced)" in shop.manage("check", "--database", "default")
    shop.manage("makemigrations", "--check", "--dry-run")

    (quarantined,) = shop.files.glob(".quarantine/~/pictures/*")
    name = f"pictures/{quarantined.name}"
    report, restore = (shlex.split(snippet("cleanup-django.md", one))[2:] for one in ("report", "restore"))
    assert request("PUT", f"{shop.url}/sellers/2/picture", b"in use")[0] == 204
    assert re.search(rf"^quarantined\t\S*{name}\t", shop.manage(*report), re.M)
    shop.manage(*restore[:-1], re.sub(r"pictures/.*", name, restore[-1]))
    assert (shop.files / name).read_bytes().startswith(b"a picture")
    shop.manage(*shlex.split(snippet("cleanup-django.md", "queue"))[2:])


@SERVERS
def test_own_tests__pass(server):
    with system.temporary_folder(in_memory=True) as folder, contextlib.ExitStack() as ending:
        database = server(Path(folder, "shop"))
        ending.callback(database.server.stop)
        database.start()
        url = database.admin.uri() if server is OnPostgresql else database.admin.url()
        words = ["-m", "pytest", "-p", "no:cacheprovider", "-p", "leasehold.testing._plugin"]
        environment = {"SHOP_DATABASE": url, "no_proxy": "127.0.0.1"}
        assert "warning" not in run([*python(), *words], env=environment, cwd=ROOT / "examples/django")


@contextlib.contextmanager
def during_a_run(shop):
    """The block runs in the job's second chunk. Yields the job's process, which has ended afterwards."""
    for flag in ("paused", "go"):
        (shop.folder / flag).unlink(missing_ok=True)
    (shop.source / "paused_job.py").write_text(PAUSED_JOB)
    argv = shop.command("shell", "-c", "import paused_job")
    job = Child("job", argv, shop.folder / "job.log", shop.environment(), cwd=shop.folder).start()
    shop.ending.callback(job.kill)
    eventually(lambda: job.must_run() or (shop.folder / "paused").exists(), 120, "the job has committed a chunk")
    yield job
    (shop.folder / "go").touch()
    job.wait(120)


def go_on_selling(shop):
    """What must disturb no run."""
    shop.database.admin.query("INSERT INTO sale (seller_id, amount, booked_at) VALUES (1, 500, now())")
    shop.database.admin.query("UPDATE seller SET account = 'new', name = 'New' WHERE id = 1")


@SERVERS
def test_watch__starts_over_after_an_edited_sale_but_not_after_a_sale_of_the_next_month(shop):
    shop.set_up()
    shop.manage("fill_shop")
    with during_a_run(shop) as job:
        shop.database.admin.query(f"UPDATE sale SET amount = 1 WHERE seller_id IN (1, {SELLERS - 1})")
    assert job.returncode() == 1 and "BasisChanged" in job.log_tail()
    with during_a_run(shop) as job:
        go_on_selling(shop)
    assert job.returncode() == 0 and job.log_tail(1) == "FINISHED"
    assert shop.database.admin.value(WRONG_PAYOUTS) == 0


@SERVERS
def test_guard__refuses_a_rate_during_the_run_and_a_later_one_is_no_late_change(shop):
    shop.set_up()
    shop.manage("fill_shop")
    with during_a_run(shop) as job:
        for refused in ("UPDATE seller SET rate = 0.1 WHERE id = 1", NEW_SELLER):
            with pytest.raises((psycopg2.Error, pymysql.Error), match=f"royalties/{shop.month}"):
                shop.database.admin.query(refused)
        go_on_selling(shop)
    assert job.returncode() == 0 and job.log_tail(1) == "FINISHED"
    assert shop.database.admin.value(WRONG_PAYOUTS) == 0
    shop.database.admin.query("UPDATE seller SET rate = 0.1 WHERE id = 1")
    assert "royalties: ALREADY_FINISHED" in shop.manage("pay_royalties")
    assert shop.place.ctl_json("stuck", "--problem", "late_change") == []
    assert [row["check"] for row in warnings_of_doctor(shop)] == ["worker_absent"] * 2, "this test starts no workers"
