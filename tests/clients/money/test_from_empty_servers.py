"""From empty servers to a sent transfer and a quarantined file, with the manual's commands and examples/django.

Each login has only the privileges that `apply` prints, and the broker enforces only the printed ACLs."""

import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import sys
import threading

import pytest

import system
from adopters import application_on, other_than_in_place
from applications import python
from django_example import PAYEES, copy_example, edit
from example_shop import last_month
from example_shop import request as ask
from harness import Kafka, Place
from kafka import JVM_QUICK, jars
from leasectl import PERMISSION, YES, Leasectl
from outboxes import SERVERS
from pages import ROOT, snippet
from processes import Child, free_port, run
from waiting import eventually

OF_THE_SERVER = ("outbox_setting", "tables_unseen")  # that the tests start
NOISE = ("not_visible", *OF_THE_SERVER)
MONTH = last_month()
PRINCIPALS = {"application": "shop", "forwarder": "forwarder", "coordinator": "coordinator", "operator": "kim"}
KAFKA_LOGIN = """
own = {key[12:].lower().replace("_", "."): value for key, value in os.environ.items() if key.startswith("LEASE_KAFKA_")}
LEASEHOLD_CLIENT = {"kafka": own}
"""
MONTH_END = f"""
from django.core.files.base import ContentFile
from django.core.management import call_command
from shop.models import Approval, Seller
from leasehold import Client

call_command("fill_shop")
Seller.objects.filter(account__startswith="closed").update(account="reopened")
Seller.objects.create(rate=1, picture=ContentFile(b"text", "계약서.txt")).delete()
call_command("pay_royalties")
Approval.objects.create(period="{MONTH}", seal=Client().sealed_list("royalties", "{MONTH}").seal, approver="ann")
call_command("pay_royalties")
"""


@pytest.fixture(scope="module")
def broker():
    users = " ".join(f'user_{name}="secret"' for name in [*PRINCIPALS.values(), "installer"])
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    properties = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "listener.name.sasl.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl.plain.sasl.jaas.config": f"{module} required {users};",
    }
    with system.temporary_folder(in_memory=True) as folder:
        broker = Kafka(f"{folder}/kafka", properties=properties, listeners={"SASL": "SASL_PLAINTEXT"})
        try:
            yield broker.start()
        finally:
            broker.stop()


def as_principal(broker, party):
    return {
        "brokers": f"localhost:{broker.ports['SASL']}",
        "kafka_broker_address_family": "v4",
        "kafka_security_protocol": "SASL_PLAINTEXT",
        "kafka_sasl_mechanisms": "PLAIN",
        "kafka_sasl_username": PRINCIPALS[party],
        "kafka_sasl_password": "secret",
    }


@pytest.fixture
def kafka_acls(folder):
    """Kafka's own command."""
    path = folder / "kafka-acls.sh"
    words = ["java", *JVM_QUICK, "-cp", f"{jars()}/*:{jars(name='kafka-tools')}/*", "org.apache.kafka.tools.AclCommand"]
    path.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
    path.chmod(0o755)
    return path


@pytest.fixture
def place(postgres, broker, build, folder, kafka_acls):
    """A running Leasehold, with the ACLs that it prints for itself."""
    with contextlib.closing(Place(postgres, broker, build, folder)) as place:
        place.ctl("migrate")
        (script := folder / "leasehold-kafka.sh").write_text(place.ctl("topics", "--print-acls"))
        principals = {"COORDINATOR": "User:coordinator", "OPERATOR": "User:installer"}
        run(["sh", script, "--bootstrap-server", broker.brokers], env=principals | {"KAFKA_ACLS": str(kafka_acls)})
        installer = as_principal(broker, "operator") | {"kafka_sasl_username": "installer"}
        place.ctl("topics", "apply", "--wait", "120", **installer)
        place.coordinator(**as_principal(broker, "coordinator")).start()
        yield place


def write_project(folder):
    """The example with a login for Kafka as setup-file.md describes it."""
    copy_example(folder)
    edit(folder / "config/settings.py", "LOGGING =", f"{KAFKA_LOGIN}LOGGING =")
    edit(folder / "shop/models.py", "{uuid4()}", "{PurePath(filename).stem}")
    for file in (folder / "shop/jobs.py", folder / "shop/transfers.py"):
        edit(file, "import leasehold\n", "import leasehold\nfrom django.conf import settings\n")
        edit(file, "Client()", "Client(**settings.LEASEHOLD_CLIENT)")
    (folder / "month_end.py").write_text(MONTH_END, encoding="utf-8")


