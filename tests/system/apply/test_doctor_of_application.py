# ctest: LABEL kafka,sanitize TIMEOUT 600 TAKES 40
"""leasectl doctor checks an application whole. test_from_empty_servers.py has the manual's, which gets no finding."""

import json
import secrets

import pytest

from leasectl import DATA, NO, YES, Leasectl

SEAL = {"table": "bill", "payee": "contract_id", "amount": "amount", "also": []}
OF_THE_TESTS_SERVERS = ("outbox_setting", "tables_unseen")


def doctor(place, shop, status, *words):
    """Its findings about this application, as (check, subject): row."""
    done = Leasectl.of(place)("doctor", *words, "--app-database", shop.owner.url, "-o", "json").check(status)
    own = [row for row in done.json if row["state"] != "ok" and row["check"] not in OF_THE_TESTS_SERVERS]
    return {(row["check"], row["subject"]): row for row in own if row["check"] != "no_forwarder"}


def record(shop, job, fence=1, **plan):
    shop.owner.query(
        "INSERT INTO leasehold_job (run, part, fence, commits, state, last_position) VALUES (%s, '', 0, 1, %s, %s)",
        f"settlement/{job}/2026-0{fence}",
        "finished",
        json.dumps({"steps": [["main", 1]]} | plan),
    )
    shop.owner.query(
        "UPDATE leasehold_job SET fence = %s WHERE run = %s", -9 + fence, f"settlement/{job}/2026-0{fence}"
    )


def test_everything_is_reported_at_once(place, shop):
    shop.write("[application]\nname = {name}\nlogin = {login}\n[guard contract]\nchild = share\n")
    assert ("not_applied", "contract") in doctor(place, shop, NO, shop.file)
    shop.set_up(place)
    open_tables = {subject.split(".")[-1] for _, subject in doctor(place, shop, YES, shop.file)}
    assert open_tables == {"payout", "bonus"}

    key = "bigint AUTO_INCREMENT" if shop.is_mysql else "bigserial"
    columns = f"id {key} PRIMARY KEY, period varchar(7), contract_id int, account_no text, amount int, currency char(3)"
    shop.owner.query(f"CREATE TABLE bill ({columns})")
    record(shop, "plain", output=["payout.period"])
    record(shop, "by-row", output=["bill.period"], sealing=SEAL | {"payee": "id"}, lacks=["no_check"])
    record(shop, "by-account", output=["bill.period"], sealing=SEAL | {"payee": "account_no", "also": ["currency"]})
    shop.admin.query(f"REVOKE DELETE ON leasehold_job FROM {shop.login}")
    found = doctor(place, shop, NO, shop.file)
    assert {(check, subject.split(".")[-1]) for check, subject in found} == {
        ("not_applied", shop.login),
        ("related_table_open", "bonus"),
        ("output_not_unique", "payout"),
        ("output_not_unique", "bill"),
        ("no_check", "settlement/by-row"),
        ("payee_is_row_id", "settlement/by-row"),
        ("currency_not_sealed", "settlement/by-row"),
        ("payee_is_account", "settlement/by-account"),
    }
    assert "pays them again" in found["payee_is_row_id", "settlement/by-row"]["advice"]
    table = Leasectl.of(place, app_database=shop.owner.url)("doctor", shop.file).out
    assert table.count("output_not_unique: A job's output has no unique key") == 1

    shop.owner.query("CREATE UNIQUE INDEX one_bill ON bill (period, contract_id)")
    for job in "by-row", "by-account":
        record(shop, job, 2, output=["bill.period"], sealing=SEAL | {"also": ["currency"]})
    shop.edit("child = share", "child = share\nleave_open = bonus\n[silenced]\noutput_not_unique payout = it's a log")
    shop.apply(place, by=shop.admin).check(YES)
    ((finding, row),) = doctor(place, shop, YES, shop.file).items()
    assert (finding, row["state"], row["advice"]) == (("output_not_unique", "payout"), "silenced", "it's a log")
    assert list(doctor(place, shop, YES)) == [finding], "without a file, it checks what is installed"
    place.ctl("guard", "check", app_database=shop.owner.url)

    shop.admin.query("DROP TRIGGER " + trigger_of(shop))
    assert "guard" in {check for check, _ in doctor(place, shop, NO, shop.file)}


