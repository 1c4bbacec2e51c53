# ctest: LABEL mysql,slow TIMEOUT 3600 TAKES 600
"""The other tests of this folder on MySQL, which comes from conda-forge."""

import os
import pathlib
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__)


@pytest.mark.parametrize("version", ["8.0", "8.4", "9.6"])
def test_guard_and_gate__behave_as_on_mariadb(version):
    command = [sys.executable, "-m", "pytest", "-qx", "-p", "no:cacheprovider", "--tb=short"]
    environment = dict(os.environ, LEASE_TEST_MYSQL=version)
    command += ["--ignore", HERE, "--ignore", HERE.with_name("test_mysql_debezium.py")]
    assert subprocess.run([*command, HERE.parent], env=environment, check=False).returncode == 0
