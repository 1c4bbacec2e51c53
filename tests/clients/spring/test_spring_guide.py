"""The snippets of docs/clients/spring.md in one web application, which reaches Kafka through SASL over TLS."""

import json
import secrets
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection

import pytest

from fixtures import folder_of
from harness import Place
from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK
from leasectl import small_topics
from pages import snippets
from processes import Child, free_port
from secured_kafka import PASSWORD, authority, kafka  # noqa: F401
from services import result_of, state_of
from shops import postgresql_shop
from spring_builds import CLIENTS, compile_java, join, libraries, starter
from waiting import eventually

SPRING = """beans.factory.annotation context.annotation http jdbc.core transaction web.bind.annotation
batch.core.job.builder batch.core.repository batch.core.step.builder"""
BATCH = {3: "core core.explore repeat", 4: "core.job core.step infrastructure.repeat"}
CLASSES = "leasehold.Leasehold leasehold.spring.* org.apache.ibatis.annotations.* org.jooq.DSLContext org.jooq.impl.DSL"


def build_server(boot, folder):
    packages = [*SPRING.split(), *(f"batch.{name}" for name in BATCH[boot].split())]
    imports = [*CLASSES.split(), *(f"org.springframework.{name}.*" for name in packages)]
    code = "".join(snippets("spring.md", "batch", "edits"))
    if boot == 3:
        code = code.replace("JobListener6", "JobListener").replace("lease(JobRepository", "lease(JobExplorer")
    (folder / "Guide.java").write_text("".join(["package web;", *(f"import {name};" for name in imports), code]))
    (folder / "application.properties").write_text("".join(snippets("spring.md", "kafka", "monitoring")))
    classpath = starter() + libraries(boot, is_web=True)
    return join(
        [
            compile_java("web", [CLIENTS / "spring/web/Server.java", folder / "Guide.java"], classpath),
            folder,
            *classpath,
        ]
    )


@pytest.fixture(scope="module", params=[3, 4])
def boot(request):
    return request.param


@pytest.fixture(scope="module")
def place(request, boot, postgres, kafka, build):  # noqa: F811
    with closing(Place(postgres, kafka, build, folder_of(request, build))) as place:
        place.copy_schema()
        small_topics(place).coordinator().start()
        yield place


@pytest.fixture(scope="module")
def shop(place):
    shop = postgresql_shop(place.database, is_separate=False).create().guard(place)
    shop.query("INSERT INTO contract (id, rate) VALUES (1, 70), (2, 70)")
    return shop


@pytest.fixture(scope="module")
def call(boot, place, shop, authority, tmp_path_factory):  # noqa: F811
    """Starts the application. Returns a function from a method and path to the status and body."""

    def call(method, path, **headers):
        with closing(HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
            connection.request(method, path, headers=headers)
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read() or "null")

    port = free_port()
    properties = {
        "server.address": "127.0.0.1",
        "server.port": port,
        "spring.datasource.url": jdbc_url(place.database.conninfo),
        "spring.batch.jdbc.initialize-schema": "always",
        "logging.level.org.apache.kafka": "WARN",
        "leasehold.topic-prefix": place.prefix,
        "leasehold.answer-timeout": "90s",
    }
    command = [*JAVA, *JVM_QUICK, "-cp", build_server(boot, tmp_path_factory.mktemp("web")), "web.Server", "month=july"]
    command += [f"--{key}={value}" for key, value in properties.items()]
    login = {"KAFKA_BROKERS": f"localhost:{place.kafka.ports['SASL']}", "KAFKA_PASSWORD": PASSWORD}
    login |= {"KAFKA_CA_FILE": authority.certificate}
    server = Child("server", command, f"{place.folder}/server.log", env=login).start()
    try:
        eventually(lambda: server.must_run() or "Job: [" in server.log_tail(999), 300, "it has launched the job")
        eventually(lambda: server.must_run() or state_of(place, "july") == "finished", 120, "the job has finished")
        yield call
    finally:
        server.stop()


def test_job__is_a_run_over_the_table(call, place, shop):
    assert shop.paid(1) == [70] and result_of(place, "july", "finished")["basis"] == "unchanged"


def test_edits__through_mybatis_and_jooq_get_409_until_the_run_ends(call, shop):
    assert call("POST", "/hold/august/2")[0] == 200
    for method in ("PUT", "DELETE"):
        status, problem = call(method, "/contracts/2?rate=60")
        assert (status, problem["detail"]) == (409, "contract/2 is in use by august")
    assert call("POST", "/finish")[0] == call("PUT", "/contracts/2?rate=60")[0] == 200
    assert shop.query("SELECT rate FROM contract WHERE id = 2") == [(60,)]
    assert call("DELETE", "/contracts/2")[0] == 200 and not shop.query("SELECT 1 FROM contract WHERE id = 2")


def test_a_run__is_metered_and_continues_the_trace_of_its_request(call, place):
    def finished():
        _, meter = call("GET", "/actuator/metrics/leasehold.runs?tag=outcome:finished")
        return next(one["value"] for one in meter["measurements"] if one["statistic"] == "COUNT")

    trace = secrets.token_hex(16)
    assert call("POST", "/hold/traced/1", traceparent=f"00-{trace}-{secrets.token_hex(8)}-01")[0] == 200
    before = finished()
    assert call("POST", "/finish")[0] == 200 and finished() == before + 1
    query = "SELECT traceparent FROM lease.timeline WHERE subject = 'traced' AND event = 'granted'"
    assert trace in place.database.value(query)


def test_health__is_503_while_commands_go_unanswered(call, place):
    def health():
        status, body = call("GET", "/actuator/health")
        return status, body["components"]["leasehold"]["status"]

    assert health() == (200, "UP")
    place.coordinators[0].stop()
    with ThreadPoolExecutor() as pool:
        held = pool.submit(call, "POST", "/hold/unanswered/1")
        eventually(lambda: health() == (503, "DOWN"), 60, "it is down", every=0.5)
        place.coordinator().start()
        assert held.result()[0] == 200
    eventually(lambda: health() == (200, "UP"), 60, "it is up", every=0.5)
    call("POST", "/finish")
