"""A database per file of tests, copied from a template; lanes, and connections of people who edit tables."""

import pytest

import contracts
import label
import rules


@pytest.fixture(name="form", params=contracts.FORMS)
def fixture_form(request):
    return request.param


@pytest.fixture(scope="module", name="shared")
def fixture_shared(server, template):
    """One database per form for all tests of a file, with the contracts of contracts.py: for tests that leave it as it was."""
    databases = {form: server.create_database("lease_guard", template=template.name) for form in contracts.FORMS}
    for form, database in databases.items():
        contracts.create(database, form)
    databases["add_guard"].query(contracts.CHILDREN)
    yield databases
    for database in databases.values():
        database.drop()


@pytest.fixture(scope="module", name="reused")
def fixture_reused(server, template):
    database = server.create_database("lease_guard", template=template.name)
    yield database
    database.drop()


@pytest.fixture(name="bare")
def fixture_bare(reused):
    """A database without tables of users and without leases. It is wiped for the next test: a new one for each takes too long."""
    reused.query(contracts.WIPE)
    return reused


@pytest.fixture(name="database")
def fixture_database(bare):
    """The same, with the contracts of contracts.py."""
    contracts.create(bare)
    return bare


@pytest.fixture(scope="module", name="label_template")
def fixture_label_template(server, template):
    database = server.create_database("lease_guard", template=template.name)
    database.query(contracts.WIPE + ";" + label.TABLES + label.GUARD)
    database.forget_connection()
    yield database
    database.drop()


@pytest.fixture(name="labelled")
def fixture_labelled(server, label_template):
    """A database with the guarded tables of label.py. Copying it is quicker than adding the guard again."""
    database = server.create_database("lease_guard", template=label_template.name)
    database.query(f"CREATE ROLE {contracts.editor_role(database)}")
    server.logins.append(contracts.editor_role(database))
    yield database
    database.drop()


@pytest.fixture(name="connect")
def fixture_connect(server):
    """Makes lanes on a database; whatever still waits at the end is cut off by the server."""
    lanes = []

    def make(database, conninfo=None):
        lanes.append(rules.Lane(conninfo or database.conninfo))
        return lanes[-1]

    yield make
    for lane in lanes:
        server.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = %s AND application_name = 'lane'", (lane.pid,))
        lane.close()


@pytest.fixture(name="lane")
def fixture_lane(database, connect):
    return connect(database)


@pytest.fixture(name="editor")
def fixture_editor(database, connect):
    """Somebody who may edit the contracts, and has no right at all on the schema lease."""
    return connect(database, contracts.editor_of(database))


@pytest.fixture(autouse=True)
def fixture_since(request, server):
    for word, version in {"merge": 15, "virtual": 18}.items():
        if word in request.node.name and int(server.version().split(".")[0]) < version:
            pytest.skip(f"{word} came with PostgreSQL {version}")
