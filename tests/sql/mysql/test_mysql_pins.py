"""What a pin freezes on MySQL and MariaDB, and each way in which it ends."""

import datetime
import re

import pymysql
import pytest

from leasectl import DATA
from mysql_guard import GUARD, LEVELS

FROZEN = [
    "UPDATE contract SET rate = 60 WHERE id = 1",
    "UPDATE contract SET album_id = 3 WHERE id = 1",
    "UPDATE IGNORE contract SET rate = 60",
    "DELETE FROM contract WHERE id = 1",
    "REPLACE INTO contract VALUES (1, 70, NULL, 1)",
    "INSERT INTO contract (id) VALUES (1) ON DUPLICATE KEY UPDATE rate = 1",
    "UPDATE contract c JOIN album a ON a.id = c.album_id SET c.rate = a.price",
    "INSERT INTO share (id, contract_id) VALUES (9, 1)",
    "UPDATE share SET payee = 'ann' WHERE id = 1",
    "UPDATE share SET contract_id = 1 WHERE id = 2",
    "UPDATE share SET contract_id = NULL WHERE id = 1",
    "DELETE FROM share WHERE id = 1",
    "INSERT INTO line VALUES (9, 1, 1)",
    "UPDATE line SET share_id = 1 WHERE id = 2",
    "DELETE FROM line WHERE id = 1",
    "UPDATE album SET price = 11 WHERE id = 1",
    "INSERT INTO track VALUES (9, 1, 0)",
]
FROZEN_WITH_THE_TABLE = [
    "UPDATE contract SET rate = 60 WHERE id = 2",
    "INSERT INTO contract VALUES (9, 1, NULL, 1)",
    "INSERT INTO share (id, contract_id) VALUES (9, 2)",
    "UPDATE line SET amount = 1 WHERE id = 2",
    "INSERT INTO share (id) VALUES (9)",
    "INSERT INTO line VALUES (9, NULL, 1)",
    "UPDATE album SET price = 11 WHERE id = 2",
    "DELETE FROM track WHERE id = 2",
]
FREE = [
    "UPDATE contract SET memo = 'seen' WHERE id = 1",
    "UPDATE contract SET rate = rate",
    "UPDATE album SET price = 11 WHERE id = 3",
    "INSERT INTO track VALUES (9, 3, 0)",
]
EDIT = FROZEN[0]


def passing(shop):
    return [edit for edit in FROZEN + FROZEN_WITH_THE_TABLE + FREE if shop.sql.tries(edit)]


@pytest.mark.default
def test_pin__freezes_its_rows_and_their_relatives_until_it_is_closed(shop):
    pin = shop.pin().take([1])
    assert passing(shop) == FROZEN_WITH_THE_TABLE + FREE
    assert shop.sql("SELECT resource, run, holder, fence FROM lease_guard.pinned") == [
        ("contract/1", pin.run, "batch-1", pin.fence)
    ]
    assert (pin.verify(shop.sql), pin.close(), pin.close()) == ("intact", "unchanged", "unchanged")
    assert passing(shop) == FROZEN + FROZEN_WITH_THE_TABLE + FREE
    assert pin.verify(shop.sql) == pin.extend() == "ended"
    assert shop.sql(f"SELECT * FROM {shop.annexed('slot')} WHERE fences <> ''") == []

    whole = shop.pin().take(None)
    assert passing(shop) == FREE
    assert shop.sql("SELECT resource FROM lease_guard.pinned") == [("contract/*",)]
    assert whole.close() == "unchanged"


def test_bulk_edit__skips_lookups_only_for_itself_and_only_without_pins(shop):
    numbers = "JSON_TABLE(CONCAT('[0', REPEAT(',0', 599), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) j"
    editor, bulk = shop.session(), "UPDATE contract SET rate = rate + 1 WHERE id > 3 ORDER BY id"
    editor(f"INSERT INTO contract SELECT j.n + 3, 70, NULL, NULL FROM {numbers}")
    for clock in ("DEFAULT", "UNIX_TIMESTAMP()", "UNIX_TIMESTAMP() + 0.5"):
        editor(f"SET timestamp = {clock}")
        editor(bulk)
        pin = shop.pin().take([603])
        assert (editor.tries(bulk), editor.tries("DELETE FROM contract WHERE id = 603")) == (False, False)
        assert pin.close() == "unchanged"
    shop.session().begin()(bulk)
    pin = shop.pin()
    assert (pin.open(), pin.rows([603])) == ("intact", "busy")


