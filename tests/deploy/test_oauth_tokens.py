"""OAUTHBEARER tokens from a command or a file, on a broker that closes each connection when its token expires."""

import base64
import contextlib
import json
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from fileserver import FileServer
from java_client import ROOT
from kafka import Kafka
from leasectl import CONFIGURATION, YES, Leasectl, small_topics
from place import Place
from processes import run
from stage import Stage
from system import temporary_folder
from waiting import eventually
from workers import LeaseWorker

LIFETIME_S = 10
LOGIN = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
RESULTS = """
import sys, time, leasehold
kafka = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "broker.address.family": "v4",
         "oauth_cb": lambda _: (sys.argv[1], time.time() + 600)}
with leasehold.Client(kafka=kafka, answer_timeout=20) as client, client.results(from_end=True) as results:
    client.request("delivery", "mail")
    print(results.poll(30).outcome)
"""


def token(lifetime_s):
    """Unsigned, which the broker's default validator accepts. It does check the expiry."""
    parts = ({"alg": "none"}, {"sub": "customer", "iat": time.time() - 60, "exp": time.time() + lifetime_s})
    encoded = (base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)
    return ".".join(encoded) + "."


@pytest.fixture(scope="module")
def host():
    properties = {
        "listener.name.sasl.sasl.enabled.mechanisms": "OAUTHBEARER",
        "listener.name.sasl.oauthbearer.sasl.jaas.config": f'{LOGIN} required unsecuredLoginStringClaim_sub="broker";',
        "connections.max.reauth.ms": 3600000,
    }
    with temporary_folder(in_memory=True) as folder:
        broker = Kafka(folder, properties=properties, listeners={"SASL": "SASL_PLAINTEXT"})
        try:
            yield broker.start()
        finally:
            broker.stop()


@pytest.fixture
def place(postgres, host, build, folder):
    with contextlib.closing(Place(postgres, host, build, folder)) as made:
        made.ctl("migrate")
        yield small_topics(made)


def login(place, **source):
    return {
        "brokers": f"localhost:{place.kafka.ports['SASL']}",
        "kafka_broker_address_family": "v4",
        "kafka_security_protocol": "SASL_PLAINTEXT",
        "kafka_sasl_mechanism": "OAUTHBEARER",
        **{f"kafka_sasl_oauthbearer_token_{key}": value for key, value in source.items()},
    }


@pytest.fixture
def issued(folder):
    """A file that gets a new short-lived token every second, and the list of those tokens."""
    path, tokens, is_over = folder / "token", [], threading.Event()

    def issue():
        tokens.append(token(LIFETIME_S))
        path.with_suffix(".new").write_text(tokens[-1] + "\n")
        os.replace(path.with_suffix(".new"), path)

    def repeat():
        while not is_over.wait(1):
            issue()

    issue()
    with ThreadPoolExecutor() as threads:
        threads.submit(repeat)
        yield path, tokens
        is_over.set()


@pytest.mark.parametrize("source", ["file", "command", "command_with_expiry"])
def test_programs_outlive_their_first_tokens(place, folder, issued, source):
    path, tokens = issued
    runs = folder / "runs"
    command = f"echo $PPID >> {runs}; cat {path}"
    settings = {
        "file": login(place, file=path),
        "command": login(place, command=command),
        "command_with_expiry": login(place, command=f"{command}; echo $(($(date +%s) + 7))000"),
    }[source]
    files = FileServer(place.database, folder / "files").load()
    files.open_account("account")
    stage = Stage(place, **settings)
    worker = LeaseWorker(place, "worker", "cleanup", files=files, **settings).start()
    leasectl, begun = Leasectl.of(place, **settings), time.monotonic()
    try:
        for number in range(2):
            eventually(lambda number=number: time.monotonic() - begun >= number * 2 * LIFETIME_S, 60, every=0.2)
            files.add(f"file-{number}", "account", 10)
            leasectl("send", "cleanup.request", f"file-{number}", "--wait=60").check(YES)
            eventually(lambda: not files.on_disk(), 60, "the file is deleted")
        assert worker.stop() and stage.coordinator.stop()
    finally:
        worker.kill()
    logs = stage.coordinator.log_text() + worker.log()
    assert "kafka_not_authenticated" not in logs and not [one for one in tokens if one in logs]
    if source != "file":  # a process's clients share one run, for at least half of a token's lifetime
        assert 2 < runs.read_text().split().count(str(stage.coordinator.child.pid)) < (time.monotonic() - begun) / 1.5


def test_a_source_that_fails_is_named_and_retried(place, folder):
    path = folder / "token"
    failures = {
        "exit status 3: no credentials": {
            "command": "echo secret-token; echo trace >&2; echo no credentials >&2; exit 3"
        },
        "the token is empty": {"command": "true"},
        "the token has expired": {"command": f"echo {token(-5)}"},
        "expected only the token": {"command": """echo '{"access_token":"secret-token"}'"""},
        "characters that SASL does not allow": {"command": "echo secret-token-é"},
        "wrote more than 1048576 bytes": {"command": "yes secret-token"},
        f"cannot open {path}": {"file": path},
    }
    with ThreadPoolExecutor(len(failures)) as threads:
        results = threads.map(lambda source: Leasectl.of(place, **login(place, **source))("topics"), failures.values())
    for cause, done in zip(failures, results, strict=True):
        assert done.code != YES and cause in done.err and "secret-token" not in done.err, done

    coordinator = place.coordinator(**login(place, file=path)).start(wait=False)
    eventually(lambda: f"cannot open {path}" in coordinator.log_text(), 60, "the coordinator names the file")
    path.write_text(token(600))
    coordinator.wait_ready()


def test_contradictory_settings_are_refused(place):
    both = login(place, file="token", command="true")
    plain = login(place, file="token") | {"kafka_sasl_mechanism": "PLAIN"}
    assert "set only one of" in Leasectl.of(place, **both)("topics").check(CONFIGURATION).err
    assert "needs sasl.mechanism=OAUTHBEARER" in Leasectl.of(place, **plain)("topics").check(CONFIGURATION).err


def test_python_reads_results_with_a_token_callback(place):
    place.coordinator().start()
    environment = place.environment(brokers=login(place)["brokers"]) | {"PYTHONPATH": f"{ROOT}/clients/python/src"}
    assert run([sys.executable, "-B", "-c", RESULTS, token(600)], env=environment).split()[-1] == "requested"
