"""Every command in the catalogue of findings and in the alerts' runbooks is one that leasectl accepts."""

import functools
import re
import shlex
import subprocess
import tomllib

import pytest

from leasectl import USAGE, YES, Leasectl
from pages import ROOT
from processes import free_port

pytestmark = pytest.mark.default

HOLES = {
    "run": "settlement/pay/2026-06",
    "earlier_run": "settlement/compute/2026-06",
    "release_run": "settlement/send/2026-06",
    "job": "settlement/pay",
    "despite": " --despite send",
    "finding": " --finding late_rows --seen 5f0c91ae",
    "doubts": " --doubts --seen 5f0c91ae",
    "who": "--actor NAME --reason TEXT",
    "safe_command": "leasectl jobs",
}


@pytest.fixture(scope="module")
def nowhere():
    return f"postgresql://nobody@127.0.0.1:{free_port()}/shop"


@pytest.fixture(scope="module")
def ctl(build, nowhere):
    return Leasectl(f"{build}/coordinator/cli/leasectl", database=nowhere, app_database=nowhere)


def read(name):
    return tomllib.loads((ROOT / f"findings/{name}.toml").read_text(encoding="utf-8"))


def test_whole_commands__lack_nothing(ctl):
    """A missing option is found before the missing server is."""
    commands = {choice["command"].format(**HOLES) for choice in read("choices").values()}
    commands |= {problem["list"] for problem in read("problems").values() if "leasectl " in problem.get("list", "")}
    for command in sorted(commands):
        done = ctl(*shlex.split(command)[1:])
        assert done.code != USAGE, done


@pytest.mark.default
def test_printed_commands__have_no_url_of_a_database():
    """Its password would be in an argument, which every local user can read."""
    paths = ("README.md", "docs", "findings", "coordinator", "sql", "clients", "deploy", "dev", "examples")
    pattern = r"--(app-database|app-replica|output-database)[ =]([A-Z_]*URL|[a-z]+://)"
    found = subprocess.run(
        ["grep", "-rIE", "--", pattern, *paths], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert (found.returncode, found.stdout) == (1, "")


def test_commands_in_sentences__exist_with_their_options(ctl):
    @functools.cache
    def help_of(*words):
        return ctl("help", *words).check(YES).out

    files = [*ROOT.glob("findings/*.toml"), *ROOT.glob("coordinator/report/queries/problems/*.sql")]
    text = "".join(path.read_text(encoding="utf-8") for path in [*files, ROOT / "deploy/prometheus/rules.yml"])
    mentions = set(re.findall(r"""(?:[`'"]|\b(?i:run|use|with)\s)leasectl\s([^`'".,;]+)""", text))
    assert len(mentions) > 50
    for mention in sorted(mentions):
        name = [word for word in mention.split()[:2] if not word.startswith("-")]
        assert help_of(*name).startswith(f"leasectl {name[0]} "), mention
        known = set(re.findall(r"--[a-z-]+", help_of(*name) + help_of()))
        assert set(re.findall(r"--[a-z-]+", mention)) <= known, mention
