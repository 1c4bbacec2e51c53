"""leasectl run and leasectl work, with real shell commands."""

import os
import pty
import shlex
import signal
import subprocess
from pathlib import Path

import pytest

from fixtures import folder_of
from leasectl import DATA, TEMPORARY, UNAVAILABLE, USAGE, YES, Leasectl, small_topics
from place import Place
from processes import is_gone
from stage import Stage
from waiting import eventually

LOST = 76
# Its children ignore SIGTERM, in the command's group, in a group of their own, and orphaned in another session.
STUBBORN = """trap '' TERM; hide='trap "" TERM; echo $$; exec sleep 300'
              sleep 300 & echo $PPID $$ $!; timeout 300 sh -c "$hide" & (setsid sh -c "$hide" &); wait"""
GENERATION = ("--", "printenv", "LEASEHOLD_GENERATION")


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    try:
        place.copy_schema()
        small_topics(place, 1)
        place.make_topics(["single.events", "bundled.events", "hanging.events"], 1)
        place.ctl("kind", "add", "single", "--mode", "pool", "--attempts", 1)
        place.ctl("kind", "add", "bundled", "--mode", "pool", "--attempts", 1, "--bundle", 10)
        place.ctl("kind", "add", "hanging", "--mode", "pool")
        yield Stage(place, lanes=1)
    finally:
        place.close()


@pytest.fixture
def ctl(stage):
    return Leasectl.of(stage.place)


@pytest.fixture
def start(ctl):
    started = []

    def start_one(*words):
        started.append(ctl.start(*words))
        return started[-1]

    yield start_one
    for process in started:
        process.kill()
        process.communicate(timeout=30)


def lease(stage, name, columns="state"):
    rows = stage.place.database.query(f"SELECT {columns} FROM lease.leases WHERE lease = %s", [name])
    return tuple(rows[0]) if rows else None


def stubborn_pids(process):
    """The watchdog, then the shell and its three children."""
    return [int(word) for _ in range(3) for word in process.stdout.readline().split()]


def events(stage, name, event):
    sql = "SELECT reason FROM lease.timeline WHERE subject = %s AND event = %s ORDER BY number"
    return [row[0] for row in stage.place.database.query(sql, [name, event])]


def test_run__each_night_is_a_generation_whatever_became_of_the_last(stage, ctl):
    assert ctl("run", "night", *GENERATION).check(YES).out == "1\n"
    ctl("run", "night", "--", "sh", "-c", "exit 3").check(3)
    ctl("run", "night", "--", "sh", "-c", "kill -9 $$").check(137)
    assert "cannot run" in ctl("run", "night", "--", "/nonexistent").check(127).err
    assert ctl("run", "maintenance/night", *GENERATION).check(YES).out == "5\n"
    assert events(stage, "night", "failed")[:2] == ["exit status 3", "killed by signal 9"]
    early = ctl("run", "night", "--min-hold", "1h", *GENERATION).check(TEMPORARY)
    assert "less than --min-hold ago" in early.err and early.out == ""


def test_run__once_retries_a_failure_and_does_not_repeat_a_success(ctl):
    ctl("run", "june", "--once", "--", "false").check(1)
    assert ctl("run", "june", "--once", *GENERATION).check(YES).out == "1\n"
    repeated = ctl("run", "june", "--once", *GENERATION).check(TEMPORARY)
    assert "already ended as finished" in repeated.err and repeated.out == ""


def test_run__passes_arguments_and_stdin_unchanged(ctl):
    words = ["--help", "--brokers", "--", "a $b", *map(str, range(300))]
    done = ctl("run", "words", "--", "sh", "-c", 'cat; printf "%s\n" "$@"', "sh", *words, given=b"input\n")
    assert done.check(YES).lines == ["input", *words]


