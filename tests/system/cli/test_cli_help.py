"""leasectl's command line: help teaches every command, mistakes are named, exit codes mean what parts of a script need."""
import os
import re

import pytest

from leasectl import CONFIGURATION, NO, UNAVAILABLE, USAGE, YES, Leasectl

COMMANDS = [
    "run", "work", "request", "retry", "cancel", "dismiss", "retire", "start-over", "close", "pause", "resume", "send",
    "ls", "show", "timeline", "who", "can-edit", "line", "edits", "tail",
    "stuck", "explain", "jobs", "workers", "top", "lag", "stats", "doctor",
    "cases", "resolve", "release", "extend", "hold", "leave",
    "dlq ls", "dlq show", "dlq replay", "dlq drop",
    "guard add", "guard fence", "guard grant", "guard ls", "guard check", "guard convert", "guard remove",
    "outbox install", "outbox forward", "outbox withdraw", "outbox restored", "outbox allow", "outbox fate",
    "transfer count", "transfer ls", "transfer resolve",
    "books payments", "books statement", "books entries", "books correct", "books differences", "books export",
    "migrate", "topics", "apply", "kind add", "kind ls", "kind set", "config show", "completion",
    "recover", "accept", "restore", "jump", "adopt",
]
NOWHERE = {"LEASE_DATABASE": "host=127.0.0.1 port=1 user=nobody connect_timeout=2", "LEASE_BROKERS": "127.0.0.1:1"}


@pytest.fixture
def leasectl(build):
    for path in (f"{build}/coordinator/cli/leasectl", f"{build}/leasectl"):
        if os.access(path, os.X_OK):
            return Leasectl(path)
    raise AssertionError(f"no leasectl in {build}")


def test_overview_lists_every_command_and_the_exit_codes(leasectl):
    done = leasectl("--help").check(YES)
    listed = re.findall(r"^  ([a-z-]+(?: [a-z]+)?) +\S.*$", done.out.split("Commands:")[1].split("\n\n'")[0], re.MULTILINE)
    assert "Commands:\n\nEvery day\n  apply " in done.out
    assert sorted(listed) == sorted(COMMANDS) and listed[:5] == ["apply", "doctor", "stuck", "jobs", "retry"]
    for code in ("64 usage", "65 data", "69 server", "75 try again", "77 permission", "78 configuration"):
        assert code in done.out
    for setting in ("--brokers", "--database", "--topic-prefix", "LEASE_BROKERS", "LEASE_DATABASE", "-X"):
        assert setting in done.out


@pytest.mark.parametrize("command", COMMANDS)
def test_help_of_each_command_teaches_with_examples(leasectl, command):
    done = leasectl(*command.split(), "--help").check(YES)
    assert done.out.startswith(f"leasectl {command} – ")
    assert f"Usage: leasectl {command}" in done.out
    examples = done.out.split("Examples:\n")[1].splitlines()
    assert any(line.startswith("$ leasectl ") and command in line for line in examples)
    for line in examples:
        assert line.startswith(("$ leasectl ", "  ")), line
    assert done.err == ""
    assert leasectl("help", *command.split()).check(YES).out == done.out
    assert leasectl(*command.split(), "-h").check(YES).out == done.out


@pytest.mark.parametrize("command", COMMANDS)
def test_help_needs_no_working_configuration(leasectl, command):
    leasectl(*command.split(), "--help", LEASE_NONSENSE="1", LEASE_CONFIG="/nonexistent").check(YES)


@pytest.mark.parametrize("command", COMMANDS)
def test_lines_of_help_fit_a_wide_terminal(leasectl, command):
    for line in leasectl(*command.split(), "--help").out.splitlines():
        assert len(line) <= 132, line


@pytest.mark.parametrize("first", sorted({command.split()[0] for command in COMMANDS if " " in command}))
def test_a_first_word_of_two_lists_what_may_follow(leasectl, first):
    done = leasectl(first, "--help").check(YES)
    assert re.findall(rf"^  ({first} [a-z]+) +\S.*$", done.out, re.MULTILINE) == [command for command in COMMANDS if command.startswith(f"{first} ")]
    assert leasectl("help", first).check(YES).out == done.out and done.err == ""


def test_version(leasectl):
    assert re.fullmatch(r"leasectl \d+\.\d+\.\d+\n", leasectl("--version").check(YES).out)


def test_no_command_is_a_mistake_that_shows_the_overview(leasectl):
    done = leasectl().check(USAGE)
    assert done.out == "" and "Commands:" in done.err


