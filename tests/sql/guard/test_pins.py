"""The standalone guard in an application's database, loaded by a login without any special privilege."""

import json
import uuid

import psycopg2
import psycopg2.extensions
import pytest

from contracts import code_of, edit
from label import EDITS, LEVELS, begin
from standalone_pins import GUARD, TYPE, Pin, fixture_application, fixture_editor, fixture_lane, fixture_open_session  # noqa: F401


@pytest.mark.default
def test_pin__edit_and_pin_exclude_each_other_at_every_level(lane, editor):
    for level in LEVELS:
        for ids in (["1"], []):
            for name in ("row", "child insert", "grandchild update", "reference of a reference"):
                case, pin = (level, ids, name), Pin(lane)
                begin(editor, level)
                editor.query(EDITS[name])
                assert pin.take(*ids) == "busy", case
                begin(editor, level)
                assert pin.take(*ids) == "intact", case
                assert edit(editor, EDITS[name]) == ("LE010" if level == LEVELS[0] else "40001"), case
                begin(editor, level)
                assert edit(editor, EDITS[name]) == "LE010", case
                assert pin.call("close_pin") == pin.call("close_pin") == "unchanged", case


@pytest.mark.default
def test_pin__an_edit_after_the_expiry_decides_the_verdict(lane, editor):
    pin = Pin(lane)
    assert pin.take("1") == "intact"
    with pytest.raises(psycopg2.Error, match="(?s)while settlement r is using it.*holder host-a.*until 2"):
        editor.query(EDITS["row"])
    editor.rollback()
    pin.expire()
    assert pin.verify(editor) == "expired"
    editor.query(EDITS["row"])
    assert pin.call("extend_pin", 600_000) == "busy"
    editor.rollback()
    assert pin.call("extend_pin", 600_000) == "intact" and edit(editor, EDITS["row"]) == "LE010"
    pin.expire()
    assert edit(editor, EDITS["row"]) is edit(editor, EDITS["child update"]) is None
    assert pin.call("extend_pin", 600_000) == pin.verify(editor) == pin.call("close_pin") == "changed"
    assert lane.value("SELECT count(*) FROM lease.admitted_edits") == 1


def test_pin__verified_results_keep_edits_and_successors_out_but_not_renewals(lane, editor, open_session):
    pin, successor, other, results = Pin(lane), Pin(lane), Pin(lane, "settlement/other"), open_session()
    assert pin.take("1") == "intact"
    begin(results, "REPEATABLE READ")
    assert pin.verify(results) is None and pin.call("extend_pin", 700_000) == "intact"
    pin.expire()
    assert edit(editor, EDITS["row"]) == "LE010" and edit(editor, "TRUNCATE share_ratio") == "LE011"
    assert successor.take("1") == other.take("1") == "busy"
    assert pin.verify(results) is None
    results.commit()
    assert successor.take("1") == "intact" and pin.verify(results) == pin.call("close_pin") == "superseded"


def test_pin__a_busy_revocation_stops_later_commits_and_keeps_the_rows(lane, editor, open_session):
    pin, results = Pin(lane), open_session()
    assert pin.take("1") == "intact" and pin.verify(results) is None
    assert lane.value("SELECT outcome FROM lease_guard.revoke_pin('settlement/r')") == "busy"
    lane.commit()
    assert edit(editor, EDITS["row"]) == "LE010"
    assert pin.verify(results) == pin.call("extend_pin", 1) == pin.call("close_pin") == "revoked"
    assert edit(editor, EDITS["row"]) is None


def test_pin__a_lower_fence_is_stale_and_a_whole_table_waits_for_its_rows(lane):
    late, same_name, table, row = Pin(lane, "s/late"), Pin(lane, "s/row"), Pin(lane, "s/table"), Pin(lane, "s/row")
    assert row.take("1") == "intact"
    assert late.take("1") == same_name.take("2") == "stale"
    assert table.take() == "held" and "s/row" in table.detail
    assert row.call("close_pin") == "unchanged" and table.take() == "intact"
    assert Pin(lane, "s/next").take("2") == "held"
    assert lane.query("SELECT resource, run FROM lease_guard.pinned") == [("album-contract/*", "s/table")]


