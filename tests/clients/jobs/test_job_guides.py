# ctest: LABEL clients,slow TIMEOUT 1200 TAKES 60
"""The programs of the Python job pages, each called twice."""

import pytest

from applications import python
from frameworks import stack_of, url_of
from java_client import ROOT
from maven import snippets
from processes import run
from royalties import fill
from shops import shop_on

CONTRACTS = 250
MODELS = """
from django.db import models

class Contract(models.Model):
    rate = models.IntegerField()

    class Meta:
        db_table = "contract"

class Payout(models.Model):
    period, contract_id, rate = models.TextField(), models.IntegerField(), models.IntegerField()

    class Meta:
        db_table = "payout"
"""
TABLES = """
import os, sqlalchemy.ext.automap

engine = sqlalchemy.create_engine(os.environ["SHOP_URL"])
connect = engine.raw_connection
base = sqlalchemy.ext.automap.automap_base()
base.prepare(autoload_with=engine)
Contract, Payout = base.classes.contract, base.classes.payout
"""


@pytest.fixture(scope="module")
def shop(request, place):
    with shop_on("any_mysql", request) as shop:
        shop.query("DROP TABLE payout")
        shop.query("CREATE TABLE payout (id serial PRIMARY KEY, period varchar(20), contract_id int, rate int)")
        yield fill(shop, place, CONTRACTS)


def paid(shop):
    rows = shop.query("SELECT count(*), count(DISTINCT contract_id) FROM payout GROUP BY period")
    shop.query("DELETE FROM payout")
    return rows


def test_python(place, shop, tmp_path):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/models.py").write_text(MODELS)
    (tmp_path / "shop/tables.py").write_text(TABLES)
    with stack_of(shop, "django") as stack:
        settings = f"DATABASES={{'default': {stack.connection.settings_dict!r}}}, INSTALLED_APPS=['shop']"
    setup = f"import django.conf; django.conf.settings.configure({settings}); django.setup()\n"
    environment = place.environment() | {"SHOP_URL": url_of(shop, "mysql+pymysql").render_as_string(False)}
    for month, program in enumerate(
        [setup + snippets("job-django.md", "python")[0], *snippets("job-python.md", "python")]
    ):
        calls = f"\nprint(settle('{month}').name, settle('{month}').name)"
        assert "FINISHED ALREADY_FINISHED" in run([*python(), "-c", program + calls], env=environment, cwd=tmp_path)
    assert paid(shop) == [(CONTRACTS, CONTRACTS)] * 3


def test_pages__have_at_most_800_words():
    assert max(len(page.read_text(encoding="utf-8").split()) for page in ROOT.glob("docs/job-*.md")) <= 800
