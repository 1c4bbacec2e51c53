"""Copies of both example applications, for a test that runs in each framework."""

import contextlib
import shutil
from pathlib import Path

import example_django
import example_spring
from applications import python
from example_database import LOGIN, NAME, ROWS, OnMariadb, OnPostgresql
from mysql import MYSQL, MysqlDatabase, MysqlServer
from pages import ROOT


class OnMysql(OnMariadb):
    def __init__(self, folder):
        super().__init__(folder)
        self.server = MysqlServer(folder, MYSQL)
        self.admin = MysqlDatabase(self.server, NAME)

    def grant_tables(self):
        """Nothing in performance_schema: here the script of `leasectl apply` must grant that."""
        self.admin.query(f"GRANT {ROWS} ON {NAME}.* TO {LOGIN}")


class Django(example_django.Example):
    def python(self):
        return python()  # it has MySQL's driver


SERVERS = {"postgresql": OnPostgresql, "mariadb": OnMariadb, "mysql": OnMysql}
FRAMEWORKS = {"django": Django, "spring": example_spring.Example}


@contextlib.contextmanager
def copied_shop(place, framework, new_database, tree=ROOT):
    """A copy of the example in that source tree, which may be edited until its `set_up`."""
    source = Path(place.folder, framework)
    shutil.copytree(tree / "examples" / framework, source, ignore=shutil.ignore_patterns("target"))
    with contextlib.ExitStack() as ending:
        yield type("Copy", (FRAMEWORKS[framework],), {"source": source, "new_database": new_database})(place, ending)


def add_sellers(shop, count):
    """They have the ids from 1 on, and the rate 0.7."""
    rows = ", ".join(f"({number}, 'Seller', 'account-{number}', 0.7, '')" for number in range(1, count + 1))
    shop.database.admin.query(f"INSERT INTO seller (id, name, account, rate, picture) VALUES {rows}")


def sell(shop, month, seller, amount):
    insert = "INSERT INTO sale (seller_id, amount, booked_at) VALUES (%s, %s, %s)"
    shop.database.admin.query(insert, [seller, amount, f"{month}-15"])
