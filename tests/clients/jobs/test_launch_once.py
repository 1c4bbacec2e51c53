"""The programs of job-once.md, as a scheduler launches them."""

import datetime
import subprocess
import zoneinfo

import pytest

from applications import python
from java_client import JAVA
from kafka import JVM_QUICK
from pages import snippet
from shops import shop_on
from spring_builds import OPTIONAL, compile_java, join, libraries, starter

SPRING = "beans.factory.annotation boot boot.autoconfigure boot.builder jdbc.core stereotype"
IMPORTS = ["leasehold", "leasehold.spring", *(f"org.springframework.{name}" for name in SPRING.split())]


def python_command(program, shop, folder):
    (folder / "shop").mkdir()
    (folder / "shop/tables.py").write_text(f"import psycopg2\ndef connect(): return psycopg2.connect(**{shop.login!r})")
    (folder / "fees.py").write_text(program)
    return [*python(), folder / "fees.py"]


def java_command(program, shop, folder):
    (folder / "Page.java").write_text(f"package shop; {''.join(f'import {name}.*;' for name in IMPORTS)} {program}")
    needed = starter() + [jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name]
    classpath = join([compile_java("once", [folder / "Page.java"], needed), *needed])
    return [*JAVA, *JVM_QUICK, "-cp", classpath, "shop.FeesApplication", f"--spring.datasource.url={shop.jdbc_url}"]


@pytest.mark.parametrize("language", ["python", "java"])
def test_exit_status__is_0_only_when_nothing_is_owed(place, request, tmp_path, language):
    def launch():
        done = subprocess.run(command, env=place.environment(), timeout=300, check=False)
        return done.returncode

    def operate(verb):
        place.ctl(verb, f"settlement/fees-{language}/{day}", "--actor", "ann", "--reason", "a test")

    day = str(datetime.datetime.now(zoneinfo.ZoneInfo("Asia/Seoul")).date() - datetime.timedelta(1))
    program = snippet("job-once.md", language)
    program = program.replace("2026-06-01", day).replace('"fees",', f'"fees-{language}",')
    with shop_on("postgresql", request) as shop:
        shop.query("CREATE TABLE sale (id int, day text, amount int)")
        shop.query("CREATE TABLE fee (day text, sale int, amount int CHECK (amount > 0))")
        command = {"python": python_command, "java": java_command}[language](program, shop, tmp_path)
        assert launch() == 75
        shop.query(f"INSERT INTO sale VALUES (1, '{day}', 0)")
        operate("cancel")
        assert launch() == 69
        operate("retry")
        assert launch() == 1
        shop.query("UPDATE sale SET amount = 5")
        assert (launch(), shop.query("SELECT * FROM fee")) == (0, [(day, 1, 5)])
