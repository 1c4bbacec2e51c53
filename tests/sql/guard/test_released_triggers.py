"""The triggers of 0.5.0, which check each row, beside today's. LEASE_TEST_SEED repeats a run."""

import collections
import os
import pathlib
import random

import pytest

import label
import release
from contracts import code_of, edit
from standalone_pins import GUARD, TYPE, Pin

TABLES = f"""{label.TABLES}
CREATE TABLE fee (id int, contract_id bigint, pct int);
SELECT lease.add_guard('album_contract', '{TYPE}', '{{rate}}', '{{share_ratio,track,track_share}}', '{{album}}',
  p_links => ARRAY[lease.link('fee', '{{contract_id}}', 'album_contract', '{{id}}', 'child')]);
"""
COLUMNS = {
    "album_contract": ("id", "rate", "album_id"),
    "share_ratio": ("id", "contract_id", "pct"),
    "fee": ("id", "contract_id", "pct"),
    "track": ("id", "contract_id"),
    "track_share": ("id", "track_id", "pct"),
}
OWN_VIEW = (
    "SELECT id, lease.is_heeded(fence) FROM lease.side_row ORDER BY 1",
    "SELECT DISTINCT id FROM lease.relinked ORDER BY 1",
    "SELECT count(*), count(coalesce(old, new)) FROM lease.admitted_edit",
    "SELECT classid, mode FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory' ORDER BY 1, 2",
    *(f"SELECT {', '.join(columns)} FROM {table} t ORDER BY t" for table, columns in COLUMNS.items()),
)
WHAT_A_START_CAN_LOCK = (
    "SELECT id FROM lease.side_row ORDER BY 1 FOR NO KEY UPDATE SKIP LOCKED",
    "SELECT no FROM lease.guard_stripe ORDER BY 1 FOR NO KEY UPDATE SKIP LOCKED",
)


@pytest.fixture(name="guarded")
def fixture_guarded(server):
    databases = []

    def make(guard):
        databases.append(database := server.create_database("lease_app"))
        database.query(guard.read_text(encoding="utf-8"))
        database.query(TABLES)
        # Whether an update meets a duplicate key depends on the order of its rows, which only an index fixes.
        for setting in "enable_seqscan", "enable_bitmapscan", "jit":
            database.query(f"ALTER DATABASE {database.name} SET {setting} = off")
        return database

    yield make
    for database in databases:
        database.drop()


def released_guard():
    return release.build(release.V0_5_0) / "sql/guard.sql"


@pytest.mark.default
def test_triggers__have_the_latest_releases_text_unless_the_version_is_higher(guarded, build):
    old, new = (guarded(pathlib.Path(tree, "sql/guard.sql")) for tree in (release.build(release.LATEST), build))
    texts = "SELECT lease.text_of_trigger(m) FROM lease.guard_member m ORDER BY m.no"
    version = "SELECT lease_guard.version()"
    assert len(old.query(texts)) == 6
    assert old.query(texts) == new.query(texts) or old.query(version) < new.query(version)


def statement(draw):
    table = draw.choice(list(COLUMNS))
    columns, first = COLUMNS[table], draw.randint(1, 12)
    last = first + draw.choice([0, 0, 1, 3, 12])
    where = f"WHERE id BETWEEN {first} AND {last}"

    def value(of):
        return draw.choice([of, f"{of} + 1", f"{of} % 3 + 1", f"nullif({of}, 5)", str(draw.randint(1, 12))])

    rows = f"SELECT n, {', '.join(value('n') for _ in columns[1:])} FROM generate_series({first}, {last}) n"
    insert = f"INSERT INTO {table} ({', '.join(columns)}) {rows}"
    column = draw.choice([*columns, *columns[-1:] * 2])
    forms = [f"UPDATE {table} SET {column} = {value(column)} {where}"] * 3 + [
        f"UPDATE album_contract SET rate = rate + id % {draw.randint(1, 3)}, memo = 'x' {where}",
        f"DELETE FROM {table} {where}",
        f"{insert} ON CONFLICT DO NOTHING",
        f"{insert} ON CONFLICT (id) DO UPDATE SET {column} = excluded.{column}",
    ]
    if table != "album_contract":  # whose side rows are now kept instead of replaced
        forms.append(f"WITH gone AS (DELETE FROM {table} {where} RETURNING id) {insert} WHERE n IN (TABLE gone)")
    pages = (
        f"INSERT INTO fee SELECT 20, n / 400 + {first} FROM generate_series(1, 1200) n; DELETE FROM fee WHERE id = 20"
    )
    return pages if draw.random() < 0.02 else draw.choice(forms)