@pytest.mark.parametrize("server", SERVERS)
def test_manual__sends_and_quarantines_and_a_second_apply_changes_nothing(request, place, broker, kafka_acls, server):
    def environment(party, **more):
        own = place.environment(database=None, token_key=None, **as_principal(broker, party))
        path = f"{os.path.dirname(place.program('leasectl'))}:{folder}:{os.environ['PATH']}"
        of_shop = {"SHOP_BANK_URL": bank, "SHOP_FIRST_MONTH": MONTH, "SHOP_FILE_DELAY": "0", "no_proxy": "127.0.0.1"}
        return own | {"PATH": path} | of_shop | more

    def start(name, words, party, **more):
        child = Child(name, words, f"{folder}/{name}.log", environment(party, **more), cwd=folder).start()
        request.addfinalizer(child.kill)
        return child

    def manage(login, *words):
        settings = environment("application", SHOP_DATABASE=login.url)
        return run([*python(), "manage.py", *words], env=settings, cwd=folder)

    def shell(line):
        line = line.replace("kafka:9092", broker.brokers)
        settings = os.environ | environment("operator", LEASE_DATABASE=operator)
        return subprocess.run(
            ["sh", "-ec", line], env=settings, cwd=folder, capture_output=True, text=True, check=False
        )

    def edit_a_rate():
        while not has_applied.is_set():
            shop.user.query("UPDATE seller SET rate = 0.71 WHERE id = 1")

    folder, has_applied = pathlib.Path(place.folder), threading.Event()
    bank = f"http://127.0.0.1:{(port := free_port())}"
    operator = place.database.login("lease_owner", "lease_operator", "lease_reader")
    with application_on(server, request, folder) as shop:
        write_project(folder)
        start("bank", [sys.executable, ROOT / "examples/bank.py", port], "application")
        shop.owner.query("DROP TABLE payout")  # the example has its own
        manage(shop.owner, "migrate")
        for table in ("seller", "sale", "payout", "approval"):
            shop.admin.query(f"GRANT SELECT, INSERT, UPDATE, DELETE ON {table} TO {shop.login}")
        forwarder = shop.add_login(f"forwarder_{shop.tag}")
        text = (folder / "leasehold.ini").read_text().replace("shop_app", shop.login)
        text = text.replace("login =", f"forwarder_login = forwarder_{shop.tag}\nlogin =")
        text += "[kafka]\n" + "".join(f"{party} = {name}\n" for party, name in PRINCIPALS.items())
        (folder / "leasehold.ini").write_text(text)
        (folder / "admin.properties").touch()
        for name, login in (("owner.url", shop.owner), ("app.url", forwarder)):
            (folder / name).touch(0o600)
            (folder / name).write_text(login.url + "\n")

        done = shell(snippet("setup-file.md", "acls"))
        assert done.returncode == YES, done
        apply, forward = snippet("money.md", "setup").splitlines()
        assert [apply, forward] == snippet("cleanup-django.md", "setup").splitlines()
        done = shell(apply)
        assert done.returncode == (PERMISSION if shop.is_mysql else YES), done
        if shop.is_mysql:
            shop.run_as_administrator((folder / snippet("setup-file.md", "administrator").split()[-1]).read_text())
        children = [
            start("forwarder", forward.split(), "forwarder"),
            start(
                "workers",
                [*python(), *snippet("cleanup-django.md", "workers").split()[1:]],
                "application",
                SHOP_DATABASE=shop.user.url,
            ),
        ]
        assert "send-royalties: FINISHED" in manage(shop.user, "shell", "-c", "import month_end")

        writer = shop.user.session()
        writer.query("UPDATE seller SET rate = 0.1 WHERE id = 2")
        editor = threading.Thread(target=edit_a_rate)
        editor.start()
        ctl = Leasectl.of(place, app_database=shop.owner.url, database=operator, **as_principal(broker, "operator"))
        again = ctl("apply", folder / "leasehold.ini", "-o", "json")
        has_applied.set()
        editor.join()
        writer.commit()
        assert other_than_in_place(again.check(YES)) == {} and "nothing was changed" in again.err

        def has_ended():
            for child in children:
                child.must_run()
            return [
                row["sent"] for row in ctl("transfer", "count", "settlement/send-royalties", "-o", "json").json
            ] == [PAYEES]

        eventually(has_ended, 180, "each transfer is recorded", every=0.5)
        expected = shop.user.query("SELECT account, amount FROM payout JOIN seller ON seller.id = seller_id")
        statement = json.loads(ask("GET", f"{bank}/transfers")[1])
        assert sorted((one["account"], int(one["amount"])) for one in statement) == sorted(expected)
        eventually(lambda: list(folder.glob("media/.quarantine/**/계약서.txt/*")), 60, "the file is quarantined")
        assert not list(folder.glob("media/pictures/*"))
        eventually(lambda: [row for row in ctl("stuck", "-o", "json").json if row["problem"] not in NOISE] == [], 60)
        found = ctl("doctor", folder / "leasehold.ini", "-o", "json").json
        assert [row for row in found if row["state"] != "ok" and row["check"] not in OF_THE_SERVER] == []
        assert "restart a broker" not in ctl("doctor").out, "an operator's ACLs hide some topics"
        checks = {row["check"] for row in found}
        assert {"set-up", "guards", "kinds"} <= checks
        assert {"jobs", "tables_unseen"} & checks  # a warning about a job replaces the line that all jobs are fine
        for words in (
            ["pause", "transfers"],
            ["resume", "transfers"],
            ["close", "settlement/old/2020-01", "--abandoned"],
        ):
            ctl(*words, "--actor", "kim", "--reason", "an operator's ACLs").check(YES)
        for child in children:
            assert child.stop() and child.returncode() == 0
            assert not [line for line in child.log_tail(1000).splitlines() if "denied" in line or "uthoriz" in line]
