"""The JUnit tests of test_spring_plan.py on MySQL and MariaDB."""

import pytest

from mysql import MARIADB
from mysql_fixtures import running_server
from other_writes import MARIADB_OPTIONS
from royalties import CONTRACTS, fill
from shops import mysql_shop
from spring_plan_runner import check, check_on


@pytest.mark.parametrize(
    "classes", [pytest.param("CalendarTest", marks=pytest.mark.repeats), "PlanTest BatchPlanTest TablesTest"]
)
def test_all__on_mysql_and_boot_3(place, request, classes):
    check_on("mysql", place, request, 3, classes.split())


@pytest.mark.repeats
def test_plans__on_mariadb(place):
    with running_server(MARIADB, *MARIADB_OPTIONS) as server:
        shop, replica = (mysql_shop(server.create_database()).create() for _ in range(2))
        check(place, fill(shop, place, CONTRACTS), replica, 4, ["PlanTest", "TablesTest"])
