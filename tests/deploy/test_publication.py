"""A publication FOR ALL TABLES, which Debezium creates by default, needs a replica identity on every table."""

import pytest

from fileserver import FileServer
from leasectl import SOFTWARE, small_topics
from postgres import GivenPostgres
from royalty import LeaseRoyalty, Royalty
from stage import Stage


@pytest.fixture
def published(managed_place):
    provider = GivenPostgres(managed_place.postgres.provider.conninfo(managed_place.database.name))
    provider.query("CREATE PUBLICATION everything FOR ALL TABLES")
    managed_place.ctl("migrate")
    return small_topics(managed_place, 1)


def test_every_table_accepts_changes_while_published(published, folder):
    database = published.database
    FileServer(database, folder / "files").load()
    royalty = Royalty(database).load()
    royalty.generate(1, contracts=5, sales=50)
    royalty.guard()
    database.query("SELECT lease.jump(1, 1, 'test', 'adds a journal partition')")
    stage = Stage(published)
    run = LeaseRoyalty(published, royalty, "july").start()
    assert run.child.wait() == 0, run.log()
    assert stage.coordinator.stop()
    tables = database.query("SELECT schemaname, tablename FROM pg_publication_tables")
    assert {schema for schema, _ in tables} == {"lease", "lease_gate", "fileserver", "royalty"}
    assert ("lease", "journal_10000001") in tables
    for schema, table in tables:
        # PostgreSQL checks the replica identity when the executor starts, before any trigger.
        database.query(f"EXPLAIN DELETE FROM {schema}.{table}")


def test_a_fatal_error_names_the_table_the_cause_and_the_function(published):
    published.database.query("ALTER TABLE lease.admitted_edit REPLICA IDENTITY DEFAULT")
    with pytest.raises(Exception, match="replica identity"):
        published.database.query("EXPLAIN DELETE FROM lease.admitted_edit")
    coordinator = published.coordinator().start(wait=False)
    assert coordinator.child.wait() == SOFTWARE
    for part in ("admitted_edit", "replica identity", "lease.housekeep"):
        assert part in coordinator.log_text()
