"""The recovery that release 0.3.0 documented for a refused run: delete its output and its keys, and clear its basis."""

import pytest

from leasectl import YES
from outboxes import app_on
from settlers import CHANGED, PAYOUT, Settler


@pytest.mark.parametrize("client", ["python", "java"])
@pytest.mark.parametrize("server", ["postgresql", "mariadb", "mysql"])
def test_recovery__pays_everything_or_names_the_missing_step(request, small_place, capsys, server, client):
    def settle(chunks, ending="finish"):
        return settler.settle(client, "2026-06", chunks, ending, resource="contract/*")

    small_place.coordinator().start()
    with app_on(server, request) as app:
        for statement in ("CREATE TABLE contract (id int PRIMARY KEY, rate int)", PAYOUT):
            app.query(statement)
        settler = Settler(small_place, app.database)
        settler.ctl("guard", "add", "contract", "--type", "contract", "--columns", "rate").check(YES)
        assert settle(2, "fail") == 1
        app.query("INSERT INTO contract VALUES (1, 60)")
        assert settle(4) == CHANGED

        app.query("DELETE FROM payout")
        app.query("DELETE FROM lease_gate.effect WHERE resource = 'settlement/2026-06'")
        settler.ctl("run", "settlement/2026-06", "--once", "--afresh", "--", "false").check(1)
        if app.is_mysql:
            assert (settle(4), settler.paid("2026-06")) == (1, [])
            assert "delete it from leasehold_effect too" in capsys.readouterr().out
            app.query("DELETE FROM leasehold_effect WHERE resource = 'settlement/2026-06'")
        assert (settle(4), settler.paid("2026-06")) == (YES, [1, 2, 3, 4])
