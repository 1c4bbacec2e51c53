"""The Python client, frameworks and drivers in the test's own process, each on an application's database.

A stack has `database` for the client, `transaction(lease)`, and `execute`, and `connection` for the gate.
"""

import contextlib
import functools
import importlib
import itertools
import sys

from applications import python_environment
from java_client import ROOT

# pytest.ini cannot name the environment: it is built on first use, under a digest of its requirements.
sys.path[:0] = [str(ROOT / "clients/python/src"), *map(str, python_environment().glob("lib/*/site-packages"))]

for module in ("leasehold.testing", "django.test", "sqlalchemy.orm", "sqlalchemy.ext.asyncio"):
    importlib.import_module(module)
leasehold, asyncpg, django, psycopg, sqlalchemy = map(
    importlib.import_module, ["leasehold", "asyncpg", "django", "psycopg", "sqlalchemy"]
)

django.conf.settings.configure(DATABASES={"default": {}})
django.setup()

ENGINES = {"postgresql": "postgresql+psycopg", "mysql": "mysql+pymysql", "sqlite": "sqlite"}
_aliases = (f"db{number}" for number in itertools.count())


class Contract(django.db.models.Model):
    id, rate = django.db.models.IntegerField(primary_key=True), django.db.models.IntegerField()
    memo = django.db.models.TextField(null=True)

    class Meta:
        app_label, db_table = "shop", "contract"


class Driver:
    def __init__(self, shop, module):
        login = {
            "dbname" if (key, shop.dialect) == ("database", "postgresql") else key: value
            for key, value in shop.login.items()
        }
        self.database = functools.partial(importlib.import_module(module).connect, **login)
        self.connection = self.database()

    def transaction(self, lease):
        return lease.transaction(self.connection)

    def execute(self, statement):
        with contextlib.closing(self.connection.cursor()) as cursor:
            cursor.execute(statement)
            return list(cursor.fetchall()) if cursor.description else []

    def close(self):
        self.connection.close()


class Django(Driver):
    def __init__(self, shop, **options):
        self.database = alias = next(_aliases)
        settings = {key.upper(): value for key, value in shop.login.items()} | {"OPTIONS": options}
        engine = "sqlite3" if shop.dialect == "sqlite" else shop.dialect
        settings |= {"ENGINE": f"django.db.backends.{engine}", "NAME": settings.pop("DATABASE")}
        django.db.connections.settings[alias] = django.db.connections.configure_settings({"default": settings})[
            "default"
        ]

    @property
    def connection(self):
        return django.db.connections[self.database]

    def transaction(self, _lease=None):
        return django.db.transaction.atomic(using=self.database)

    def close(self):
        self.connection.close()
        if self.connection.settings_dict["OPTIONS"].get("pool"):
            self.connection.close_pool()


class SqlAlchemy:
    """Its pool has one connection, which the client must leave to the work."""

    def __init__(self, shop, **options):
        self.database = sqlalchemy.create_engine(
            url_of(shop, ENGINES[shop.dialect]), pool_size=1, max_overflow=0, **options
        )
        self.connection = sqlalchemy.orm.Session(self.database)

    @contextlib.contextmanager
    def transaction(self, _lease=None):
        with self.connection.get_transaction() or self.connection.begin():
            yield

    def execute(self, statement):
        result = self.connection.execute(sqlalchemy.text(statement))
        return list(map(tuple, result)) if result.returns_rows else []

    def close(self):
        self.connection.close()
        self.database.dispose()


def url_of(shop, scheme):
    login = {"username" if key == "user" else key: value for key, value in shop.login.items()}
    return sqlalchemy.URL.create(scheme, **login)


def stack_of(shop, name, **options):
    """`name` is django, sqlalchemy, a driver's module, or driver for the shop's usual one."""
    usual = {"postgresql": "psycopg", "mysql": "pymysql", "sqlite": "sqlite3"}[shop.dialect]
    framework = {"django": Django, "sqlalchemy": SqlAlchemy}.get(name)
    return contextlib.closing(
        framework(shop, **options) if framework else Driver(shop, usual if name == "driver" else name)
    )


def client_of(place, **options):
    return leasehold.Client(place.kafka.brokers, topic_prefix=place.prefix, answer_timeout=90, **options)