@pytest.mark.parametrize(
    "setting",
    [
        "timestamp = UNIX_TIMESTAMP() + 90000",
        "timestamp = UNIX_TIMESTAMP() - 90000",
        "time_zone = '+09:00'",
        "time_zone = '-09:00'",
        "sql_select_limit = 0",
        "sql_safe_updates = 1, max_join_size = 100",
        "sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH', sql_auto_is_null = 1",
        "NAMES euckr, group_concat_max_len = 4",
        "foreign_key_checks = 0, unique_checks = 0",
    ],
)
def test_editors_settings__change_no_verdict(shop, setting):
    editor, live, expired = shop.session(), shop.pin().take([1]), shop.pin().take([2], ttl_ms=0)
    editor(f"SET {setting}")
    edits = ["UPDATE contract SET rate = 1 WHERE id = {}", "DELETE FROM line WHERE id = {}"]
    assert [editor.tries(edit.format(id)) for id in (1, 2) for edit in edits] == [False, False, True, True]
    editor(edits[0].format(2))
    assert (live.verify(shop.sql), expired.verify(shop.sql)) == ("intact", "changed")


def test_rejection__names_resource_run_holder_and_latest_expiry(shop):
    pin = shop.pin(run="settlement/6월 정산", holder="배치-1").take([1], ttl_ms=60_000)
    assert pin.extend(3_600_000) == "intact"
    ((until,),) = shop.sql("SELECT until FROM lease_guard.pinned")
    assert until > datetime.datetime.utcnow() + datetime.timedelta(minutes=50)
    message = f"contract/1 is in use by settlement/6월 정산 (배치-1) until {until:%Y-%m-%dT%H:%M:%SZ}"
    assert shop.sql.refusal("DELETE FROM line WHERE id = 1") == message

    shop.pin(run="settlement/" + "정" * 390, holder="h" * 1200).take([2])
    message = shop.sql.refusal("DELETE FROM contract WHERE id = 2")
    assert re.fullmatch(r"contract/2 is in use by settlement/정+\.\.\. \(h+\.\.\.\) until \S{20}", message)
    assert len(message) == 128


@pytest.mark.default
def test_expiry__admits_edits_and_no_result_commits_after_one(shop):
    pin = shop.pin().take([1], ttl_ms=0)
    assert pin.verify(shop.sql) == "expired"
    editor = shop.session().begin()
    editor(EDIT)
    assert shop.session().tries("UPDATE line SET amount = 1 WHERE id = 1"), "editors do not wait for each other"
    assert pin.extend() == "busy"
    editor("ROLLBACK")
    assert (pin.extend(), pin.verify(shop.sql), shop.sql.tries(EDIT)) == ("intact", "intact", False)

    late = shop.pin().take([2], ttl_ms=0)
    shop.sql("UPDATE line SET amount = 1 WHERE id = 2")
    shop.sql("UPDATE line SET amount = 100 WHERE id = 2")
    assert late.extend() == late.close() == "changed"
    assert "contract/2 was edited by admin@" in late.detail
    assert shop.sql(f"SELECT DISTINCT fences FROM {shop.annexed('slot')} WHERE fences <> ''") == [(b"%d," % pin.fence,)]

    results = shop.session().begin()
    results("INSERT INTO payout (amount) VALUES (1)")
    assert late.verify(results, compares=False) == "changed"
    with pytest.raises(pymysql.MySQLError, match="READ ONLY"):
        results("INSERT INTO payout (amount) VALUES (2)")
    results("COMMIT")
    assert shop.sql("SELECT * FROM payout") == []


def test_highest_fence__wins_among_pins_of_a_row_or_a_run(shop):
    oldest, old, other, new = shop.pin(), shop.pin(), shop.pin(), shop.pin()
    old.take([1])
    other.take([3])  # shares album 1
    results = shop.session().begin()
    assert old.verify(results) == "intact"
    assert (new.open(), new.rows([1, 2])) == ("intact", "busy")
    results("COMMIT")
    assert (new.rows([1, 2]), new.seal()) == ("pinned", "intact")
    assert old.verify(shop.sql) == old.close() == "superseded"
    assert new.close() == "unchanged"
    assert not shop.sql.tries("UPDATE album SET price = 11 WHERE id = 1")
    assert (oldest.open(), oldest.rows([2])) == ("intact", "stale")

    late, again = shop.pin(run=other.run), shop.pin(run=other.run)
    assert (again.open(), again.open(), late.open(), other.extend()) == ("intact", "intact", "stale", "superseded")
    twin = shop.pin(fence=again.fence)
    assert (twin.open(), twin.extend(), twin.verify(shop.sql)) == ("stale", "lost", "lost")


