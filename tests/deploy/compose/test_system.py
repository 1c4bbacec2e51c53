"""docker-compose.yml with all of its profiles, as one story: a file is removed, messages are delivered, the demo runs against it, each container is
killed and it heals, and it is upgraded from an older image with work in flight.

The tests run in the order in which they stand here. Images that no registry gives have stand-ins; see images.py."""
import json
import os
import re
import sys
import tempfile

import pytest

import test_compose as basics      # which puts tests/support on the path
import images
import stack as stacks
from engine import Engine, missing
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.needs("docker")]

PROFILES = ("workers", "examples", "metrics")
PREVIOUS, OLDER_IMAGE, NEWER_IMAGE = "0.0.9", "leasehold:previous", "leasehold:next"
ROOT = stacks.ROOT
LIMIT = basics.UP_LIMIT
WITH_HEALTH = ("postgres", "kafka", "coordinator-1", "coordinator-2", "prometheus", "grafana")
WITHOUT = ("file-worker", "delivery-worker", "inbox", "producer", "results")
tell = basics.tell


@pytest.fixture(scope="module", name="project")
def fixture_project():
    reason = missing()
    if reason:
        pytest.fail(f"the compose tests cannot run: {reason}", pytrace=False)
    with tempfile.TemporaryDirectory(prefix="lease-project-") as folder:
        yield stacks.copy_project(f"{folder}/leasehold")


@pytest.fixture(scope="module", name="stack")
def fixture_stack(project, request):
    name = images.names_in(f"{project}/docker-compose.yml")["leasehold"]
    with Engine("host") as builder:
        images.build_version(builder, project, PREVIOUS, OLDER_IMAGE, tell)
        images.build(builder, project, tell, PROFILES)

    def begin_with_the_older(engine):
        engine.docker("tag", name, NEWER_IMAGE)
        engine.docker("tag", OLDER_IMAGE, name)

    with stacks.running(project, tell, lambda: request.session.testsfailed, PROFILES, begin_with_the_older) as stack:
        yield stack
    basics.check_nothing_is_left(stack.engine)


def sql(stack, database, text):
    code, said = stack.run_in("postgres", "psql", "--no-psqlrc", "-qtA", "-v", "ON_ERROR_STOP=1", "-U", "lease_admin", "-d", database, "-c", text)
    assert code == 0, text
    return said.strip()


def page(stack, port, path="/metrics"):
    """What somebody on the host gets."""
    program = f"import urllib.request; print(urllib.request.urlopen('http://127.0.0.1:{port}{path}', timeout=20).read().decode())"
    return stack.engine.inside(sys.executable, "-c", program)


def wait_for_all(stack):
    stack.wait_healthy(*WITH_HEALTH, limit=LIMIT)
    for service in WITHOUT:
        eventually(lambda: stack.inspect(service)["State"]["Running"], LIMIT, f"{service} runs", every=0.5)


def delivered(stack):
    """Messages that the receiver took in; each has a name of its own."""
    return re.findall(r"^took (\S+)", stack.logs("inbox"), re.MULTILINE)


def wait_for_more_deliveries(stack):
    before = len(delivered(stack))
    eventually(lambda: len(delivered(stack)) > before, LIMIT, "another message is delivered", every=1)


def test_everything_comes_up(stack):
    wait_for_all(stack)
    for service in ("file-server", "file-volume"):
        assert stack.inspect(service)["State"]["ExitCode"] == 0, service
    tell("everything is up")


def test_the_console_needs_the_token_of_the_secrets(stack):
    token = stack.run_in("coordinator-1", "cat", "/run/secrets/console_token")[1].strip()
    program = ("import http.client, sys; link = http.client.HTTPConnection('127.0.0.1:9466', timeout=20);"
               "link.request('GET', '/api/v1/kinds', headers={'Authorization': 'Bearer ' + sys.argv[1]}); print(link.getresponse().status)")
    assert [stack.engine.inside(sys.executable, "-c", program, given).strip() for given in (token, "other")] == ["200", "401"]


def test_a_worker_without_its_volume_finds_nothing(stack):
    """What the image itself had there would pass for a volume whose files are all gone."""
    assert stack.engine.docker("run", "--rm", stack.inspect("file-worker")["Config"]["Image"], "ls", "-A", "/srv/files") == ""
    assert stack.run_in("file-worker", "ls", "-A", "/srv/files") == (0, ".mounted\n")


def test_a_file_is_removed_by_the_file_worker(stack):
    assert stack.run_in("file-worker", "sh", "-ec", "mkdir /srv/files/a1; touch /srv/files/a1/.mounted; echo text >/srv/files/a1/f1.v0")[0] == 0
    sql(stack, "files", "SELECT fileserver.open_account('a1', 1000); SELECT fileserver.store('f1', 'a1', 5, 'a1/f1.v0')")
    assert stack.run_in("coordinator-1", "leasectl", "send", "cleanup.request", "f1", "--wait=60")[0] == 0
    eventually(lambda: sql(stack, "files", "SELECT state FROM fileserver.file WHERE file = 'f1'") == "deleted", LIMIT, "f1 is settled", every=0.5)
    eventually(lambda: stack.run_in("file-worker", "test", "-e", "/srv/files/a1/f1.v0")[0] == 1, LIMIT, "f1 is gone", every=0.5)


