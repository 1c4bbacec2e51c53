"""The profile `royalties` of docker-compose.yml, by the commands of examples/spring-batch/README.md.

The tests run in the order in which they stand here."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

import images
import stack as stacks
from engine import Engine
from test_compose import check_nothing_is_left, project, tell  # noqa: F401
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.needs("docker")]

PROFILES = ("royalties",)
EDIT = "/contracts/track/1?rate=60"
REQUEST = """
import http.client, sys
connection = http.client.HTTPConnection("127.0.0.1", 8080, timeout=240)
connection.request(*sys.argv[1:])
response = connection.getresponse()
print(response.status, response.read().decode())
"""


@pytest.fixture(scope="module")
def stack(project, request):  # noqa: F811
    with Engine("host") as builder:
        images.build(builder, project, tell, PROFILES)
    with stacks.running(
        project, tell, lambda: request.session.testsfailed, PROFILES, words=("--wait", "royalties")
    ) as stack:
        yield stack
    check_nothing_is_left(stack.engine)


def ask(stack, method, path):
    """From the host. Returns the status and the body."""
    status, body = stack.engine.inside(sys.executable, "-c", REQUEST, method, path, limit=300).split(" ", 1)
    return int(status), json.loads(body.strip() or "null")


def sql(stack, statement):
    """The client's output, or its error."""
    client = 'MYSQL_PWD=$(cat /run/secrets/mysql_password) mysql --user=root royalties -Ne "$0" 2>&1'
    return stack.run_in("mysql", "sh", "-c", client, statement)[1].strip()


def test_settlement__freezes_the_contracts_and_pays_at_one_rate(stack):
    with ThreadPoolExecutor(1) as pool:
        settling = pool.submit(ask, stack, "POST", "/settlements")
        eventually(lambda: settling.done() or sql(stack, "SELECT COUNT(*) FROM payout") != "0", 120, "a chunk is paid")
        status, problem = ask(stack, "PUT", EDIT)
        assert (status, problem["run"]) == (409, "royalties/2026-07")
        assert "(LE010)" in sql(stack, "UPDATE album_share SET ratio = 0.5")
        assert settling.result() == (200, {"outcome": "FINISHED"})
    assert sql(stack, "SELECT SUM(amount) FROM payout") == "700000.00000000"
    assert (ask(stack, "PUT", EDIT)[0], ask(stack, "POST", "/settlements")[0]) == (200, 200)


def test_second_up__keeps_the_data_and_the_guards(stack):
    stack.compose("stop", "royalties", "mysql")
    stack.up("--wait", "royalties")
    stack.compose("run", "--rm", "--no-deps", "royalties-guard", "leasectl", "guard", "check")
    assert sql(stack, "SELECT rate FROM track_contract") == "60.00"
    assert ask(stack, "POST", "/settlements") == (200, {"outcome": "ALREADY_FINISHED"})


def test_containers__are_confined_and_show_no_password(stack, project):  # noqa: F811
    with open(f"{project}/deploy/secrets/mysql_password", encoding="ascii") as secret:
        password = secret.read().strip()
    for service in ("mysql", "royalties-guard", "royalties"):
        container = stack.inspect(service)
        assert container["HostConfig"]["CapDrop"] == ["ALL"] and container["Config"]["User"] not in ("", "root")
        assert password not in json.dumps(container) + stack.logs(service)
