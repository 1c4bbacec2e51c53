"""A worker leaves the connections that a failover has made read-only, and needs no restart."""

import contextlib

import pytest

from payers import payer_of
from waiting import eventually

PAYEES = {f"payee-{number}": number for number in range(1, 9)}  # more than a worker has threads


@contextlib.contextmanager
def former_primary(app):
    """The sessions that begin meanwhile stay read-only for good."""
    session = app.session()
    if app.is_mysql:
        name = session.query("SHOW VARIABLES WHERE variable_name IN ('tx_read_only', 'transaction_read_only')")[0][0]
        statement = f"SET GLOBAL {name} ="
    else:
        statement = f"ALTER DATABASE {app.query('SELECT current_database()')[0][0]} SET default_transaction_read_only ="
    session.query(f"{statement} ON")
    session.commit()
    try:
        yield
    finally:
        session.query(f"{statement} OFF")
        session.commit()


@pytest.fixture(scope="module")
def payer(app, bank, place, tmp_path_factory):
    with payer_of("driver", app.shop, bank, place, tmp_path_factory.mktemp("payer")) as payer:
        yield payer


@pytest.mark.parametrize("client", ["django", "django-pool", "sqlalchemy", "java-pool"])
def test_sender__goes_on_after_its_database_was_read_only(month, client, tmp_path):
    def count_items(event):
        query = "SELECT count(DISTINCT subject) FROM lease.journal WHERE kind = %s AND event = %s"
        return month.place.database.value(query, (month.kind, event))

    if client == "django-pool" and month.app.is_mysql:
        pytest.skip("Django has a pool only for PostgreSQL")
    month.earn(PAYEES)
    assert (month.compute(), month.release()) == ("finished", "finished")
    eventually(lambda: count_items("requested") == len(PAYEES), 60)
    with payer_of(client, month.app.shop, month.bank, month.place, tmp_path) as worker:
        with former_primary(month.app):
            worker.work(month.kind, "yes")
            eventually(lambda: count_items("released") == len(PAYEES), 60, "each is put off")
            assert month.received() == {}
        month.await_counts(sent=len(PAYEES))
        worker.stop()
    assert month.received() == {payee: [amount] for payee, amount in PAYEES.items()}
