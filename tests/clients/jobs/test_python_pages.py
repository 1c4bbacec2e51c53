"""Runs the programs of the Python job pages as they stand: settlements, transfers, the rehearsal and the ledger."""

import contextlib
import datetime
import os
import re
import secrets
import sqlite3
import subprocess
from decimal import Decimal

import pytest

from adopters import apply_pages
from applications import python
from django_example import PAYEES, copy_example
from example_shop import last_month
from frameworks import client_of, leasehold, stack_of, url_of
from outboxes import forwarding
from pages import snippet, snippets
from processes import run
from royalties import execute
from shops import shop_on
from waiting import eventually

CONTRACTS = 2500
WHO = ("--actor", "ann", "--reason", "a test")
BANK = """
import leasehold

paid, calls = {}, []

def pay(account, transfer):
    calls.append(account)
    if account.startswith("closed"):
        raise leasehold.TransferRefused("closed")
    if account == "account-8" and calls.count(account) == 1:
        raise leasehold.BankUnavailable("down")
    paid[transfer.reference] = transfer.amount
    if account == "account-9":
        raise TimeoutError
    return transfer.key

def find(transfer):
    return "found" if transfer.reference in paid else None
"""
# What rehearsal.md takes for granted.
CONTRACTS_PROJECT = {
    "shop/__init__.py": "",
    "shop/models.py": """
from django.db import models

class Contract(models.Model):
    rate = models.IntegerField()

class Payout(models.Model):
    period, amount = models.CharField(max_length=10), models.BigIntegerField()
    contract = models.ForeignKey(Contract, models.PROTECT)
""",
    "shop/jobs.py": """
import leasehold
from shop.models import Contract, Payout

def pay(chunk):
    page = list(Contract.objects.filter(id__gt=chunk.position).order_by("id")[:1000])
    Payout.objects.bulk_create(Payout(period=chunk.period, contract=one, amount=one.rate) for one in page)
    return page[-1].id if page else leasehold.DONE

def settle_royalties():
    months = leasehold.Calendar("month", first="2026-06", zone="Asia/Seoul")
    with leasehold.Client() as client:
        return client.settle("royalties", months, pay, reads="contract/*", output=Payout.period)
""",
}
TABLES = """
import os, sqlalchemy.ext.automap

engine = sqlalchemy.create_engine(os.environ["SHOP_URL"])
connect = engine.raw_connection
base = sqlalchemy.ext.automap.automap_base()
base.prepare(autoload_with=engine)
Contract, Payout = base.classes.contract, base.classes.payout
"""


@pytest.fixture
def shop(request):
    with shop_on("any_mysql", request) as shop:
        yield shop


def for_today(program, name):
    """With a first period that has just ended, and a name that the coordinator has not seen."""
    last_month = f"{datetime.datetime.now(datetime.UTC).replace(day=1) - datetime.timedelta(1):%Y-%m}"
    return program.replace('first="2026-06"', f'first="{last_month}"').replace('"royalties"', f'"{name}"')


def test_django__settles_and_then_sends(place, shop, tmp_path):
    """The example, with the functions of sender.md and a bank that fails in each way."""

    def manage(*words):
        environment = place.environment() | {"SHOP_DATABASE": shop.url, "SHOP_FIRST_MONTH": month}
        return run([*python(), "manage.py", *words], env=environment, cwd=project)

    project, month = copy_example(tmp_path), last_month()
    (project / "shop/bank.py").write_text(BANK)
    for name, code in zip(("models", "transfers"), snippets("sender.md", "model", "returns"), strict=True):
        with (project / f"shop/{name}.py").open("a") as file:
            file.write(code)
    shop.query("DROP TABLE payout")  # the example has its own
    for command in ("makemigrations", "migrate", "fill_shop"):
        manage(command)
    apply_pages(place, shop.url, "job-django.md")
    calls = f"""
import os, signal, threading, time, leasehold
from django.core.management import call_command
from shop import bank
from shop.jobs import settle_royalties
from shop.models import Approval, Receipt
from shop.transfers import on_return, release_royalties

def approve():
    result = leasehold.Client().result_of("royalties", "{month}")
    Approval.objects.create(period=result.period, seal=result.seal, approver="ann")
    return release_royalties()

def stop():
    until = time.monotonic() + 300
    while Receipt.objects.count() < {PAYEES - 1} and time.monotonic() < until:
        time.sleep(0.2)
    on_return("settlement/royalties/{month}/1", "r-1", "closed")
    while Receipt.objects.count() == {PAYEES - 1} and time.monotonic() < until:
        time.sleep(0.2)
    os.kill(os.getpid(), signal.SIGTERM)

for job in (settle_royalties, release_royalties, approve, release_royalties):
    print("outcome", job().name)
threading.Thread(target=stop).start()
call_command("leasehold_workers", "transfers")
print("sent", sum(bank.paid.values()), "in", len(bank.calls), "calls")
"""
    with forwarding(place, shop.url):
        (project / "calls.py").write_text(calls)
        said = manage("shell", "-c", "import calls")
    outcomes = re.findall(r"outcome (\w+)", said)
    assert outcomes == ["FINISHED", "NOT_READY", "FINISHED", "ALREADY_FINISHED"]
    ((owed,),) = shop.query("SELECT sum(amount) FROM payout WHERE seller_id <> 17")
    assert f"sent {owed} in {PAYEES + 1} calls" in said
    assert shop.query("SELECT count(*) FROM shop_receipt") == [(PAYEES - 2,)]
    problems = [one["subject"] for one in place.ctl_json("stuck", ok=(0, 1)) if "royalties" in one["subject"]]
    assert sorted(problems) == [f"transfers/settlement/royalties/{month}/{payee}" for payee in (1, 17)]


