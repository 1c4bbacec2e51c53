"""Completion in real shells: each loads the script that leasectl prints, and gets what may stand next from the tables that parse the line."""
import os
import subprocess

import pytest

from leasectl import YES, Leasectl

# Words on the line, the last one begun → some candidates, and one that must not be there.
LINES = {
    ("leasectl", "mig"): (["migrate"], "topics"),
    ("leasectl", "config", ""): (["show"], "migrate"),
    ("leasectl", "help", "do"): (["doctor"], "topics"),
    ("leasectl", "migrate", ""): (["apply", "plan", "validate"], "--wait"),
    ("leasectl", "ls", "--st"): (["--state"], "--limit"),
    ("leasectl", "ls", "--state", "f"): (["free", "finished", "failed"], "held"),
    ("leasectl", "ls", "-o", "js"): (["json", "jsonl"], "table"),
    ("leasectl", "--brokers", "kafka:9092", "tail", "gr"): (["grants"], "results"),
    ("leasectl", "dlq", "ls", "--topic", "lease.re"): (["lease.renewals", "lease.results"], "lease.grants"),
    ("leasectl", "completion", ""): (["bash", "zsh", "fish"], "csh"),
    ("leasectl", "doctor", "--data"): (["--database"], "--brokers"),
}


@pytest.fixture(name="ctl")
def fixture_ctl(build):
    return Leasectl(f"{os.path.abspath(build)}/coordinator/cli/leasectl")


def run_shell(ctl, folder, shell, script, *words):
    """The shell with leasectl on its PATH and nothing of the caller's own set-up."""
    environment = dict(ctl.environment, PATH=f"{os.path.dirname(ctl.program)}:{os.environ['PATH']}", HOME=str(folder), XDG_CONFIG_HOME=str(folder), TERM="dumb")
    done = subprocess.run([*shell, script, *words], env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=120, check=False)
    assert done.returncode == 0 and done.stderr == "", done
    return done.stdout.splitlines()


def in_bash(ctl, folder, words):
    """As readline does it: the words, which one is completed, and the function that `complete` names."""
    script = """source <(leasectl completion bash)
[[ $(complete -p leasectl) == *'-F _leasectl leasectl' ]] || exit 3
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _leasectl; printf '%s\\n' "${COMPREPLY[@]}" """
    return run_shell(ctl, folder, ["bash", "--norc", "-c"], script, "bash", *words)


def in_fish(ctl, folder, words):
    script = f"leasectl completion fish | source; complete -C '{' '.join(words)}'"
    return [line.split("\t")[0] for line in run_shell(ctl, folder, ["fish", "--no-config", "-c"], script)]


def in_zsh(ctl, folder, words):
    """The widget needs a terminal; what it would show is what it hands to _describe."""
    script = """autoload -U compinit; compinit -u -D; source <(leasectl completion zsh)
[[ $_comps[leasectl] == _leasectl ]] || exit 3
_describe() { print -rl -- ${(P)2} }
_files() { }
words=("$@") CURRENT=$#; _leasectl"""
    return [line.split(":")[0] for line in run_shell(ctl, folder, ["zsh", "-f", "-c"], script, "zsh", *words)]


@pytest.mark.parametrize("complete", [in_bash, in_zsh, in_fish])
@pytest.mark.parametrize("words", LINES, ids=" ".join)
def test_a_shell_offers_what_may_stand_next(ctl, folder, complete, words):
    wanted, not_wanted = LINES[words]
    found = complete(ctl, folder, words)
    assert set(wanted) <= set(found) and not_wanted not in found, found


def test_every_command_and_every_option_is_offered(ctl):
    overview = ctl("--help").check(YES).out.split("Commands:\n")[1].split("\n\n'")[0]
    rows = [line for line in overview.splitlines() if line.startswith("  ")]
    for line in rows:
        name = line[2:19].split()
        assert name[0] in [one.split("\t")[0] for one in ctl("--complete", "").lines]
        told = ctl(*name, "--help").check(YES).out
        offered = [one.split("\t")[0] for one in ctl("--complete", *name, "--").lines]
        for option in offered[-6:]:
            assert option in told or option in ctl("--help").out, option
        assert {"--output", "--help", "--database"} <= set(offered)


def test_a_wrong_setting_keeps_no_shell_from_starting(ctl):
    assert "complete -o default" in ctl("completion", "bash", LEASE_NONSENSE="1").check(YES).out
    assert ctl("--complete", "mig", LEASE_NONSENSE="1").check(YES).lines[0].startswith("migrate\t")
