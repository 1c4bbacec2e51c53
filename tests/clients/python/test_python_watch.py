"""A Python run watches a query, on tables that have no guard."""

import contextlib
import tempfile
import tracemalloc
from pathlib import Path

import pytest

from frameworks import Contract, client_of, django, leasehold, sqlalchemy, stack_of
from leasehold._basis.watch import Watchers
from postgres import Database, Postgres
from processes import run as run_program
from services import result_of, state_of
from shops import edit, pay, plain_shop_fixture, postgresql_shop
from waiting import eventually

SERVERS = ["postgresql", "mariadb", "sqlite"]


def on(*servers):
    return pytest.mark.parametrize("shop", servers, indirect=True)


def rate_of(contract):
    return f"SELECT rate FROM contract WHERE id = {contract}; "


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


shop = plain_shop_fixture(*SERVERS)


@pytest.fixture(params=["django", "sqlalchemy", "driver"])
def stack(request, shop):
    with stack_of(shop, request.param) as stack:
        yield stack


@pytest.fixture
def contract(shop):
    return shop.contract()


@pytest.fixture
def start(client, stack, name, contract):
    return lambda **options: client.run(
        "settlement", name, **{"database": stack.database, "watch": rate_of(contract)} | options
    )


def test_no_change__finishes_unchanged(place, shop, stack, start, contract, name):
    with start() as run:
        shop.query(edit(contract + 1))
        with stack.transaction(run):
            stack.execute(pay(contract))
    assert result_of(place, name, "finished")["basis"] == "unchanged" and shop.paid(contract) == [70]


@pytest.mark.default_for("postgresql-django")
def test_change__rolls_back_and_the_retry_pays_the_new_rate(place, shop, stack, start, contract, name):
    with pytest.raises(leasehold.BasisChanged, match="SELECT rate") as raised:
        with start(transactional=True) as run, stack.transaction(run):
            if shop.dialect != "sqlite":  # it refuses a write from an outdated snapshot by itself
                stack.execute(rate_of(contract))
            shop.query(edit(contract))
            stack.execute(pay(contract))
    assert not raised.value.has_finished and (shop.paid(contract), state_of(place, name)) == ([], "free")
    with start() as run, stack.transaction(run):
        stack.execute(pay(contract))
    assert shop.paid(contract) == [71]


def test_change__that_is_caught_and_undone_still_fails_the_run(place, shop, stack, start, contract, name):
    with pytest.raises(leasehold.BasisChanged), start() as run:
        with stack.transaction(run):
            stack.execute(pay(contract))
        shop.query(edit(contract))
        with pytest.raises(leasehold.BasisChanged), stack.transaction(run):
            stack.execute(pay(contract))
        shop.query(f"UPDATE contract SET rate = 70 WHERE id = {contract}")
    assert (shop.paid(contract), state_of(place, name)) == ([70], "free")


SLOW = "SELECT rate, pg_sleep({})::text FROM contract WHERE id = {}"


@on("postgresql")
@pytest.mark.parametrize("commits", [20, 200])
def test_sparingly__reads_as_often_for_ten_times_the_commits(client, shop, contract, name, monkeypatch, commits):
    now, readings = [leasehold._link.link.clock()], []
    read = leasehold._basis.digest.of_query

    def slow_read(*arguments):
        now[0] += 2
        readings.append(len(shop.paid(contract)))
        return read(*arguments)

    monkeypatch.setattr(leasehold._basis.digest, "of_query", slow_read)
    for module in (leasehold._attempt.pace, leasehold._attempt.attempt):
        monkeypatch.setattr(module, "clock", lambda: now[0])
    options = {"watch": rate_of(contract), "compare_sparingly": True, "ttl": 600}
    with stack_of(shop, "django") as stack, client.run("settlement", name, database=stack.database, **options) as run:
        for _ in range(commits):
            now[0] += 50 / commits
            with stack.transaction(run):
                stack.execute(pay(contract))
    assert readings[:2] == [0, 0] and readings[-1] == commits and len(readings) == 5


