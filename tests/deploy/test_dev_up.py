# ctest: LABEL dev,slow TIMEOUT 900 TAKES 120
"""`dev up` is started again and again on one application's database."""

import contextlib
import os
import shlex
import sys

import pytest

from adopters import application_on
from leasectl import YES, Leasectl
from pages import ROOT
from processes import Child
from waiting import eventually


@pytest.fixture
def up(build, tmp_path):
    own = tmp_path / "build"  # for the record of the last fence
    own.mkdir()
    (own / "coordinator").symlink_to(f"{build}/coordinator")

    @contextlib.contextmanager
    def up(shop, *words):
        (file := tmp_path / "env").unlink(missing_ok=True)
        command = [sys.executable, ROOT / "tools/local/system.py", "--build", own, "up", "--env", file, *words]
        child = Child(
            "up", command, tmp_path / "up.log", {"LEASE_APP_DATABASE": shop.admin.url}, death_signal="TERM"
        ).start()
        try:
            eventually(lambda: child.must_run() or file.exists(), 300, every=0.2)
            settings = dict(word.split("=", 1) for word in shlex.split(file.read_text()))
            settings = {name.removeprefix("LEASE_"): value for name, value in settings.items()}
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


def test_restart__needs_no_command(request, up, tmp_path):
    with application_on("postgresql", request, tmp_path) as shop:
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
        with up(shop) as ctl:
            fences.append(run_over_contracts(ctl, "july"))
        assert fences == sorted(set(fences)) and fences[0] == 1
