"""The starter as Maven installs it, in the example of 0.2.0 on Spring Boot 3, with the bean of spring.md."""

import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from datetime import datetime
from http.client import HTTPConnection
from urllib.parse import quote

import pytest

import release
from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK
from maven import mvn
from pages import snippet
from processes import Child, free_port
from services import request, result_of, state_of, wait_for_state
from waiting import eventually

SPRING = "beans.factory.annotation jdbc.core jdbc.datasource scheduling.annotation stereotype transaction.annotation"
IMPORTS = ["java.sql", "java.util", "javax.sql", "leasehold", "leasehold.spring"]
IMPORTS += [f"org.springframework.{name}" for name in SPRING.split()]


@pytest.fixture(scope="module")
def project(installed_java_client, tmp_path_factory):
    released = release.source(release.V0_2_0)
    folder = shutil.copytree(released / "examples/spring", tmp_path_factory.mktemp("application") / "spring")
    sources, pom = folder / "src/main/java/royalties", folder / "pom.xml"
    shutil.copy(released / "tests/clients/TestEndpoints.java", sources)
    version = re.search("<version>.*</version>", snippet("java.md", "dependency"))[0]
    pom.write_text(pom.read_text().replace("<version>0.1.0</version>", version))
    imports = "".join(f"import {name}.*;" for name in IMPORTS)
    (sources / "Billing.java").write_text(f"package royalties; {imports} {snippet('spring.md', 'bean')}")
    mvn(folder, "package")
    return folder


@pytest.fixture(scope="module")
def call(project, place):
    """Starts the application. Returns a function from a method and path to the status and body."""

    def call(method, path):
        with closing(HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
            connection.request(method, quote(path, safe="/?=&,"))
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or "null")

    port = free_port()
    place.database.query((project / "schema.sql").read_text())
    place.database.query("CREATE TABLE bill (month text, id int, UNIQUE (month, id) DEFERRABLE INITIALLY DEFERRED)")
    properties = {
        "server.port": port,
        "spring.datasource.url": jdbc_url(place.database.conninfo),
        "leasehold.kafka.bootstrap.servers": place.kafka.brokers,
        "leasehold.topic-prefix": place.prefix,
        "billing.cron": "* * * * * *",
        "billing.min-hold": "3s",
    }
    command = [*JAVA, *JVM_QUICK, "-jar", project / "target/royalties.jar"]
    command += [f"--{key}={value}" for key, value in properties.items()]
    application = Child("application", command, f"{place.folder}/application.log").start()
    try:
        eventually(lambda: application.must_run() or "Started App" in application.log_tail(999), 300, "it has started")
        yield call
        assert "error occurred in scheduled task" not in application.log_tail(99999)
    finally:
        assert application.stop()


@contextmanager
def settlement_in_progress(place, call, period):
    """The job blocks on its first write until the block ends."""
    with ThreadPoolExecutor() as pool, closing(place.database.connect()) as connection:
        connection.cursor().execute("BEGIN; LOCK payout")
        answer = pool.submit(call, "POST", f"/settlements/{period}")
        wait_for_state(place, period, "held")
        yield answer


def test_settlement__refuses_or_parks_edits(place, call, name):
    with settlement_in_progress(place, call, name) as settled:
        status, problem = call("PUT", "/contracts/7?rate=60")
        assert (status, problem["run"]) == (409, name)
        first_expiry = result_of(place, name, "granted")["until"]
        assert datetime.fromisoformat(problem["until"]) >= datetime.fromisoformat(first_expiry)
        assert call("POST", "/jdbc")[1] == {"RowLeasedException": name}
        assert call("PUT", "/contracts/7?rate=60&park=true")[0] == 202
        assert call("POST", "/settlements/other")[0] == 409
    assert settled.result() == (200, {"status": "COMPLETED"})
    assert place.database.value("SELECT sum(amount) FROM payout WHERE period = %s", [name]) == 250 * 700
    eventually(lambda: place.database.value("SELECT rate FROM contract WHERE id = 7") == 60, 60, "the edit is applied")
    assert call("PUT", "/contracts/7?rate=70") == (200, {"rate": 70})
    assert call("POST", f"/settlements/{name}")[0] == 409


def test_settlement__fails_if_its_lease_is_revoked_and_can_be_repeated(place, call, name):
    with settlement_in_progress(place, call, name) as settled:
        fence = result_of(place, name, "granted")["fence"]
        place.ctl("release", f"settlement/{name}", "--fence", fence, "--actor", "test", "--reason", "test")
    assert settled.result()[0] == 409
    assert place.database.query("SELECT status FROM batch_job_execution ORDER BY job_execution_id")[-1] == ("FAILED",)
    assert call("POST", f"/settlements/{name}")[0] == 200


def test_restart__is_refused_after_an_edit_unless_allowed(place, call, name):
    def failures(restart=False):
        return " ".join(call("POST", f"/instance/{name}?restart={restart}")[1])

    with settlement_in_progress(place, call, name + "other"):
        assert "HeldException" in failures()
    place.database.query("ALTER TABLE payout ADD CONSTRAINT broken CHECK (false) NOT VALID")
    assert "broken" in failures()
    place.database.query("ALTER TABLE payout DROP CONSTRAINT broken")
    place.database.query("UPDATE contract SET sales = sales + 1 WHERE id = 250")
    place.database.query("UPDATE contract SET sales = sales - 1 WHERE id = 250")
    assert "resources have changed" in failures()
    assert "BasisChangedException" in failures(restart=True) and state_of(place, name) == "finished"


def test_leased__reloads_the_entities_of_the_request_and_loses_no_change(place, call):
    rate = "SELECT rate FROM contract WHERE id = 2"
    assert call("POST", "/cached?rate=55") == (200, None)
    assert place.database.value(rate) == 55
    assert "unsaved changes" in call("POST", "/unsaved?rate=44")[1]["IllegalStateException"]
    assert place.database.value(rate) == 44
    place.database.query("UPDATE contract SET rate = 70")


def test_scheduled__is_skipped_for_its_own_name_but_not_for_another_lease(place, call, name):
    with settlement_in_progress(place, call, "report"):
        assert call("POST", "/report") == (200, None)
    with settlement_in_progress(place, call, name):
        assert name in call("POST", "/report")[1]["HeldException"]


def test_leased__finishes_only_after_the_commit(place, call):
    assert "DuplicateKeyException" in call("POST", "/bill/7월?ids=1,1")[1]
    assert state_of(place, "bill-7월") == "free"
    assert call("POST", "/bill/7월?ids=1,2") == (200, None)
    assert result_of(place, "bill-7월", "granted")["unguarded"] == ["account"]
    assert place.database.value("SELECT count(*) FROM bill") == 2
    assert "FinalException" in call("POST", "/bill/7월?ids=1,2")[1]


def test_leased__refuses_uses_that_would_not_be_protected(call):
    assert "transaction" in call("POST", "/nested")[1]["IllegalStateException"]
    assert "#mnoth is null" in call("POST", "/misspelled")[1]["IllegalArgumentException"]


def test_scheduled__runs_again_and_is_skipped_while_held(place, call):
    query = "SELECT count(*) FROM lease.timeline WHERE subject = 'nightly' AND event = %s"
    for event in ("finished", "held"):
        eventually(lambda event=event: place.database.value(query, [event]) >= 2, 60, f"it was {event} twice")


def test_item_handler__works_under_the_configured_name(place, call, name):
    request(place, name, kind="delivery")
    assert result_of(place, name, "finished")["holder"].startswith("royalties.")