def test_run__nests_and_adds_only_the_documented_variables(stage, ctl):
    done = ctl("run", "outer", "--", ctl.program, "run", "settlement/정산/1", "--", "env", "-0").check(YES)
    fence, claim_id = lease(stage, "정산/1", "fence, claim_id")
    added = set(done.out.split("\0")[:-1]) - {f"{name}={value}" for name, value in ctl.environment.items()}
    expected = f"KIND=settlement NAME=정산/1 FENCE={fence} CLAIM_ID={claim_id} GENERATION=1 ATTEMPT=1 BUNDLE="
    assert added == {f"LEASEHOLD_{entry}" for entry in expected.split()}
    assert done.err == ""


def test_run__excludes_or_queues_others_and_forwards_signals(stage, ctl, start):
    first = start(
        "run", "busy", "--resource", "disk/1", "--", "sh", "-c", "trap 'exit 9' TERM; echo; while :; do sleep .1; done"
    )
    first.stdout.readline()
    assert ctl("run", "busy", *GENERATION).check(TEMPORARY).out == ""
    assert "disk/1 is held by" in ctl("run", "other", "--resource", "disk/1", *GENERATION).check(TEMPORARY).err
    second = start("run", "busy", "--line", "2m", *GENERATION)
    eventually(lambda: events(stage, "busy", "waiting"))
    first.terminate()
    assert (first.wait(60), second.wait(60), second.stdout.read()) == (9, 0, b"2\n")


@pytest.mark.parametrize("fault", ["killed", "paused", "watchdog-killed", "cancelled"])
def test_run__ends_all_descendants_and_runs_the_next_night(stage, ctl, start, fault):
    process = start("run", fault, "--ttl", "3s", "--", "sh", "-c", STUBBORN)
    watchdog, *descendants = stubborn_pids(process)
    if fault == "cancelled":
        assert stage.ask("maintenance", "cancel", fault, {})["outcome"] == "cancelled"
    elif fault == "watchdog-killed":
        os.kill(watchdog, signal.SIGKILL)
    else:
        process.send_signal(signal.SIGKILL if fault == "killed" else signal.SIGSTOP)
    assert ctl("run", fault, "--line", "1m", *GENERATION).check(YES).out == "2\n"
    if fault == "cancelled":  # the holder learns of it only by renewing
        process.wait(60)
    assert all(map(is_gone, descendants))
    process.send_signal(signal.SIGCONT)
    assert process.wait(60) == (-signal.SIGKILL if fault == "killed" else LOST)


def test_run__ends_the_commands_group_if_the_watchdog_is_killed_too(start):
    process = start("run", "both-killed", "--", "sh", "-c", "sleep 300 & echo $PPID $!; wait")
    watchdog, child = map(int, process.stdout.readline().split())
    command_line = Path(f"/proc/{watchdog}/cmdline")
    eventually(lambda: command_line.read_bytes().rstrip(b"\0") == b"lease-watchdog", 10, "no kill by name finds it")
    for number in signal.SIGSTOP, signal.SIGKILL:
        os.kill(process.pid, number)
        os.kill(watchdog, number)
    eventually(lambda: is_gone(child), 10, "the script's child has ended")


def test_run__renews_and_leaves_no_process_behind(ctl):
    done = ctl("run", "long", "--ttl", "3s", "--", "sh", "-c", "sleep 300 & echo $!; sleep 3.1").check(YES)
    assert is_gone(int(done.out))


@pytest.mark.parametrize("target", ["leasectl", "command"])
def test_run__a_stop_ends_all_descendants_before_the_lease_is_free(ctl, start, target):
    script = STUBBORN.removeprefix("trap '' TERM;")
    process = start("run", f"stop-{target}", "--ttl", "10s", "--", "sh", "-c", script)
    _, *descendants = stubborn_pids(process)
    os.kill(process.pid if target == "leasectl" else descendants[0], signal.SIGTERM)
    survivors = f"for pid in {' '.join(map(str, descendants))}; do ls -d /proc/$pid; done; true"
    assert ctl("run", f"stop-{target}", "--line", "1m", "--", "sh", "-c", survivors).check(YES).out == ""
    assert process.wait(60) == 128 + signal.SIGTERM


