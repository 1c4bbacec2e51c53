"""Each client pins the rows of its own schema or database, where several guard the same type."""

import contextlib
import uuid

import pytest

from frameworks import client_of, leasehold, stack_of
from leasectl import DATA, YES
from settlers import CLIENTS, PAYOUT, Settler
from shops import mysql_shop, postgresql_shop, run_on

GUARD = ("guard", "add", "contract", "--type", "contract", "--columns", "rate")
EDIT = "UPDATE {}.contract SET rate = rate + 1"


class Tenant:
    """Its table has only the contract with its number, so a pin in another's table is `unknown`."""

    def __init__(self, place, database, number):
        self.settler, self.database, self.resource = Settler(place, database), database, f"contract/{number}"
        self.name = database.name if self.settler.is_mysql else f"tenant_{number}"
        self.choose = f"USE {self.name}" if self.settler.is_mysql else f"SET search_path = {self.name}"
        if not self.settler.is_mysql:
            database.query(f"CREATE SCHEMA {self.name}")
        database.query(f"CREATE TABLE {self.name}.contract AS SELECT {number} AS id, 70 AS rate")
        database.query(f"ALTER TABLE {self.name}.contract ADD PRIMARY KEY (id)")

    def become_default(self):
        if not self.settler.is_mysql:
            self.database.query(f"ALTER DATABASE {self.database.name} SET search_path = {self.name}, public")
        return self.settler


@pytest.fixture(scope="module", params=["postgresql", "mariadb"])
def tenants(request, place, postgres):
    """Two with a guard, and one without."""
    if request.param == "postgresql":
        databases = [postgres.create_database()] * 3
    else:
        databases = [request.getfixturevalue("mariadb_server").create_database() for _ in range(3)]
    for database in set(databases):
        database.query(PAYOUT)
        request.addfinalizer(database.drop)
    tenants = [Tenant(place, database, number) for number, database in enumerate(databases, 1)]
    for tenant in tenants[:2]:
        tenant.become_default().ctl(*GUARD).check(YES)
    return tenants


@pytest.mark.parametrize("client", CLIENTS)
def test_client__pins_in_the_logins_own(tenants, client):
    for tenant in tenants[:2]:
        name = f"{tenant.name}-{client}"
        assert tenant.become_default().settle(client, name, 1, resource=tenant.resource) == YES


@pytest.mark.parametrize("client", ["java", "python"])
@pytest.mark.parametrize("tenants", ["mariadb"], indirect=True)
def test_once__on_mysql_is_not_skipped_for_another_databases_effect(tenants, client):
    first, second, _ = tenants
    name = f"정산😀-{client}"
    with contextlib.closing(first.database.connect()) as other:
        run_on(other, "SET @lease_gate_database = DATABASE()")
        run_on(other, f"CALL lease_gate.require('settlement/{name}', {2**52}, '{uuid.uuid4()}', 'chunk-1')")
    assert [second.settler.settle(client, name, *rest) for rest in ((1, "fail"), (2, "finish"))] == [1, YES]
    assert second.settler.paid(name) == [1, 2]


@pytest.mark.parametrize("tenants", ["mariadb"], indirect=True)
def test_once__on_mysql_commits_korean_keys_over_a_legacy_character_set(place, tenants):
    database = tenants[0].database
    with client_of(place) as client, contextlib.closing(database.connect(charset="euckr", autocommit=False)) as legacy:
        with client.run("settlement", "유월", database=False) as run:
            for _ in range(2):
                with run.transaction(legacy):
                    if run.once(legacy, "지급"):
                        run_on(legacy, "INSERT INTO payout VALUES ('euckr', 1, 1)")
    assert tenants[0].settler.paid("euckr") == [1]


def test_django__pins_in_the_one_that_its_connection_has_chosen(place, tenants):
    first, second, unguarded = tenants
    shop = (mysql_shop if first.become_default().is_mysql else postgresql_shop)(first.database)
    with stack_of(shop, "django") as stack, contextlib.closing(client_of(place, database=stack.database)) as client:
        stack.execute(second.choose)
        with client.run("settlement", f"{second.name}-django", [second.resource], require_guarded=True):
            shop.query(EDIT.format(first.name))
            with pytest.raises(Exception, match="is using it|is in use") as refused:
                shop.query(EDIT.format(second.name))
        assert leasehold.RowLeased.find(refused.value).resource == second.resource
        stack.execute(unguarded.choose)
        with pytest.raises(leasehold.Refused, match="not_guarded"):
            client.run("settlement", f"{unguarded.name}-django", [first.resource], require_guarded=True)


def test_hold__is_refused_where_it_would_block_no_edit(tenants):
    ctl, resource = tenants[0].become_default().ctl, tenants[0].resource
    hold = ("hold", resource, "--for", "1s", "--actor", "ann", "--reason", "June is closed")
    assert "blocks no edit" in ctl(*hold).check(DATA).err
    edit = tenants[0].settler.shell(EDIT.format(tenants[0].name))
    done = ctl("run", f"maintenance/{tenants[0].name}", "--resource", resource, "--", "sh", "-c", edit)
    assert "is using it" in done.err or "is in use" in done.err
    ctl(*hold, "--force").check(YES)


def test_add__says_that_items_take_no_pin(tenants):
    ctl = tenants[2].become_default().ctl
    notes = [ctl(*GUARD[:4], type, *GUARD[5:], "--dry-run").check(YES).err for type in ("file", "contract")]
    assert ["serves only runs" in note for note in notes] == [True, False]


def test_leasectl__asks_and_removes_in_the_logins_own(tenants):
    first, second, unguarded = tenants
    unguarded.become_default().ctl("guard", "remove", "contract").check(DATA)
    ctl = second.become_default().ctl
    assert [ctl("who", one.resource, "-o", "json").json["state"] for one in (first, second)] == ["absent", "free"]
    ctl("guard", "remove", "contract").check(YES)
    listed = first.become_default().ctl("guard", "ls", "-o", "json").json
    assert [(line["type"], line["table"].split(".")[-1]) for line in listed] == [("contract", "contract")]
    assert first.settler.ctl("who", first.resource, "-o", "json").json["state"] == "free"
