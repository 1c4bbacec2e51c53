"""A team with one machine restores both databases from before a payday, with the commands of compose.md."""

import os
import shlex

from compose_machine import machine, restore, run_service, variables_for
from compose_services import Project, needs_root
from leasectl import NO, YES, Leasectl
from outboxes import App
from pages import snippet
from payers import TABLES, payer_of
from shops import postgresql_shop
from waiting import eventually

pytestmark = needs_root

PREFIX = "settlement/pay/2026-06/"


def test_backup_from_before_a_payday__pays_nobody_twice_and_keeps_a_stop(build, folder, tmp_path, bank):
    def in_service(*words):
        path = f"{os.path.dirname(place.program('leasectl'))}:{os.environ['PATH']}"
        return run_service(project, "apply", {"LEASE_BROKERS": place.kafka.brokers, "PATH": path}, *words)

    def recover(code):
        line = snippet("compose.md", "restore").splitlines()[2]
        done = in_service(*shlex.split(line.partition(" apply ")[2]))
        assert done.returncode == code, done
        return done.stderr

    def pay():
        assert payer.compute("pay", "2026-06", {"seal": ["payee", "amount"]}) == "finished"
        assert payer.release("send", "2026-06", "pay", "transfers", "*") == "finished"

    def booked():
        return sorted(reference.removeprefix(PREFIX) for (reference,) in app.query("SELECT reference FROM booked"))

    (file := tmp_path / "shop/leasehold.ini").parent.mkdir()
    file.write_text("[application]\nname = shop\n[transfers]\n")
    project = Project(tmp_path, LEASE_APP_FOLDER=str(file.parent))
    bank.fate = lambda reference: "refused" if reference.endswith("closed") else "ok"
    with machine(build, folder) as place:
        coordinator = place.coordinator().start()
        app = App(place.postgres.create_database("app"), is_mysql=False)
        for statement in [*TABLES, "INSERT INTO earning VALUES (1, 'ann', '10'), (2, 'bo', '20'), (3, 'closed', '30')"]:
            app.query(statement.format(""))
        for name, url in (("admin", place.database.conninfo), ("app", app.url), ("app_owner", app.url)):
            project.write_secret(f"{name}_database", url)
        project.share_secrets()
        assert in_service().returncode == YES
        ctl = Leasectl.of(place, app_database=app.url)
        with app.ending, payer_of("driver", postgresql_shop(app.database), bank, place, folder) as payer:
            forwarder = app.forwarder(place, app_setup=file)
            eventually(lambda: place.database.query("SELECT 1 FROM lease.outbox_source WHERE is_allowed"), 60)
            name, dump = run_service(project, "backup", variables_for(place), "now").stdout.strip(), app.dump()
            payer.work("transfers", "yes")
            pay()
            eventually(lambda: booked() == ["ann", "bo"] and "transfer_refused" in ctl("stuck").out, 90, every=0.5)
            ctl("dismiss", f"transfers/{PREFIX}closed", "--actor", "ann", "--reason", "fraud").check(YES)
            paid, bank.fate = bank.received(PREFIX), lambda _: "ok"
            place.wait_idle()

            payer.stop()
            forwarder.kill()
            assert coordinator.stop() and restore(project, place, name).returncode == YES
            app.load(dump)
            assert "start the coordinators" in recover(NO)
            coordinator.start()
            assert "the backup lacks the last result of settlement/pay/2026-06" in recover(NO)
            app.forwarder(place, app_setup=file)
            payer.work("transfers", "yes")
            assert "let the job compute" in recover(NO)
            pay()
            eventually(lambda: booked() == ["ann", "bo"] and not app.keys(), 90, every=0.5)
            payer.stop()
            assert "done: " in recover(YES)
            assert bank.received(PREFIX) == paid and "transfer_refused" not in ctl("stuck").out