@pytest.mark.parametrize("status", [0, 3])
def test_run__a_detached_daemon_survives_a_normal_exit(ctl, status):
    script = f"setsid -f sh -c 'echo $$; exec sleep 300 >&- 2>&-' | cat; exit {status}"
    daemon = int(ctl("run", "daemon", "--ttl", "3s", "--", "sh", "-c", script).check(status).out)
    assert not is_gone(daemon)
    os.kill(daemon, signal.SIGKILL)


def test_run__an_interrupted_command_has_not_finished(stage, start):
    process = start("run", "trapped", "--once", "--", "sh", "-c", "trap 'exit 0' TERM; echo; sleep 300 & wait")
    process.stdout.readline()
    process.terminate()
    assert (process.wait(60), lease(stage, "trapped")) == (128 + signal.SIGTERM, ("free",))
    assert events(stage, "trapped", "failed") == ["the command was interrupted by signal 15"]


def test_run__timeout_ends_all_descendants_and_fails(stage, start):
    process = start("run", "slow", "--timeout", "2s", "--ttl", "10s", "--", "sh", "-c", STUBBORN)
    _, *descendants = stubborn_pids(process)
    assert process.wait(60) == 124 and all(map(is_gone, descendants))
    assert events(stage, "slow", "failed") == ["the command exceeded --timeout"]


def test_run__a_command_that_exits_0_after_the_loss_has_not_finished(stage, start):
    process = start("run", "polite", "--ttl", "3s", "--", "sh", "-c", "trap 'exit 0' TERM; echo $$; sleep 300")
    shell = int(process.stdout.readline())
    process.send_signal(signal.SIGSTOP)
    eventually(lambda: is_gone(shell))
    process.send_signal(signal.SIGCONT)
    assert process.wait(60) == LOST
    assert events(stage, "polite", "finished") == []


def test_run__lends_the_terminal_to_the_command(ctl):
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"one\ntwo\n")
    words = ["setsid", "-cw", "sh", "-c", '"$0" run terminal -- head -n1 && head -n1', ctl.program]
    done = subprocess.run(words, stdin=terminal, env=ctl.environment, capture_output=True, timeout=60, check=False)
    os.close(keyboard)
    os.close(terminal)
    assert done.stdout == b"one\ntwo\n", done


def test_run__reports_a_changed_basis(stage, ctl, start):
    query = stage.place.database.query
    query("CREATE TABLE public.price (id int PRIMARY KEY, amount int); INSERT INTO public.price VALUES (1, 1)")
    ctl("guard", "add", "price", "--type", "price", "--columns", "amount").check(YES)
    process = start(
        "run",
        "basis",
        "--resource",
        "price/1",
        "--",
        "sh",
        "-c",
        "trap 'exit 0' USR1; echo; while :; do sleep .1; done",
    )
    process.stdout.readline()
    query("SELECT lease.allow_exception('price', session_user::text, ARRAY['1'], 'typo', now() + interval '1 hour')")
    query("UPDATE public.price SET amount = 2")
    process.send_signal(signal.SIGUSR1)
    assert process.wait(60) == DATA
    err = process.stderr.read()
    assert b"basis changed" in err and b"guard" not in err


@pytest.mark.parametrize(("option", "status", "said"), [("--once", DATA, ""), ("--afresh", YES, "none\n")])
def test_run__a_later_attempt_is_not_run_after_an_edit_unless_it_starts_afresh(stage, ctl, option, status, said):
    table, query = option.strip("-"), stage.place.database.query
    query(f"CREATE TABLE public.{table} (id int PRIMARY KEY, rate int); INSERT INTO public.{table} VALUES (1, 70)")
    ctl("guard", "add", table, "--type", table, "--columns", "rate").check(YES)
    words = ["run", f"edited-{table}", "--resource", f"{table}/1", *{"--once", option}, "--", "sh", "-c"]
    assert ctl(*words, "echo ${LEASEHOLD_BASIS-none}; false").check(1).out == "none\n"
    query(f"UPDATE public.{table} SET rate = 10")
    assert ctl(*words, "echo ${LEASEHOLD_BASIS-none}").check(status).out == said


