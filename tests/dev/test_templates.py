"""A test's copy of the template is as good as a database that `leasectl migrate` has just filled."""

import contextlib
import sys

import pytest

import rules
import system
import templates
from harness import Place, Postgres, run


@pytest.fixture(scope="module")
def server():
    with system.temporary_folder(in_memory=True) as folder:
        server = Postgres(f"{folder}/postgres").start()
        yield server
        server.stop()


def values_of(database):
    """Returns the values of every column, except those of the migrations' history."""
    columns = database.query("""
        SELECT table_schema || '.' || table_name, column_name
          FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
         WHERE table_schema LIKE 'lease%' AND table_type = 'BASE TABLE' AND table_name <> 'flyway_schema_history'""")
    return {(table, name): database.query(f'SELECT "{name}"::text FROM {table} ORDER BY 1') for table, name in columns}


def differences(first, second):
    return {column for column in first | second if first.get(column) != second.get(column)}


def test_copies__differ_where_two_installations_differ(server, build, folder, kafka):
    places = [Place(server, kafka, build, folder) for _ in range(4)]
    for place in places[:2]:
        place.ctl("migrate")
    for place in places[2:]:
        place.copy_schema()
        place.ctl("migrate", "validate")
    migrated, other_migrated, copy, other_copy = (values_of(place.database) for place in places)
    expected = differences(migrated, other_migrated)
    assert differences(copy, other_copy) == expected, "update RENEW_INSTALLATION in templates.py"
    assert differences(copy, migrated) == expected


def test_template__is_made_again_only_after_a_failure_or_a_change(server, tmp_path):
    source, migrated = tmp_path / "source", []

    def migrate(database):
        migrated.append(source.read_text())
        if len(migrated) == 1:
            raise InterruptedError
        rules.install(database)

    for content in ("old", "old", "old", "new"):
        source.write_text(content)
        with contextlib.suppress(InterruptedError):
            templates.install(server.create_database(), [source], migrate)
    assert migrated == ["old", "old", "new"]


def test_given_server__keeps_no_template_after_a_run(server):
    template, other = server.create_database(templates.PREFIX), server.create_database()
    run([sys.executable, system.__file__, "--parts", "database", "--database", server.conninfo(), "run", "true"])
    names = {name for (name,) in server.query("SELECT datname FROM pg_database")}
    assert other.name in names and template.name not in names
