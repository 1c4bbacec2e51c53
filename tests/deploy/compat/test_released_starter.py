"""The Spring application of 0.2.0: through a rolling upgrade with its own starter, and then with the current one."""

import contextlib
import fcntl
import json
import re
import shutil
import zipfile
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from pathlib import Path

import pytest

import release
from cache import cached
from fixtures import folder_of
from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK, cache_folder
from pages import blocks
from place import Place
from processes import Child, free_port, run
from rolling import released_deployment
from signatures import java_members
from waiting import eventually

SPRING = "beans.factory.annotation jdbc.core jdbc.datasource scheduling.annotation stereotype transaction.annotation"
IMPORTS = ["java.sql", "java.util", "javax.sql", "leasehold", "leasehold.spring"]
IMPORTS += [f"org.springframework.{name}" for name in SPRING.split()]
REACTOR = """<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>all</artifactId>
<version>1</version><packaging>pom</packaging><modules><module>java</module><module>app</module></modules></project>"""


def package(folder, library):
    """Builds the released example, with its guide's bean, on the starter of `library`. Installs nothing."""
    released = release.source(release.V0_2_0)
    shutil.copytree(library / "clients/java", folder / "java", ignore=shutil.ignore_patterns("target"))
    app = shutil.copytree(released / "examples/spring", folder / "app")
    shutil.copy(released / "tests/clients/TestEndpoints.java", app / "src/main/java/royalties")
    bean = blocks((released / "docs/java.md").read_text(encoding="utf-8"), "java")[-1][2]
    imports = "".join(f"import {name}.*;" for name in IMPORTS)
    (app / "src/main/java/royalties/Billing.java").write_text(f"package royalties; {imports} {bean}")
    version = re.search("<version>.*?</version>", (folder / "java/pom.xml").read_text())[0]
    (app / "pom.xml").write_text((app / "pom.xml").read_text().replace("<version>0.1.0</version>", version))
    (folder / "pom.xml").write_text(REACTOR)
    with open(Path(cache_folder(), "maven.lock"), "w") as lock:  # builds share the local repository
        fcntl.flock(lock, fcntl.LOCK_EX)
        command = ["mvn", "--quiet", "--batch-mode", "-Dmaven.test.skip", "package"]
        run(command, cwd=folder, env={"MAVEN_OPTS": " ".join(JVM_QUICK)}, limit=1200)
    with zipfile.ZipFile(app / "target/royalties.jar") as jar:
        jar.extractall(folder)
    return folder


@pytest.fixture(scope="module")
def released():
    return cached(
        f"release-{release.V0_2_0[:7]}-spring", lambda folder: package(folder, release.source(release.V0_2_0))
    )


@pytest.fixture(scope="module")
def current(tmp_path_factory):
    return package(tmp_path_factory.mktemp("current"), release.ROOT)


@pytest.fixture(scope="module")
def site(request, postgres, kafka, build):
    with released_deployment(Place(postgres, kafka, build, folder_of(request, build))) as site:
        site.database.query((site.released / "examples/spring/schema.sql").read_text())
        site.database.query("CREATE TABLE bill (month text, id int)")
        yield site


@contextlib.contextmanager
def application(site, classes, libraries, log):
    """Yields a function from a method and a path to the status and body."""

    def call(method, path):
        with contextlib.closing(HTTPConnection("127.0.0.1", port, timeout=300)) as connection:
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or "null")

    port = free_port()
    properties = {
        "server.port": port,
        "spring.datasource.url": jdbc_url(site.database.conninfo),
        "leasehold.kafka.bootstrap.servers": site.new.kafka.brokers,
        "leasehold.topic-prefix": site.new.prefix,
        "billing.cron": "* * * * * *",
        "billing.min-hold": "2s",
    }
    classpath = f"{classes}/BOOT-INF/classes:{libraries}/BOOT-INF/lib/*"
    command = [*JAVA, *JVM_QUICK, "-cp", classpath, "royalties.Application"]
    child = Child("application", command + [f"--{key}={value}" for key, value in properties.items()], log).start()
    try:
        eventually(lambda: child.must_run() or "Started App" in child.log_tail(9999), 300, "it has started", every=0.2)
        yield call
        assert "error occurred in scheduled task" not in child.log_tail(99999)
    finally:
        child.stop()


def check_application(site, call, name, during_the_settlement):
    database = site.database
    with ThreadPoolExecutor() as threads, contextlib.closing(database.connect()) as connection:
        connection.cursor().execute("BEGIN; LOCK payout")  # the job blocks on its first write
        settled = threads.submit(call, "POST", f"/settlements/{name}")
        eventually(lambda: site.lease(name) == ("held",), 60, "the settlement has started")
        during_the_settlement()
        status, problem = call("PUT", "/contracts/7?rate=60")
        assert (status, problem["run"]) == (409, name)
        assert call("POST", "/jdbc")[1] == {"RowLeasedException": name}
        assert call("POST", "/settlements/other")[0] == 409
    assert settled.result() == (200, {"status": "COMPLETED"})
    assert database.value("SELECT sum(amount) FROM payout WHERE period = %s", [name]) == 250 * 700

    assert call("POST", f"/bill/{name}?ids=1,2") == (200, None)
    assert "FinalException" in call("POST", f"/bill/{name}?ids=1,2")[1]
    assert database.value("SELECT count(*) FROM bill WHERE month = %s", [name]) == 2
    site.new.ctl("send", "delivery.request", f"mail-{name}")
    eventually(lambda: site.lease(f"mail-{name}") == ("finished",), 60, "the handler has finished the item")
    nightly = "SELECT count(*) FROM lease.timeline WHERE subject = 'nightly' AND event = 'finished'"
    before = database.value(nightly)
    eventually(lambda: database.value(nightly) >= before + 2, 60, "the scheduled job has run twice more", every=0.1)
    assert site.expired() == []


def test_released_starter_works_through_the_upgrade(site, released, folder):
    with application(site, released, released, folder / "application.log") as call:
        check_application(site, call, "released", site.upgrade)


def test_released_classes_run_with_the_current_starter(site, released, current, folder):
    site.load_gate(release.ROOT)
    with application(site, released, current, folder / "application.log") as call:
        check_application(site, call, "current", lambda: None)


def test_starter_keeps_its_public_members(released, current):
    old, new = (java_members(built / "java/spring-boot-starter/target/classes") for built in (released, current))
    assert ("leasehold.spring.Leased", "public abstract java.lang.String minHold()") in old
    assert old - new == set()
