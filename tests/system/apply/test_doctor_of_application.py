"""leasectl doctor checks an application whole. test_from_empty_servers.py has the manual's, which gets no finding."""

import json
import re
import secrets
import shlex

import pytest

from leasectl import DATA, NO, YES, Leasectl
from waiting import eventually

SEAL = {"table": "bill", "payee": "contract_id", "amount": "amount", "also": []}
OF_THE_TESTS_SERVERS = ("outbox_setting", "tables_unseen")


def doctor(place, application, status, *words):
    """Its findings about this application, as (check, subject): row."""
    done = Leasectl.of(place)("doctor", *words, "--app-database", application.owner.url, "-o", "json").check(status)
    own = [row for row in done.json if row["state"] != "ok" and row["check"] not in OF_THE_TESTS_SERVERS]
    own = [row for row in own if row["check"] not in ("no_forwarder", "worker_absent")]
    return {(row["check"], row["subject"]): row for row in own if row["subject"] != "installation"}


def record(application, job, fence=1, **plan):
    application.owner.query(
        "INSERT INTO leasehold_job (run, part, fence, commits, state, last_position) VALUES (%s, '', 0, 1, %s, %s)",
        f"settlement/{job}/2026-0{fence}",
        "finished",
        json.dumps({"steps": [["main", 1]]} | plan),
    )
    application.owner.query(
        "UPDATE leasehold_job SET fence = %s WHERE run = %s", -9 + fence, f"settlement/{job}/2026-0{fence}"
    )


def test_everything_is_reported_at_once(place, application):
    application.write("[application]\nname = {name}\nlogin = {login}\n[guard contract]\nchild = share\n")
    assert ("not_applied", "contract") in doctor(place, application, NO, application.file)
    application.set_up(place)
    open_tables = {subject.split(".")[-1] for _, subject in doctor(place, application, YES, application.file)}
    assert open_tables == {"payout", "bonus"}

    key = "bigint AUTO_INCREMENT" if application.is_mysql else "bigserial"
    columns = f"id {key} PRIMARY KEY, period varchar(7), contract_id int, account_no text, amount int, currency char(3)"
    application.owner.query(f"CREATE TABLE bill ({columns})")
    record(application, "plain", output=["payout.period"])
    record(application, "by-row", output=["bill.period"], sealing=SEAL | {"payee": "id"}, lacks=["no_check"])
    record(
        application, "by-account", output=["bill.period"], sealing=SEAL | {"payee": "account_no", "also": ["currency"]}
    )
    application.admin.query(f"REVOKE DELETE ON leasehold_job FROM {application.login}")
    found = doctor(place, application, NO, application.file)
    assert {(check, subject.split(".")[-1]) for check, subject in found} == {
        ("not_applied", application.login),
        ("related_table_open", "bonus"),
        ("output_not_unique", "payout"),
        ("output_not_unique", "bill"),
        ("no_check", "settlement/by-row"),
        ("payee_is_row_id", "settlement/by-row"),
        ("currency_not_sealed", "settlement/by-row"),
        ("payee_is_account", "settlement/by-account"),
    }
    assert "pays them again" in found["payee_is_row_id", "settlement/by-row"]["advice"]
    table = Leasectl.of(place, app_database=application.owner.url)("doctor", application.file).out
    assert table.count("output_not_unique: A job's output has no unique key") == 1

    application.owner.query("CREATE UNIQUE INDEX one_bill ON bill (period, contract_id)")
    for job in "by-row", "by-account":
        record(application, job, 2, output=["bill.period"], sealing=SEAL | {"also": ["currency"]})
    application.edit(
        "child = share", "child = share\nleave_open = bonus\n[silenced]\noutput_not_unique payout = it's a log"
    )
    application.apply(place, by=application.admin).check(YES)
    ((finding, row),) = doctor(place, application, YES, application.file).items()
    assert (finding, row["state"], row["advice"]) == (("output_not_unique", "payout"), "silenced", "it's a log")
    assert list(doctor(place, application, YES)) == [finding], "without a file, it checks what is installed"
    place.ctl("guard", "check", app_database=application.owner.url)

    application.admin.query("DROP TRIGGER " + trigger_of(application))
    assert "guard" in {check for check, _ in doctor(place, application, NO, application.file)}


