"""Leasehold is installed anew, while the application's database keeps its fences, jobs and transfers."""

import contextlib
import datetime
import pathlib
import secrets
import shlex
import subprocess

import pytest

from audit import Books
from frameworks import client_of, leasehold
from harness import Place
from leasectl import NO, TEMPORARY, YES, Leasectl, small_topics
from outboxes import SERVERS, app_on
from pages import snippet
from payers import TABLES, execute, payer_of
from shops import mysql_shop, postgresql_shop
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "installed anew")
FILE = "[application]\nname = shop\n[guard contract]\n[transfers]\nbackoff = 100ms\n"
OLD_FENCE = 10**13  # beyond the margin of any jump


class Installation:
    def __init__(self, ending, postgres, kafka, build, folder):
        self.place = Place(postgres, kafka, build, folder / secrets.token_hex(3))
        self.ending = ending.enter_context(contextlib.ExitStack())
        self.ending.callback(self.place.close)
        self.place.copy_schema()
        small_topics(self.place, 1).coordinator().start()
        self.file = pathlib.Path(self.place.folder, "leasehold.ini")
        self.file.write_text(FILE)

    def serve(self, app, expected=YES):
        self.app, self.ctl = app, Leasectl.of(self.place, app_database=app.url)
        self.ctl("apply", self.file).check(expected)
        return self

    def forward(self):
        forwarder = self.app.forwarder(self.place, app_setup=self.file)
        self.ending.callback(forwarder.kill)
        return forwarder

    def payer(self, client, bank):
        folder = pathlib.Path(self.place.folder)
        payer = self.ending.enter_context(payer_of(client, self.app.shop, bank, self.place, folder))
        self.ending.callback(payer.stop)
        return payer

    def problems(self, code):
        """Without the application's database, as the console and the alerts see them."""
        return self.place.ctl_json("stuck", "--problem", code, ok=(YES, NO))

    def await_report(self, words):
        eventually(lambda: words in str(self.problems("not_adopted")), 60, "a job or a forwarder reports it")

    def adopt(self, has_forwarded=False):
        """With the command that `stuck` gives. It has a question only if the outbox has ever been forwarded."""
        problem = eventually(lambda: self.problems("not_adopted"), 60, "it is named")[0]
        names = {"NAME": "ann", "TEXT": "installed anew"}
        words = [names.get(word, word) for word in shlex.split(problem["choices"][0]["command"])[1:]]
        assert ("add --intact" in self.ctl(*words).check(NO).err) == has_forwarded
        if has_forwarded:
            self.recover()
        else:
            self.ctl(*words).check(YES)
            assert self.problems("not_adopted") == []

    def recover(self):
        for code in (NO, YES):
            self.ctl("recover", self.file, "--intact", *WHO).check(code)
        assert self.problems("not_adopted") == []

    def await_copy(self, decision):
        table = "leasehold_decision" if self.app.is_mysql else "lease_outbox.decision"
        copied = f"SELECT 1 FROM {table} WHERE decision = %s"
        eventually(lambda: self.app.query(copied, decision), 60, "the forwarder copies the decision")

    def audit(self):
        self.place.wait_idle()
        found = Books(self.place).audit()
        assert found.code == 0, str(found)


@pytest.fixture
def install(postgres, kafka, build, folder):
    with contextlib.ExitStack() as ending:
        yield lambda: Installation(ending, postgres, kafka, build, folder)


def with_shop(app):
    app.shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
    return app


@pytest.fixture(params=SERVERS)
def old(request, install):
    with app_on(request.param, request) as app:
        for statement in [*TABLES, "CREATE TABLE contract (id int PRIMARY KEY)", "INSERT INTO contract VALUES (1)"]:
            app.query(statement.format(" CHARSET utf8mb4 COLLATE utf8mb4_bin" * app.is_mysql))
        app.query("INSERT INTO earning VALUES (1, 'ann', '10'), (2, 'bo', '20'), (3, 'closed', '30')")
        old = install().serve(with_shop(app))
        old.place.database.query("SELECT setval('lease.fence', %s)", [OLD_FENCE])
        yield old


