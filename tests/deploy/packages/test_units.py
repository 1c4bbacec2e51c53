"""The packaged units work under a real systemd, with their sandboxes in force, in a systemd-nspawn container."""

import json
import os
import re
import shutil
import sqlite3
import tempfile
import venv

import pytest

import conda
from debian import ROOT, System
from fileserver import FileServer
from pages import snippet
from processes import Child, descendants, run
from test_installed_packages import CTL, configure
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("packages")]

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


def install_python_client(system, scratch):
    """Installs it in /opt/client. pip runs outside the system, which lacks this machine's settings for an index."""
    system.run("apt-get", "-qq", "install", "--yes", "--no-install-recommends", "tzdata")
    python = conda.environment("python-3.15", "python=3.15", alternative="leave this test out")
    shutil.copytree(python, system.folder / "opt/python", symlinks=True)
    venv.create(scratch, with_pip=True)
    target = system.folder / "opt/client"
    run([scratch / "bin/pip", "install", "--target", target, ROOT / "clients/python"], limit=300)


def test_the_job_of_the_readme__settles_once_without_the_sources(bare_place, system, inside, tmp_path):
    install_python_client(system, tmp_path)
    configure(system, bare_place)
    override(system, "lease-coordinator", "Environment=LEASE_HTTP=127.0.0.1:0")
    inside("systemctl", "daemon-reload")
    inside("systemctl", "start", "lease-coordinator")
    system.write("/root/settle.py", snippet("README.md", "settlement"))
    settings = [
        "PYTHONPATH=/opt/client",
        f"LEASE_BROKERS={bare_place.kafka.brokers}",
        f"LEASE_TOPIC_PREFIX={bare_place.prefix}",
    ]
    for outcome in ("Outcome.FINISHED", "Outcome.ALREADY_FINISHED"):
        assert inside("env", "--chdir=/root", *settings, "/opt/python/bin/python3", "settle.py").strip() == outcome
    shop = sqlite3.connect(system.folder / "root/shop.db")
    paid = shop.execute("SELECT count(*), sum(amount) FROM payout GROUP BY period").fetchall()
    assert paid == [(1000, 70000)] * 2
    finished = json.loads(system.run(*CTL, "ls", "--state", "finished", "-o", "json"))
    assert len(finished) == 2
