# ctest: LABEL clients,slow TIMEOUT 1800 TAKES 240
"""From empty servers to a sent transfer and a quarantined file, with the manual's file, commands and Django code.

Each login has only the privileges that `apply` prints, and the broker enforces only the printed ACLs."""

import contextlib
import datetime
import os
import pathlib
import shlex
import subprocess
import threading

import pytest

import system
from adopters import application_on, file_of, other_than_in_place
from applications import python
from harness import Kafka, Place
from kafka import JVM_QUICK, jars
from leasectl import PERMISSION, YES, Leasectl
from outboxes import SERVERS
from page_models import MODELS
from pages import snippet, snippets
from place import INPUTS, OUTPUTS
from processes import Child, run
from waiting import eventually

CONTRACTS = 300
OF_THE_SERVER = ("outbox_setting", "tables_unseen")  # that the tests start
NOISE = ("not_visible", *OF_THE_SERVER)
MONTH = f"{datetime.datetime.now(datetime.UTC).replace(day=1) - datetime.timedelta(1):%Y-%m}"
PRINCIPALS = {"application": "shop", "forwarder": "forwarder", "coordinator": "coordinator", "operator": "kim"}
BANK = """
class Rejected(Exception):
    pass

def pay(account, amount, reference, key):
    with open("statement", "a") as statement:
        statement.write(f"{account} {amount}\\n")
    return key

def find(reference):
    return None
"""
SETTINGS = """
import os, urllib.parse
url = urllib.parse.urlsplit(os.environ["URL"])
if url.scheme == "mysql":
    import pymysql
    pymysql.version_info = (2, 2, 1)
    pymysql.install_as_MySQLdb()
DATABASES = {"default": {"ENGINE": f"django.db.backends.{url.scheme}", "NAME": url.path[1:], "USER": url.username,
                         "PASSWORD": url.password, "HOST": url.hostname, "PORT": url.port}}
own = {key[12:].lower().replace("_", "."): value for key, value in os.environ.items() if key.startswith("LEASE_KAFKA_")}
LEASEHOLD_CLIENT = {"kafka": own}
INSTALLED_APPS, MEDIA_ROOT, DEFAULT_AUTO_FIELD = ["shop", "leasehold.django"], "media", "django.db.models.BigAutoField"
"""
MONTH_END = f"""
import leasehold
from django.core.files.base import ContentFile
from shop.jobs import settle_royalties
from shop.models import Approval, Contract, Document
from shop.transfers import release_royalties

Contract.objects.bulk_create(Contract(rate=70) for _ in range({CONTRACTS}))
Document.objects.create(file=ContentFile(b"text", "계약서.txt")).delete()
settle_royalties()
with leasehold.Client() as client:
    Approval.objects.create(seal=client.result_of("royalties", "{MONTH}").seal, approver="ann")
print("release", release_royalties().name)
"""


@pytest.fixture(scope="module")
def broker():
    users = " ".join(f'user_{name}="secret"' for name in PRINCIPALS.values())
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
    """A running Leasehold, with the coordinator's ACLs of security.md."""

    def topics(names):
        return [word for name in names for word in ("--topic", place.prefix + name)]

    with contextlib.closing(Place(postgres, broker, build, folder)) as place:
        place.prepare()
        grant = [kafka_acls, "--bootstrap-server", broker.brokers, "--add", "--allow-principal", "User:coordinator"]
        run([*grant, "--operation", "Read", *topics(INPUTS + OUTPUTS), "--group", f"{place.prefix}lease-coordinator"])
        run([*grant, "--operation", "Write", *topics(OUTPUTS)])
        place.coordinator(**as_principal(broker, "coordinator")).start()
        yield place


def write_project(folder):
    model, jobs = snippets("job-django.md", "models", "job")
    seal, approval, transfers, workers = snippets("job-money.md", "seal", "approval", "transfers", "settings")
    document, files = snippets("cleanup-django.md", "models", "settings")
    jobs = jobs.replace("check=", f"{seal}check=").replace("2026-06", MONTH)
    texts = {
        "manage.py": "import django.core.management as m; m.execute_from_command_line()",
        "settings.py": SETTINGS + workers + files,
        "month_end.py": MONTH_END,
        "shop/__init__.py": "",
        "shop/models.py": MODELS + model + approval + document + "register(Document, delay=0)\n",
        "shop/bank.py": BANK,
        "shop/jobs.py": "from django.db.models import Sum\n" + jobs,
        "shop/transfers.py": transfers,
    }
    (folder / "shop").mkdir()
    for name, text in texts.items():
        if "Client()" in text:
            text = "from django.conf import settings\n" + text.replace(
                "Client()", "Client(**settings.LEASEHOLD_CLIENT)"
            )
        (folder / name).write_text(text, encoding="utf-8")


