"""The schemas, and a probe that prints what the C code makes of messages."""
import json
import subprocess

import pytest

from schemas import Schemas


@pytest.fixture(scope="session")
def schemas():
    return Schemas()


class Probe:
    def __init__(self, path):
        self.path = path

    def run(self, mode, lines=()):
        text = "".join(json.dumps(line) + "\n" for line in lines)
        done = subprocess.run([self.path, mode], input=text, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    def decode(self, messages):
        return self.run("event", [_message(*message) for message in messages])


def _hex(value):
    if value is None:
        return None
    return (value if isinstance(value, bytes) else value.encode()).hex()


def _message(key, value, headers=()):
    return {"key": _hex(key), "value": _hex(value), "headers": [[name, _hex(data)] for name, data in headers]}


@pytest.fixture(scope="session")
def probe(build):
    return Probe(f"{build}/tests/checks/messages/message_probe")