def test_whole_table__and_rows_wait_for_each_other(shop):
    rows, whole, later = shop.pin().take([1]), shop.pin(), shop.pin()
    assert (whole.open(0), whole.rows(None), whole.detail) == ("intact", "held", f"{rows.run} (batch-1)")
    assert shop.sql.tries("UPDATE contract SET rate = 1 WHERE id = 2")
    assert (rows.close(), whole.rows(None)) == ("unchanged", "pinned")
    assert (later.open(), later.rows([2]), whole.extend()) == ("intact", "pinned", "superseded")


def test_parts__must_all_be_pinned_and_give_one_digest(shop):
    shop.guard("album", "--type", "album", "--columns", "price")
    pin = shop.pin()
    assert (pin.open(), pin.rows([1]), pin.rows([1]), pin.rows([3], "album")) == ("intact", *["pinned"] * 3)
    assert (pin.seal(3), pin.verify(shop.sql)) == ("incomplete", "incomplete")
    for unknown in ("9", "02", "2.0", "2 ", "", "두"):
        assert (pin.rows([2, unknown]), pin.detail) == ("unknown", f"contract/{unknown}")
    assert (pin.rows([1], "contracts"), pin.rows([1], "Contract")) == ("not_guarded", "not_guarded")
    early = shop.session().begin()
    early("SELECT * FROM contract")
    assert (pin.rows([2, 3]), pin.seal(3)) == ("pinned", "intact")
    digest = pin.detail
    assert pin.verify(early) == "incomplete"
    assert "sealed" in shop.pins.refusal("CALL lease_guard.pin_rows(%s, %s, 'album', '[1]')", pin.fence, pin.claim_id)

    second = shop.pin()
    assert (second.open(), second.rows([3], "album"), second.rows([3, 2, 1])) == ("intact", "pinned", "pinned")
    assert (second.seal(2), second.detail) == ("intact", digest)
    assert shop.sql("SELECT type, needs_pin FROM lease_guard.types ORDER BY 1") == [("album", 1), ("contract", 1)]


def test_open_transactions__block_neither_renewal_nor_close(shop):
    pin = shop.pin().take([1])
    editor, results = shop.session().begin(), shop.session().begin()
    assert editor.refusal(EDIT)
    assert pin.verify(results) == "intact"
    assert (pin.extend(700_000), pin.extend(800_000)) == ("intact", "intact")
    results("COMMIT")
    assert pin.close() == "unchanged"


def test_revoke__thaws_the_rows_and_stops_the_results(shop):
    pin = shop.pin().take([1])
    assert shop.pins("CALL lease_guard.revoke_pin(%s)", pin.run) == [("revoked", "1")]
    assert shop.pins("CALL lease_guard.revoke_pin(%s)", pin.run) == [("none", None)]
    assert (shop.sql.tries(EDIT), pin.verify(shop.sql), pin.close()) == (True, "revoked", "revoked")


@pytest.mark.parametrize(("state", "verdict"), [("revoked", "revoked"), ("ended", "unchanged")])
def test_busy_ending__stops_later_commits_and_keeps_the_rows(shop, state, verdict):
    pin, results = shop.pin().take([1]), shop.session().begin()
    assert pin.verify(results) == "intact"
    if state == "revoked":
        assert shop.pins("CALL lease_guard.revoke_pin(%s)", pin.run)[0][0] == "busy"
    else:
        assert pin.close() == "busy"
    assert [pin.verify(shop.session().begin(level)) for level in LEVELS] == [state] * len(LEVELS)
    assert (pin.extend(), shop.sql.tries(EDIT)) == (state, False)
    results("COMMIT")
    assert (pin.close(), shop.sql.tries(EDIT), pin.verify(shop.sql)) == (verdict, True, state)


