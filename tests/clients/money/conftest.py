"""An application with an outbox, a forwarder and a bank, on each server, and a payer in each client."""

import contextlib
import datetime
import secrets
import shlex
from pathlib import Path

import pytest

import system
from bank import Bank
from harness import Place
from leasectl import YES, Leasectl, small_topics
from outboxes import SERVERS
from payers import KIND, application, payer_of
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")


@pytest.fixture(scope="module", params=SERVERS)
def app(request, place):
    with application(request, place) as app:
        yield app


@pytest.fixture(scope="module")
def bank():
    with Bank() as bank:
        yield bank


@pytest.fixture(scope="module", params=["django", "java"])
def payer(request, app, bank, place):
    with payer_of(request.param, app.shop, bank, place, Path(place.folder)) as payer:
        yield payer


@pytest.fixture
def own_place(postgres, kafka, build):
    """A running Leasehold that no other test shares. The folder above its own is the test's."""
    with (
        system.temporary_folder(in_memory=True) as folder,
        contextlib.closing(Place(postgres, kafka, build, Path(folder, "place"))) as place,
    ):
        place.copy_schema()
        small_topics(place).coordinator().start()
        yield place


class Month:
    """One period of a sealed job, its release and its kind, all with new names. A file may add at most 100 kinds."""

    period = "2026-06"

    def __init__(self, place, app, bank, payer):
        self.place, self.app, self.bank, self.payer = place, app, bank, payer
        self.begin_anew()
        self.kind = f"transfers-{self.tag}"
        self.ctl = Leasectl.of(place, app_database=app.url)
        self.ctl("kind", "add", self.kind, "--mode", "pool", "--backoff", "100ms").check(YES)

    def begin_anew(self):
        """Gives the job and its release new names and empty tables. The kind stays."""
        self.tag = secrets.token_hex(3)
        self.job, self.release_job = f"정산-{self.tag}", f"send-{self.tag}"
        for table in ("royalty", "booked", "unbooked", "on_hold", "statement", "seller"):
            self.app.query(f"DELETE FROM {table}")

    @property
    def run(self):
        return f"{KIND}/{self.job}/{self.period}"

    def use_last_month(self):
        """So that a calendar that begins with it has no other period."""
        self.period = f"{datetime.datetime.now(datetime.UTC).replace(day=1) - datetime.timedelta(days=1):%Y-%m}"
        return self.period

    def earn(self, rows):
        self.app.query("DELETE FROM earning")
        for number, (payee, amount) in enumerate(rows.items() if isinstance(rows, dict) else rows, 1):
            self.app.query(
                "INSERT INTO earning VALUES (%s, %s, %s)", number, payee, None if amount is None else str(amount)
            )

    def compute(self, **options):
        return self.payer.compute(self.job, self.period, {"seal": ["payee", "amount"]} | options)

    def release(self, seal="*", period=None):
        return self.payer.release(self.release_job, period or self.period, self.job, self.kind, seal)

    def result(self):
        return self.payer.result(self.job, self.period)

    def redo(self, rows, **options):
        self.ctl("start-over", self.run, "--discard", "--new-rates", "--despite", self.release_job, *WHO).check(YES)
        self.earn(rows)
        self.compute_again(**options)

    @property
    def is_blind(self):
        """Whether the server does not say which tables a chunk uses."""
        return self.app.is_mysql and self.app.query("SELECT @@performance_schema") == [(0,)]

    def compute_again(self, doubts=0, **options):
        """A period that starts over on a blind server may have one more doubt."""
        assert self.compute(**options) == "finished"
        assert doubts <= len(self.result()["doubts"]) <= doubts + self.is_blind
        for problem in self.problems("doubted"):
            self.follow(problem, "--doubts")

    def received(self):
        return self.bank.received(f"{self.run}/")

    def counts(self):
        (row,) = self.ctl("transfer", "count", f"{KIND}/{self.release_job}/{self.period}", "-o", "json").json
        return {key: count for key, count in row.items() if count and key not in ("id", "period", "released", "amount")}

    def await_counts(self, **expected):
        eventually(lambda: self.counts() == expected, 60, f"the transfers are {expected}", every=0.2)

    def state(self):
        return self.ctl("jobs", f"{KIND}/{self.release_job}", "-o", "json").json[0]["state"]

    def problems(self, code, ending=""):
        found = self.ctl("stuck", "--problem", code, "-n", "1000", "-o", "json").json
        return [one for one in found if self.tag in one["subject"] and one["subject"].endswith(ending)]

    def differences(self):
        """What `leasectl books differences` shows, by payee."""
        rows = self.ctl("books", "differences", self.run, "-o", "json").check(YES).json
        return {row["payee"]: row["difference"] for row in rows}

    def reported(self):
        """The period's findings in `stuck` after another call of the release, by their codes."""
        self.release()
        return {problem["code"]: problem for problem in self.problems("late_change")}

    def follow(self, problem, word):
        """Runs the whole command of the one choice that has the word."""
        (command,) = (one["command"] for one in problem["choices"] if word in one["command"].split())
        self.run_advice(command)

    def run_advice(self, command):
        self.ctl(*shlex.split(command)[1:]).check(YES)


@pytest.fixture
def month(place, app, bank, payer):
    yield Month(place, app, bank, payer)
    payer.stop()
    bank.fate, bank.is_down, bank.forgets = lambda _: "ok", False, False
    bank.lookup = lambda reference: "found" if bank.paid.get(reference) else "none"
