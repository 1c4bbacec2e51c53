"""A statement that the database refuses is never taken for an empty result. SQLite's authorizer restricts the login."""

import sqlite3

import pytest
from payroll import JUNE

import leasehold
from leasehold._db import sql


def login_without(payroll, action, table=""):
    """Returns a function that opens a connection which may not do that to the tables whose names end so."""

    def authorize(its_action, its_table, *_):
        return sqlite3.SQLITE_DENY if its_action == action and its_table.endswith(table) else sqlite3.SQLITE_OK

    def connect():
        connection = payroll.connect()
        connection.set_authorizer(authorize)
        return connection

    return connect


def test_record_that_cannot_be_read__is_not_taken_for_a_missing_one(payroll):
    payroll.settle()
    with pytest.raises(sqlite3.DatabaseError, match="prohibited"):
        payroll.client.result_of("pay", JUNE, database=login_without(payroll, sqlite3.SQLITE_READ, "_job"))


def test_calendar_that_cannot_be_stored__pays_nothing(payroll):
    payroll.set_day("2026-06-02")
    calendar = leasehold.Calendar("month", first=JUNE, zone="UTC")
    with pytest.raises(sqlite3.DatabaseError, match="not authorized"):
        payroll.settle(period=calendar, database=login_without(payroll, sqlite3.SQLITE_INSERT, "_job"))


def test_release_that_may_create_no_table__gives_all_statements_at_once(payroll):
    payroll.seal("ann 1")
    login = login_without(payroll, sqlite3.SQLITE_CREATE_TABLE)
    with pytest.raises(leasehold.LeaseError, match="not authorized. Run 'leasectl apply'") as refusal:
        payroll.client.release("send", JUNE, after="pay", to="transfers", approved=bool, database=login)
    assert str(refusal.value).count("CREATE TABLE IF NOT EXISTS") == 8


def test_transfers_that_cannot_be_read__do_not_count_as_unpaid(released, caplog):
    login = login_without(released, sqlite3.SQLITE_READ, "_transfer")
    with pytest.raises(sqlite3.DatabaseError, match="not authorized"):
        released.client.sealed_list("pay", JUNE, database=login)
    with pytest.raises(sqlite3.DatabaseError, match="not authorized"):
        released.client.release("send", JUNE, after="pay", to="transfers", approved=bool, database=login)
    released.query("DROP TABLE leasehold_test_transfer")
    assert released.client.sealed_list("pay", JUNE).preview is None and "cannot see what it has paid" in caplog.text


def test_sender_that_may_not_read_the_output__books_the_payment_and_warns_once(released, caplog):
    def record(connection, transfer, _):
        sql.change(connection, "INSERT INTO statement VALUES (%s, 70)", transfer.period)

    login = login_without(released, sqlite3.SQLITE_READ, "payout")
    released.kit.work("transfers", leasehold.Sender(released.bank.append, record=record, database=login))
    assert released.query("SELECT * FROM statement") == [[JUNE, 70]]
    assert caplog.text.count("cannot tell whether record writes") == 1


def test_sender_without_a_record_function__needs_no_access_to_the_output(released, caplog):
    login = login_without(released, sqlite3.SQLITE_READ, "payout")
    assert released.kit.work("transfers", leasehold.Sender(released.bank.append, database=login)) == {"finished": 1}
    assert caplog.messages == []


def test_sender__reads_the_output_only_for_a_periods_first_record(payroll, caplog):
    payroll.seal("ann 1; bo 2")
    payroll.release()
    payroll.send(record=print, hold=lambda _, transfer: "unverified" if transfer.payee == "bo" else None)
    login = login_without(payroll, sqlite3.SQLITE_READ, "payout")
    assert payroll.kit.work("transfers", leasehold.Sender(print, record=print, database=login)) == {"finished": 1}
    assert caplog.messages == []


def test_calendar_that_owes_nothing__writes_nothing_on_further_calls(payroll):
    calendar = leasehold.Calendar("month", first=JUNE, zone="UTC")
    options = {"period": calendar, "seal": leasehold.Seal(payee="payee", amount="amount")}
    payroll.set_day("2026-06-02")
    payroll.settle(**options)
    assert payroll.settle(database=login_without(payroll, sqlite3.SQLITE_UPDATE), **options) == "ALREADY_FINISHED"
