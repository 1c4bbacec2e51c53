"""A plan's JSON, which other clients and releases read and write too."""

import dataclasses
import json

from leasehold._job.store.plan import Plan

STORED = {
    "since": 7,
    "version": 2,
    "steps": [["pay", 4]],
    "sealed": True,
    "output": ["payout.period"],
    "after": "import",
    "release": True,
    "sealing": {"table": "payout", "payee": "payee", "amount": "amount", "also": []},
    "start": "2026-06-01T00:00:00+09:00",
    "end": "2026-07-01T00:00:00+09:00",
    "zone": "Asia/Seoul",
    "builds": ["digest"],
    "outdated": True,
    "accepted": [{"actor": "auditor", "change": "a rate"}],
    "blind": True,
    "reversed": {"payout.period": 4},
    "input": ["a count"],
    "rows": {"payout.period": 7},
    "totals": {"gross": "6.50"},
    "watched": {"after": "digest"},
    "columns": {"key": ["amount"]},
    "lacks": ["no_check"],
    "doubts": ["a doubt"],
    "seal": "digest",
    "statement": True,
    "accounts": "a query",
    "seal_checked": True,
    "unsendable": "a fault",
    "marks_lost": "a report",
    "transfers": {"count": 2},
    "output_use": "watched",
    "older_version": "a report",
    "late": {"changes": {"late_rows": "a report"}, "answers": {}, "corrected": True, "holds": True, "former": {}},
}


def test_each_field__is_read_and_written_under_its_key():
    plan = Plan.parse(json.dumps(STORED), first_fence=7)
    values = {name: value for name, value in vars(plan).items() if not name.startswith("_")}
    assert [name for name, value in values.items() if not value] == []
    assert json.loads(Plan(**values).to_text()) == STORED


def test_change__leaves_the_other_members_as_another_client_wrote_them():
    stored = STORED | {"future": None, "doubts": [], "sealing": STORED["sealing"] | {"future": 1}}
    changed = dataclasses.replace(Plan.parse(json.dumps(stored), first_fence=7), version=0, is_outdated=False)
    del stored["outdated"]
    assert json.loads(changed.to_text()) == stored | {"version": 0}
