"""What five years of daily periods cost the everyday work, and what `recover` costs against the last release."""

import contextlib
import datetime
import os
import re
import statistics
import subprocess
import time

import release
from aged_installation import WHO, AgedInstallation
from job_costs import worst
from mysql import MYSQL, MysqlServer
from outboxes import App
from rounds import in_turn, ratio_of

ROUNDS, RESTORE_ROUNDS = 9, 5


@contextlib.contextmanager
def application_servers(bench):
    mysql = MysqlServer(os.path.join(bench.folder, f"aged-{bench.places}"), MYSQL)
    try:
        yield {"PostgreSQL": bench.postgres, "MySQL": mysql.start()}
    finally:
        mysql.kill()


@contextlib.contextmanager
def installation(bench, server):
    app = App(server.create_database("app"), isinstance(server, MysqlServer))
    with contextlib.closing(bench.place()) as place, app.ending:
        app.ending.callback(app.database.drop)
        with AgedInstallation(place, app, "java" if app.is_mysql else "sqlalchemy") as made:
            yield made.set_up()


def seconds_of(work):
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def compare_work(bench, new, old):
    """Returns the highest ratio, and the work that has it."""
    ratios = []
    for (name, on_new), on_old in zip(new.everyday_work().items(), old.everyday_work().values(), strict=True):
        sides = [(on_new, []), (on_old, [])]
        for number in range(ROUNDS):
            for work, times in in_turn(sides, number):
                times.append(1000 * seconds_of(work))
        new_ms, old_ms = (statistics.median(times) for _, times in sides)
        ratios.append((old_ms / new_ms, f"{name.replace(str(new.day), 'DAY')}, {old_ms:.0f} ms against {new_ms:.0f}"))
        bench.tell(f"  {ratios[-1][0]:.2f} {ratios[-1][1]}")
    return max(ratios)


def aged_against_new(bench):
    days = min(5 * 365, bench.sizes.many // 100)
    cases = {}
    with application_servers(bench) as servers:
        for name, server in servers.items():
            with installation(bench, server) as new, installation(bench, server) as old:
                for one in (new, old):
                    one.add_payees(bench.sizes.many // days)
                new.settle_down()
                old.add_days(days)
                bench.postgres.query("CHECKPOINT")
                cases[name] = compare_work(bench, new, old)
    return worst("ctl_aged_vs_new", cases)


def load_function(database, sources):
    """Each program reads the coordinator's copies through this function, whose columns differ between them."""
    views = (sources / "sql/views/R__views_releases.sql").read_text(encoding="utf-8")
    database.query(re.search(r"DROP FUNCTION IF EXISTS lease\.transfer_amounts.*?\n\$\$;", views, re.S)[0])


def time_restore(paid, program, is_released, count):
    """The application's database has lost the records of all paid transfers."""
    paid.app.query("DELETE FROM leasehold_transfer WHERE left(payee, 4) = 'paid'")
    paid.app.query(f"TRUNCATE {paid.app.table}")
    since = paid.place.database.value("SELECT installed_at FROM lease.identity") + datetime.timedelta(milliseconds=1)
    source = "leasehold_source" if paid.app.is_mysql else "lease_outbox.source"
    paid.app.query(f"UPDATE {source} SET mark = {int(since.timestamp() * 10**6)}")
    load_function(paid.place.database, release.source(release.LATEST) if is_released else release.ROOT)
    words = ["outbox", "restored", "transfers"] if is_released else ["recover"]
    command = [program, *words, *WHO]
    seconds = seconds_of(lambda: subprocess.run(command, env=paid.ctl.environment, capture_output=True, check=False))
    assert paid.app.query("SELECT count(*) FROM leasehold_transfer WHERE state = 'begun'") == [(count + 1,)]
    return seconds


def restore_against_the_last(bench):
    count = bench.sizes.many // 25
    programs = [f"{one.build}/coordinator/cli/leasectl" for one in (bench, bench.released())]
    cases = {}
    with application_servers(bench) as servers:
        for name, server in servers.items():
            with installation(bench, server) as paid:
                paid.payer.stop()
                paid.forwarder.kill()
                paid.add_payees(count)
                paid.settle_down()
                times = {program: [] for program in programs}
                for number in range(RESTORE_ROUNDS):
                    for program in in_turn(programs, number):
                        times[program].append(time_restore(paid, program, program == programs[1], count))
                ratio, text = ratio_of(*times.values())
                ours, released = map(statistics.median, times.values())
                cases[name] = ratio, f"{text}, {ours:.1f} s against {released:.1f}"
                bench.tell(f"  recover on {name}: {cases[name][1]}")
    return worst("restored_vs_release", cases)


def aged(bench):
    yield aged_against_new(bench)


def restored(bench):
    yield restore_against_the_last(bench)
