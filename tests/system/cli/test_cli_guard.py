"""leasectl guard, from the dry run to the removal."""

import json
import re

import psycopg2
import pytest

from waiting import eventually

TABLES = """
CREATE TABLE deal (id int PRIMARY KEY, rate int, payee text, memo text, version int);
CREATE TABLE "지분, 1" (deal int CONSTRAINT of_deal REFERENCES deal);
CREATE TABLE unrelated (id int PRIMARY KEY, rate int);
INSERT INTO deal VALUES (1);
"""
ADD = ("guard", "add", "deal", "--type", "deal", "--columns", "rate,payee", "--child", '"지분, 1"')
MISTAKES = [
    (ADD[:3], "64.*--type"),
    ((*ADD, "--child", "nowhere"), '65.*"nowhere" does not exist'),
    ((*ADD, "--reference", "unrelated"), "65.*no unguarded foreign key"),
    ((*ADD, "--columns", "Rate"), "65.*has no column"),
    ((*ADD, "--version-column", "memo"), "65.*invalid version column"),
    (("guard", "remove", "deal"), r"65.*no table is guarded as deal[\s\S]*add --fenced"),
]


def test_guard__is_added_checked_used_and_removed(small_place):
    place = small_place
    place.database.query(TABLES)
    for words, error in MISTAKES:
        with pytest.raises(RuntimeError, match=f"(?s)ended with {error}"):
            place.ctl(*words)
    planned = place.ctl_json(*ADD, "--dry-run")
    assert [(line["protected"], line["detail"].split(":")[0]) for line in planned] == [
        (True, "DELETE, UPDATE of rate, payee and keys"),
        (True, "INSERT, DELETE, UPDATE of any column (of_deal)"),
        (False, "UPDATE of memo, version"),
        (False, "nothing is protected"),
    ]
    assert place.ctl_json("guard", "ls") == []
    assert place.ctl_json(*ADD, "--version-column", "version") == planned
    assert [finding["code"] for finding in place.ctl_json("guard", "check", ok=(1,))] == ["no_coordinator"]

    place.coordinator().start()
    eventually(lambda: place.ctl_json("guard", "check", ok=(0, 1)) == [], 60, "the coordinator's heartbeat")
    start = ("send", "settlement.start", "r", "holder=a", "ttl_ms=600000", 'resources:=["deal/*","deals/1"]', "--wait")
    refusal = place.ctl(*start, "require_guarded=true", ok=(1,))
    assert "unguarded deals" in refusal and "the nearest guarded type is deal" in refusal
    assert '"unguarded": ["deals"]' in json.dumps(place.ctl_json(*start))
    with pytest.raises(psycopg2.Error, match="지분, 1 of deal 1 cannot be changed while settlement r is using it"):
        place.database.query('INSERT INTO "지분, 1" VALUES (1)')
    place.ctl("can-edit", "deal/1", ok=(1,))
    place.ctl("guard", "remove", "deal", ok=(1,))

    place.database.query("SELECT lease.guard_table('unrelated', 'old', '{rate}')")
    place.ctl("guard", "convert", "old")
    assert place.database.value("SELECT bool_and(has_side_rows) FROM lease.guarded_tables")
    place.ctl("guard", "remove", "old")
    assert {line["type"] for line in place.ctl_json("guard", "ls")} == {"deal"}


def test_guard__starts_from_a_query_in_the_applications_own_database(small_place, postgres, tmp_path):
    place, own = small_place, postgres.create_database("lease_app")
    own.query(TABLES + "CREATE TABLE part (deal_no int, note text); CREATE TABLE other (deal int REFERENCES deal)")
    query, there = tmp_path / "정산.sql", ("--app-database", own.conninfo)
    query.write_text(
        """SELECT rate, 'it''s \\' FROM deal JOIN "지분, 1" ON deal = id JOIN part ON deal_no = id -- 끝""",
        encoding="utf-8-sig",
    )
    add, check = (
        ("guard", "add", "deal", "--type", "deal", "--query", str(query), *there),
        ("guard", "check", "--query", str(query), *there),
    )
    try:
        assert ("public.part", False) in [
            (line["table"], line["protected"]) for line in place.ctl_json(*add, "--dry-run", "--strict", ok=(1,))
        ]
        with pytest.raises(RuntimeError, match="has no guard"):
            place.ctl("guard", "ls", *there)
        own.query(place.ctl(*add, "--print-sql"))
        assert [(line["table"], line["code"]) for line in place.ctl_json(*check, ok=(1,))] == [
            ("public.part", "read_not_guarded")
        ]
        place.ctl("guard", "remove", "deal", *there)
        own.query("DROP SCHEMA lease, lease_stamp, lease_guard, lease_gate CASCADE")

        place.ctl(*add, "--child", "part(deal_no)")
        assert place.ctl_json(*check) == place.ctl_json("guard", "check", *there) == []
        assert own.query("SELECT type, needs_pin, lease_gate.version() > 0 FROM lease_guard.types") == [
            ("deal", True, True)
        ]
        for text, error in (("SELECT * FROM deal WHERE id = ?", "sample values"), ("DELETE FROM part", "read-only")):
            query.write_text(text)
            with pytest.raises(RuntimeError, match=f"(?s)ended with 65.*{error}"):
                place.ctl(*check)
        with pytest.raises(RuntimeError, match="standalone guard"):
            place.ctl("migrate", "--database", own.conninfo)
    finally:
        own.drop()


def test_repeated_add__prints_its_whole_remedy_for_the_longest_names(small_place, postgres, request):
    own, table, key = postgres.create_database("lease_app"), "정산" * 10, "k" * 63
    request.addfinalizer(own.drop)
    own.query(f"{TABLES} CREATE TABLE {table} ({key} int CONSTRAINT {key} REFERENCES deal)")
    add = (*ADD, "--app-database", own.conninfo)
    small_place.ctl(*add)
    with pytest.raises(RuntimeError, match=r"(?s)ended with 65.*otherwise: leave it out of the arguments") as refused:
        small_place.ctl(*add, "--child", table)
    own.query(re.search("SELECT [^;]*", str(refused.value))[0])
    small_place.ctl(*add, "--child", table)