@pytest.mark.parametrize("is_found_at_a_commit", [False, True])
def test_sparingly__change_is_never_unchanged(
    place, shop, stack, start, contract, name, monkeypatch, is_found_at_a_commit
):
    pace = leasehold._attempt.pace.Pace
    with pytest.raises(leasehold.BasisChanged) as raised, start(compare_sparingly=True) as run:
        monkeypatch.setattr(pace, "is_spent", True)
        shop.query(edit(contract))
        for _ in range(1 + is_found_at_a_commit):
            with stack.transaction(run):
                stack.execute(pay(contract))
            monkeypatch.setattr(pace, "is_spent", False)
    assert (shop.paid(contract), raised.value.has_finished) == ([71], not is_found_at_a_commit)
    if is_found_at_a_commit:
        shop.query(f"UPDATE contract SET rate = 70 WHERE id = {contract}")
        with pytest.raises(leasehold.BasisChanged, match="earlier attempt"):
            start()
    else:
        assert result_of(place, name, "finished")["basis"] == "changed"


@on("postgresql")
def test_slow_query__reports_progress_and_names_the_remedy_once(client, shop, contract, name, caplog):
    with stack_of(shop, "django") as stack:
        with client.run("settlement", name, database=stack.database, watch=SLOW.format(3.5, contract)):
            for _ in range(3):
                stack.execute(pay(contract))
    assert caplog.text.count("compare_sparingly=True") == 1
    assert "is reading the watched query SELECT rate" in caplog.text and "before the finish, after 3 s" in caplog.text


def test_change__after_the_last_commit_is_published(place, shop, start, contract, name):
    with pytest.raises(leasehold.BasisChanged) as raised, start():
        shop.query(edit(contract))
    assert raised.value.has_finished and result_of(place, name, "finished")["basis"] == "changed"


@pytest.mark.parametrize("is_edited", [False, True])
def test_later_attempt__continues_only_on_the_same_result(shop, stack, start, contract, is_edited):
    with pytest.raises(OSError), start() as run:
        with stack.transaction(run):
            stack.execute(pay(contract))
        raise OSError
    shop.query(edit(contract if is_edited else contract + 1))
    with pytest.raises(leasehold.BasisChanged, match="afresh") if is_edited else contextlib.nullcontext():
        with start() as run, stack.transaction(run):
            stack.execute(pay(contract))
    assert shop.paid(contract) == ([70] if is_edited else [70, 70])


@on("postgresql", "mariadb")
def test_own_write__to_watched_rows_is_rolled_back(shop, stack, start, contract):
    with pytest.raises(leasehold.BasisChanged), start() as run, stack.transaction(run):
        stack.execute(edit(contract))
    assert shop.query(rate_of(contract)) == [(70,)]


@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
def test_autocommit__is_checked_too(client, shop, contract, name, framework):
    options = {"isolation_level": "AUTOCOMMIT"} if framework == "sqlalchemy" else {}
    with stack_of(shop, framework, **options) as stack, pytest.raises(leasehold.BasisChanged):
        with client.run("settlement", name, database=stack.database, watch=rate_of(contract)):
            stack.execute(pay(contract))
            shop.query(edit(contract))
            stack.execute(pay(contract))
    assert shop.paid(contract) == [70]


@on("mariadb")
@pytest.mark.parametrize("framework", ["django", "sqlalchemy", "pymysql", "MySQLdb"])
def test_snapshot__from_before_the_run_is_not_used(client, shop, contract, name, framework):
    options = {"isolation_level": "repeatable read"} if framework == "django" else {}
    with stack_of(shop, framework, **options) as stack, contextlib.ExitStack() as blocks:
        blocks.enter_context(pytest.raises(leasehold.LeaseError, match="older than its grant|has changed"))
        if framework == "django":
            blocks.enter_context(stack.transaction())
        stack.execute(rate_of(contract))
        shop.query(edit(contract))
        run = blocks.enter_context(client.run("settlement", name, database=stack.database, watch=rate_of(contract)))
        assert stack.execute(rate_of(contract)) == [(70,)]
        if framework != "sqlalchemy":  # which is refused even if it only reads
            with stack.transaction(run):
                stack.execute(f"INSERT INTO payout (contract_id, rate) VALUES ({contract}, 70)")
    assert shop.paid(contract) == []


