"""The manual that the build writes: a page for each program and each command, which man takes without a warning; and `config show`, which reads
the same tables."""
import os
import pathlib
import re
import subprocess

import pytest

from leasectl import CONFIGURATION, YES, Leasectl


@pytest.fixture(name="ctl")
def fixture_ctl(build):
    return Leasectl(f"{os.path.abspath(build)}/coordinator/cli/leasectl")


@pytest.fixture(name="pages")
def fixture_pages(build):
    return {path.name: path for path in pathlib.Path(build, "man", "man1").iterdir()}


def shown(page):
    """The page as somebody reads it, without the bold."""
    done = subprocess.run(["man", "--warnings", "-E", "UTF-8", "-l", "-Tutf8", str(page)], env=dict(os.environ, MANWIDTH="100", MAN_KEEP_FORMATTING="", LC_ALL="C.UTF-8"),
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60, check=True)
    assert done.stderr == "", f"{page.name}: {done.stderr}"
    return re.sub(r"\x1b\[[0-9;]*m|.\x08", "", done.stdout)


def test_there_is_a_page_for_each_program_and_each_command(ctl, pages):
    overview = ctl("--help").check(YES).out.split("Commands:\n")[1].split("\n\n'")[0]
    rows = [line for line in overview.splitlines() if line.startswith("  ")]
    commands = {f"leasectl-{'-'.join(re.match(r'  ([a-z-]+( [a-z]+)?) ', line)[1].split())}.1" for line in rows}
    assert set(pages) == commands | {"leasectl.1", "lease-coordinator.1", "lease-worker.1", "lease-royalty.1"}


def test_man_takes_every_page_and_shows_what_help_says(ctl, pages):
    for name, page in pages.items():
        text = shown(page)
        assert re.search(rf"^NAME\n +{name[:-2]} - \S", text, re.M), name
        assert all(head in text for head in ("\nSYNOPSIS\n", "\nDESCRIPTION\n", "\nOPTIONS\n")), name
    text = shown(pages["leasectl-ls.1"])
    for option in re.findall(r"--[a-z-]+", ctl("ls", "--help").out.split("Options:\n")[1].split("\n\n")[0]):
        assert option in text
    assert "LEASE_BATCH_MESSAGES" in shown(pages["lease-coordinator.1"])


def test_config_show_tells_values_and_where_they_come_from(ctl, folder):
    (folder / "lease.conf").write_text("topic_prefix = p.\nlanes = 7\n[kafka]\nclient.rack = r1\n")
    words = ("--config", folder / "lease.conf", "--brokers", "b:1", "-o", "json")
    secret = {"LEASE_DATABASE": "password=canary", "LEASE_TOKEN_KEY": "canary" * 8}
    own = {row["key"]: row for row in ctl("config", "show", "--origin", *words, **secret).check(YES).json}
    assert (own["brokers"]["value"], own["brokers"]["origin"]) == ("b:1", "--brokers")
    assert own["topic_prefix"]["origin"].endswith("lease.conf:1")
    assert (own["database"]["value"], own["database"]["origin"]) == ("(secret)", "LEASE_DATABASE")
    assert "lanes" not in own and own["client.rack"]["value"] == "r1"
    done = ctl("config", "show", "--program", "lease-coordinator", *words, **secret).check(YES)
    theirs = {row["key"]: row for row in done.json}
    assert theirs["lanes"] == {"key": "lanes", "value": "7"} and theirs["brokers"]["value"] == "b:1" and theirs["token_key"]["value"] == "(secret)"
    assert "canary" not in done.out


def test_the_coordinators_file_serves_who_may_not_read_its_key(ctl, folder):
    (folder / "coordinator.conf").write_text("brokers = b:1\ndatabase = x\ntoken_key_file = /nowhere/token_key\n")
    words = ("config", "show", "--config", folder / "coordinator.conf")
    assert "token_key" not in ctl(*words).check(YES).out
    assert "/nowhere/token_key" in ctl(*words, "--program", "lease-coordinator").check(CONFIGURATION).err


def test_config_show_says_why_the_coordinator_would_refuse(ctl):
    assert "token_key is not set" in ctl("config", "show", "--program", "lease-coordinator", LEASE_BROKERS="b:1", LEASE_DATABASE="x").check(CONFIGURATION).err
