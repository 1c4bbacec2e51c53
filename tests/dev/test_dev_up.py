"""`dev up` is started again and again on one application's database. Each time, its forwarder is killed."""

import contextlib
import os
import re
import shlex
import signal
import sys
import urllib.request

import pytest

from adopters import application_on
from leasectl import YES, Leasectl
from pages import ROOT
from processes import Child, command_line, descendants
from waiting import eventually


@pytest.fixture
def up(build, tmp_path):
    own = tmp_path / "build"  # for the record of the last fence
    own.mkdir()
    (own / "coordinator").symlink_to(f"{build}/coordinator")

    exported = {}  # as in a shell that has loaded the settings of the last run

    @contextlib.contextmanager
    def up(shop, *words, needs_script=False):
        (file := tmp_path / "env").unlink(missing_ok=True)
        (tmp_path / "up.log").unlink(missing_ok=True)
        command = [sys.executable, ROOT / "tools/local/system.py", "--build", own, "up", "--env", file, *words]
        child = Child(
            "up", command, tmp_path / "up.log", exported | {"LEASE_APP_DATABASE": shop.owner.url}, death_signal="TERM"
        ).start()
        try:
            if needs_script or (shop.is_mysql and not exported):
                eventually(lambda: child.must_run() or "waiting until" in child.log_tail(), 300, every=0.2)
                assert ("mysql DATABASE < FILE" if shop.is_mysql else "-f FILE DATABASE") in child.log_tail()
                assert "command again" not in child.log_tail()
                shop.run_as_administrator(shop.script.read_text())
            eventually(lambda: child.must_run() or file.exists(), 300, every=0.2)
            exported.update(word.split("=", 1) for word in shlex.split(file.read_text()))
            settings = {name.removeprefix("LEASE_"): value for name, value in exported.items()}
            for pid in descendants(child.pid):
                if "outbox forward" in command_line(pid):
                    os.kill(pid, signal.SIGKILL)
            yield Leasectl(os.path.join(own, "coordinator/cli/leasectl"), app_database=shop.user.url, **settings)
        finally:
            assert child.stop(120) and child.returncode() == 0, child.log_tail()

    return up


def run_over_contracts(ctl, name):
    return int(
        ctl("run", f"settlement/{name}", "--resource", "contract/1", "--", "sh", "-c", "echo $LEASEHOLD_FENCE")
        .check(YES)
        .out
    )


@pytest.mark.parametrize("server", ["postgresql", "mariadb"])
def test_restart__needs_no_command(request, up, tmp_path, server):
    with application_on(server, request, tmp_path) as shop:
        fences = []
        for month in ("may", "june"):
            with up(shop, "--app", shop.file) as ctl:
                fences.append(run_over_contracts(ctl, month))
                shop.admin.query(
                    "INSERT INTO leasehold_job (run, part, state, fence, commits) VALUES (%s, '', 'finished', %s, 1)",
                    month,
                    fences[-1],
                )
                shop.user.session().enqueue(shop.transfers, month).commit()
                eventually(lambda month=month, ctl=ctl: month in ctl("ls", "--kind", shop.transfers).out, 60)
                assert "not_adopted" not in ctl("stuck").out
                assert ("--backup-from" in (tmp_path / "up.log").read_text()) == (month == "june")
        with up(shop) as ctl:
            fences.append(run_over_contracts(ctl, "july"))
        assert fences == sorted(set(fences)) and fences[0] == 1


def test_restart_with_a_new_guard__asks_for_the_script_and_not_for_an_adoption(request, up, tmp_path):
    with application_on("mariadb", request, tmp_path) as shop:
        with up(shop, "--app", shop.file):
            shop.admin.query(
                "INSERT INTO leasehold_job (run, part, state, fence, commits) VALUES ('may', '', 'finished', 900, 1)"
            )
        shop.edit("[files", "[guard statement]\n\n[files")
        with up(shop, "--app", shop.file, needs_script=True) as ctl:
            assert run_over_contracts(ctl, "june") > 900
            assert "adopt" not in (tmp_path / "up.log").read_text().replace(str(tmp_path), "")


def test_url_in_a_file__is_not_printed_and_the_link_opens_the_console(request, build, tmp_path):
    with application_on("postgresql", request, tmp_path) as shop:
        (url_file := tmp_path / "admin.url").touch(0o600)
        url_file.write_text(shop.admin.url + "\n")
        (own := tmp_path / "build").mkdir()
        (own / "coordinator").symlink_to(f"{build}/coordinator")
        command = [sys.executable, ROOT / "tools/local/system.py", "--build", own, "up", "--app", shop.file]
        settings = {"LEASE_APP_DATABASE_FILE": str(url_file)}
        child = Child("up", command, tmp_path / "up.log", settings, death_signal="TERM").start()
        try:
            eventually(lambda: child.must_run() or "#token=" in child.log_tail(), 300, every=0.2)
            said = (tmp_path / "up.log").read_text()
            assert f"export LEASE_APP_DATABASE_FILE={url_file}" in said and shop.admin.url not in said
            console, token = re.search(r"(http://\S+)#token=(\w+)", said).groups()
            asked = urllib.request.Request(console, headers={"Authorization": f"Bearer {token}"})
            with urllib.request.urlopen(asked) as page:
                assert b"Overview" in page.read()
        finally:
            assert child.stop(120) and child.returncode() == 0, child.log_tail()
