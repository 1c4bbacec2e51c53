"""The console has a token, and answers nobody without it. tests/system/console/ has the details."""

import subprocess

import pytest

from console import Console
from leasectl import CONFIGURATION
from processes import free_port

pytestmark = pytest.mark.default


def test_console_without_a_token__fails_with_the_line_to_add(build):
    settings = {"LEASE_BROKERS": "127.0.0.1:0", "LEASE_DATABASE": "host=/none", "LEASE_TOKEN_KEY": "k" * 32}
    command = [f"{build}/coordinator/lease-coordinator", "--console=127.0.0.1:0"]
    done = subprocess.run(command, env=settings, capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == CONFIGURATION and "console_token_file = FILE" in done.stderr


def test_reading__needs_the_token(small_place):
    console = Console(small_place.coordinator(console=f"127.0.0.1:{free_port()}").start())
    for path in ("/", "/api/v1/leases"):
        assert (console.ask(path, headers={"Cookie": ""}).status, console.ask(path).status) == (401, 200)