def test_stuck__prints_the_command_that_lets_a_refused_attempt_run(stage, ctl):
    query, subject = stage.place.database.query, "settlement/ann's $HOME"
    query("CREATE TABLE public.mixed (id int PRIMARY KEY, rate int); INSERT INTO public.mixed VALUES (1, 70)")
    ctl("guard", "add", "mixed", "--type", "mixed", "--columns", "rate").check(YES)
    words = ["run", subject, "--resource", "mixed/1", "--once", "--"]
    ctl(*words, "false").check(1)
    query("UPDATE public.mixed SET rate = 10")
    ctl(*words, "true").check(DATA)
    (row,) = [row for row in ctl("stuck", "-o", "json").json if row["subject"] == subject]
    (printed,) = [line for line in ctl("stuck").lines if "start-over" in line and "$HOME" in line]
    assert "discarded its output" in row["choices"][0]["condition"]
    for remedy, status in ((row["command"], USAGE), (printed, YES)):
        ctl(*words, "true").check(DATA)
        shell = ["sh", "-c", remedy.replace("leasectl", str(ctl.program), 1)]
        pasted = subprocess.run(shell, env=ctl.environment, timeout=60, check=False)
        assert pasted.returncode == status
    ctl(*words, "true").check(YES)
    assert subject not in ctl("stuck").out


def test_stuck__says_how_a_failed_recurring_run_keeps_its_effect_keys(ctl):
    def advice(name, *options):
        ctl("run", f"settlement/{name}", *options, "--", "false").check(1)
        return next(row["detail"] for row in ctl("stuck", "-o", "json").json if row["subject"] == f"settlement/{name}")

    assert "skip the effects that it has committed: leasectl retry settlement/each-night " in advice("each-night")
    assert "retry" not in advice("only-june", "--once")


def test_run__does_not_run_in_a_paused_kind(stage, ctl):
    stage.place.database.query("UPDATE lease.kind SET is_paused = true WHERE kind = 'file-write'")
    done = ctl("run", "file-write/a", *GENERATION).check(TEMPORARY)
    assert "paused" in done.err and done.out == ""


def test_run__states_how_often_it_is_due_and_respects_a_cap(stage, ctl):
    ctl("run", "due", "--expect-every", "25h", *GENERATION).check(YES)
    assert stage.place.database.value("SELECT expect_every_ms FROM lease.jobs WHERE lease = 'due'") == 90_000_000
    ctl("kind", "set", "share-ratio", "--max-held", 1).check(YES)
    done = ctl("run", "share-ratio/a", "--", ctl.program, "run", "share-ratio/b", *GENERATION).check(TEMPORARY)
    assert "--line" in done.err and done.out == ""


def test_run__does_not_run_without_a_result(stage, ctl):
    stage.place.make_topics(["unread.events"], 1)
    assert ctl("run", "unread/a", "--wait", "300ms", *GENERATION).check(UNAVAILABLE).out == ""


@pytest.mark.parametrize(
    ("line", "code", "text"),
    [
        ("run a true", USAGE, "missing '-- COMMAND'"),
        ("run a --ttl 5ms -- true", USAGE, "1s to 1d"),
        ("run a --timeout 0s -- true", USAGE, "1ms to 365d"),
        ("run a --resource b -- true", USAGE, "<type>/<id>"),
        ("run a --once --min-hold 1m -- true", USAGE, "omit it with --once"),
        ("run a --resource b/1 --resource c/1 -- true", YES, "no guard blocks edits of b, c;"),
        ("run a --resource b/1 --require-guarded -- true", DATA, "not_guarded"),
        ("run settlement/a --ttl 2h -- true", DATA, "lower --ttl"),
        ("run single/a -- true", DATA, "leasectl work"),
        ("run share-ratio/a -- true", LOST, "out_of_step"),
        ("work typo -- true", USAGE, "unknown kind 'typo'"),
        ("work settlement -- true", DATA, "is a pool"),
    ],
)
def test_mistakes_are_explained(ctl, line, code, text):
    assert text in ctl(*line.split()).check(code).err


