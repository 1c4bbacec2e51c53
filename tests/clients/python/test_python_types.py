"""A user's type checker accepts each form of `database`, `watch` and `output`, and finds the usual mistakes."""

import runpy

from applications import python_environment
from cache import cached
from pages import ROOT
from processes import run

STUBS = ("django-stubs==6.1.4", "django-stubs-ext==6.1.4")
# Strict mypy fails on an ignore comment that is not needed, so each of those lines must be an error.
PROGRAM = """
import sqlite3

import leasehold
import sqlalchemy as sa
from django.db import models
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import create_async_engine


class Base(orm.DeclarativeBase): ...


class Payout(Base):
    __tablename__ = "payout"
    period: orm.Mapped[str] = orm.mapped_column(primary_key=True)


class Line(models.Model):
    period = models.CharField()
    parent = models.ForeignKey("self", models.CASCADE)


def pay(chunk: leasehold.Chunk) -> object:
    return leasehold.DONE


engine, table = sa.create_engine(""), sa.Table("t", Base.metadata)
client = leasehold.Client(database=engine)
leasehold.Client(database=create_async_engine(""))
leasehold.Client(database=lambda: sqlite3.connect(""))
client.run("k", "n", database="default", watch="SELECT 1")
client.run("k", "n", database=False, watch=[sa.select(Payout), sa.text(""), Line._default_manager.values_list("id")])
client.run("k", "n", watch=leasehold.Watch(Line._default_manager.raw(""), database="replica", primary=engine))
client.settle("j", "p", pay, reads=[], watch=lambda period: leasehold.Watch("", [period]), output="payout.period")
client.settle("j", "p", pay, reads=[], output=[Payout.period, table.c.period, Line.period, Line.parent])
leasehold.Seal(payee=Line.parent, amount="SUM(amount)", also=[Payout.period])

leasehold.Client(database=orm.Session(engine))  # type: ignore[arg-type]
leasehold.Client(database=engine.connect())  # type: ignore[arg-type]
client.run("k", "n", watch=[1])  # type: ignore[list-item]
client.run("k", "n", watch=lambda period: "")  # type: ignore[arg-type]
client.settle("j", "p", pay, reads=[], output=Payout)  # type: ignore[arg-type]
client.settle("j", "p", pay, reads=[], output=table)  # type: ignore[arg-type]
"""


def django_stubs():
    pip = [python_environment() / "bin/pip", "install", "--quiet", "--no-deps", *STUBS, "--target"]
    return cached("-".join(STUBS), lambda target: run([*pip, target]))


def test_public_parameters__take_their_forms_and_no_others(tmp_path):
    mypy = runpy.run_path(ROOT / "tests/checks/lint/lint.py")["python_tool"]("mypy")
    (tmp_path / "user.py").write_text(PROGRAM)
    options = ["--strict", "--follow-imports=silent", "--disable-error-code=var-annotated"]
    command = [mypy, *options, "--python-executable", python_environment() / "bin/python", "user.py"]
    run(command, cwd=tmp_path, env={"MYPYPATH": f"{ROOT}/clients/python/src", "PYTHONPATH": str(django_stubs())})
