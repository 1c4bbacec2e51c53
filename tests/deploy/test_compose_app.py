# ctest: LABEL hosting,slow TIMEOUT 900 TAKES 90
"""The profiles `app` and `backup` of docker-compose.yml, without a container engine."""

import contextlib
import os
import shlex
import stat
import subprocess

import psycopg2.extensions
import pytest

from adopters import application_on
from compose_services import SERVICES, Project, needs_root
from harness import Kafka, Place, Postgres
from leasectl import DATA, NO, PERMISSION, TEMPORARY, YES, Leasectl
from pages import snippet
from postgres import program_folder
from processes import Child
from system import temporary_folder
from waiting import eventually

pytestmark = needs_root


def run_service(project, service, environment, *words):
    folder = project.localize(service, SERVICES[service].get("working_dir", project.folder))
    environment = os.environ | project.environment(service) | environment
    command = project.command(service, *words)
    return subprocess.run(
        command, env=environment, cwd=folder, capture_output=True, text=True, check=False, timeout=120
    )


@pytest.mark.parametrize("server", ["postgresql", "mariadb"])
def test_app__is_applied_at_each_up_and_forwarded(request, small_place, tmp_path, server):
    place, repository = small_place, tmp_path / "my shop"
    (repository / "sql").mkdir(parents=True)
    (repository / "sql/rates.sql").write_text("SELECT id, rate FROM contract")
    (repository / "private.txt").touch()
    place.coordinator().start()
    inside = {"LEASE_BROKERS": place.kafka.brokers, "LEASE_TOPIC_PREFIX": place.prefix}
    inside["PATH"] = f"{os.path.dirname(place.program('leasectl'))}:{os.environ['PATH']}"
    with application_on(server, request, tmp_path) as shop:
        shop.edit("child = share", "query = sql/rates.sql  # the job's")
        (repository / "leasehold.ini").write_bytes(shop.file.read_bytes().replace(b"\n", b"\r\n"))
        project = Project(tmp_path, LEASE_APP_FOLDER=str(repository))
        urls = {"admin": place.database.conninfo, "app": shop.user.url, "app_owner": shop.owner.url}
        for name, url in urls.items():
            project.write_secret(f"{name}_database", url)
        project.share_secrets()
        assert not (project.volume("app-setup") / "private.txt").exists()
        assert os.listdir(project.volume("forwarder-secrets")) == ["app_database"]

        done = run_service(project, "apply", inside)
        assert done.returncode == (PERMISSION if shop.is_mysql else YES), done
        shop.run_as_administrator(
            run_service(project, "apply", inside, "leasectl", "apply", "--print-sql").stdout or ""
        )
        assert run_service(project, "apply", inside, "leasectl", "apply", "--check").returncode == YES
        place.ctl("kind", "set", shop.transfers, "--keep", "500d")
        (repository / "leasehold.ini").write_text(
            (repository / "leasehold.ini").read_text().replace("rate = 25/s", "keep = 9d")
        )
        project.share_secrets()
        assert run_service(project, "apply", inside, "leasectl", "apply").returncode == NO
        assert run_service(project, "apply", inside).returncode == YES, "the forwarder starts all the same"

        environment = project.environment("app-forwarder") | inside | {"LEASE_FORWARDER_HTTP": "127.0.0.1:0"}
        forwarder = Child(
            "forwarder", project.command("app-forwarder"), tmp_path / "forwarder.log", environment
        ).start()
        request.addfinalizer(forwarder.kill)
        shop.user.session().enqueue(shop.files, "a.png").commit()
        eventually(lambda: place.database.query("SELECT 1 FROM lease.leases WHERE kind = %s", [shop.files]), 60)


@pytest.fixture
def own_place(build, folder):
    """On servers of its own, because a restore renames databases, and a lost machine takes Kafka."""
    with temporary_folder(in_memory=True) as data, contextlib.ExitStack() as ending:
        server, broker = Postgres(f"{data}/postgres"), Kafka(f"{data}/kafka")
        for one in (server, broker):
            ending.callback(one.stop)
            one.start()
        place = Place(server, broker, build, folder).prepare()
        ending.callback(place.end)
        yield place


@pytest.mark.parametrize("loses_kafka", [False, True])
def test_backup__is_restored_as_the_manual_says(own_place, tmp_path, loses_kafka):
    def backup(*words):
        return run_service(project, "backup", inside, *words)

    def finish(name):
        done = ctl("run", f"settlement/{name}", "--", "sh", "-c", "echo $LEASEHOLD_FENCE")
        return int(done.out) if done.out.strip() else None

    place, project = own_place, Project(tmp_path)
    login, ctl = psycopg2.extensions.parse_dsn(place.database.conninfo), Leasectl.of(place)
    inside = {f"PG{key.upper()}": login[key] for key in ("host", "port", "user", "password")}
    inside |= {"PGDATABASE": place.database.name, "PATH": f"{program_folder()}:{os.environ['PATH']}"}
    project.share_secrets()
    coordinator = place.coordinator().start()
    assert finish("before")
    name = backup("now").stdout.strip()
    dump = project.checkout / "deploy/backups" / name
    assert stat.S_IMODE(dump.stat().st_mode) == 0o600
    last_fence = finish("after")
    place.wait_idle()
    assert backup("restore", name).returncode == TEMPORARY

    coordinator.stop()
    dump.with_name("cut.dump").write_bytes(dump.read_bytes()[: dump.stat().st_size // 2])
    assert backup("restore", "cut.dump").returncode == DATA
    assert place.database.value("SELECT count(*) FROM lease.leases") == 2
    *steps, _ = snippet("compose.md", "restore").splitlines()[1:]
    if loses_kafka:
        place.kafka.replace()
        place.ctl("topics", "apply", "--wait", "120")
        steps += snippet("compose.md", "new-topics").splitlines()
    for words in map(shlex.split, steps):
        if words[0] == "docker":
            done = backup(words[-2], name)
            assert done.returncode == YES, done
            assert place.database.value("SELECT count(*) FROM lease.leases") == 1
        else:
            ctl(*words[1:]).check(YES)
    coordinator.start()
    assert finish("later") > last_fence
    assert finish("before") is None and (finish("after") is None) != loses_kafka


def test_daily_backup__keeps_seven_and_those_of_an_earlier_installation(small_place, tmp_path):
    project, login = Project(tmp_path), psycopg2.extensions.parse_dsn(small_place.database.conninfo)
    project.share_secrets()
    small_place.database.query("UPDATE lease.identity SET installed_at = '2020-01-10 00:00Z'")
    folder = project.checkout / "deploy/backups"
    for day in range(9, 20):
        (path := folder / f"lease-202001{day:02}T020000Z.dump").touch()
        os.utime(path, (0, 0))
    environment = {f"PG{key.upper()}": login[key] for key in ("host", "port", "user", "password")}
    environment |= {"PGDATABASE": small_place.database.name, "PATH": f"{program_folder()}:{os.environ['PATH']}"}
    daily = Child("backup", project.command("backup"), tmp_path / "log", environment, cwd=folder).start()
    eventually(lambda: len(list(folder.glob("*.dump"))) == 8, 60)
    assert daily.stop() and daily.returncode() == 0
    assert [path.name[12:14] for path in sorted(folder.glob("lease-2020*"))] == [
        "09",
        "14",
        "15",
        "16",
        "17",
        "18",
        "19",
    ]
