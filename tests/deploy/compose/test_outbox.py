"""The profile `outbox` of docker-compose.yml, by the commands in its comments, for the file server's database.

The tests run in the order in which they stand here."""

from pathlib import Path

import pytest

import images
import stack as stacks
from engine import Engine
from test_compose import UP_LIMIT, check_nothing_is_left, project, tell  # noqa: F401
from test_system import page, sql
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.needs("docker")]

PROFILES = ("workers", "outbox")


@pytest.fixture(scope="module")
def stack(project, request):  # noqa: F811
    with Engine("host") as builder:
        images.build(builder, project, tell, PROFILES)
    first = ("file-worker", "coordinator-1")
    with stacks.running(project, tell, lambda: request.session.testsfailed, PROFILES, words=first) as stack:
        secrets = Path(project, "deploy/secrets")
        password = (secrets / "admin_password").read_text().strip()
        (secrets / "app_database").write_text(f"postgresql://lease_admin:{password}@postgres/files\n")
        stack.compose("run", "--rm", "forwarder", "leasectl", "outbox", "install")
        stack.up("--wait", "forwarder")
        stack.run_in("file-worker", "sh", "-ec", "mkdir /srv/files/a1; touch /srv/files/a1/.mounted")
        sql(stack, "files", "SELECT fileserver.open_account('a1', 1000)")
        yield stack
    check_nothing_is_left(stack.engine)


def delete(stack, name):
    path = f"a1/{name}.v0"
    assert stack.run_in("file-worker", "sh", "-ec", f"echo text >/srv/files/{path}")[0] == 0
    sql(stack, "files", f"SELECT fileserver.store('{name}', 'a1', 5, '{path}')")
    sql(stack, "files", f"SELECT lease_outbox.enqueue('cleanup', '{name}')")
    eventually(lambda: sql(stack, "files", "TABLE lease_outbox.item") == "", UP_LIMIT, "the row has ended", every=0.5)
    assert stack.run_in("file-worker", "test", "-e", f"/srv/files/{path}")[0] == 1


def test_enqueued_file__is_deleted_and_counted(stack):
    delete(stack, "first")
    assert 'kind="cleanup"' in page(stack, 9467)


def test_killed_forwarder__is_started_again(stack):
    stack.engine.end_main_process(stack.container("forwarder"))
    eventually(lambda: stack.inspect("forwarder")["RestartCount"] == 1, UP_LIMIT, "it is started again", every=0.5)
    delete(stack, "second")


def test_forwarder__is_unhealthy_without_its_database_and_stops_when_asked(stack):
    stack.compose("stop", "postgres")
    eventually(lambda: not stack.is_healthy("forwarder"), UP_LIMIT, "it is unhealthy", every=0.5)
    stack.compose("start", "postgres")
    stack.wait_healthy("forwarder", limit=UP_LIMIT)
    stack.compose("stop", "forwarder")
    assert stack.inspect("forwarder")["State"]["ExitCode"] == 0
