"""Jobs and Deleters with the models and transactions of Django and SQLAlchemy."""

import pytest
import sqlalchemy.orm
from payroll import JUNE, Crash

import leasehold

INSERT = f"INSERT INTO payout (period, payee, amount) VALUES ('{JUNE}', 'ann', 1)"


@pytest.fixture
def django(tmp_path):
    """The module django.db. Its alias `shop` is the payroll's database, and it has no default database."""
    settings = pytest.importorskip("django.conf").settings
    import django.db.models

    settings.configure(DATABASES={"default": {}, "shop": {"ENGINE": "django.db.backends.sqlite3"}})
    django.apps.apps.populate([])
    django.db.connections["shop"].settings_dict["NAME"] = str(tmp_path / "shop.db")
    yield django.db
    django.db.connections.close_all()
    settings._wrapped = django.conf.empty  # pytest-django would otherwise take charge of all later tests.


def pay_in_django(chunk):
    chunk.connection.cursor().execute(INSERT)
    return leasehold.DONE


def pay_in_sqlalchemy(chunk):
    chunk.connection.exec_driver_sql(INSERT)
    return leasehold.DONE


def test_django__commits_its_own_chunks_but_reads_a_result_in_any_transaction(payroll, django):
    with django.transaction.atomic("shop"), pytest.raises(ValueError, match="call it outside atomic"):
        payroll.settle(pay_in_django, database="shop")
    assert payroll.settle(pay_in_django, database="shop") == "FINISHED"
    with django.transaction.atomic("shop"):
        assert payroll.client.result_of("pay", JUNE, database="shop").rows == {"payout.period": 1}


def test_django__does_not_count_a_chunk_that_is_marked_for_rollback(payroll, django):
    def work(_):
        django.transaction.set_rollback(True, "shop")
        return leasehold.DONE

    with pytest.raises(leasehold.NotCommitted, match="marked for rollback"):
        payroll.settle(work, database="shop")


def test_django__finishes_a_run_while_databases_are_added(payroll, django, monkeypatch):
    def find_while_a_tenant_is_added(connections, alias):
        aliases = django.connections.settings
        monkeypatch.setitem(aliases, f"tenant{len(aliases)}", aliases["shop"])
        return find(connections, alias)

    find = django.ConnectionHandler.__getitem__
    with monkeypatch.context() as patch:
        patch.setattr(django.ConnectionHandler, "__getitem__", find_while_a_tenant_is_added)
        with payroll.client.run("settlement", "bonus"):
            pass
    assert "tenant2" in django.connections
    with pytest.raises(leasehold.Refused, match="finished"), payroll.client.run("settlement", "bonus"):
        pass


def test_django__refuses_a_deleter_with_a_coroutine_in_its_transaction(django):
    async def forget(*_):
        pass

    with pytest.raises(TypeError, match="must be plain functions"):
        leasehold.Deleter(max, str, forget=forget, database="shop", quarantine=None)


def test_django__fields_name_the_output_and_its_foreign_keys(payroll, django):
    models = django.models

    class Payout(models.Model):
        payee = models.TextField(primary_key=True)
        period = models.TextField()

        class Meta:
            app_label, db_table = "shop", "payout"

    class Advance(models.Model):
        payout = models.ForeignKey(Payout, models.CASCADE, db_column="payee")

        class Meta:
            app_label, db_table = "shop", "advance"

    payroll.settle(output=[Payout.period, Advance.payout])
    assert payroll.client.result_of("pay", JUNE).rows == {
        "payout.period": 3,
        "advance.payee REFERENCES payout.payee": 2,
    }


def test_sqlalchemy__columns_name_the_output_and_its_foreign_keys(payroll):
    def referring(table, name):
        column = sqlalchemy.Column(name, sqlalchemy.ForeignKey(payout.c[name]))
        return sqlalchemy.Table(table, payout.metadata, column).c[name]

    payout = sqlalchemy.Table("payout", sqlalchemy.MetaData(), *map(sqlalchemy.Column, ("period", "payee", "amount")))
    output = [payout.c.period, referring("advance", "payee"), referring("statement", "period")]
    payroll.settle(output=output, seal=leasehold.Seal(payee=payout.c.payee, amount=payout.c.amount))
    rows = {"payout.period": 3, "advance.payee REFERENCES payout.payee": 2, "statement.period": 0}
    assert payroll.client.result_of("pay", JUNE).rows == rows


def test_sqlalchemy__session_is_flushed_and_closed_with_its_chunk(payroll, engine):
    class Statement(sqlalchemy.orm.declarative_base()):
        __tablename__ = "statement"
        period = sqlalchemy.Column(sqlalchemy.Text, primary_key=True)

    def work(chunk):
        sessions.append(chunk.session)
        chunk.session.add(row)
        return leasehold.DONE

    row, sessions = Statement(period=JUNE), []
    assert payroll.settle(work, database=engine, output=Statement.period) == "FINISHED" and row not in sessions[0]


def test_sqlalchemy__refuses_a_function_that_ends_its_transaction(payroll, engine):
    def ready(chunk):
        chunk.connection.rollback()
        return True

    with pytest.raises(leasehold.NotCommitted, match="has ended its transaction"):
        payroll.settle(pay_in_sqlalchemy, database=engine, ready=ready)


def test_sqlalchemy__job_inside_a_tests_transaction_is_rolled_back_with_it(payroll, engine):
    with engine.connect() as connection:
        connection.exec_driver_sql("BEGIN")
        payroll.kit.inside(connection)
        assert payroll.settle(pay_in_sqlalchemy, database=engine) == "FINISHED"
    assert payroll.paid() == []


@pytest.mark.parametrize(
    ("own", "has_audit", "is_continued"), [(INSERT, True, True), ("SELECT 1", True, False), ("SELECT 1", False, True)]
)
def test_sqlalchemy__chunk_that_only_reads_is_continued_unless_it_writes_elsewhere(
    payroll, engine, own, has_audit, is_continued
):
    def work(chunk):
        if has_crashed:
            return pay_in_sqlalchemy(chunk)
        if chunk.position:
            raise Crash
        chunk.connection.exec_driver_sql(own)
        if has_audit:
            with sqlalchemy.create_engine("sqlite://").begin() as elsewhere:
                elsewhere.exec_driver_sql("CREATE TABLE audit (id int)")
        return 1

    discarded, has_crashed = [], False
    options = {"database": engine, "output": None, "discard": discarded.append}
    with pytest.raises(Crash):
        payroll.settle(work, **options)
    has_crashed = True
    assert (payroll.settle(work, **options), not discarded) == ("FINISHED", is_continued)


def test_django__gives_its_default_database_to_handlers(released, django, monkeypatch):
    monkeypatch.setattr(django.connections._connections, "default", django.connections["shop"], raising=False)
    with django.transaction.atomic():
        leasehold.Outbox("files").enqueue(django.connection, "a")
    deleted = []
    released.kit.work("files", leasehold.Deleter(lambda *_: [], deleted.append, quarantine=None))
    released.kit.work("transfers", leasehold.Sender(released.bank.append))
    assert (deleted, len(released.bank)) == (["a"], 1)


def test_sqlalchemy__keeps_the_engines_isolation_level(payroll, engine):
    def check(chunk):
        return chunk.connection.get_isolation_level() == "READ UNCOMMITTED"

    database = engine.execution_options(isolation_level="READ UNCOMMITTED")
    assert payroll.settle(pay_in_sqlalchemy, database=database, check=check) == "FINISHED"