def trigger_of(application):
    schema = "DATABASE()" if application.is_mysql else "'public'"
    query = "SELECT trigger_name FROM information_schema.triggers WHERE event_object_table = 'share'"
    name = application.admin.query(f"{query} AND trigger_schema = {schema}")[0][0]
    return f"`{name}`" if application.is_mysql else f'"{name}" ON share'


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_kinds_of_the_single_commands__lack_the_safe_defaults(place, application):
    for kind in application.transfers, application.files:
        place.ctl("kind", "add", kind, "--mode", "pool")
    application.set_up(place)
    ctl = Leasectl.of(place, app_database=application.owner.url)
    found = {(row["check"], row.get("subject")) for row in ctl("doctor", application.file, "-o", "json").json}
    assert {
        ("short_keep", application.transfers),
        ("no_budget", application.files),
        ("no_forwarder", application.files),
    } <= found
    assert "migrations" in ctl("doctor").out, "the environment alone does not choose the application"


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_output_entries__name_the_tables_that_the_clients_take(place, application):
    application.write("[application]\nname = {name}\n[jobs]\n")
    application.set_up(place)
    entries = {
        "payout.period": True,
        "public.\"payout\".period WHERE amount::text <> ':day'": True,
        "payout WHERE period = :period": True,
        "public.payout\nWHERE period = :period": True,
        "payout.contract_id REFERENCES contract.id": False,
    }
    for number, entry in enumerate(entries):
        record(application, f"job{number}", output=[entry])
    done = Leasectl.of(place, app_database=application.owner.url)("doctor", application.file, "-o", "json")
    named = {row["seen"].split()[0] for row in done.json if row["check"] == "output_not_unique"}
    assert named == {f"settlement/job{number}" for number, entry in enumerate(entries) if entries[entry]}


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
@pytest.mark.parametrize(
    ("line", "cause"),
    [("no_check =", "give the reason"), ("no_chek = a", "did you mean 'no_check'"), ("doubted = a", "is no check")],
)
def test_silence__needs_a_check_and_a_reason(place, application, line, cause):
    application.write(f"[application]\nname = shop\n[silenced]\n{line}\n")
    assert cause in Leasectl.of(place, app_database=application.owner.url)("doctor", application.file).check(DATA).err


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_file_that_silences_a_check_of_an_earlier_release__is_applied(place, application):
    application.write(
        "[application]\nname = shop\n[silenced]\nno_approval = tiny sums\nno_quarantine = scratch files\n"
    )
    application.apply(place, by=application.admin).check(YES)


def test_related_table_with_a_guard_of_its_own__is_not_open(place, application):
    application.owner.query("CREATE TABLE plan (id bigint PRIMARY KEY, rate int)")
    application.owner.query(
        "CREATE TABLE partner (id bigint PRIMARY KEY, plan bigint, FOREIGN KEY (plan) REFERENCES plan (id))"
    )
    (
        application.write("[application]\nname = {name}\n[guard plan]\n[guard seller]\ntable = partner\n"),
        application.set_up(place),
    )
    assert [
        check for check, _ in doctor(place, application, YES, application.file) if check == "related_table_open"
    ] == []


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_problems_of_another_application__are_left_out_and_hide_none_of_its_own(place, application):
    application.write("[application]\nname = {name}\n[jobs]\n")
    application.apply(place).check(YES)
    *others, own = kinds = [f"files-{number}-{secrets.token_hex(3)}" for number in range(8)]
    for kind in kinds:
        place.ctl("kind", "add", kind, "--mode", "pool")
    place.database.query("UPDATE lease.kind SET is_paused = true WHERE kind = ANY (%s)", [kinds])
    place.database.query("UPDATE lease.kind SET outbox_of = 'another' WHERE kind = ANY (%s)", [others])
    found = [row["subject"] for row in all_rows(place, application) if row["check"] == "paused"]
    place.database.query("UPDATE lease.kind SET outbox_of = NULL, is_paused = false WHERE kind = ANY (%s)", [kinds])
    assert found == [own]


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_periods_of_another_job__hide_none_of_its_own(place, application):
    application.write("[application]\nname = {name}\n[jobs]\n")
    application.apply(place).check(YES)
    for lease in [*(f"another/{number}" for number in range(7)), "own/1"]:
        place.ctl("send", "settlement.report", lease, "holder=a", "code=blocked", "reason=seen", "--wait")
    found = [row["subject"] for row in all_rows(place, application) if row["check"] == "blocked"]
    place.database.query("DELETE FROM lease.period_report")
    assert "settlement/own/1" in found


