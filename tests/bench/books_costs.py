"""What `leasectl books` costs as the years and the payees grow. The Django example pays the month by a batch file."""

import contextlib
import itertools
import os
import statistics
import subprocess
import time

from django_example import edit
from example_costs import add_entries, add_sales, analyze, sellers_of, shop_without_sales, start_program
from example_database import OWNER
from job_costs import worst
from pool import peak_rss_mb

JOB = "settlement/royalties"
TABLES = [f"leasehold_{name}" for name in ("job", "statement", "account", "approval", "due", "transfer")]
CALLS_IN_A_ROUND = 5
COMMANDS = {
    "statements": ["statement"],
    "one statement": ["statement", "--payee", "17"],
    "payments": ["payments"],
    "differences": ["differences"],
    "batch file": ["export"],
}


def pay_by_file(source):
    edit(source / "shop/transfers.py", "Sender(send, find=bank.find,", "Sender(leasehold.to_batch_file,")
    edit(source / "leasehold.ini", "rate = 100/s\n", "")


@contextlib.contextmanager
def paid_shop(bench, server, sellers):
    with shop_without_sales(bench, "django", server, sellers, has_minimum=True, change=pay_by_file) as shop:
        add_sales(shop, 3)  # Each seller gets more than the minimum.
        add_entries(shop, "", 10)
        ask = start_program(shop)
        shop.launch("workers", shop.command("leasehold_workers"), shop.environment())
        ask("settle")
        ask("send")
        count = "SELECT count(*) FROM leasehold_transfer WHERE state = 'sent'"
        shop.wait_for(lambda: shop.database.admin.value(count) == sellers, "all transfers wait for a file", 1200)
        analyze(shop, ", ".join(TABLES))
        yield shop


def copy_month(shop, years):
    """Each month of those years gets the rows that the paid month has."""
    admin = shop.database.admin
    for table in TABLES:
        admin.query(f"CREATE TABLE copied AS SELECT * FROM {table} WHERE run LIKE %s", [f"%/{shop.month}"])
        period = shop.month
        for year, month in itertools.product(years, range(1, 13)):
            previous, period = period, f"{year}-{month:02}"
            admin.query("UPDATE copied SET run = REPLACE(run, %s, %s)", [previous, period])
            admin.query(f"INSERT INTO {table} SELECT * FROM copied")
        admin.query("DROP TABLE copied")
    for year, month in itertools.product(years, range(1, 13)):
        add_entries(shop, f"{year}-{month:02}", 10)
    analyze(shop, ", ".join([*TABLES, "leasehold_entry"]))


@contextlib.contextmanager
def ready_for(shop, words):
    """Yields the arguments of subprocess.Popen. Before an export, the transfers wait for a file again."""
    if words == ["export"]:
        waiting = "UPDATE leasehold_transfer SET receipt = '~file', verdict = NULL WHERE run = %s"
        shop.database.admin.query(waiting, [f"{JOB}/{shop.month}"])
        analyze(shop, "leasehold_transfer")
    command = [*shop.place.command("leasectl"), "books", words[0], f"{JOB}/{shop.month}", *words[1:], "-o", "tsv"]
    environment = os.environ | shop.place.environment(app_database=shop.database.url(OWNER))
    with open(shop.folder / "books.log", "w+", encoding="utf-8") as log:
        try:
            yield {"args": command, "env": environment, "stdout": subprocess.DEVNULL, "stderr": log}
        except subprocess.CalledProcessError as error:
            raise RuntimeError((shop.folder / "books.log").read_text()) from error


def seconds_of(shop, words):
    with ready_for(shop, words) as arguments:
        began = time.perf_counter()
        subprocess.run(**arguments, check=True)
        return time.perf_counter() - began


def megabytes_of(shop, words):
    """The figure of `wait4` would include this process's size, which a child has until it executes its program."""
    peak = 0
    with ready_for(shop, words) as arguments, subprocess.Popen(**arguments) as process:
        while process.poll() is None:
            with contextlib.suppress(RuntimeError, ProcessLookupError):  # The process has just ended.
                peak = peak_rss_mb(process.pid)
            time.sleep(0.001)
        if process.returncode:
            raise subprocess.CalledProcessError(process.returncode, process.args)
    return peak


def measure(shop, figure_of, calls):
    return {name: statistics.median(figure_of(shop, words) for _ in range(calls)) for name, words in COMMANDS.items()}


def highest_ratio(bench, ours, others, form):
    ratios = [(ours[name] / others[name], f"{name}, {form.format(ours[name], others[name])}") for name in COMMANDS]
    for ratio, text in ratios:
        bench.tell(f"  {ratio:.2f} {text}")
    return max(ratios)


def commands(bench):
    aged, sizes, calls = {}, {}, CALLS_IN_A_ROUND * bench.sizes.rounds
    for server in ("PostgreSQL", "MySQL"):
        if bench.sizes.case not in f"Django on {server}":
            continue
        bench.tell(f"  {server}")
        with paid_shop(bench, server.lower(), sellers_of(bench) // 10) as shop:
            small = measure(shop, megabytes_of, bench.sizes.rounds)
        with paid_shop(bench, server.lower(), sellers_of(bench)) as shop:
            large = measure(shop, megabytes_of, bench.sizes.rounds)
            copy_month(shop, [2001])
            early = measure(shop, seconds_of, calls)
            copy_month(shop, range(2002, 2006))
            late = measure(shop, seconds_of, calls)
        aged[server] = highest_ratio(bench, late, early, "{:.3f} s against {:.3f}")
        sizes[server] = highest_ratio(bench, large, small, "{:.0f} MB against {:.0f}")
    if aged:
        yield worst("books_commands_5_years_vs_1", aged)
        yield worst("books_commands_memory_10x_vs_1x", sizes)


PARTS = {"books-commands": commands}
