"""A seal, a release and a Sender in both kits, on a database without an outbox."""

import pytest

from payers import KIND, TABLES, payer_of
from shops import shop_on
from waiting import eventually

SEAL = {"seal": ["payee", "amount"]}


@pytest.fixture(params=["django-kit sqlite", "driver-kit postgresql", "sqlalchemy-kit mariadb", "java-kit postgresql"])
def site(request, bank, tmp_path):
    name, server = request.param.split()
    with shop_on(server, request) as shop, payer_of(name, shop, bank, None, tmp_path) as payer:
        for statement in TABLES:
            shop.query(statement.format(""))
        shop.query("INSERT INTO earning VALUES (1, 'ann', '70'), (2, 'bo', '80'), (3, 'cy', '90')")
        bank.paid.clear()
        bank.answers.clear()
        yield shop, payer


def test_transfers(site, bank):
    (shop, payer), prefix = site, f"{KIND}/pay/june/"
    release = lambda seal: payer.release("send", "june", "pay", "transfers", seal)  # noqa: E731
    state = lambda payee, action="-": payer.operate(action, "transfers", prefix + payee)  # noqa: E731
    assert (payer.compute("pay", "june", SEAL), release("another")) == ("finished", "not_ready")
    seal = payer.result("pay", "june")["seal"]
    shop.query("UPDATE royalty SET amount = '7000' WHERE payee = 'ann'")
    assert release(seal).startswith("Unsendable")
    shop.query("UPDATE royalty SET amount = '70' WHERE payee = 'ann'")
    assert release(seal) == "finished"
    bank.fate = lambda reference: "refused" if reference.endswith("/bo") else "ok"
    payer.work("transfers", "yes")
    eventually(lambda: list(map(state, ("ann", "bo", "cy"))) == ["finished", "dead", "finished"])
    bank.fate = lambda _: "ok"
    state("bo", "retry")
    payer.work("transfers", "yes")
    eventually(lambda: state("bo") == "finished")
    assert bank.received(prefix) == {"ann": [70], "bo": [80], "cy": [90]}
    assert shop.query("SELECT count(*) FROM booked") == [(3,)]


def test_accepted_change(site):
    shop, payer = site
    payer.compute("pay", "june", {"keep": "royalty", "crash": True})
    shop.query("UPDATE earning SET amount = '1'")
    payer.operate("edit", KIND, "pay/june")
    assert payer.compute("pay", "june", {"keep": "royalty"}).startswith("BasisChanged")
    payer.operate("accept", KIND, "pay/june")
    assert payer.compute("pay", "june", {"keep": "royalty"}) == "finished"
    assert [one["actor"] for one in payer.result("pay", "june")["accepted"]] == ["test"]
    assert payer.operate("dismiss", KIND, "pay/june") == "finished"
