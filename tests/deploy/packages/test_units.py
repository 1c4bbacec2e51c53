# ctest: LABEL packages,long TIMEOUT 1200 TAKES 90
"""The packaged units work under a real systemd, with their sandboxes in force, in a systemd-nspawn container."""

import os
import re
import tempfile

import pytest

from debian import System
from fileserver import FileServer
from processes import Child, descendants, run
from test_installed_packages import configure
from waiting import eventually

WORKER = "lease-worker@cleanup"
WORKER_CONFIGURATION = "/etc/leasehold/worker-cleanup.conf"
FORWARDER = "lease-forwarder@app"
FORWARDER_CONFIGURATION = "/etc/leasehold/forwarder-app.conf"


@pytest.fixture
def system():
    with tempfile.TemporaryDirectory(prefix="lease-units-") as folder:
        root = System(folder, print)
        root.run("apt-get", "-qq", "update")
        root.run("sh", "-c", "apt-get -qq install --yes --no-install-recommends systemd /packages/leasehold-*.deb")
        yield root


@pytest.fixture
def inside(system, folder):
    """Boots the system, without its timers and other services, and returns a function that runs a command in it."""
    options = ["--register=no", "--link-journal=no", f"--directory={system.folder}"]
    if not os.path.isdir("/run/systemd/system"):
        options.append("--keep-unit")  # no service manager on the host can give the container a scope
    command = ["systemd-nspawn", *options, "--boot", "--", "systemd.unit=sysinit.target"]
    container = Child("systemd-nspawn", command, folder / "boot.log", death_signal="TERM").start()

    def execute(*words):
        return run(["nsenter", "--all", "--target", descendants(container.pid)[0], *words], limit=120)

    try:
        eventually(
            lambda: container.must_run() or "System Initialization" in container.log_tail(), 120, "systemd has booted"
        )
        yield execute
        print(execute("journalctl", "--no-pager", "--lines=40", "--unit=lease-*"))
    finally:
        container.stop()


def configure_worker(system, place):
    """Follows the comments in the packaged configuration file and unit."""
    brokers = f"brokers = {place.kafka.brokers}\ntopic_prefix = {place.prefix}"
    system.write(WORKER_CONFIGURATION, re.sub(r"(?m)^brokers = .*$", brokers, system.read(WORKER_CONFIGURATION)))
    login = place.database.login("fileserver_user")
    system.write("/etc/leasehold/worker-cleanup.database", login, "root:lease-worker", "640")
    system.run("chown", "-R", "lease-worker", "/srv/files")
    override(system, WORKER, "ReadWritePaths=/srv/files")


def configure_forwarder(system, place):
    brokers = f"brokers = {place.kafka.brokers}\ntopic_prefix = {place.prefix}"
    text = re.sub(r"(?m)^brokers = .*$", brokers, system.read(FORWARDER_CONFIGURATION))
    system.write(FORWARDER_CONFIGURATION, text.replace(":9467", ":0"))
    place.ctl("outbox", "install", app_database=place.database.uri())
    system.write("/etc/leasehold/forwarder-app.database", place.database.uri(), "root:lease-forwarder", "640")


def override(system, unit, setting):
    system.run("mkdir", "-p", f"/etc/systemd/system/{unit}.service.d")
    system.write(f"/etc/systemd/system/{unit}.service.d/override.conf", f"[Service]\n{setting}\n")


def test_the_units_remove_a_file(bare_place, system, inside):
    configure(system, bare_place)
    override(system, "lease-coordinator", "Environment=LEASE_HTTP=127.0.0.1:0")
    files = FileServer(bare_place.database, system.folder / "srv/files").load()
    files.open_account("a")
    files.add_many([("unwanted", "a", 10), ("kept", "a", 10)])
    configure_worker(system, bare_place)
    configure_forwarder(system, bare_place)
    inside("systemctl", "daemon-reload")
    inside("systemctl", "start", "lease-coordinator", WORKER, FORWARDER)
    bare_place.database.query("SELECT lease_outbox.enqueue('cleanup', 'unwanted')")

    def is_removed():
        inside("systemctl", "is-active", WORKER)
        return files.on_disk() == {"a/kept.v0": 10}

    eventually(is_removed, 90, "the worker removes the file", every=0.5)
    for unit in (FORWARDER, WORKER, "lease-coordinator"):
        pid = inside("systemctl", "show", "--value", "--property=MainPID", unit).strip()
        assert "NoNewPrivs:\t1" in inside("cat", f"/proc/{pid}/status")
        inside("systemctl", "stop", unit)
        assert inside("systemctl", "show", "--value", "--property=Result", unit).strip() == "success"
