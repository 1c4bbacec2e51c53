"""`./dev test all` goes on after a failure, and can be resumed after a failure or a kill."""

import subprocess
import sys
from pathlib import Path

import pytest

SUITES = Path(__file__).resolve().parents[2] / "tools/local/suites.py"


@pytest.mark.parametrize(("fault", "ran"), [("exit 1", "a b c"), ("kill -9 $PPID", "a b")])
def test_resume__repeats_only_what_has_not_passed(tmp_path, fault, ran):
    def run(script, *options):
        log = tmp_path / "log"
        log.write_text("")
        words = [tmp_path / "record", *options, "a", "b", "c", "--", "sh", "-c", f"echo $0 >>{log}; {script}", "{}"]
        done = subprocess.run([sys.executable, SUITES, *words], capture_output=True, text=True, check=False)
        return done.returncode == 0, " ".join(log.read_text().split()), done.stdout

    assert run(f"[ $0 != b ] || {fault}")[:2] == (False, ran)
    has_passed, resumed, summary = run("true", "--resume")
    assert (has_passed, resumed) == (True, "b" if "c" in ran else "b c")
    assert [line.split()[:2] for line in summary.splitlines()[-3:]] == [[suite, "passed"] for suite in "abc"]
    assert run("true")[:2] == (True, "a b c")


def test_summary__keeps_long_names_apart_and_marks_the_interrupted_suite(tmp_path):
    script = '[ "$0" = slow:clients/histories ] || { kill -INT $PPID; exec sleep 10; }'
    words = [tmp_path / "record", "slow:clients/histories", "b", "c", "--", "sh", "-c", script, "{}"]
    # A job in the background inherits an ignored SIGINT.
    command = ["env", "--default-signal=INT", sys.executable, SUITES, *words]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    summary = [line.split()[:2] for line in done.stdout.splitlines()[-3:]]
    assert summary == [["slow:clients/histories", "passed"], ["b", "stopped"], ["c", "not"]]
