"""The packages in a system that has nothing else: they install, a coordinator works there by the configuration that comes with them, and
what is left after their removal is configuration. And strangers' programs are built with the library's.

The tests of the small system tell one story and run in the order in which they stand here."""
import json
import os
import re
import shutil
import socket
import tempfile

import pytest

import stranger
from debian import System, on_this_machine
from processes import Child
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("packages")]

CONFIGURATION = "/etc/leasehold/coordinator.conf"
CTL = ("leasectl", "--config", CONFIGURATION)
PROGRAMS = ("leasectl", "lease-coordinator", "lease-worker", "lease-royalty")


@pytest.fixture(name="system", scope="module")
def fixture_system():
    folder = tempfile.mkdtemp(prefix="lease-system-")
    try:
        yield System(folder, print)
    finally:
        shutil.rmtree(folder)


@pytest.fixture(name="manager")
def fixture_manager():
    """The socket of a service manager, and what was said to it."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.bind(f"\0leasehold-manager-{os.getpid()}")
        listener.setblocking(False)
        yield listener


def hears(manager, word):
    """Has the manager been told `word` since it was asked last?"""
    try:
        while word not in manager.recv(4096).decode().splitlines():
            pass
        return True
    except BlockingIOError:
        return False


def test_the_smallest_system_takes_them(system):
    system.run("apt-get", "-qq", "update")
    system.run("sh", "-c", "apt-get -qq install --yes --no-install-recommends /packages/*.deb", limit=800)
    assert system.run("dpkg", "--audit") == ""
    for program in PROGRAMS:
        assert "usage: " in system.run(program, "--help").lower()
    for account in ("leasehold", "lease-worker"):
        assert system.run("getent", "passwd", account).strip().endswith("/usr/sbin/nologin")


def test_leasectl_guards_a_table_in_mariadb_and_reads_csv_there(system, mysql_database):
    mysql_database.query("CREATE TABLE deal (id int PRIMARY KEY, rate int)")
    there = ("--app-database", mysql_database.url())
    system.run("leasectl", "guard", "add", "deal", "--type", "deal", "--columns", "rate", *there)
    assert "no findings" in system.run("leasectl", "guard", "check", *there)
    system.write("/root/items.csv", 'name,size\n"a,b",1\n')
    assert "a,b" in system.run("leasectl", "request", "cleanup", "/root/items.csv", "--dry-run")


def configure(system, place):
    """As the comments of the file that comes with the package say."""
    text = re.sub(r"(?m)^brokers = .*$", f"brokers = {place.kafka.brokers}\ntopic_prefix = {place.prefix}", system.read(CONFIGURATION))
    system.write(CONFIGURATION, text)
    system.write("/etc/leasehold/token_key", place.token_key, "root:leasehold", "640")
    system.write("/root/owner", place.database.conninfo, mode="600")
    system.run(*CTL, "--database-file", "/root/owner", "migrate")
    system.run(*CTL, "--database-file", "/root/owner", "topics", "apply", "--wait", "240")      # a busy broker makes them and does not answer in time
    system.write("/etc/leasehold/database", place.database.login("lease_coordinator"), "root:leasehold", "640")


def test_a_coordinator_works_there_by_its_unit_and_its_configuration(system, bare_place, manager):
    configure(system, bare_place)
    unit = system.read("/usr/lib/systemd/system/lease-coordinator.service")
    words = re.search(r"^ExecStart=(.*)$", unit, re.MULTILINE).group(1).split()
    log = os.path.join(bare_place.folder, "coordinator.log")
    coordinator = Child("coordinator", system.command(*words, "--http", "127.0.0.1:0", user="leasehold"), log,
                        env={"NOTIFY_SOCKET": "@" + manager.getsockname()[1:].decode(), "WATCHDOG_USEC": "3000000"}).start()
    try:
        eventually(lambda: coordinator.must_run() or hears(manager, "READY=1"), 120, "the coordinator says that it is ready")
        eventually(lambda: hears(manager, "WATCHDOG=1"), 60, "the coordinator says that it is alive")
        answer = json.loads(system.run(*CTL, "send", "settlement.start", "run-1", "holder=me", "ttl_ms=60000", "--wait=60", "-o", "json"))
        assert answer["outcome"] == "granted"
        assert "run-1" in system.run(*CTL, "ls")
        assert coordinator.stop(60) and coordinator.returncode() == 0, coordinator.log_tail()
        assert hears(manager, "STOPPING=1")
    except BaseException:
        print(coordinator.log_tail())
        raise
    finally:
        coordinator.kill()


def test_what_is_left_after_their_removal_is_configuration(system, packages):
    system.run("apt-get", "-qq", "remove", "--yes", *packages)
    files = {path for package in packages.values() for path in package.files()}
    left = {path for path in files if os.path.lexists(f"{system.folder}{path}")}
    assert left == {path for package in packages.values() for path in package.conffiles()} != set()
    system.run("dpkg", "--purge", *packages)      # of those without configuration nothing is known any more
    assert sorted(os.listdir(f"{system.folder}/etc/leasehold")) == ["database", "token_key"], "what its administrator wrote stays"


def test_strangers_programs_are_built_with_the_library(packages, tmp_path):
    layer, shared = tmp_path / "layer", tmp_path / "shared"
    layer.mkdir()
    shared.mkdir()
    stranger.settle(shared)
    for name in ("liblease-worker0", "liblease-worker-dev"):
        shutil.copy(packages[name].path, shared)
    said = on_this_machine(layer, shared, """
        dpkg --install /mnt/*.deb >/dev/null
        cd /mnt
        cc -std=c11 -Wall -Wextra -Werror program.c -o by-pkg-config $(pkg-config --cflags --libs lease-worker)
        cmake -S . -B build >/dev/null
        cmake --build build >/dev/null
        for program in ./by-pkg-config build/shared build/static build/plus; do "$program"; done
    """)
    assert said == stranger.SAYS * 4
