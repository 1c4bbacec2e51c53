"""Two hosts call a job on a timer, under random faults. The application's tables must show each month paid once."""

import contextlib
import json
from pathlib import Path

from applications import python
from java_client import JAVA
from job_hosts import CONTRACTS, LIMIT_S, ROUNDS, SEED, JobHosts
from kafka import JVM_QUICK
from mysql import MARIADB, MYSQL
from mysql_fixtures import chosen_flavor, running_server
from postgres import Postgres
from royalties import fill, java_sources
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, kit, libraries, starter
from system import temporary_folder
from waiting import eventually


def check(site):
    print(f"seed {SEED} (LEASE_TEST_SEED)")
    faults = [site.kill, site.kill_both_and_edit, site.pause, site.cancel, site.restart_database] * ROUNDS
    site.random.shuffle(faults)
    with contextlib.closing(site):
        for fault in faults:
            site.reach_middle()
            fault()
            if site.random.random() < 0.5:
                site.kill()
        eventually(lambda: site.is_finished(site.months[-1]), LIMIT_S, "the last month finishes")
    columns = "count(*), count(DISTINCT contract_id), count(DISTINCT rate)"
    paid = {month: tuple(rest) for month, *rest in site.shop.query(f"SELECT job, {columns} FROM settled GROUP BY job")}
    assert paid == dict.fromkeys(site.months, (CONTRACTS, CONTRACTS, 1))
    assert site.shop.query("SELECT job FROM audit"), "no month started over"
    assert site.shop.query("SELECT job FROM settled GROUP BY job HAVING count(DISTINCT fence) > 1"), "none continued"


def prepare(shop, place):
    shop.create().query("CREATE TABLE calendar (job varchar(20))")
    return fill(shop, place, CONTRACTS)


def test_django_on_postgresql(place, tmp_path):
    with temporary_folder(in_memory=True) as folder, contextlib.ExitStack() as stopping:
        server = Postgres(f"{folder}/postgres").start()
        stopping.callback(server.stop)
        shop = prepare(postgresql_shop(server.create_database()), place)
        settings = {key.upper(): value for key, value in shop.login.items()} | {"NAME": shop.login["database"]}
        environment = {"DATABASE": json.dumps(settings | {"ENGINE": "django.db.backends.postgresql"})}
        command = [*python(), Path(__file__).with_name("host.py")]
        check(
            JobHosts(
                place,
                shop,
                lambda: (server.crash(), server.start()),
                command,
                environment | place.environment(),
                tmp_path,
            )
        )


def test_spring_on_mysql(place, tmp_path):
    classes = compile_java("jobs", java_sources(4), starter() + kit() + libraries(4))
    needed = [jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name]
    command = [*JAVA, *JVM_QUICK, "-cp", join([classes, *starter(), *needed]), "shop.Host"]
    with running_server(MYSQL if chosen_flavor() == MARIADB else chosen_flavor()) as server:
        shop = prepare(mysql_shop(server.create_database()), place)
        environment = {"DATABASE": shop.jdbc_url} | place.environment()
        check(JobHosts(place, shop, lambda: (server.kill(), server.start()), command, environment, tmp_path))
