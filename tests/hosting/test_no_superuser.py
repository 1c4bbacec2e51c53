# ctest: LABEL hosting TIMEOUT 600 TAKES 20
"""Installing and restoring on PostgreSQL 17 without a superuser."""

from leasectl import small_topics
from stage import Stage

CONTRACTS = """
    CREATE TABLE contract (id int PRIMARY KEY, rate int);
    INSERT INTO contract VALUES (1, 10), (2, 20);
    SELECT lease.guard_table('contract', 'contract', ARRAY['rate']);
    SELECT lease.allow_edits('contract')"""


def start(stage, row):
    data = {"holder": "a", "resources": [f"contract/{row}"], "ttl_ms": 600000}
    return stage.ask("settlement", "start", f"run-{row}", data)


def test_an_administrator_migrates_and_guards_a_table(managed_place):
    place = managed_place
    assert place.database.value("SHOW is_superuser") == "off"
    place.ctl("migrate")
    place.database.query(CONTRACTS)
    assert start(Stage(small_topics(place, 1)), 1)["outcome"] == "granted"


def test_migrate_uses_roles_that_the_administrator_created_earlier(managed_place):
    for role in ("lease_owner", "lease_stamper", "lease_editor", "lease_coordinator"):
        managed_place.database.query(f"CREATE ROLE {role}")
    managed_place.ctl("migrate")
    managed_place.database.query(CONTRACTS)
    assert managed_place.database.query("TABLE lease.guard_findings") == []