def effects(editor, starter, sql):
    """What a statement meets, or else what it leaves and holds."""
    if code := code_of(editor, sql):
        return code
    seen = [editor.query(query) for query in OWN_VIEW] + [starter.query(query) for query in WHAT_A_START_CAN_LOCK]
    starter.rollback()
    return seen


def test_random_edits__meet_the_same_refusals_and_take_the_same_locks(guarded, connect):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    draw, seen = random.Random(seed), collections.Counter()
    sides = [(connect(one), connect(one)) for one in (guarded(released_guard()), guarded(GUARD))]
    for turn in range(60):
        state = ("idle", "live", "expired", "held by the editor")[turn % 4]
        present = [str(id) for (id,) in sides[0][0].query("SELECT id FROM album_contract ORDER BY 1")]
        ids = draw.sample(present, min(len(present), draw.choice([0, 1, 1, 3])))
        pins = [Pin(starter) for _, starter in sides]
        for pin in pins:
            assert pin.take(*ids) == "intact"
            if state == "idle":
                pin.call("close_pin")
            elif state == "expired":
                pin.expire()
        for _ in range(15):
            sql, is_kept, found = statement(draw), draw.random() < 0.2, []
            for (editor, starter), pin in zip(sides, pins, strict=True):
                if state == "held by the editor":
                    editor.query(f"SET LOCAL lease.fence = {pin.fence}; SET LOCAL lease.claim_id = '{pin.claim}'")
                found.append(effects(editor, starter, sql))
                if is_kept and "DELETE FROM album_contract" not in sql:
                    edit(editor, "SELECT")
                editor.rollback()
            # Foreign keys are now checked first, so a statement with both faults can get the other error.
            assert found[0] == found[1] or found == ["LE010", "23503"], f"{sql} ({state} over {ids or 'all'})"
            seen[found[0] if isinstance(found[0], str) else "admitted"] += 1
        verdicts = [pin.call("close_pin") for pin in pins]
        assert verdicts[0] == verdicts[1]
        seen[verdicts[0]] += 1
    assert seen["LE010"] and seen["admitted"] and seen["changed"] and seen["unchanged"], seen


def test_released_triggers__work_until_a_repair_which_disturbs_no_run(guarded, connect):
    database = guarded(released_guard())
    editor, pin = connect(database), Pin(connect(database))
    assert pin.take("1") == "intact"
    digest, counts = pin.detail, []
    for step in (GUARD.read_text(encoding="utf-8"), None, f"SELECT lease.repair_guard('{TYPE}')"):
        if step:
            database.query(step)
        else:  # it generates the functions again
            assert Pin(pin.lane, "settlement/other").take("9") == "intact"
        assert [
            edit(editor, f"UPDATE share_ratio SET pct = pct + 1 WHERE id IN ({ids})") for ids in ("1, 2", "2, 3")
        ] == [
            "LE010",
            None,
        ]
        assert pin.verify(editor) is None
        editor.rollback()
        counts.append(database.value("SELECT count(*) FROM pg_trigger WHERE tgname ~ '^lease_guard.*update$'"))
    assert counts == [0, 0, 3]
    successor = Pin(pin.lane)
    assert (successor.take("1"), successor.detail) == ("intact", digest)
    assert edit(editor, released_guard().read_text(encoding="utf-8")) == "LE102"
