"""The first release under a login that has only the rights to rows. Each failure is listed, until a DBA has helped."""

import re
import secrets

import pytest

from payers import payer_of
from shops import Shop

TABLES = ("due", "transfer", "return", "returned", "approval", "account", "entry", "statement")


@pytest.fixture
def login(app, place):
    name = f"shop_{secrets.token_hex(4)}"
    app.query(f"CREATE USER {name} {'IDENTIFIED BY' if app.is_mysql else 'PASSWORD'} 'secret'")
    app.query("CREATE TABLE IF NOT EXISTS contract (id int PRIMARY KEY, rate int)")
    place.ctl("guard", "add", "contract", "--type", "contract", "--columns", "rate", app_database=app.url)
    place.ctl("guard", "grant", name + "@%" * app.is_mysql, app_database=app.url)
    for table in TABLES:
        app.query(f"DROP TABLE IF EXISTS leasehold_{table}")
    yield name
    app.query(f"DROP USER {name}" if app.is_mysql else f"DROP OWNED BY {name}; DROP ROLE {name}")


@pytest.mark.parametrize("client", ["driver", "java"])
def test_login_without_privileges__is_told_all_that_it_needs(place, app, bank, login, client, tmp_path):
    url = re.sub("user=[^&]*&password=[^&]*", f"user={login}&password=secret", app.shop.jdbc_url)
    shop = Shop(app.shop.dialect, app.shop.login | {"user": login, "password": "secret"}, None, jdbc_url=url)
    kind = f"transfers-{secrets.token_hex(3)}"
    place.ctl("kind", "add", kind, "--mode", "pool")

    def release():
        with payer_of(client, shop, bank, place, tmp_path) as payer:
            return payer.release(f"send-{kind}", "2026-06", "royalties", kind, "*")

    def listed():
        found = place.ctl_json("stuck", "--problem", "blocked", ok=(0, 1))
        return [one for one in found if one["subject"] == f"settlement/send-{kind}"]

    rows = f"{app.database.name}.*" if app.is_mysql else "ALL TABLES IN SCHEMA public"
    grant_rows = f"GRANT SELECT, INSERT, UPDATE, DELETE ON {rows} TO {login}"
    app.query(grant_rows)
    refusal = release()
    assert all(words in refusal for words in ("leasectl apply", "reconnect")), refusal
    assert "leasectl apply" in listed()[0]["cause"]

    app.query(f"GRANT EXECUTE ON {rows} TO {login}" if app.is_mysql else f"GRANT lease_gate_user TO {login}")
    statements = re.findall("CREATE TABLE IF NOT EXISTS [^;]*", release())
    assert len(statements) == len(TABLES)
    for statement in [*statements, grant_rows]:
        app.query(statement)
    assert release() == "not_ready"
    assert listed() == []
