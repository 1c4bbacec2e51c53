"""The tables of a job in an application's database, and the job itself in each Python stack."""

import contextlib

import pytest

from frameworks import leasehold, sqlalchemy
from shops import shop_on
from spring_builds import CLIENTS, migrate

CONTRACTS = 40
TABLES = [
    "CREATE TABLE settled (job varchar(200), contract_id int, rate int, fence bigint)",
    "CREATE TABLE sales AS SELECT 5 AS total",
    "CREATE TABLE audit (job varchar(200))",
]


@contextlib.contextmanager
def royalty_shop(server, request, place):
    with shop_on(server, request) as shop:
        yield fill(shop, place, CONTRACTS)


def royalty_shop_fixture(*servers):
    """Returns a fixture with one filled shop for a file's tests, on each of the servers in turn."""

    @pytest.fixture(scope="module", params=servers if len(servers) > 1 else None)
    def filled_shop(request, place):
        with royalty_shop(getattr(request, "param", servers[0]), request, place) as shop:
            yield shop

    return filled_shop


def fill(shop, place, contracts):
    """Its contracts are guarded, and the table `settled` is fenced."""
    for statement in TABLES:
        shop.query(statement)
    shop.query("INSERT INTO contract (id, rate) VALUES " + ",".join(f"({n + 1}, 70)" for n in range(contracts)))
    shop.guard(place)
    place.ctl("guard", "fence", "settled", *(["--app-database", shop.url] if shop.url else []))
    return shop


def java_sources(boot):
    return [source if boot < 4 else migrate(source) for source in sorted(CLIENTS.glob("jobs/java/*.java"))]


def execute(chunk, statement):
    if hasattr(chunk.connection, "begin_nested"):
        result = chunk.session.execute(sqlalchemy.text(statement))
        return list(result) if result.returns_rows else []
    with contextlib.closing(chunk.connection.cursor()) as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


class Royalties:
    """A job that pays each contract its rate. `hooks` maps a position to what happens at the end of that chunk."""

    def __init__(self, client, shop, database, name):
        self.client, self.shop, self.database, self.name = client, shop, database, name
        self.run, self.size, self.hooks, self.positions, self.discards = f"{name}/2026-06", 10, {}, [], 0

    def pay(self, chunk):
        self.positions.append(chunk.position)
        share = f"id > {chunk.position} AND id - id / {chunk.parts} * {chunk.parts} = {chunk.part}"
        if self.shop.dialect == "mysql":
            share = share.replace("/", "DIV")
        page = execute(chunk, f"SELECT id, rate FROM contract WHERE {share} ORDER BY id LIMIT {self.size}")
        for contract, rate in page:
            execute(chunk, f"INSERT INTO settled VALUES ('{self.name}', {contract}, {rate}, {chunk.fence})")
        self.hooks.pop(chunk.position, lambda _: None)(chunk)
        return page[-1][0] if page else leasehold.DONE

    def discard(self, chunk):
        self.discards += 1
        execute(chunk, f"DELETE FROM settled WHERE job = '{self.name}'")

    def __call__(self, work=None, period="2026-06", **options):
        options = {"reads": "contract/*", "database": self.database} | options
        return self.client.settle(self.name, period, work or self.pay, **options)

    def fail_at(self, position, work=None, **options):
        def throw(_):
            raise KeyError("currency")

        self.hooks[position] = throw
        with contextlib.suppress(KeyError):
            self(work, **options)
        assert not self.hooks
        self.positions.clear()

    def paid(self, query=None):
        """The number of payouts and of paid contracts, and their rates."""
        rows = (query or self.shop.query)(f"SELECT contract_id, rate FROM settled WHERE job = '{self.name}'")
        return len(rows), len({contract for contract, _ in rows}), {rate for _, rate in rows}
