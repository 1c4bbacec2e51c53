"""The parts of docker-compose.yml that run without a container engine."""

import contextlib
import os
import pathlib
import re
import stat
import sys
import time

import psycopg2.extensions
import pytest

import harness
from compose_services import ROOT, SERVICES, Project, needs_root
from fixtures import folder_of
from kafka import Kafka
from leasectl import PERMISSION, Leasectl, small_topics
from processes import run
from stage import Stage
from topics import read_topic
from waiting import eventually


@needs_root
def test_a_checkout_with_crlf_and_umask_027__gives_each_service_files_that_it_can_read(tmp_path):
    project = Project(tmp_path)
    volumes = project.volumes
    (project.checkout / "deploy/leasehold.ini").write_text("[application]\nname = shop\n")
    stale = volumes["prometheus-config"] / "removed.yml"
    stale.touch()
    for _ in range(2):
        project.share_secrets()

    as_root = [name for name, service in SERVICES.items() if "DAC_OVERRIDE" in service.get("cap_add", [])]
    others = [mount for name in SERVICES if name not in as_root for mount in project.mounts(name)]
    assert [source for source, _ in others if source.startswith(".")] == []
    copied = {source: volumes[source] for source, _ in others if source in volumes and not source.endswith("-secrets")}
    for source, volume in copied.items():
        assert any(volume.iterdir()), source
        for path in volume.rglob("*"):
            assert path.stat().st_mode & stat.S_IROTH, path
            assert path.stat().st_mode & stat.S_IXOTH if path.is_dir() else b"\r" not in path.read_bytes(), path
    assert not stale.exists() and (copied["postgres-setup"] / "10-coordinator-login.sh").stat().st_mode & stat.S_IXOTH
    for name in ("file-server", "royalties-guard"):
        (script,) = SERVICES[name]["command"][1:]
        assert any(
            script.startswith(target) and (copied[source] / os.path.relpath(script, target)).is_file()
            for source, target in project.mounts(name)
        )


def test_demo__ends_exact_and_can_be_repeated(small_place):
    small_place.coordinator().start()
    program = [sys.executable, ROOT / "examples/python" / SERVICES["demo"]["command"][1]]
    for _ in range(2):
        printed = run(program, env=os.environ | small_place.environment(), limit=300)
        attempts = small_place.ctl_json(*re.search("leasectl (jobs .*)", printed)[1].split())
        assert [(row["outcome"], "started_over" in row) for row in attempts] == [("lapsed", False), ("finished", True)]
        assert (attempts[1]["rows"], float(attempts[1]["totals"]["amount"])) == ({"payout.period": 1000}, 60000)
    assert [row for row in small_place.ctl_json("stuck") if row["problem"] != "not_visible"] == []


def test_a_wrong_password__is_named_at_once_and_not_waited_for(small_place):
    wrong = psycopg2.extensions.make_dsn(small_place.database.conninfo, password="wrong")
    begun = time.monotonic()
    done = Leasectl.of(small_place)("migrate", "--wait", "120", "--database", wrong).check(PERMISSION)
    assert "password authentication failed" in done.err.splitlines()[0]
    assert time.monotonic() - begun < 120


def cut_power(broker, record):
    """Kills the broker, and takes from each partition's log what it had not flushed."""
    broker.stop()
    flushed = {path: int(size) for size, path in (line.split(" ", 1) for line in record.read_text().splitlines())}
    for segment in pathlib.Path(broker.folder, "log").glob("*/*.log"):
        os.truncate(segment, flushed.get(str(segment), 0))


@pytest.mark.parametrize("flushes", [True, False])
def test_a_power_cut__loses_a_published_finish_unless_the_broker_flushes(request, postgres, build, tmp_path, flushes):
    settings = SERVICES["kafka"]["environment"].items()
    properties = {key[6:].lower().replace("_", "."): value for key, value in settings if "FLUSH" in key and flushes}
    run(["cc", "-shared", "-fPIC", "-o", tmp_path / "flushed.so", pathlib.Path(__file__).with_name("flushed.c")])
    broker = Kafka(tmp_path / "kafka", properties=properties)
    request.addfinalizer(broker.stop)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(tmp_path / "flushed.so"))
        patch.setenv("LEASE_TEST_FLUSHED", str(tmp_path / "flushed"))
        broker.start()
    with contextlib.closing(harness.Place(postgres, broker, build, folder_of(request, build))) as place:
        place.ctl("migrate")
        stage = Stage(small_topics(place, 1))
        grant = stage.grant(stage.ask("settlement", "start", "pay/2026-06", {"holder": "a", "job": "pay"})["fence"])
        assert stage.ask("settlement", "finish", "pay/2026-06", stage.as_holder(grant))["outcome"] == "finished"
        place.wait_idle()
        stage.coordinator.child.kill()
        cut_power(broker, tmp_path / "flushed")
        broker.resume()
        # Read before the coordinator starts, because it rebuilds a lease.state that has lost records.
        for topic, field in (("lease.results", "outcome"), ("lease.state", "state")):
            records = read_topic(broker.brokers, place.prefix, topic)
            assert any((record.value or {}).get(field) == "finished" for record in records) == flushes, topic
        stage.coordinator.start(wait=flushes)
        if flushes:
            place.ctl("send", "settlement.start", "next", "holder=a", "--wait=120")
        else:
            eventually(lambda: "halted" in [row["problem"] for row in place.ctl_json("stuck")], 120)