@pytest.mark.parametrize("server", SERVERS)
def test_manual__sends_and_quarantines_and_a_second_apply_changes_nothing(request, place, broker, kafka_acls, server):
    def environment(party, **more):
        own = place.environment(database=None, token_key=None, **as_principal(broker, party))
        path = f"{os.path.dirname(place.program('leasectl'))}:{folder}:{os.environ['PATH']}"
        return own | {"PATH": path, "DJANGO_SETTINGS_MODULE": "settings"} | more

    def start(name, words, party, **more):
        child = Child(name, words, f"{folder}/{name}.log", environment(party, **more), cwd=folder).start()
        request.addfinalizer(child.kill)
        return child

    def manage(login, *words):
        return run([*python(), "manage.py", *words], env=environment("application", URL=login.url), cwd=folder)

    def shell(line):
        line = line.replace("OWNER_URL", shlex.quote(shop.owner.url)).replace("kafka:9092", broker.brokers)
        settings = os.environ | environment("operator", LEASE_DATABASE=operator)
        return subprocess.run(
            ["sh", "-ec", line], env=settings, cwd=folder, capture_output=True, text=True, check=False
        )

    def edit():
        while not has_applied.is_set():
            shop.user.query("UPDATE shop_contract SET rate = 71 WHERE id = 1")

    folder, has_applied = pathlib.Path(place.folder), threading.Event()
    operator = place.database.login("lease_owner", "lease_operator", "lease_reader")
    with application_on(server, request, folder) as shop:
        write_project(folder)
        manage(shop.owner, "migrate", "--run-syncdb")
        for table in ("contract", "share", "payout", "receipt", "approval", "document"):
            shop.admin.query(f"GRANT SELECT, INSERT, UPDATE, DELETE ON shop_{table} TO {shop.login}")
        forwarder = shop.add_login(f"forwarder_{shop.tag}")
        text = file_of("job-django.md", "money.md", "cleanup.md", login=shop.login)
        text = text.replace("login =", f"forwarder_login = forwarder_{shop.tag}\nlogin =")
        text += "[kafka]\n" + "".join(f"{party} = {name}\n" for party, name in PRINCIPALS.items())
        (folder / "leasehold.ini").write_text(text)
        (folder / "admin.properties").touch()

        done = shell(snippet("setup-file.md", "acls"))
        assert done.returncode == YES, done
        apply, forward = snippet("money.md", "setup").splitlines()
        done = shell(apply)
        assert done.returncode == (PERMISSION if shop.is_mysql else YES), done
        if shop.is_mysql:
            shop.run_as_administrator((folder / snippet("setup-file.md", "administrator").split()[-1]).read_text())
        children = [
            start("forwarder", forward.replace("APP_URL", forwarder.url).split(), "forwarder"),
            start(
                "workers",
                [*python(), *snippet("job-money.md", "workers").split()[1:]],
                "application",
                URL=shop.user.url,
            ),
        ]
        assert "release FINISHED" in manage(shop.user, "shell", "-c", "import month_end")

        writer = shop.user.session()
        writer.query("INSERT INTO shop_share (id, contract_id) VALUES (1, 2)")
        editor = threading.Thread(target=edit)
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
            return shop.user.query("SELECT count(*) FROM shop_receipt") == [(CONTRACTS,)]

        eventually(has_ended, 180, "each transfer is recorded", every=0.5)
        expected = [f"account-{number + 1} 70" for number in range(CONTRACTS)]
        assert sorted((folder / "statement").read_text().splitlines()) == sorted(expected)
        eventually(lambda: list(folder.glob("media/.quarantine/**/계약서.txt/*")), 60, "the file is quarantined")
        assert not list(folder.glob("media/documents/*"))
        eventually(lambda: [row for row in ctl("stuck", "-o", "json").json if row["problem"] not in NOISE] == [], 60)
        found = ctl("doctor", folder / "leasehold.ini", "-o", "json").json
        assert [row for row in found if row["state"] != "ok" and row["check"] not in OF_THE_SERVER] == []
        assert {"set-up", "guards", "jobs", "kinds"} <= {row["check"] for row in found}
        for words in (
            ["pause", "transfers"],
            ["resume", "transfers"],
            ["close", "settlement/old/2020-01", "--abandoned"],
        ):
            ctl(*words, "--actor", "kim", "--reason", "an operator's ACLs").check(YES)
        for child in children:
            assert child.stop() and child.returncode() == 0
            assert not [line for line in child.log_tail(1000).splitlines() if "denied" in line or "uthoriz" in line]