def test_what_the_producer_asks_for_is_delivered_and_answered(stack):
    wait_for_more_deliveries(stack)
    eventually(lambda: " finished delivery/message-" in stack.logs("results"), LIMIT, "its answer is read", every=1)


def test_prometheus_and_grafana_have_what_they_need(stack):
    def sees_both():
        answer = json.loads(page(stack, 9090, "/api/v1/query?query=up"))
        return [row["value"][1] for row in answer["data"]["result"]] == ["1", "1"]
    eventually(sees_both, LIMIT, "Prometheus sees both coordinators", every=1)
    rules = json.loads(page(stack, 9090, "/api/v1/rules"))["data"]["groups"]
    assert [rule["name"] for group in rules for rule in group["rules"] if rule["health"] == "err"] == []
    assert json.loads(page(stack, 3000, "/api/datasources"))[0]["url"] == "http://prometheus:9090"


def test_the_demo_runs_against_it(stack, project):
    with open(f"{project}/deploy/secrets/admin_password", encoding="ascii") as secret:
        server = f"host=localhost dbname=lease user=lease_admin password={secret.read().strip()}"
    said = stack.engine.inside(sys.executable, f"{ROOT}/tools/local/system.py", "--broker", "localhost:9092", "--database", server,
                               "--build", f"{ROOT}/build", "demo", limit=600)
    assert "see README.md for next steps" in said
    tell("the demo ran")


def test_up_applies_a_changed_view_beside_running_coordinators(stack):
    """As if the image had brought a file that the database does not know yet.

    It comes before the kills: after one of PostgreSQL, an idle lane may reconnect during this test, and rightly refuse the false checksum."""
    sql(stack, "lease", "UPDATE lease.flyway_schema_history SET checksum = checksum + 1 WHERE script = 'views/R__views.sql'")
    started = [stack.inspect(service)["State"]["StartedAt"] for service in basics.COORDINATORS]
    stack.up()
    assert stack.inspect("init")["State"]["ExitCode"] == 0
    stack.compose("run", "--rm", "--no-deps", "init", "leasectl", "migrate", "validate")
    assert started == [stack.inspect(service)["State"]["StartedAt"] for service in basics.COORDINATORS]
    wait_for_all(stack)
    tell("it is migrated")


@pytest.mark.parametrize("service", ("coordinator-1", "coordinator-2", "delivery-worker", "file-worker", "inbox", "kafka", "postgres"))
def test_it_heals_when_one_is_killed(stack, service):
    before = stack.inspect(service)["RestartCount"]
    stack.engine.end_main_process(stack.container(service))
    eventually(lambda: stack.inspect(service)["RestartCount"] > before, LIMIT, f"{service} is started again", every=0.5)
    wait_for_all(stack)
    code, result = basics.start(stack, "coordinator-1", f"after-{service}", "alice")
    assert (code, result["outcome"]) == (0, "granted")
    wait_for_more_deliveries(stack)
    tell(f"{service} was killed, and it heals")


def test_an_upgrade_with_work_in_flight_loses_nothing(stack):
    image = stack.inspect("coordinator-1")["Config"]["Image"]
    grant = "/tmp/grant.json"
    assert f'version="{PREVIOUS}"' in page(stack, 9464)
    assert stack.run_in("coordinator-1", "leasectl", "send", "settlement.start", "long-run", "holder=alice", "ttl_ms=3000000", "--wait=60",
                        f"--grant-to={grant}")[0] == 0
    held = stack.run_in("coordinator-1", "cat", grant)[1]
    stack.engine.docker("tag", NEWER_IMAGE, image)
    # One after the other: the old and the new version share the work meanwhile.
    for service, port in (("coordinator-1", 9464), ("coordinator-2", 9465)):
        stack.up("--no-deps", service)
        stack.wait_healthy(service, limit=LIMIT)
        assert f'version="{PREVIOUS}"' not in page(stack, port)
        wait_for_more_deliveries(stack)
        tell(f"{service} is upgraded")
    stack.up("--no-deps", "delivery-worker", "file-worker")
    wait_for_more_deliveries(stack)
    # What was granted by the old version is finished under the new one.
    stack.run_in("coordinator-2", "sh", "-ec", 'umask 077; printf %s "$1" >/tmp/grant.json', "sh", held)
    code, said = stack.run_in("coordinator-2", "leasectl", "send", "settlement.finish", f"--grant={grant}", "--wait=60", "-o", "json")
    assert (code, json.loads(said)["outcome"]) == (0, "finished")
    # And all that was asked for meanwhile is done.
    stack.compose("stop", "producer")
    eventually(lambda: sql(stack, "lease", "SELECT count(*) FROM lease.leases WHERE kind = 'delivery' AND state <> 'finished'") == "0", LIMIT,
               "everything that was asked for is delivered", every=1)


def test_everything_stops_when_it_is_asked(stack):
    stack.compose("stop", "delivery-worker", "file-worker", "coordinator-1", "coordinator-2")
    for service in ("delivery-worker", "file-worker", "coordinator-1", "coordinator-2"):
        assert stack.inspect(service)["State"]["ExitCode"] == 0, service
