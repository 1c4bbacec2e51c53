"""The example application on its own PostgreSQL and MariaDB, or on the MySQL that LEASE_TEST_MYSQL names."""

import contextlib
import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from pathlib import Path

import pytest

from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK
from maven import copy, mvn
from processes import Child, free_port, run
from services import result_of, state_of, wait_for_state
from spring_builds import mysql_jdbc_url
from waiting import eventually

SALES = 10000


@pytest.fixture(scope="module")
def project(installed_java_client, tmp_path_factory):
    folder = copy("examples/spring-batch", tmp_path_factory.mktemp("application"))
    mvn(folder, "package")
    return folder


class Royalties:
    def __init__(self, place, project, database):
        self.place, self.database, self.port = place, database, free_port()
        is_mysql = hasattr(database, "jdbc_url")
        (database.script if is_mysql else database.query)((project / "schema.sql").read_text())
        path = f"{Path(place.program('leasectl')).parent}:{os.environ['PATH']}"
        for _ in range(2 if is_mysql else 1):  # Compose repeats it
            address = database.url() if is_mysql else database.uri()
            run([project / "guard.sh"], env={"PATH": path, "LEASE_APP_DATABASE": address})
        url = mysql_jdbc_url(database) if is_mysql else jdbc_url(database.conninfo)
        self.command = [*JAVA, *JVM_QUICK, "-jar", project / "target/royalties.jar", f"--server.port={self.port}"]
        self.command += [f"--spring.datasource.url={url}", "--royalties.pause=0s"]
        self.command += [f"--royalties.job={database.name}"]  # both servers use one coordinator
        self.run, self.address = f"{database.name}/2026-07", address
        self.command += [] if is_mysql else ["--royalties.ttl=15s"]
        self.starts = 0

    def start(self):
        self.starts += 1
        log = f"{self.place.folder}/{self.database.name}-{self.starts}.log"
        self.child = Child("application", self.command, log, env=self.place.environment()).start()
        eventually(lambda: self.child.must_run() or "Started App" in self.child.log_tail(999), 300, every=0.2)

    def call(self, method, path, body=None):
        with contextlib.closing(HTTPConnection("127.0.0.1", self.port, timeout=180)) as connection:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or "null")

    def can(self, statement):
        try:
            self.database.query(statement)
        except Exception as error:
            assert getattr(error, "pgcode", None) == "LE010" or " is in use by " in str(error), error
            return False
        return True

    def reset(self):
        """Makes July owed again, with the first sales and rates."""
        self.database.query("DELETE FROM payout")
        self.database.query("UPDATE sale SET amount = 100")
        self.database.query("UPDATE track_contract SET rate = 70")
        if state_of(self.place, self.run):
            who = ["--actor", "ann", "--reason", "a test", "--app-database", self.address]
            self.place.ctl("start-over", f"settlement/{self.run}", "--output-discarded", *who)

    def paid(self):
        """The number of sales, and the total."""
        return tuple(self.database.query("SELECT count(DISTINCT sale_id), sum(amount) FROM payout")[0])

    @contextlib.contextmanager
    def halfway(self):
        """The job is blocked at sale 5001 until the block ends."""
        with ThreadPoolExecutor() as threads, contextlib.closing(self.database.connect()) as brake:
            brake.cursor().execute("BEGIN")
            brake.cursor().execute("SELECT id FROM sale WHERE id = 5001 FOR UPDATE")
            answer = threads.submit(self.call, "POST", "/settlements")
            eventually(lambda: answer.done() or self.paid()[0] == SALES / 2, 120, "half is paid", every=0.1)
            assert not answer.done(), answer.result()
            yield answer, brake


@pytest.fixture(scope="module", params=["mysql", "postgresql"])
def app(request, place, project):
    server = request.getfixturevalue("postgres" if request.param == "postgresql" else "any_mysql_server")
    database = server.create_database()
    app = Royalties(place, project, database)
    app.start()
    yield app
    app.child.stop()
    database.drop()


def test_edits__are_refused_on_every_path_until_the_settlement_ends(place, app):
    app.reset()
    with app.halfway() as (settled, _):
        for type in ("album", "track", "video"):
            status, problem = app.call("PUT", f"/contracts/{type}/1?rate=60")
            assert (status, problem["run"]) == (409, app.run) and problem["holder"].startswith("royalties.")
            assert app.call("PUT", f"/contracts/{type}/1/shares", {"artist": 1})[0] == 409
            assert not app.can(f"UPDATE {type}_contract SET rate = 60")
            assert not app.can(f"INSERT INTO {type}_share VALUES (1, 'agent', 0.1)")
        assert app.call("POST", "/settlements") == (200, {"outcome": "ELSEWHERE"})
    assert settled.result() == (200, {"outcome": "FINISHED"})
    assert app.paid() == (SALES, 700000) and result_of(place, app.run, "finished")["basis"] == "unchanged"
    result = {"version": 1, "rows": {"payout.period": 2 * SALES}, "totals": {"amount": "700000.00000000"}}
    assert result_of(place, app.run, "finished")["result"] == result
    assert app.database.value("SELECT sum(amount) FROM payout WHERE payee = 'artist'") == 420000
    assert app.call("PUT", "/contracts/track/1?rate=60")[0] == 200
    assert app.call("POST", "/settlements") == (200, {"outcome": "ALREADY_FINISHED"})


def test_sale__that_is_corrected_midway_stops_the_job(place, app):
    app.reset()
    with app.halfway() as (settled, _):
        app.database.query("UPDATE sale SET amount = 200 WHERE id = 10000")
    assert settled.result()[0] == 409 and state_of(place, app.run) == "free"
    assert app.call("POST", "/settlements")[0] == 200
    assert app.paid() == (SALES, 700070)


@pytest.mark.parametrize("fault", ["pause", "kill"])
def test_fault__thaws_the_contracts_and_the_next_attempt_pays_at_one_rate(place, app, fault):
    app.reset()
    with app.halfway() as (settled, brake):
        os.kill(app.child.pid, signal.SIGSTOP if fault == "pause" else signal.SIGKILL)
        try:
            brake.cursor().execute("ROLLBACK")
            assert not app.can("UPDATE track_contract SET rate = 60")
            eventually(lambda: app.can("UPDATE track_contract SET rate = 60"), 60, "the contracts thaw", every=0.5)
            wait_for_state(place, app.run, "free")
        finally:
            if fault == "pause":
                os.kill(app.child.pid, signal.SIGCONT)
    if fault == "pause":
        assert settled.result()[0] == 409, app.child.log_tail(200)
    else:
        app.child.kill()
        app.start()
    assert app.paid() == (SALES / 2, 350000)
    assert app.call("POST", "/settlements")[0] == 200
    assert app.paid() == (SALES, 8000 * 60 + 2000 * 70) and state_of(place, app.run) == "finished"
