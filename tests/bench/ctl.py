"""How soon leasectl and the console answer a person, with a million leases and ten million decisions in the database: from the start of the program to its
end, from the request to the last byte of the page.

    ./dev bench ctl [--json FILE]

The data is made by the server itself, in states as a busy system has them: most leases have ended, some wait, few are held, and something is wrong here and there.
"""
import os
import statistics
import subprocess
import time

from console import Console
from processes import free_port
from retry import retry_gap

ROUNDS = 21
LEASES = """
  INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, check_at, ready_at, ended_at)
  SELECT q.kind, q.lease, q.state, q.holder, CASE WHEN q.state = 'held' THEN gen_random_uuid() END, q.i, now(), CASE WHEN q.state = 'held' THEN now() + interval '1 hour' END,
         CASE WHEN q.state = 'held' THEN now() + interval '1 hour' END, CASE WHEN q.state = 'ready' THEN now() END,
         CASE WHEN q.state IN ('finished', 'dead') THEN now() - q.i * interval '1 second' END
    FROM (SELECT i, CASE WHEN i % 1000 = 7 THEN 'settlement' ELSE 'cleanup' END AS kind, 'file-' || i AS lease, 'worker-' || i % 100 AS holder,
                 CASE WHEN i % 1000 = 7 OR i % 50 = 1 THEN 'held' WHEN i % 20 = 2 THEN 'ready' WHEN i % 10000 = 3 THEN 'dead' ELSE 'finished' END AS state
            FROM generate_series(1, {leases}) AS i) AS q;
  INSERT INTO lease.resource SELECT 'file/' || i, i FROM generate_series(1, {leases}, 50) AS i;
  VACUUM ANALYZE lease.lease;
  VACUUM ANALYZE lease.resource;
"""
# Its index is made at the end: that takes a fraction of the time. Ten rows for each subject.
JOURNAL = """
  DROP INDEX lease.journal_by_subject;
  INSERT INTO lease.journal (number, at, event, kind, subject, changes_lease, is_grant)
  SELECT i, now() - ({rows} - i) * interval '1 millisecond', CASE WHEN i % 3 = 0 THEN 'granted' ELSE 'finished' END, 'cleanup', 'file-' || i % {subjects} + 1, false, false
    FROM generate_series(1, {rows}) AS i;
  {index};
  INSERT INTO lease.relay VALUES (1, 'bench', now());
  INSERT INTO lease.relay_progress (epoch, published, topics, partitions, offsets, at) VALUES (1, {rows}, '{{}}', '{{}}', '{{}}', now());
  VACUUM ANALYZE lease.journal;
"""
# name → the words; the figure of a command is that of its slowest line.
COMMANDS = {
    "ls": [["ls"], ["ls", "--kind", "settlement", "--condition", "held"], ["ls", "--holder", "worker-7", "--state", "held"]],
    "who": [["who", "file/51"]],
    "stuck": [["stuck"]],
    "timeline": [["timeline", "cleanup/file-51"]],
}

PAGES = ["/", "/leases", "/leases?kind=settlement&condition=held", "/lease?kind=cleanup&lease=file-51", "/resource?resource=file/51", "/stuck", "/waiting", "/dead-letters",
         "/live"]


def run_each(place, text):
    """VACUUM wants to be alone, so each statement is sent by itself."""
    for statement in text.split(";\n"):
        if statement.strip():
            place.database.query(statement)


def fill(place, leases, rows):
    index = place.database.value("SELECT pg_get_indexdef('lease.journal_by_subject'::regclass)").replace(" ON ONLY ", " ON ")      # and on its partitions
    run_each(place, LEASES.format(leases=leases))
    run_each(place, JOURNAL.format(rows=rows, subjects=rows // 10, index=index))
    place.database.query("CHECKPOINT")      # or the first questions wait for the disk to take the fill


def median_ms(call):
    took = []
    for _ in range(ROUNDS):
        begun = time.perf_counter()
        call()
        took.append((time.perf_counter() - begun) * 1000)
    return statistics.median(took)


def run(program, words, environment):
    subprocess.run([program, *words], env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)


def read(console, path):
    answer = console.ask(path)
    assert answer.status == 200, (path, answer)


def slowest(bench, took):
    bench.tell("  " + ", ".join(f"{line}: {ms:.1f} ms" for line, ms in took.items()))
    return max(took.items(), key=lambda one: one[1])


def ctl(bench):
    place = bench.place()
    begun = time.monotonic()
    fill(place, bench.sizes.many, 10 * bench.sizes.many)
    bench.tell(f"  {bench.sizes.many:,} leases and {10 * bench.sizes.many:,} decisions in {time.monotonic() - begun:.0f} s")
    environment = dict(os.environ, **place.environment(database=place.database.login("lease_reader")))
    for name, lines in COMMANDS.items():
        line, ms = slowest(bench, {" ".join(words): median_ms(lambda words=words: run(place.program("leasectl"), words, environment)) for words in lines})
        yield f"ctl_{name}_ms", ms, f"leasectl {line}"
    console = Console(place.coordinator(console=f"127.0.0.1:{free_port()}").start())
    path, ms = slowest(bench, {path: median_ms(lambda path=path: read(console, path)) for path in PAGES})
    yield "ctl_console_ms", ms, f"the page {path}"
    place.close()
    yield retry_gap(bench)