def settle(installation, period):
    def pay(chunk):
        execute(chunk.connection, "INSERT INTO statement SELECT %s, id FROM contract", chunk.period)
        return leasehold.DONE

    with client_of(installation.place) as client:
        options = {"reads": "contract/*", "output": "statement.period", "database": installation.app.shop.connect}
        return client.settle("statements", period, pay, **options).name


def test_guarded_job__is_named_and_goes_on_after_its_recovery(old, install):
    assert settle(old, "may") == "FINISHED"
    old.ending.close()
    new = install().serve(old.app, NO)
    assert "not_adopted" in [row["problem"] for row in new.ctl("stuck", "-o", "json").json]
    with pytest.raises(leasehold.LeaseError):
        settle(new, "june")
    new.await_report("settlement/statements")
    new.adopt()

    assert [settle(new, period) for period in ("may", "june")] == ["ALREADY_FINISHED", "FINISHED"]
    assert old.app.query("SELECT period FROM statement ORDER BY period") == [("june",), ("may",)]
    assert "installed anew" in str(new.place.database.query("SELECT * FROM lease.timeline WHERE event = 'jumped'"))
    assert "nothing to adopt" in new.ctl("adopt", *WHO).check(YES).err
    new.ctl("apply", new.file, "--check").check(YES)
    new.audit()


@pytest.mark.parametrize("client", ["driver", "java"])
def test_half_done_period__is_named_and_paid_once(old, install, bank, client):
    assert "finished" not in old.payer(client, bank).compute("royalties", "2026-06", {"crash": True})
    old.ending.close()
    new = install().serve(old.app, NO)
    payer = new.payer(client, bank)
    assert payer.compute("royalties", "2026-06", {}) != "finished"
    new.await_report("settlement/royalties")
    new.adopt()
    assert payer.compute("royalties", "2026-06", {}) == "finished"
    assert old.app.query("SELECT count(*), count(DISTINCT payee) FROM royalty") == [(3, 3)]


@pytest.mark.default_for("postgresql-driver")
@pytest.mark.parametrize("client", ["driver", "java"])
def test_transfers__are_held_until_adopted_and_nobody_is_paid_again(old, install, bank, client):
    def release(payer, period):
        assert payer.compute(job, period, {"seal": ["payee", "amount"]}) == "finished"
        assert payer.release("send", period, job, "transfers", "*") == "finished"

    def is_sent(period):
        return bank.received(f"settlement/{job}/{period}/").keys() == {"ann", "bo"}

    job, asked = f"royalties-{secrets.token_hex(3)}", []
    bank.fate = lambda reference: asked.append(reference) or ("refused" if reference.endswith("closed") else "ok")
    payer, forwarder = old.payer(client, bank), old.forward()
    payer.work("transfers", "no")
    release(payer, "2026-06")
    eventually(lambda: is_sent("2026-06") and old.problems("transfer_refused") and len(old.app.keys()) == 1, 60)
    assert "a transfer is unpaid" in old.ctl("apply", old.file, "--print-removal").check(NO).err
    forwarder.kill()
    release(payer, "2026-07")
    old.ending.close()

    new = install().serve(old.app, NO)
    payer = new.payer(client, bank)
    payer.work("transfers", "no")
    new.forward()
    new.await_report("not forwarded")
    assert len(asked) == 3
    new.adopt(has_forwarded=True)
    eventually(
        lambda: is_sent("2026-07") and len(new.problems("transfer_refused")) == 2, 90, "both refusals are listed"
    )
    assert payer.release("send", "2026-06", job, "transfers", "*") == "already_finished"
    assert len(asked) == len(set(asked)) == 6
    (unpaid,) = new.ctl("transfer", "ls", "settlement/send/2026-06", "--state", "unpaid", "-o", "json").check(YES).json
    assert (unpaid["id"], unpaid["state"], unpaid["amount"]) == (
        f"transfers/settlement/{job}/2026-06/closed",
        "refused",
        "30",
    )
    paid, _ = new.ctl("transfer", "ls", "settlement/send/2026-06", "--state", "sent", "-o", "json").check(YES).json
    assert new.ctl("transfer", "ls", paid["id"], "-o", "json").check(YES).json == [paid]
    assert "no such transfer" in new.ctl("transfer", "ls", paid["id"] + "-other").check(YES).err

    bank.fate = lambda _: "ok"
    new.ctl("retry", f"transfers/settlement/{job}/2026-06/closed", *WHO).check(YES)
    eventually(lambda: "closed" in bank.received(f"settlement/{job}/2026-06/"), 60, "a retry still sends")
    new.audit()