def test_pin__refusals_name_their_cause(lane, editor):
    pin = Pin(lane)
    assert (pin.take("1", "x", "77"), pin.detail) == ("unknown", "album-contract/77")
    assert edit(editor, EDITS["row"]) is None
    assert pin.call("pin_rows", "typo", "[]") == "not_guarded"
    assert pin.call("pin_rows", TYPE, '["1"]') == pin.call("pin_rows", TYPE, '["1"]') == "pinned"
    assert pin.call("seal_pin", 2) == pin.verify(editor) == "incomplete"
    for ids in ("[1]", json.dumps(["1"] * 10_001)):
        assert edit(lane, "SELECT lease_guard.pin_rows(%s, %s, %s, %s)", (pin.fence, pin.claim, TYPE, ids)) == "22023"
    assert pin.call("seal_pin", 1) == "intact"
    assert edit(lane, "SELECT lease_guard.pin_rows(%s, %s, %s, '[]')", (pin.fence, pin.claim, TYPE)) == "22023"
    assert edit(editor, "ALTER TABLE track DISABLE TRIGGER USER") is None
    assert pin.verify(editor) == pin.call("close_pin") == "changed"
    assert Pin(lane).take("1") == "not_guarded"


def test_pin__the_digest_follows_exactly_the_covered_values(lane, editor):
    def digest():
        pin = Pin(lane)
        assert pin.take("1") == "intact"
        found = pin.detail
        pin.call("close_pin")
        return found

    seen = [digest()]
    assert edit(editor, "UPDATE album_contract SET memo = 'x'; UPDATE track_share SET pct = 1 WHERE id = 2") is None
    assert digest() == seen[0]
    for name in ("row", "child insert", "grandchild update", "reference of a reference"):
        assert edit(editor, EDITS[name]) is None
        seen.append(digest())
    assert len(set(seen)) == len(seen)


def test_pin__is_lost_on_another_server_and_thaws_when_revoked(lane, editor):
    lost, revoked = Pin(lane, "s/lost"), Pin(lane)
    assert lost.take("2") == revoked.take("1") == "intact"
    lane.query("UPDATE lease.pin SET server = server - interval '1 s' WHERE fence = %s", (lost.fence,))
    assert lost.call("extend_pin", 1) == lost.verify(editor) == lost.call("close_pin") == "lost"
    assert lane.query("SELECT * FROM lease_guard.revoke_pin('settlement/r')") == [("revoked", "1")]
    lane.commit()
    assert edit(editor, EDITS["row"]) is None and revoked.verify(editor) == "revoked"


def test_pin__old_pins_are_purged(lane, editor):
    pin = Pin(lane, "s/crashed")
    assert pin.take("1") == "intact"
    assert (
        edit(lane, "UPDATE lease.pin SET since = now() - interval '2 days', lease_until = now() - interval '25 hours'")
        is None
    )
    assert edit(editor, EDITS["row"]) is None and Pin(lane).take("2") == "intact"
    counts = (
        "SELECT (SELECT count(*) FROM lease.pin), "
        "(SELECT count(*) FROM lease.pin_part), count(*) FROM lease.admitted_edit"
    )
    assert lane.query(counts) == [(1, 1, 0)]


def test_standalone__reloads_under_a_pin_and_keeps_its_calls_from_other_logins(
    lane, editor, application, connect, template
):
    pin, stranger = Pin(lane), connect(application[0], application[0].login("lease_reader"))
    assert pin.take("1") == "intact" and edit(lane, GUARD.read_text(encoding="utf-8")) is None
    assert edit(editor, EDITS["row"]) == "LE010" and Pin(lane, "s/other").take("2") == "intact"
    assert edit(stranger, "SELECT lease_guard.revoke_pin('settlement/r')") == "42501"
    assert edit(lane, "SELECT lease.unguard_table(%s)", (TYPE,)) == "LE021" and pin.call("close_pin") == "unchanged"
    lane.query("CREATE OR REPLACE FUNCTION lease_guard.version() RETURNS int RETURN 999")
    assert code_of(lane, GUARD.read_text(encoding="utf-8")) == "LE102"


def test_standalone__has_the_coordinators_columns_and_stays_out_of_its_database(lane, bare, connect):
    columns = (
        "SELECT table_name, column_name, data_type, "
        "collation_name FROM information_schema.columns WHERE table_schema = 'lease'"
        " AND table_name IN ('guard_member', 'guard_ignored', 'side_row', 'guard_stripe', 'relinked', 'admitted_edit')"
    )
    assert set(lane.query(columns)) == set(bare.query(columns))
    assert edit(connect(bare), GUARD.read_text(encoding="utf-8")) == "LE020"