def all_rows(place, application):
    return Leasectl.of(place, app_database=application.owner.url)("doctor", application.file, "-o", "json").json


def test_dropped_key__is_a_problem_until_the_advice_is_run(place, application):
    def findings():
        return [row for row in all_rows(place, application) if row["check"] == "key_missing"]

    application.set_up(place)
    assert findings() == []
    key = "PRIMARY KEY" if application.is_mysql else "CONSTRAINT leasehold_transfer_pkey"
    application.owner.query(f"ALTER TABLE leasehold_transfer DROP {key}, ADD UNIQUE (run, payee, fence)")
    (row,) = findings()
    assert (row["state"], row["subject"]) == ("problem", "leasehold_transfer")
    application.owner.query(row["advice"])
    assert findings() == []


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_kind_whose_workers_have_died__is_reported_although_no_item_waits(place, application):
    def unserved():
        return {row["subject"] for row in all_rows(place, application) if row["check"] == "worker_absent"}

    application.set_up(place)
    with Leasectl.of(place).start("work", application.files, "--", "true") as worker:
        try:
            eventually(lambda: unserved() == {application.transfers}, 60)
        finally:
            worker.kill()
    eventually(lambda: unserved() == {application.transfers, application.files}, 60, every=1)


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_currency__is_missed_unless_the_amount_converts_it(place, application):
    application.write("[application]\nname = {name}\n[jobs]\n")
    application.set_up(place)
    application.owner.query("CREATE TABLE bill (period text, contract_id int, amount int, currency char(3))")
    amounts = {
        "tax": "SUM(amount) * 0.967",
        "share": "SUM(amount * share) / 100",
        "converted": "SUM(amount * exchange_rate)",
        "chosen": "SUM(CASE currency WHEN 'KRW' THEN amount END)",
    }
    for job, amount in amounts.items():
        record(application, job, output=["bill.period"], sealing=SEAL | {"amount": amount})
    found = {row["subject"] for row in all_rows(place, application) if row["check"] == "currency_not_sealed"}
    assert found == {"settlement/tax", "settlement/share"}


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_advice_for_a_period__has_whole_commands(place, application):
    application.write("[application]\nname = {name}\n[jobs]\n")
    application.set_up(place)
    place.ctl("send", "settlement.report", f"{application.name}/1", "holder=a", "code=foreign", "reason=rows", "--wait")
    (of_application,) = [row["advice"] for row in all_rows(place, application) if row["check"] == "foreign_rows"]
    assert of_application in [row.get("advice") for row in Leasectl.of(place)("doctor", "-o", "json").json]
    command = re.search(r"leasectl (close .*? TEXT)", of_application)[1]
    place.ctl(*shlex.split(command), app_database=application.owner.url)


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_installation__is_checked_too_and_fails_only_on_a_coordinators_host(place, application):
    def state_of_topics(**settings):
        ctl = Leasectl.of(place, topic_prefix=f"{application.name}.", **settings)
        rows = ctl("doctor", "--app-database", application.owner.url, "-o", "json").json
        assert "set-up" in {row["check"] for row in rows}
        return [row["state"] for row in rows if (row["check"], row.get("subject")) == ("topics", "installation")]

    application.write("[application]\nname = {name}\n[jobs]\n")
    application.set_up(place)
    assert state_of_topics() == ["warning"]
    assert state_of_topics(token_key=secrets.token_hex(32)) == ["problem"]