def trigger_of(shop):
    schema = "DATABASE()" if shop.is_mysql else "'public'"
    query = "SELECT trigger_name FROM information_schema.triggers WHERE event_object_table = 'share'"
    name = shop.admin.query(f"{query} AND trigger_schema = {schema}")[0][0]
    return f"`{name}`" if shop.is_mysql else f'"{name}" ON share'


@pytest.mark.parametrize("shop", ["postgresql"], indirect=True)
def test_kinds_of_the_single_commands__lack_the_safe_defaults(place, shop):
    for kind in shop.transfers, shop.files:
        place.ctl("kind", "add", kind, "--mode", "pool")
    shop.set_up(place)
    ctl = Leasectl.of(place, app_database=shop.owner.url)
    found = {(row["check"], row.get("subject")) for row in ctl("doctor", shop.file, "-o", "json").json}
    assert {("short_keep", shop.transfers), ("no_budget", shop.files), ("no_forwarder", shop.files)} <= found
    assert "migrations" in ctl("doctor").out, "the environment alone does not choose the application"


@pytest.mark.parametrize("shop", ["postgresql"], indirect=True)
def test_output_entries__name_the_tables_that_the_clients_take(place, shop):
    shop.write("[application]\nname = {name}\n[jobs]\n")
    shop.set_up(place)
    entries = {
        "payout.period": True,
        "public.\"payout\".period WHERE amount::text <> ':day'": True,
        "payout WHERE period = :period": True,
        "public.payout\nWHERE period = :period": True,
        "payout.contract_id REFERENCES contract.id": False,
    }
    for number, entry in enumerate(entries):
        record(shop, f"job{number}", output=[entry])
    done = Leasectl.of(place, app_database=shop.owner.url)("doctor", shop.file, "-o", "json")
    named = {row["seen"].split()[0] for row in done.json if row["check"] == "output_not_unique"}
    assert named == {f"settlement/job{number}" for number, entry in enumerate(entries) if entries[entry]}


@pytest.mark.parametrize("shop", ["postgresql"], indirect=True)
@pytest.mark.parametrize(
    ("line", "cause"),
    [("no_check =", "give the reason"), ("no_chek = a", "did you mean 'no_check'"), ("doubted = a", "is no check")],
)
def test_silence__needs_a_check_and_a_reason(place, shop, line, cause):
    shop.write(f"[application]\nname = shop\n[silenced]\n{line}\n")
    assert cause in Leasectl.of(place, app_database=shop.owner.url)("doctor", shop.file).check(DATA).err


def test_related_table_with_a_guard_of_its_own__is_not_open(place, shop):
    shop.owner.query("CREATE TABLE plan (id bigint PRIMARY KEY, rate int)")
    shop.owner.query(
        "CREATE TABLE partner (id bigint PRIMARY KEY, plan bigint, FOREIGN KEY (plan) REFERENCES plan (id))"
    )
    shop.write("[application]\nname = {name}\n[guard plan]\n[guard seller]\ntable = partner\n"), shop.set_up(place)
    assert [check for check, _ in doctor(place, shop, YES, shop.file) if check == "related_table_open"] == []


def test_kind_of_another_application__is_left_out(place, shop):
    def is_listed():
        rows = Leasectl.of(place)("doctor", shop.file, "--app-database", shop.owner.url, "-o", "json").json
        return ("paused", kind) in [(row["check"], row.get("subject")) for row in rows]

    kind = f"files-{secrets.token_hex(3)}"
    shop.write("[application]\nname = {name}\n[jobs]\n"), shop.apply(place).check(YES)
    place.ctl("kind", "add", kind, "--mode", "pool"), place.ctl("pause", kind, "--actor", "ann", "--reason", "a test")
    assert is_listed()
    place.database.query("UPDATE lease.kind SET outbox_of = 'another' WHERE kind = %s", [kind])
    assert not is_listed()
    place.database.query("UPDATE lease.kind SET outbox_of = NULL WHERE kind = %s", [kind])
    place.ctl("resume", kind, "--actor", "ann", "--reason", "a test")