@pytest.mark.parametrize("words, says", [
    (["tial"], "did you mean 'tail'"),
    (["dlq"], "did you mean 'leasectl dlq ls'"),
    (["frobnicate"], "unknown command 'frobnicate'"),
    (["ls", "--limt", "3"], "did you mean --limit"),
    (["ls", "extra"], "unexpected argument 'extra'"),
    (["show"], "missing argument"),
    (["show", "no-slash"], "KIND/ID"),
    (["ls", "--limit", "many"], "--limit must be a number"),
    (["ls", "--limit", "0"], "--limit must be a number"),
    (["ls", "--limit"], "--limit needs a value"),
    (["dlq", "drop", "7", "--limit", "x"], "--limit must be a number"),
    (["send", "settlement.start", "x", "--wait=x"], "--wait must be a duration"),
    (["ls", "--expiring", "soon"], "--expiring must be a duration"),
    (["ls", "--expiring", "-3s"], "--expiring must be a duration"),
    (["ls", "-o", "xml"], "--output must be table, wide, json, jsonl or tsv"),
    (["ls", "--time", "soon"], "--time must be iso or relative"),
    (["who", "no-slash"], "TYPE/ID"),
    (["can-edit"], "missing argument"),
    (["stats", "--since", "1d", "--every", "1s"], "between 1 and 500 steps"),
    (["top", "-o", "json"], "only table output"),
    (["tail", "results", "-o", "tsv"], "use -o jsonl"),
    (["send", "settlement.start", "x", "--wait", "-o", "tsv"], "use -o jsonl"),
    (["tail", "everything"], "results, grants, state or dead-letters"),
    (["tail", "results", "--from", "yesterday"], "--from must be"),
    (["tail", "grants", "--outcome", "stale"], "only results have an --outcome"),
    (["tail", "results", "--follow", "-o", "json"], "use -o jsonl"),
    (["tail", "results", "--wait", "3"], "--wait needs --follow"),
    (["send", "settlement"], "invalid type"),
    (["send", "settlement.explode", "x"], "invalid type"),
    (["send", "settlement.start"], "missing subject"),
    (["send", "settlement.start", "x", "word"], "neither name=text nor name:=json"),
    (["send", "settlement.start", "x", "--data", "[1]"], "must be a JSON object"),
    (["send", "settlement.start", "x", "--binary", "--structured"], "not both"),
    (["send", "settlement.start", "x", "--grant-to", "f"], "--grant-to needs --wait"),
    (["migrate", "--plan=yes"], "--plan takes no value"),
    (["migrate", "undo"], "unknown action 'undo'"),
    (["migrate", "plan", "--validate"], "plan or validate, not both"),
    (["topics", "drop"], "unknown action 'drop'"),
    (["completion", "csh"], "bash, zsh and fish"),
    (["config"], "did you mean 'leasectl config show'"),
    (["config", "show", "--program", "lease-worker"], "lease-worker --show-config"),
    (["jump"], "--actor"),
    (["accept", "settlement.events"], "--actor"),
    (["jump", "--actor", "kim", "--reason", ""], "--reason"),
    (["--nonsense"], "--nonsense"),
])
def test_mistakes_are_named_with_the_way_out(leasectl, words, says):
    done = leasectl(*words, **NOWHERE).check(USAGE)
    assert says in done.err and done.out == ""
    assert "--help" in done.err


def test_unknown_variables_are_warned_of_by_name(leasectl):
    assert "LEASE_DATABSE; the nearest known one is LEASE_DATABASE" in leasectl("ls", LEASE_DATABSE="x", **NOWHERE).check(UNAVAILABLE).err


@pytest.mark.parametrize("words", [["ls"], ["who", "a/b"], ["stuck"], ["stats"], ["show", "a/b"], ["timeline", "a/b"], ["dlq", "ls"], ["migrate"], ["migrate", "--plan"]])
def test_a_database_that_is_away_is_unavailable(leasectl, words):
    done = leasectl(*words, **NOWHERE).check(UNAVAILABLE)
    assert "Connection refused" in done.err and "what to do:" in done.err and done.out == ""


def test_waiting_for_a_database_says_so_and_ends(leasectl):
    done = leasectl("migrate", "--wait", "400ms", **NOWHERE).check(UNAVAILABLE)
    assert "waiting for PostgreSQL" in done.err


@pytest.mark.parametrize("words", [["topics"], ["topics", "--apply"]])
def test_brokers_that_are_away_are_unavailable(leasectl, words):
    done = leasectl(*words, **NOWHERE).check(UNAVAILABLE)
    assert "what to do:" in done.err and done.out == ""


@pytest.mark.parametrize("words", [["topics"], ["lag"], ["tail", "results"], ["send", "settlement.start", "x"]])
def test_brokers_that_are_not_named_are_a_configuration_error(leasectl, words):
    assert "LEASE_BROKERS" in leasectl(*words).check(CONFIGURATION).err


def test_a_password_never_shows_in_an_error(leasectl):
    done = leasectl("ls", LEASE_DATABASE="host=127.0.0.1 port=1 user=x password=canary-7f connect_timeout=2").check(UNAVAILABLE)
    assert "canary" not in done.err + done.out
    assert "canary" not in leasectl("--show-config", LEASE_DATABASE="password=canary-7f").check(YES).out


def test_output_that_cannot_be_written_is_no_success(leasectl, build):
    with open("/dev/full", "wb") as full:
        import subprocess
        process = subprocess.run([leasectl.program, "--help"], stdout=full, stderr=subprocess.PIPE, check=False)
    assert process.returncode not in (YES, NO)