def test_rehearsal__passes_for_the_pages_job(shop, tmp_path):
    with stack_of(shop, "django") as stack:
        settings = f"DATABASES = {{'default': {stack.connection.settings_dict!r}}}\nINSTALLED_APPS = ['shop']"
    (tmp_path / "shop").mkdir()
    files = CONTRACTS_PROJECT | {"settings.py": settings, "test_jobs.py": snippet("rehearsal.md", "rehearsal")}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    command = [*python(), "-m", "pytest", "-s", "--ds", "settings", "-p", "leasehold.testing._plugin", "test_jobs.py"]
    assert "the job survived 16 failures" in run(command, cwd=tmp_path)


@pytest.mark.parametrize("page", ["sqlalchemy", "driver"])
def test_other_python(place, shop, tmp_path, page):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/tables.py").write_text(TABLES)
    shop.query("DROP TABLE payout")
    shop.query("CREATE TABLE payout (id serial PRIMARY KEY, period varchar(10), contract_id int, amount int)")
    shop.query("INSERT INTO contract (id, rate) VALUES " + ", ".join(f"({n + 1}, 70)" for n in range(CONTRACTS)))
    shop.guard(place)
    program = for_today(snippet("job-plain.md", page), f"royalties-{page}")
    environment = place.environment() | {"SHOP_URL": url_of(shop, "mysql+pymysql").render_as_string(False)}
    calls = "\nprint(settle_royalties().name, settle_royalties().name)"
    assert "FINISHED ALREADY_FINISHED" in run([*python(), "-c", program + calls], env=environment, cwd=tmp_path)
    assert shop.query("SELECT count(DISTINCT contract_id), sum(amount) FROM payout") == [(CONTRACTS, 70 * CONTRACTS)]


def test_ledger__ends_exact_after_a_start_over_a_correction_and_a_replay(place, shop, tmp_path):
    def pay(chunk):
        rows = f"SELECT id, rate, {chunk.period} FROM contract WHERE id = {chunk.position + 1}"
        execute(chunk, f"INSERT INTO payout (contract_id, rate, fence) {rows}")
        return leasehold.DONE if chunk.position == 2 else 1 // (chunk.position != fails_at) and chunk.position + 1

    def settle(period):
        def totals(chunk):
            return {"amount": execute(chunk, f"SELECT sum(rate) / 100 FROM payout WHERE fence = {period}")[0][0]}

        with contextlib.suppress(ZeroDivisionError):
            options = {"reads": "contract/*", "output": "payout.fence", "totals": totals, "version": 3}
            client.settle(job, period, pay, database=shop.connect, **options)

    def read(query):
        with contextlib.closing(sqlite3.connect(tmp_path / "ledger.db")) as ledger:
            return ledger.execute(query).fetchall() if ledger.execute("PRAGMA table_info(entry)").fetchall() else []

    def consume(group, states):
        program = snippet("job-results.md", "ledger").replace('"royalties"', f'"{job}"')
        command = [*python(), "-c", program.replace('"ledger",', f'"{job}-{group}",')]
        with subprocess.Popen(command, env=os.environ | place.environment(), cwd=tmp_path) as consumer:
            try:
                eventually(lambda: dict(read("SELECT name, state FROM period")) == states, 120, "the ledger follows")
            finally:
                consumer.kill()

    job, where = f"royalties-{secrets.token_hex(3)}", ("--app-database", shop.url)
    shop.query("INSERT INTO contract (id, rate) VALUES (1, 70), (2, 70), (3, 70)")
    shop.guard(place)
    with client_of(place) as client:
        fails_at = 1
        settle("5"), settle("6")
        shop.query("UPDATE contract SET rate = 60")
        fails_at = None
        settle("5")
        fence = place.database.value("SELECT fence FROM lease.leases WHERE lease = %s", [f"{job}/6"])
        place.ctl("resolve", f"settlement/{job}/6", "--done", "--fence", str(fence), *WHO)
        place.ctl("close", f"settlement/{job}/4", "--abandoned", *WHO)
        place.ctl("start-over", f"settlement/{job}/5", "--discard", "--new-rates", *WHO, *where)
        consume("first", states := {"4": "abandoned", "5": "starting_over", "6": "needs a person"})
        shop.query("UPDATE contract SET rate = 55")
        settle("5")
        consume("replay", states | {"5": "booked"})
        with client.results() as results:
            found = []
            for result in results:
                found += [result.data] * (result.data.get("job") == job and result.data["period"] == "5")
                if found and found[-1].get("replaces"):
                    break
    assert [(period, Decimal(amount)) for period, amount in read("SELECT * FROM entry")] == [
        ("5", Decimal("1.8")),
        ("5", Decimal("-0.15")),
    ]
    assert [one["outcome"] for one in found] == ["renewed", "finished", "cancelled", "renewed", "finished"]
    assert found[0]["started_over"] == "the guarded rows of contract changed" and "replaces" not in found[1]
    doubts = ["could not see which tables" in doubt for doubt in found[-1]["result"].pop("doubts", [])]
    assert doubts == [True] * (shop.query("SELECT @@performance_schema") == [(0,)])  # MariaDB's default
    assert found[-1]["result"] == {"version": 3, "rows": {"payout.fence": 3}, "totals": {"amount": "1.6500"}}