@pytest.mark.default_for("postgresql-driver")
@pytest.mark.parametrize("client", ["driver", "java"])
def test_period_paid_by_batch_file__stays_closed(old, install, bank, client):
    job, period = f"royalties-{secrets.token_hex(3)}", "settlement/send/2026-06"
    payer = old.payer(client, bank)
    assert payer.compute(job, "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    assert payer.release("send", "2026-06", job, "transfers", "another seal") == "not_ready"
    eventually(lambda: old.ctl("close", period, "--before-paying", *WHO).code == YES, 60, "the release has reported")
    old.forward()
    old.await_copy("paid_elsewhere")
    old.ending.close()

    new = install().serve(old.app, NO)
    new.recover()
    assert new.payer(client, bank).release("send", "2026-06", job, "transfers", "*") == "stopped"
    assert old.app.keys() == []
    new.audit()


@pytest.mark.default_for("postgresql")
def test_backup_that_was_called_intact__can_still_be_named(old, install, bank):
    def recover():
        return new.ctl("recover", new.file, "--backup-from", backup_time, *WHO)

    job = f"royalties-{secrets.token_hex(3)}"
    payer = old.payer("driver", bank)
    assert payer.compute(job, "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    assert payer.release("send", "2026-06", job, "transfers", "*") == "finished"
    old.forward()
    eventually(lambda: len(old.app.keys("serial IS NOT NULL")) == 3, 60, "the transfers are forwarded")
    old.ending.close()
    backup_time = datetime.datetime.now(datetime.UTC).isoformat()

    new = install().serve(old.app, NO)
    new.recover()
    new.forward()
    eventually(lambda: new.place.database.query("SELECT 1 FROM lease.outbox_source WHERE is_allowed"), 60)
    assert "no copy has what was decided" in recover().check(NO).err
    by_hand = ("transfer", "resolve", f"transfers/settlement/{job}/2026-06/ann", "--paid-elsewhere")
    assert "may have been" in new.ctl(*by_hand, *WHO).check(NO).err
    recover().check(YES)

    payer = new.payer("driver", bank)
    assert payer.compute(job, "2026-07", {"seal": ["payee", "amount"]}) == "finished"
    assert payer.release("send", "2026-07", job, "transfers", "*") == "not_ready"
    assert f"{job}/2026-07 may have been paid" in recover().check(NO).err
    (doubt,) = (one for one in new.problems("doubted") if one["code"] == "may_be_paid")
    new.ctl(*shlex.split(doubt["choices"][0]["command"])[1:]).check(YES)
    assert "wait for its release" in recover().check(NO).err
    assert payer.release("send", "2026-07", job, "transfers", "*") == "finished"
    recover().check(YES)


@pytest.mark.parametrize("way", ["earlier retry", "retry", "by hand", "retry after 0.9.0"])
def test_dismissed_transfer__is_shown_as_unpaid_and_is_paid_by_one_command(old, install, bank, way):
    job = f"royalties-{secrets.token_hex(3)}"
    transfer = f"transfers/settlement/{job}/2026-06/closed"
    bank.fate = lambda reference: "refused" if reference.endswith("closed") else "ok"
    payer = old.payer("driver", bank)
    payer.work("transfers", "no")
    old.forward()
    assert payer.compute(job, "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    assert payer.release("send", "2026-06", job, "transfers", "*") == "finished"
    eventually(lambda: old.problems("transfer_refused"), 60)
    old.ctl("dismiss", transfer, *WHO).check(YES)
    eventually(lambda: not old.app.keys(), 60, "the stopped transfer leaves the outbox")
    payer.stop()
    old.await_copy("stopped")
    if way == "earlier retry":
        old.ctl("retry", transfer, *WHO).check(YES)
        old.await_copy("retried")
    old.ending.close()
    if way == "retry after 0.9.0":
        old.app.query(f"DELETE FROM {'leasehold_decision' if old.app.is_mysql else 'lease_outbox.decision'}")

    new = install().serve(old.app, NO)
    new.recover()
    (unpaid,) = new.ctl("transfer", "ls", "settlement/send/2026-06", "--state", "unpaid", "-o", "json").check(YES).json
    assert unpaid["id"] == transfer
    bank.fate = lambda _reference: "ok"
    if way == "by hand":
        new.ctl("transfer", "resolve", transfer, "--paid-elsewhere", *WHO).check(YES)
    elif way != "earlier retry":
        new.ctl("retry", transfer, *WHO).check(YES)
    new.payer("driver", bank).work("transfers", "no")
    new.forward()
    eventually(lambda: not old.app.query("SELECT 1 FROM leasehold_transfer WHERE state <> 'sent'"), 60, "it is booked")
    assert ("closed" in bank.received(f"settlement/{job}/2026-06/")) == (way != "by hand")
    new.audit()


def test_books__show_what_was_paid_before_a_redo(old, install, bank):
    def release():
        assert payer.compute(job, "2026-06", {"seal": ["payee", "amount"]}) == "finished"
        if old.problems("doubted"):  # By default, MariaDB does not say which tables a redo has written.
            run = f"settlement/{job}/2026-06"
            old.ctl("dismiss", run, "--doubts", *old.place.seen(run, "doubts"), *WHO).check(YES)
        assert payer.release("send", "2026-06", job, "transfers", "*") == "finished"

    job = f"royalties-{secrets.token_hex(3)}"
    bank.fate = lambda _: "ok"
    old.app.query("UPDATE earning SET amount = '0' WHERE payee = 'closed'")
    payer = old.payer("driver", bank)
    payer.work("transfers", "no")
    old.forward()
    release()
    eventually(lambda: old.app.keys() == [], 60, "the month is paid")
    old.ctl("start-over", f"settlement/{job}/2026-06", "--discard", "--new-rates", "--despite", "send", *WHO).check(YES)
    old.app.query("UPDATE earning SET amount = '15' WHERE payee = 'ann'")
    old.app.query("DELETE FROM earning WHERE payee = 'bo'")
    release()
    eventually(lambda: old.app.keys() == [], 60, "a worker has seen the redo")
    old.ending.close()

    new = install().serve(old.app, NO)
    listed = new.ctl("books", "differences", "settlement/send/2026-06", "-o", "json").check(YES).json
    assert [(row["payee"], row["paid"], row["due"]) for row in listed] == [("ann", "10", "15"), ("bo", "20", "0")]


def test_staging__takes_nothing_from_production(old, install, bank, request):
    def is_forwarded():
        return old.place.database.query("SELECT 1 FROM lease.outbox_sources WHERE is_allowed")

    settle(old, "may")
    forwarder = old.forward()
    eventually(is_forwarded, 60)
    staging = install().serve(old.app, NO)
    old.app.session().enqueue("transfers", "waits").commit()
    eventually(lambda: old.app.keys("serial IS NOT NULL"), 60, "production forwards")
    assert "still forwarding" in staging.ctl("adopt", *WHO).check(TEMPORARY).err
    forwarder.kill()

    server = request.node.callspec.params["old"]
    with app_on(server, request) as copy:
        copy.load(old.app.dump())
        staging = install().serve(with_shop(copy), NO)
        staging.ctl("adopt", *WHO).check(YES)
        assert settle(staging, "june") == "FINISHED"
        staging.forward()
        assert "copy" in eventually(lambda: staging.problems("outbox_held"), 60)[0]["cause"]
        assert staging.place.database.query("SELECT 1 FROM lease.leases WHERE kind = 'transfers'") == []
        staging.ending.close()


def book_a_night(installation, app):
    with client_of(installation.place) as client, contextlib.closing(app.shop.connect()) as connection:
        with client.run("settlement", app.database.name, again=True) as run, run.transaction(connection):
            if run.once(connection, "fee"):
                execute(connection, "INSERT INTO fee VALUES (5)")


@pytest.mark.parametrize("first_night", ["before", "between", "after", "passed"])
@pytest.mark.parametrize("server", SERVERS)
def test_two_applications__are_each_adopted_and_skip_no_write(install, request, server, first_night):
    """`first_night` says when their timers first fire, from the two adoptions. With `passed`, no fence is stale."""
    with app_on(server, request) as one, app_on(server, request) as two:
        apps, old, new = [with_shop(one), with_shop(two)], install(), install()
        old.place.database.query("SELECT setval('lease.fence', 100)")
        for installation in (old, new):
            installation.file.write_text("[application]\nname = shop\n[guard contract]\n")
        for app in apps:
            app.query("CREATE TABLE contract (id int PRIMARY KEY)")
            app.query("CREATE TABLE fee (amount int)")
            old.serve(app)
            for _ in range(2):
                book_a_night(old, app)

        if first_night == "passed":
            new.place.database.query("SELECT setval('lease.fence', 1000)")
        for app in apps:
            if first_night == "before" and app is one:
                with pytest.raises(leasehold.LeaseError):
                    book_a_night(new, app)
                new.place.ctl("release", f"settlement/{app.database.name}", "--fence", "1", *WHO)
            new.serve(app, YES if first_night == "passed" else NO)
            new.ctl("apply", new.file, "--allow-unadopted").check(YES)
            if first_night == "between" and app is two:
                book_a_night(new, app)
            assert "adopted:" in new.ctl("adopt", *WHO).check(YES).err or (first_night, app) == ("passed", two)
            assert "nothing to adopt" in new.ctl("adopt", *WHO).check(YES).err
        assert new.problems("not_adopted") == []
        for app in apps:
            new.serve(app)
            book_a_night(new, app)
        assert [len(app.query("SELECT * FROM fee")) for app in apps] == [3, 4 if first_night == "between" else 3]
        new.audit()


@pytest.mark.default_for("postgresql")
def test_removal__waits_for_a_period_that_is_not_approved(old, bank):
    def removal(*words):
        return old.ctl("apply", old.file, "--print-removal", *words)

    script = removal().check(YES).out
    payer = old.payer("driver", bank)
    assert payer.compute("royalties", "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    assert "no release was ever called for it: settlement/royalties\n" in removal().check(NO).err
    removal("--despite", "settlement/royalties").check(YES)
    payer.release("send", "2026-06", "royalties", "transfers", "another seal")
    eventually(lambda: "is not released: settlement/send/2026-06" in removal().err)
    assert removal("--despite", "settlement/royalties").check(NO).out == ""
    with pytest.raises(AssertionError if old.app.is_mysql else subprocess.CalledProcessError):
        old.app.load(script)
    old.ctl("close", "settlement/send/2026-06", "--abandoned", *WHO).check(YES)
    change = ("holder=a", "code=changed", "reason=a sale is late [late_rows]", "--wait")
    old.ctl("send", "settlement.report", "royalties/2026-06", *change).check(YES)
    assert "may be out of date: settlement/royalties/2026-06" in removal().check(NO).err
    run = "settlement/royalties/2026-06"
    old.ctl("dismiss", run, *old.place.seen(run), *WHO).check(YES)
    old.app.query(
        "INSERT INTO leasehold_job (run, part, fence, commits, state) "
        "VALUES ('settlement/monthly', '', 0, 1, 'calendar')"
    )
    old.app.load(removal().check(YES).out)
    assert old.app.query("SELECT run FROM leasehold_job WHERE part = 'removed'") == [("settlement/monthly",)]


def test_removal__passes_a_job_that_seals_for_a_batch_file(old, bank):
    old.ctl("kind", "set", "transfers", "--outbox-of", "").check(YES)
    old.file.write_text(FILE.partition("[transfers]")[0])
    assert old.payer("driver", bank).compute("royalties", "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    old.ctl("apply", old.file, "--print-removal").check(YES)


def test_removal__refuses_a_script_from_before_a_redo(old, bank):
    payer = old.payer("driver", bank)
    assert payer.compute("royalties", "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    payer.release("send", "2026-06", "royalties", "transfers", "another seal")
    eventually(lambda: "is not released" in old.ctl("apply", old.file, "--print-removal").err)
    old.ctl("close", "settlement/send/2026-06", "--abandoned", *WHO).check(YES)
    script = old.ctl("apply", old.file, "--print-removal").check(YES).out
    old.ctl("start-over", "settlement/royalties/2026-06", "--discard", "--despite", "send", *WHO).check(YES)
    assert payer.compute("royalties", "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    with pytest.raises(AssertionError if old.app.is_mysql else subprocess.CalledProcessError) as refusal:
        old.app.load(script)
    assert "sealed or redone" in getattr(refusal.value, "stderr", str(refusal.value))


def test_removal_of_a_copy__leaves_productions_kind_and_job_alone(old, request):
    def commands(app):
        printed = old.ctl("apply", old.file, "--print-removal", "--app-database", app.url).check(YES).err
        return [shlex.split(command)[0] for command in printed.split("\n  leasectl ")[1:]]

    assert settle(old, "may") == "FINISHED"
    with app_on(request.node.callspec.params["old"], request) as copy:
        copy.load(old.app.dump())
        assert commands(copy) == []
        assert sorted(commands(old.app)) == ["apply", "kind", "retire"]


def test_removal_of_a_shard__prints_no_command_for_what_the_other_shard_uses(old, request):
    with app_on(request.node.callspec.params["old"], request) as shard:
        ctl = Leasectl.of(old.place, app_database=shard.url)
        ctl("outbox", "install").check(YES)
        for one in (old.ctl, ctl):
            one("outbox", "allow", "transfers", *WHO).check(YES)
        (file := old.file.with_name("shard.ini")).write_text("[application]\nname = shop\n[transfers]\n")
        ctl("apply", file).check(YES)
        printed = old.ctl("apply", old.file, "--print-removal").check(YES).err
        assert "The kind transfers stays as it is" in printed and "  leasectl " not in printed


def test_removal__waits_for_balances_and_corrections(old, bank):
    def removal(*more):
        return old.ctl("apply", old.file, "--print-removal", "--despite", ",".join([job, *more]))

    job = "settlement/balances"
    payer = old.payer("driver", bank)
    assert payer.compute("balances", "2026-06", {"seal": ["payee", "cents"], "minimum": 15}) == "finished"
    assert f"carries balances: {job}/2026-06\n" in removal().check(NO).err
    old.ctl("books", "correct", job, "--payee", "bo", "--amount", "5", "--key", "fee", *WHO).check(YES)
    assert f"corrections that no period has paid: {job}\n" in removal().check(NO).err
    removal("balances").check(YES)


def test_removal__waits_for_held_transfers_until_they_are_cancelled(old, bank):
    def removal(*words):
        return old.ctl("apply", old.file, "--print-removal", *words)

    def postpone_holds():
        """The rows are due after four seconds, and the script rightly refuses while one is being forwarded."""
        postpone = f"UPDATE {old.app.table} SET due_at = '3000-01-01' WHERE kind = 'transfers' AND serial IS NULL"
        for name in old.app.keys("payload LIKE '%held%'"):
            old.app.query(f"{postpone} AND name = %s", name)
        return len(old.app.keys()) == len(old.app.keys("due_at = '3000-01-01'")) == 2

    job = f"royalties-{secrets.token_hex(3)}"
    period = f"transfers/settlement/{job}/2026-06"
    old.app.query("INSERT INTO on_hold VALUES ('ann'), ('bo')")
    bank.fate = lambda _reference: "ok"
    payer = old.payer("driver", bank)
    old.forward()
    payer.work("transfers", "no")
    assert payer.compute(job, "2026-06", {"seal": ["payee", "amount"]}) == "finished"
    assert payer.release("send", "2026-06", job, "transfers", "*") == "finished"
    eventually(postpone_holds, 60)
    assert f"a transfer is unpaid: {period}/ann (held), and 1 more" in removal().check(NO).err
    old.ctl("cancel", f"{period}/ann", *WHO).check(YES)
    assert f"a transfer is unpaid: {period}/bo (held)\n" in removal().check(NO).err
    old.ctl("cancel", f"{period}/bo", *WHO).check(YES)
    assert f"cancelled or dismissed transfers: settlement/{job}/2026-06\n" in removal().check(NO).err
    removal("--despite", f"settlement/{job}/2026-05").check(NO)
    printed = removal("--despite", f"settlement/{job}/2026-06").check(YES)
    payer.stop()
    old.app.load(printed.out)


@pytest.mark.parametrize("client", ["driver", "java"])
def test_removal_and_a_new_set_up__pay_nothing_again(old, bank, client):
    def pay(period):
        computed = payer.compute(job, period, {"seal": ["payee", "amount"]})
        return computed, payer.release("send", period, job, "transfers", "*")

    def removal(*words):
        return old.ctl("apply", old.file, "--print-removal", *words)

    job, asked = f"royalties-{secrets.token_hex(3)}", []
    bank.fate = lambda reference: asked.append(reference) or ("refused" if reference.endswith("06/closed") else "ok")
    payer, forwarder = old.payer(client, bank), old.forward()
    payer.work("transfers", "no")
    assert pay("2026-06") == ("finished", "finished") and settle(old, "may") == "FINISHED"
    eventually(lambda: old.problems("transfer_refused") and len(old.app.keys()) == 1, 60)
    assert (
        f"a transfer is unpaid: {(refused := f'transfers/settlement/{job}/2026-06/closed')}" in removal().check(NO).err
    )
    old.ctl("dismiss", refused, *WHO).check(YES)
    eventually(lambda: not old.app.keys(), 60, "the stopped transfer leaves the outbox")
    payer.stop()
    forwarder.kill()
    printed = removal("--despite", f"settlement/{job}/2026-06").check(YES)
    old.app.load(printed.out)
    for command in printed.err.split("\n  leasectl ")[1:]:
        old.place.ctl(*shlex.split(command))
    old.place.database.query("UPDATE lease.outbox_source SET seen_at = seen_at - interval '1 hour'")
    assert old.place.ctl_json("stuck", ok=(YES, NO)) == []

    old.serve(old.app)
    old.ctl(*shlex.split(snippet("removal.md", "allow"))[1:]).check(YES)
    old.forward()
    payer.work("transfers", "no")
    assert pay("2026-06") == ("already_finished", "already_finished") and pay("2026-07") == ("finished", "finished")
    assert [settle(old, period) for period in ("may", "june")] == ["ALREADY_FINISHED", "FINISHED"]
    eventually(lambda: len(bank.received(f"settlement/{job}/2026-07/")) == 3, 60)
    assert len(asked) == len(set(asked)) == 6