@pytest.mark.parametrize("form", ["queryset", "raw", "select", "parameters"])
def test_query__in_the_forms_of_the_frameworks(client, shop, contract, name, form):
    shop.query(f"UPDATE contract SET memo = '정산 100%' WHERE id = {contract}")
    with stack_of(shop, {"select": "sqlalchemy", "parameters": "driver"}.get(form, "django")) as stack:
        table, mark = (
            sqlalchemy.table("contract", *map(sqlalchemy.column, ["id", "rate", "memo"])),
            "?" if shop.dialect == "sqlite" else "%s",
        )
        watch = {
            "queryset": lambda: Contract.objects.using(stack.database).filter(id__in=[contract], memo__endswith="100%"),
            "raw": lambda: Contract.objects.using(stack.database).raw(
                "SELECT * FROM contract WHERE id = %s", [contract]
            ),
            "select": lambda: table.select().where(table.c.id.in_([contract]), table.c.memo == "정산 100%"),
            "parameters": lambda: leasehold.Watch(f"SELECT rate FROM contract WHERE id = {mark} -- one", [contract]),
        }[form]()
        empty = [Contract.objects.using(stack.database).none()] if form == "queryset" else []
        options = {"watch": [*empty, watch], "database": None if empty else stack.database, "again": True}
        with client.run("settlement", name, **options):
            shop.query(edit(contract + 1))
        with pytest.raises(leasehold.BasisChanged), client.run("settlement", name, **options):
            shop.query(edit(contract))


@pytest.mark.parametrize("form", ["django", "sqlalchemy", "driver"])
def test_query_with_further_columns__gives_the_digest_of_the_former_ones(shop, contract, form):
    shop.query(f"UPDATE contract SET memo = '정산 100%' WHERE id = {contract}")
    with stack_of(shop, form) as stack, contextlib.closing(Watchers(stack.database)) as watchers:

        def query_of(*names):
            if form == "django":
                return Contract.objects.using(stack.database).filter(id=contract, memo__endswith="100%").values(*names)
            if form == "sqlalchemy":
                table = sqlalchemy.table("contract", *map(sqlalchemy.column, ["id", "rate", "memo"]))
                return sqlalchemy.select(table.c[names]).where(table.c.id == contract, table.c.memo == "정산 100%")
            mark = "?" if shop.dialect == "sqlite" else "%s"
            return leasehold.Watch(f"SELECT {', '.join(names)} FROM contract WHERE id = {mark}; -- one", [contract])

        former, widened = watchers.of([query_of("id", "memo"), query_of("id", "rate", "memo")])
        assert widened.read_now() != former.read_now()
        assert widened.narrowed_to(former.columns).read_now() == former.read_now()


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("(NULL, 'a')", "('', 'a')"),
        ("('ab', 'c')", "('a', 'bc')"),
        ("('a', 'b'), ('a', 'b')", "('c', 'd'), ('c', 'd')"),
    ],
)
def test_digest__tells_similar_rows_apart(client, shop, name, before, after):
    for statement in (
        "DROP TABLE IF EXISTS pair",
        "CREATE TABLE pair (a text, b text)",
        f"INSERT INTO pair VALUES {before}",
    ):
        shop.query(statement)
    with stack_of(shop, "driver") as stack, pytest.raises(leasehold.BasisChanged):
        with client.run("settlement", name, database=stack.database, watch="SELECT * FROM pair"):
            shop.query("DELETE FROM pair")
            shop.query(f"INSERT INTO pair VALUES {after}")


@on("mariadb")
@pytest.mark.parametrize("driver", ["pymysql", "MySQLdb"])
def test_digest__needs_no_memory_for_its_rows(client, shop, name, driver):
    with stack_of(shop, driver) as stack:
        tracemalloc.start()
        watch = "SELECT seq, REPEAT('x', 3000) FROM seq_1_to_10000"
        client.run("settlement", name, database=stack.database, watch=watch).release()
        _, peak = tracemalloc.get_traced_memory()
        tracemalloc.stop()
    assert peak < 10**7  # of 30 MB


@on("postgresql")
def test_unreadable_query__at_the_finish_is_not_unchanged(place, client, shop, name, contract):
    watch = f"SELECT 1 / (rate - 71) FROM contract WHERE id = {contract}"
    with stack_of(shop, "driver") as stack, pytest.raises(leasehold.BasisChanged, match="could not be checked"):
        with client.run("settlement", name, database=stack.database, watch=watch):
            shop.query(edit(contract))
    assert result_of(place, name, "finished")["basis"] == "unknown"