@pytest.mark.parametrize("kind", ["single", "bundled"])
def test_work__finishes_or_fails_each_item(stage, start, kind):
    items = [{"lease": "$(a b)", "payload": {"n": 1}}, {"lease": f"bad-{kind}"}, {"lease": "plain"}]
    stage.ask(kind, "request", "batch", {"items": items})
    script = """case $LEASEHOLD_NAME in bad*) seq 2000 >&2; echo 'access denied' >&2; exit 4;; esac
                echo "$LEASEHOLD_NAME $(tr -d ' ')" """
    worker = start("work", kind, "--concurrency", 2, "--", "sh", "-c", script)
    unfinished = "SELECT lease, state FROM lease.leases WHERE kind = %s AND state <> 'finished'"
    eventually(lambda: stage.place.database.query(unfinished, [kind]) == [(f"bad-{kind}", "dead")])
    worker.terminate()
    out, err = worker.communicate(timeout=60)
    assert (worker.returncode, sorted(out.decode().splitlines())) == (0, ['$(a b) {"n":1}', "plain {}"])
    assert b"access denied" in err
    [reason] = events(stage, f"bad-{kind}", "failed")
    assert reason.startswith("exit status 4: ") and reason.endswith("2000 access denied")


def test_work__a_mistyped_command_or_a_shutdown_uses_no_attempt(stage, ctl, start):
    stage.ask("delivery", "request", "kept", {})
    ctl("work", "delivery", "--", "/nonexistent").check(127)
    worker = start("work", "delivery", "--", "sh", "-c", "echo $LEASEHOLD_ATTEMPT; exec sleep 300")
    assert worker.stdout.readline() == b"1\n"
    worker.terminate()
    assert worker.wait(60) == 0
    assert lease(stage, "kept", "state, attempt") == ("ready", 0)


def test_work__an_interrupted_item_is_released_whatever_its_status(stage, start):
    stage.ask("single", "request", "trapped-item", {})
    script = "trap 'echo cleanup' TERM; timeout 300 sh -c 'echo $$; exec sleep 300'; true"
    worker = start("work", "single", "--", "sh", "-c", script)
    child = int(worker.stdout.readline())
    worker.terminate()
    assert (worker.wait(60), worker.stdout.read()) == (0, b"cleanup\n") and is_gone(child)
    assert lease(stage, "trapped-item", "state, attempt") == ("ready", 0)


def test_work__timeout_fails_the_attempt_and_goes_on(stage, start):
    for item in ("hangs", "healthy"):
        stage.ask("single", "request", item, {})
    script = "trap 'exit 0' TERM; [ $LEASEHOLD_NAME != hangs ] || sleep 300"
    start("work", "single", "--timeout", "2s", "--", "sh", "-c", script)
    eventually(lambda: (lease(stage, "hangs"), lease(stage, "healthy")) == (("dead",), ("finished",)))
    assert events(stage, "hangs", "failed") == ["the command exceeded --timeout"]


def test_a_script_that_hangs_is_reported_until_a_printed_command_is_run(stage, ctl, start):
    def overdue():
        rows = ctl("stuck", "--problem", "overdue", "-o", "json").check(YES).json
        return {row["subject"]: row["choices"] for row in rows if row["subject"].endswith("/hangs")}

    def follow(choice):
        ctl(*shlex.split(choice["command"])[1:]).check(YES)

    stage.ask("hanging", "request", "hangs", {})
    run, work = (start(*words, "--", "sleep", 300) for words in (("run", "hangs"), ("work", "hanging")))
    held = "lease = 'hangs' AND state = 'held'"
    eventually(lambda: stage.place.database.value(f"SELECT count(*) FROM lease.lease WHERE {held}") == 2, 60)
    assert overdue() == {}
    stage.place.database.query(f"UPDATE lease.lease SET since = since - interval '2 days' WHERE {held}")
    choices = overdue()
    assert (run.poll(), work.poll()) == (None, None)
    follow(choices["hanging/hangs"][2])
    assert list(overdue()) == ["maintenance/hangs"]
    follow(choices["maintenance/hangs"][1])
    assert (run.wait(60), overdue()) == (LOST, {})
    ctl("cancel", "hanging/hangs", "--actor", "ann", "--reason", "a test").check(YES)