def test_schemas__each_have_their_guard_of_one_type(lane, editor):
    def pin_rows(name):
        pin = Pin(lane, f"settlement/{uuid.uuid4()}")
        assert pin.call("open_pin", pin.run, "host-a", 600_000) == "intact"
        return pin.call("pin_rows", name, '["1"]'), pin.detail

    lane.query("DROP SCHEMA IF EXISTS twin CASCADE; CREATE SCHEMA twin; SET search_path = twin")
    lane.query("CREATE TABLE album_contract AS SELECT 1 AS id, 70 AS rate; CREATE TABLE note (contract_id int)")
    lane.query("ALTER TABLE album_contract ADD PRIMARY KEY (id)")
    assert pin_rows(TYPE) == ("not_guarded", f"{TYPE} is guarded in schema shop, but not in twin")

    lane.query(f"SELECT lease.add_guard('album_contract', '{TYPE}', '{{rate}}')")
    assert lane.query("SELECT type, guard FROM lease_guard.types") == [(TYPE, f"{TYPE}@twin")]
    assert pin_rows(TYPE)[1].startswith(f"several schemas guard {TYPE}")
    link = "SELECT lease.guard_linked('{}', lease.link('note', '{{contract_id}}'))"
    lane.commit()
    assert edit(lane, link.format(TYPE)) == "LE020"
    lane.query(link.format(f"{TYPE}@twin"))
    assert pin_rows(f"{TYPE}@twin") == ("pinned", None)
    assert lane.query("SELECT resource, guard FROM lease_guard.pinned") == [(f"{TYPE}/1", f"{TYPE}@twin")]
    assert (edit(editor, EDITS["row"]), edit(editor, "INSERT INTO twin.note VALUES (1)")) == (None, "LE010")

    lane.query(f"SELECT lease.unguard_table('{TYPE}@shop')")
    lane.commit()
    assert edit(editor, "UPDATE twin.album_contract SET rate = 60") == "LE010" and pin_rows(TYPE)[0] == "pinned"


def test_whole_table__has_the_children_without_a_parent(lane, editor):
    digests = set()
    for insert in (
        "share_ratio VALUES (100, NULL, 1)",
        "track VALUES (100, NULL)",
        "track_share VALUES (100, NULL, 1)",
    ):
        whole, row = Pin(lane), Pin(lane)
        assert (whole.take(), digests.add(whole.detail), edit(editor, f"INSERT INTO {insert}")) == (
            "intact",
            None,
            "LE010",
        )
        assert (row.take("1"), edit(editor, f"INSERT INTO {insert}")) == ("intact", None)
    assert Pin(lane).take() == "intact" and edit(editor, "INSERT INTO track_share VALUES (101, 100, 1)") == "LE010"
    assert len(digests) == 3


def test_query__follows_only_the_keys_that_it_reads(lane, editor):
    lane.query("""
        CREATE TABLE party (id int PRIMARY KEY, iban text); INSERT INTO party VALUES (1), (2);
        CREATE TABLE deal (id int PRIMARY KEY, payee int REFERENCES party, courier int REFERENCES party);
        INSERT INTO deal VALUES (1, 1, 2)""")
    lane.commit()
    query = "SELECT iban FROM deal d JOIN party p ON p.id = payee WHERE d.id = 1"
    lane.query("SELECT lease.add_guard('deal', 'deal', p_reads => lease.reads(%s))", (query,))
    pin = Pin(lane)
    assert (pin.call("open_pin", pin.run, "host-a", 600_000), pin.call("pin_rows", "deal", '["1"]')) == (
        "intact",
        "pinned",
    )
    assert [edit(editor, f"UPDATE party SET iban = 'x' WHERE id = {party}") for party in (1, 2)] == ["LE010", None]


def test_guard_without_columns__has_all_and_those_added_later(lane, editor):
    add = f"SELECT detail FROM lease.add_guard('album_contract', '{TYPE}') WHERE table_name = 'shop.album_contract'"
    lane.query(f"SELECT lease.unguard_table('{TYPE}'); DROP TRIGGER keep_history ON album_contract")
    lane.query("DROP TRIGGER keep_time ON album_contract")
    assert lane.query(add) == [("DELETE, UPDATE of any column",)]
    lane.commit()
    pin = Pin(lane)
    assert pin.take("1") == "intact"
    lane.query("ALTER TABLE album_contract ADD bonus int DEFAULT 1, ADD extra json")
    assert lane.query(add) == [("DELETE, UPDATE of any column",)]
    lane.commit()
    changes = [
        "memo = 'x' WHERE id = 1",
        "bonus = 2 WHERE id = 1",
        "extra = '1' WHERE id = 1",
        "bonus = 2 WHERE id = 2",
    ]
    assert [edit(editor, f"UPDATE album_contract SET {one}") for one in changes] == ["LE010"] * 3 + [None]
    editor.rollback()
    assert (pin.verify(lane), pin.call("close_pin")) == (None, "unchanged")

    digests = set()
    for bonus in (1, 2, 1):
        lane.query("UPDATE album_contract SET bonus = %s", (bonus,))
        lane.commit()
        later = Pin(lane)
        assert later.take("1") == "intact"
        digests.add(later.detail)
        later.call("close_pin")
    lane.query("ALTER TABLE album_contract DROP memo")
    lane.commit()
    assert (len(digests), Pin(lane).take("1")) == (2, "intact")
