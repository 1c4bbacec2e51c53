"""The oldest frameworks that the Python client supports, and what it says to older ones."""

import subprocess

import pytest

from applications import python_environment
from cache import cached
from java_client import ROOT
from processes import run

PROGRAM = """
import datetime, unittest
import django, django.conf, sqlalchemy
import leasehold, leasehold.testing

django.conf.settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "django.db"}})
django.setup()
import django.db


class Test(unittest.TestCase):
    def settle(self, work, database):
        with leasehold.testing.Kit() as kit:
            print(kit.client.settle("job", "06", work, reads=[], database=database).name)

    def test_django(self):
        self.settle(lambda chunk: leasehold.DONE, "default")

    def test_sqlalchemy(self):
        self.settle(lambda chunk: chunk.session and leasehold.DONE, sqlalchemy.create_engine("sqlite:///own.db"))


unittest.main()
"""


def call(requirement, folder):
    def install(target):
        run([python_environment() / "bin/pip", "install", "--quiet", "--no-deps", "--target", target, requirement])

    path = f"{cached(requirement.replace('==', '-'), install)}:{ROOT}/clients/python/src"
    test = f"Test.test_{requirement.partition('=')[0]}"
    command = [python_environment() / "bin/python", "-B", "-c", PROGRAM, test]
    return subprocess.run(
        command, env={"PYTHONPATH": path}, cwd=folder, capture_output=True, text=True, timeout=120, check=False
    )


@pytest.mark.parametrize("requirement", ["django==5.2.20", "sqlalchemy==2.0.36"])
def test_oldest_framework__runs_a_job(requirement, tmp_path):
    done = call(requirement, tmp_path)
    assert (done.returncode, done.stdout) == (0, "FINISHED\n"), done.stderr


@pytest.mark.parametrize(
    ("requirement", "error"),
    [
        ("django==5.1.15", "Django 5.2 or later, not 5.1.15"),
        ("sqlalchemy==1.4.54", "SQLAlchemy 2 or later, not 1.4.54"),
    ],
)
def test_older_framework__is_named(requirement, error, tmp_path):
    assert error in call(requirement, tmp_path).stderr