def test_rejection__under_a_whole_table_names_the_row_if_the_edit_or_the_pin_has_its_key(shop):
    shop.pin().take(None)
    edits = "INSERT INTO contract (id) VALUES (9)", "DELETE FROM share WHERE id = 2", "DELETE FROM line"
    assert [shop.sql.refusal(edit).split()[0] for edit in edits] == ["contract/9", "contract/2", "contract/*"]
    for edit in ("UPDATE album SET price = 1 WHERE id = 2", "DELETE FROM track WHERE album_id = 2"):
        assert shop.sql.refusal(edit).startswith("contract/2 ")


def test_listed_columns__of_a_related_table_leave_its_others_editable(bare_shop):
    shop = bare_shop
    shop.sql("ALTER TABLE share ADD is_paid boolean")
    lines = shop.guard(*GUARD, "--columns", "share.payee,line.amount")
    assert [line["detail"] for line in lines if line["table"].endswith(".share")] == [
        "INSERT, DELETE, UPDATE of payee and keys (contract_id = contract.id)",
        "UPDATE of is_paid",
    ]
    pin = shop.pin().take([1])
    assert passing(shop) == FROZEN_WITH_THE_TABLE + FREE
    shop.sql("UPDATE share SET is_paid = true")
    assert not shop.sql.tries("UPDATE line SET id = 99 WHERE share_id = 1")
    assert [line["protected"] for line in lines if line["table"].endswith(".line")] == [True]
    assert (pin.verify(shop.sql), pin.close()) == ("intact", "unchanged")
    assert "not in the guard" in shop.leasectl("guard", "add", *GUARD, "--columns", "payout.amount").check(DATA).err


def test_calls__check_their_arguments_and_leave_the_session_as_it_was(shop):
    settings = "SELECT @@innodb_lock_wait_timeout, @@lock_wait_timeout, @@group_concat_max_len, @@sql_mode"
    settings += ", @@sql_safe_updates"
    shop.pins("SET sql_safe_updates = 1")
    before = shop.pins(settings)
    pin = shop.pin().take([1])
    grant = f"{pin.fence}, '{pin.claim_id}'"
    for call in (
        f"open_pin(0, '{pin.claim_id}', 'r', 'h', 1)",
        "open_pin(1, 'claim', 'r', 'h', 1)",
        f"open_pin({grant}, '', 'h', 1)",
        f"extend_pin({grant}, -1)",
        f"pin_rows({grant}, 'contract', '1,2')",
        f"pin_rows({grant}, 'contract', CONCAT('[', REPEAT('1,', 10000), '1]'))",
        f"seal_pin({grant}, NULL)",
        f"verify({grant}, NULL)",
    ):
        assert shop.pins.refusal(f"CALL lease_guard.{call}").startswith("invalid argument")
    assert shop.pins(settings) == before

    shop.pins("BEGIN")
    shop.pins("INSERT INTO payout (amount) VALUES (1)")
    with pytest.raises(pymysql.MySQLError, match="transaction is in progress"):
        pin.close()
    shop.pins("ROLLBACK")
    assert shop.sql("SELECT * FROM payout") == []


def test_old_pins__are_purged_behind_a_floor(shop):
    never, closed, abandoned = shop.pin(), shop.pin().take([1]), shop.pin().take([2], ttl_ms=0)
    assert closed.close() == "unchanged"
    for hours in (2, 4):
        shop.pins(f"SET timestamp = UNIX_TIMESTAMP(SYSDATE()) + {hours} * 3600")
        shop.pins("CALL lease_guard.revoke_pin('nobody')")
        assert abandoned.close() == "lost"
    copied = ["pin", "pin_home", "verdict", "term", "late_edit", "pinned_key"]
    shared = [f"lease_guard.{one}" for one in (*copied, "pinned_type", "part", "pending_slots", "witness")]
    for table in (*shared, *map(shop.annexed, copied), shop.annexed("slot") + " WHERE fences <> ''"):
        assert shop.sql(f"SELECT * FROM {table}") == []
    assert never.open() == "stale"

    live = shop.pin().take([1])
    for minutes in range(1, 30):
        shop.pins(f"SET timestamp = UNIX_TIMESTAMP(SYSDATE()) + 4 * 3600 + {minutes} * 60")
        assert live.extend(120_000) == "intact"
    assert all(len(shop.sql(f"SELECT * FROM {table}")) <= 8 for table in ("lease_guard.term", shop.annexed("term")))
