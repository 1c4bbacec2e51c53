"""The profiles `app` and `backup` of docker-compose.yml, without a container engine."""

import os
import shlex
import stat

import pytest

from adopters import application_on
from compose_machine import machine, restore, run_service, variables_for
from compose_services import Project, needs_root
from leasectl import DATA, NO, PERMISSION, TEMPORARY, YES, Leasectl
from pages import snippet
from processes import Child
from waiting import eventually

pytestmark = needs_root


@pytest.mark.parametrize("server", ["postgresql", "mariadb"])
def test_app__is_applied_at_each_up_and_forwarded(request, small_place, tmp_path, server):
    place, repository = small_place, tmp_path / "my shop"
    (repository / "sql").mkdir(parents=True)
    (repository / "sql/rates.sql").write_text("SELECT id, rate FROM contract")
    (repository / "private.txt").touch()
    coordinator = place.coordinator().start()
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
        assert run_service(project, "apply", inside).returncode == NO
        alert = f'lease_application_problem{{subject="{shop.name}",problem="setup_differs"}} 1'
        eventually(lambda: alert in coordinator.get("/metrics")[1], 60)
        place.ctl("kind", "set", shop.transfers, "--keep", "9d")
        place.ctl("pause", shop.transfers, "--actor", "ann", "--reason", "an incident")
        assert run_service(project, "apply", inside).returncode == YES, "the forwarder starts despite the pause"

        environment = project.environment("app-forwarder") | inside | {"LEASE_FORWARDER_HTTP": "127.0.0.1:0"}
        forwarder = Child(
            "forwarder", project.command("app-forwarder"), tmp_path / "forwarder.log", environment
        ).start()
        request.addfinalizer(forwarder.kill)
        shop.user.session().enqueue(shop.files, "a.png").commit()
        eventually(lambda: place.database.query("SELECT 1 FROM lease.leases WHERE kind = %s", [shop.files]), 60)


def finish(place, name):
    return int(place.ctl("run", f"settlement/{name}", "--", "sh", "-c", "echo $LEASEHOLD_FENCE"))


def finished(place):
    return {name for (name,) in place.database.query("SELECT lease FROM lease.leases WHERE state = 'finished'")}


def follow_manual(project, place, name, *blocks):
    stop, load, recover, start = snippet("compose.md", "restore").splitlines()
    assert "stop coordinator" in stop and "backup restore" in load and start.endswith("up -d")
    assert restore(project, place, name).returncode == YES and finished(place) == {"before"}
    (file := project.checkout / "shop.ini").write_text("[application]\nname = shop\n[jobs]\n")
    ctl = Leasectl.of(place, app_database=place.postgres.create_database("app").uri(), app_setup=str(file))
    words = shlex.split(recover.partition(" leasectl ")[2])
    assert "start the coordinators" in ctl(*words).check(NO).err
    for line in [line for block in blocks for line in snippet("compose.md", block).splitlines()]:
        place.ctl(*shlex.split(line)[1:])
    place.coordinator().start()
    ctl(*words).check(YES)


def test_backup__is_restored_on_its_machine_and_on_a_new_one(build, folder, tmp_path):
    project = Project(tmp_path)
    project.share_secrets()
    with machine(build, folder) as place:
        coordinator = place.coordinator().start()
        finish(place, "before")
        name = run_service(project, "backup", variables_for(place), "now").stdout.strip()
        dump = project.checkout / "deploy/backups" / name
        assert stat.S_IMODE(dump.stat().st_mode) == 0o600
        last_fence = finish(place, "after")
        place.wait_idle()
        assert run_service(project, "backup", variables_for(place), "restore", name).returncode == TEMPORARY

        coordinator.stop()
        dump.with_name("cut.dump").write_bytes(dump.read_bytes()[: dump.stat().st_size // 2])
        assert restore(project, place, "cut.dump").returncode == DATA and finished(place) == {"before", "after"}
        follow_manual(project, place, name)
        assert finish(place, "later") > last_fence and finished(place) == {"before", "after", "later"}

    with machine(build, folder / "new") as place:
        place.coordinator().start().stop()
        follow_manual(project, place, name, "new-topics")
        assert finish(place, "later") > last_fence and finished(place) == {"before", "later"}


def test_daily_backup__keeps_seven_and_those_of_an_earlier_installation(small_place, tmp_path):
    project = Project(tmp_path)
    project.share_secrets()
    small_place.database.query("UPDATE lease.identity SET installed_at = '2020-01-10 00:00Z'")
    folder = project.checkout / "deploy/backups"
    for day in range(9, 20):
        (path := folder / f"lease-202001{day:02}T020000Z.dump").touch()
        os.utime(path, (0, 0))
    daily = Child("backup", project.command("backup"), tmp_path / "log", variables_for(small_place), cwd=folder).start()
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
