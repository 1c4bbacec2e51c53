"""No program keeps a secret in its arguments, which every local user can read. No server is needed."""

import contextlib
import os
import pathlib
import socket
import subprocess

import pytest

from pages import ROOT
from waiting import eventually

SECRET = "canary-password"
SASL = ("-X", f"sasl.password={SECRET}", f"-Xssl.key.password={SECRET}")


@pytest.fixture(name="port")
def fixture_port():
    """A server that never answers keeps each program waiting."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


@contextlib.contextmanager
def started(*words, **settings):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("LEASE_")} | settings
    with subprocess.Popen(words, env=environment, stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def await_hidden(process, kept):
    def is_hidden():
        arguments = pathlib.Path(f"/proc/{process.pid}/cmdline").read_text()
        return kept in arguments and SECRET not in arguments

    eventually(is_hidden, 10, "the arguments have lost the secret, and nothing else")


@pytest.mark.default
@pytest.mark.parametrize(
    ("program", "words"),
    [
        ("coordinator/cli/leasectl", "stuck --app-database URL --database=URL --app-replica URL --output-database URL"),
        ("coordinator/cli/leasectl", f"send cleanup.finish a token={SECRET} --wait"),
        ("coordinator/lease-coordinator", "--database URL --http 127.0.0.1:0"),
        ("worker/daemon/lease-worker", "--kind cleanup --file-database URL --file-root ."),
        ("worker/royalty/lease-royalty", "--royalty-database=URL --settlement june --period 2026-06"),
    ],
)
def test_program__overwrites_its_secrets(build, port, program, words):
    url = f"postgresql://ann:{SECRET}@127.0.0.1:{port}/shop"
    path = pathlib.Path(build, program)
    words = [*words.replace("URL", url).split(), "--brokers", f"127.0.0.1:{port}", *SASL]
    with started(path, *words, LEASE_TOKEN_KEY="k" * 32) as process:
        await_hidden(process, "--brokers")


@pytest.mark.default
@pytest.mark.parametrize(
    ("script", "words"),
    [
        ("dev", "help --database URL --app-database=URL --seed 7"),
        ("audit/lease-audit", "--version --database URL --gate=URL -X URL --wait 7"),
    ],
)
def test_script__starts_again_without_its_secrets(tmp_path, script, words):
    """Both call readlink once their arguments are settled. Ours reports those."""
    (tmp_path / "readlink").write_text(
        f'#!/bin/sh\ncat /proc/$PPID/cmdline > {tmp_path}/seen\nexec /bin/readlink "$@"\n'
    )
    (tmp_path / "readlink").chmod(0o755)
    words = words.replace("URL", f"password={SECRET}").split()
    subprocess.run(
        [ROOT / script, *words], env={"PATH": f"{tmp_path}:{os.environ['PATH']}", "HOME": tmp_path}, check=True
    )
    arguments = (tmp_path / "seen").read_text()
    assert SECRET not in arguments and arguments.endswith("7\0")