@on("postgresql")
def test_dropped_connection__is_replaced_and_none_is_left(client, shop, name, contract):
    others = """FROM pg_stat_activity
                 WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend'"""
    with stack_of(shop, "django") as stack:
        with client.run("settlement", name, database=stack.database, watch=rate_of(contract)):
            assert shop.query(f"SELECT pg_terminate_backend(pid, 5000) {others}")
    eventually(lambda: not shop.query(f"SELECT pid {others}"), 30, "the client's connections are closed")


@on("postgresql")
def test_mistakes__are_named_and_hold_no_lease(place, client, shop, name):
    with stack_of(shop, "driver") as stack:
        for options, message in [
            ({"watch": "SELECT 1"}, "needs a database"),
            ({"watch": "SELECT 1", "database": "postgresql://ann:secret@db/shop"}, "alias in Django's DATABASES; for"),
            ({"watch": "SELECT 1", "database": stack.connection}, "a function that opens a connection"),
            ({"watch": 7, "database": stack.database}, "cannot watch a int"),
            ({"watch": "SELECT * FROM contrat", "database": stack.database}, "contrat"),
        ]:
            with pytest.raises(Exception, match=message):
                client.run("settlement", name, **options)
        eventually(lambda: state_of(place, name) == "free", 30, "the lease is released")


@pytest.fixture
def replicated():
    """A shop, and the same on a streaming replica."""
    with tempfile.TemporaryDirectory(prefix="replica-") as folder, contextlib.ExitStack() as servers:
        Path(folder).chmod(0o777)
        primary, replica = (
            Postgres(f"{folder}/{name}", fsync=False, settings={"shared_buffers": "16MB"}) for name in "ab"
        )
        servers.callback(primary.stop)
        servers.callback(replica.stop)
        shop = postgresql_shop(Database(primary.start(), "postgres")).create()
        shop.contract()
        backup = [
            f"{primary.programs}/pg_basebackup",
            "-D",
            replica.data,
            "-d",
            primary.conninfo(),
            "-R",
            "-c",
            "fast",
            "-N",
        ]
        run_program(backup, user="postgres", cwd="/")
        with open(f"{replica.data}/postgresql.auto.conf", "a", encoding="ascii") as settings:
            settings.write(f"port = {replica.port}\nunix_socket_directories = '{replica.folder}'\n")
        replica._conninfo = primary.conninfo(port=replica.port)
        yield shop, postgresql_shop(Database(replica.start(), "postgres"))


def test_replica__that_lags_is_never_the_basis(place, client, replicated, name, monkeypatch):
    shop, copy = replicated

    def lag():
        copy.query("SELECT pg_wal_replay_pause()")
        eventually(lambda: copy.query("SELECT pg_get_wal_replay_pause_state()") == [("paused",)])
        shop.query(edit(10))

    def settle(meanwhile=lambda: None):
        with client.run("settlement", name, watch=Contract.objects.filter(id=10), wait=wait, transactional=True):
            rate = Contract.objects.get(id=10).rate
            meanwhile()
            with primary.transaction():
                primary.execute(f"INSERT INTO payout (contract_id, rate) VALUES (10, {rate})")

    with stack_of(shop, "django") as primary, stack_of(copy, "django") as replica:
        reads = {"db_for_read": lambda *_, **__: replica.database, "db_for_write": lambda *_, **__: primary.database}
        monkeypatch.setattr(django.db.router, "routers", [type("Router", (), reads)()])
        with pytest.raises(ValueError, match="reads a replica"):
            client.run("settlement", name, database=replica.database, watch=rate_of(10))
        wait = 0
        with pytest.raises(leasehold.BasisChanged, match="has changed"):
            settle(lag)
        with pytest.raises(leasehold.BasisChanged, match="replica lags"):
            settle()
        assert (shop.paid(10), state_of(place, name)) == ([], "free")
        copy.query("SELECT pg_wal_replay_resume()")
        wait = 60
        settle()
        assert shop.paid(10) == [71] and result_of(place, name, "finished")["basis"] == "unchanged"
