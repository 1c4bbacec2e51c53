# ctest: LABEL clients,slow TIMEOUT 1800 TAKES 240
"""Runs Django's test runner on project/, whose migration installs the outbox and a guard in the test databases."""

import ast
import json
import os
import re
import subprocess
from pathlib import Path

import pytest

import conda
from applications import python
from cache import cached
from java_client import ROOT
from leasectl import Leasectl
from pages import snippet
from processes import run
from shops import shop_on

PROJECT = Path(__file__).parent / "project"
OTHER_DJANGOS = ["4.1.13", "4.2.30", "5.0.14", "5.1.15", "6.0.11", "6.1.3"]
DRIVERS = ["confluent-kafka==2.16.2", "psycopg2-binary==2.9.13"]


def settings_of(shop):
    if shop.dialect == "sqlite":
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": shop.login["database"]}
    test = {"TEST": {"CHARSET": "utf8mb4"}} if shop.dialect == "mysql" else {}
    settings = {key.upper(): value for key, value in shop.login.items()}
    return settings | {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": settings.pop("DATABASE")} | test


def python_with(django):
    """Django 6 needs a newer Python than Debian's."""

    def install(folder):
        newer = conda.environment("python-3.12", "python=3.12", alternative="leave this test out") / "bin/python"
        run([newer, "-m", "venv", folder])
        run([folder / "bin/pip", "install", "--quiet", f"django=={django}", *DRIVERS])

    return [
        "env",
        f"PYTHONPATH={ROOT}/clients/python/src",
        cached(f"with-django-{django}", install) / "bin/python",
        "-B",
    ]


def test_versions__are_those_that_the_system_check_accepts():
    source = (ROOT / "clients/python/src/leasehold/django/_checks.py").read_text(encoding="utf-8")
    accepted = set(ast.literal_eval(re.search("TESTED = (.*)", source)[1]))
    assert accepted == {(5, 2), *(tuple(map(int, one.split(".")[:2])) for one in OTHER_DJANGOS)}


@pytest.mark.parametrize(
    ("server", "django"),
    [
        *((server, "5.2") for server in ("postgresql", "mariadb", "mysql", "sqlite")),
        *(("postgresql", django) for django in OTHER_DJANGOS),
    ],
)
def test_project(request, bare_place, tmp_path, server, django):
    with shop_on(server, request) as shop, shop_on(server, request) as other:
        if shop.url:
            guard = ["guard", "add", "contract", "--type", "contract", "--columns", "rate", "--print-sql"]
            (tmp_path / "guard.sql").write_text(
                Leasectl.of(bare_place)(*guard, "--app-database", shop.url).check(0).out
            )
        environment = {
            "DATABASES": json.dumps({"default": settings_of(shop), "other": settings_of(other)}),
            "STORES": str(tmp_path / "stores"),
            "GUARD_SCRIPT": str(tmp_path / "guard.sql"),
        }
        command = [
            *(python() if django == "5.2" else python_with(django)),
            "-m",
            "django",
            "test",
            "--settings=settings",
            "--noinput",
        ]
        for labels in [], ["-k", "guard_is_installed"]:  # the second finds what the first has left on the server
            done = subprocess.run(
                [*command, *labels], cwd=PROJECT, env=os.environ | environment, capture_output=True, text=True
            )
            assert done.returncode == 0 and re.search(r"Ran [1-9]\d* test", done.stderr), done.stderr[-20000:]


def test_readme__registers_its_model(tmp_path):
    model = snippet("README.md", "model")
    (tmp_path / "files").mkdir()
    (tmp_path / "files/models.py").write_text(f"import leasehold.django\nfrom django.db import models\n{model}")
    settings = "INSTALLED_APPS = ['leasehold.django', 'files']\n"
    (tmp_path / "settings.py").write_text(
        settings + "DATABASES = {'default': {'ENGINE': 'django.db.backends.sqlite3'}}"
    )
    said = run([*python(), "-m", "django", "check", "--settings=settings"], cwd=tmp_path)
    assert re.findall(r"leasehold\.\w+", said) == ["leasehold.W002"]  # only a registered model warns of SQLite


@pytest.mark.parametrize("dialect", ["postgresql", "mysql"])
def test_the_package_has_the_script_that_leasectl_prints(bare_place, dialect):
    printed = Leasectl.of(bare_place)("outbox", "install", f"--print-sql={dialect}").check(0).out
    path = ROOT / f"clients/python/src/leasehold/django/sql/outbox.{dialect}.sql"
    if os.environ.get("LEASE_TEST_WRITE"):
        path.write_text(printed, encoding="utf-8")
    assert path.read_text(encoding="utf-8") == printed, "run with LEASE_TEST_WRITE=1 to write it anew"
