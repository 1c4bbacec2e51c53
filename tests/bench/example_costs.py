"""What the examples' own job and transfers cost at their default settings, in Django and Spring, on both servers."""

import bisect
import contextlib
import copy
import datetime
import itertools
import os
import re
import runpy
import shutil
import statistics
import subprocess
import threading
import time

import example_spring
import release
from example_approver import Approver
from example_shops import SERVERS, OnMysql, add_sellers, copied_shop
from job_costs import PROGRAMS, Pass, compare, worst
from own_corrections import add_minimum
from pool import peak_rss_mb
from processes import free_port
from rounds import cpu_s, in_turn, ratio_of

SALES_OF_A_SELLER = 50
BANK_S = 0.05
WARM_UP_FACTOR = 8
BANK = runpy.run_path(str(release.ROOT / "examples/bank.py"))
WITHOUT_LEASEHOLD = {"SPRING_AUTOCONFIGURE_EXCLUDE": "leasehold.spring.LeaseholdAutoConfiguration"}


def cases_of(bench):
    """Each one's label, framework and server."""
    for framework, server in itertools.product(("Django", "Spring"), ("PostgreSQL", "MySQL")):
        if bench.sizes.case in (label := f"{framework} on {server}"):
            yield label, framework.lower(), server.lower()


def add_java_program(source):
    """Also makes a copy of the job that needs no Leasehold, and gives a released example the present client."""
    code = source / "src/main/java/shop"
    shutil.copy(PROGRAMS / "Example.java", code)
    job = (code / "Royalties.java").read_text().replace("Royalties", "PlainRoyalties")
    plain = re.sub(r"@Scheduled\(.*CurrentJob.get\(\);", "void settle(Example.PlainJob job) {", job, flags=re.S)
    (code / "PlainRoyalties.java").write_text(plain)
    shutil.copy(release.ROOT / "examples/spring/pom.xml", source)


@contextlib.contextmanager
def shop_without_sales(bench, framework, server, sellers, tree=release.ROOT, has_minimum=False, change=None):
    with contextlib.closing(bench.place()) as place, copied_shop(place, framework, SERVERS[server], tree) as shop:
        place.coordinator().start()
        if has_minimum:
            add_minimum(framework, shop.source)
        if change:
            change(shop.source)
        if framework == "spring":
            add_java_program(shop.source)
        else:
            shutil.copy(PROGRAMS / "example.py", shop.source)
        shop.set_up()
        if isinstance(shop.database, OnMysql):
            shop.database.admin.query(f"SET GLOBAL innodb_buffer_pool_size = {2**30}")
        add_sellers(shop, sellers)
        yield shop


def add_sales(shop, count):
    """Each seller gets that many."""
    query = shop.database.admin.query
    for number in range(count):
        sale = f"id, 1000 + MOD(id, 97), TIMESTAMP '{shop.month}-{2 + number // 2:02} 12:00:00'"
        query(f"INSERT INTO sale (seller_id, amount, booked_at) SELECT {sale} FROM seller ORDER BY id")
    query("ANALYZE TABLE seller, sale" if isinstance(shop.database, OnMysql) else "VACUUM ANALYZE")


def start_program(shop, **settings):
    """Returns a function that runs a verb in one process of the application, whose timer is off."""
    if isinstance(shop, example_spring.Example):
        settings.setdefault("SPRING_MAIN_WEBAPPLICATIONTYPE", "none")
        command = ["java", "-Xmx256m", "-jar", example_spring.build(shop.source), "--logging.level.root=WARN"]
    else:
        command = shop.command("shell", "-c", "import logging; logging.disable(logging.INFO); import example")
    environment = os.environ | shop.environment() | {"SHOP_CRON": "-"} | settings
    process = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    shop.ending.enter_context(process)
    shop.ending.callback(process.kill)

    def used_s():
        return cpu_s(shop.database.server.child.process.pid) + cpu_s(process.pid)

    def ask(verb):
        before, said = used_s(), []
        print(verb, shop.month, file=process.stdin, flush=True)
        for line in process.stdout:
            if line.startswith("done "):
                seconds, megabytes = map(float, line.split()[1:])
                return Pass(seconds, used_s() - before, megabytes)
            said.append(line)
        raise RuntimeError(f"the application has ended:\n{''.join(said)}")

    return ask


def settle_anew(shop, ask, verb):
    """Makes both databases forget the month first, which only a benchmark may do."""
    admin = shop.database.admin
    admin.query("TRUNCATE payout")
    admin.query("DELETE FROM leasehold_job")
    for table in ("leasehold_account", "leasehold_statement"):
        admin.query(f"DELETE FROM {table} WHERE run = 'settlement/royalties/{shop.month}'")
    shop.place.database.query("DELETE FROM lease.lease WHERE kind = 'settlement'")
    measured = ask(verb)
    assert admin.value("SELECT count(*) FROM payout") == admin.value("SELECT count(*) FROM seller")
    return measured


def sellers_of(bench):
    """There are ten sales for each of --contracts."""
    return 10 * bench.sizes.contracts // SALES_OF_A_SELLER


def jobs_of(bench, tree, row):
    """A month with one sale for each seller warms the processes up first."""
    cases = {}
    for label, framework, server in cases_of(bench):
        with shop_without_sales(bench, framework, server, sellers_of(bench), tree) as shop:
            programs = {"settle": start_program(shop), "settle_plainly": start_program(shop, **WITHOUT_LEASEHOLD)}
            add_sales(shop, 1)
            for verb, ask in programs.items():
                settle_anew(shop, ask, verb)
            add_sales(shop, SALES_OF_A_SELLER - 1)
            passes = {verb: [] for verb in programs}
            for number in range(bench.sizes.rounds):
                for verb in in_turn(passes, number):
                    passes[verb].append(settle_anew(shop, programs[verb], verb))
        cases.setdefault(server, {})[label] = compare(passes["settle"], passes["settle_plainly"])
        bench.tell(f"  {label}: {cases[server][label][1]}")
    for server, found in cases.items():
        yield worst(f"{row}_{server}_vs_none", found)


def add_entries(shop, period, every):
    """Each seller whose id is a multiple of `every` gets a correction. An open one has no period."""
    job, rest = (
        "'settlement/royalties'",
        f"'correction', '-100', '', '{period}', 'a fee', 'ann', '2026-07-01T00:00:00Z'",
    )
    rows = f"SELECT {job}, CONCAT(id, ''), 'fee {period}', {rest} FROM seller WHERE MOD(id, {every}) = 0"
    shop.database.admin.query(f"INSERT INTO leasehold_entry {rows}")


def add_years(shop, years):
    """Gives the books the rows of earlier months, each with entries for a tenth of the sellers."""
    admin = shop.database.admin
    for year, month in itertools.product(years, range(1, 13)):
        period = f"{year}-{month:02}"
        add_entries(shop, period, 10)
        rows = f"SELECT 'settlement/royalties/{period}', CONCAT(id, ''), '0', '0', '700', '700', '0' FROM seller"
        admin.query(f"INSERT INTO leasehold_statement {rows}")
        rows = f"SELECT 'settlement/royalties/{period}', 'a seal', CONCAT(id, ''), 'a mark' FROM seller"
        admin.query(f"INSERT INTO leasehold_account {rows}")
    analyze(shop, "leasehold_entry, leasehold_statement, leasehold_account")


def analyze(shop, tables):
    is_mysql = isinstance(shop.database, OnMysql)
    shop.database.admin.query(f"ANALYZE TABLE {tables}" if is_mysql else f"VACUUM ANALYZE {tables}")


def books(bench):
    """The seal has a minimum in each pass."""

    def settle(has_entries):
        shop.database.admin.query(
            f"DELETE FROM leasehold_entry WHERE job = 'settlement/royalties' AND period = '{shop.month}'"
        )
        if has_entries:
            add_entries(shop, "", 10)
        return settle_anew(shop, ask, "settle")

    with_entries, aged = {}, {}
    for label, framework, server in cases_of(bench):
        with shop_without_sales(bench, framework, server, sellers_of(bench), has_minimum=True) as shop:
            ask = start_program(shop)
            add_sales(shop, SALES_OF_A_SELLER)
            add_years(shop, [2001])
            settle(has_entries=True)
            passes = {True: [], False: []}
            for number in range(bench.sizes.rounds):
                for has_entries in in_turn(passes, number):
                    passes[has_entries].append(settle(has_entries))
            add_years(shop, range(2002, 2006))
            later = [settle(has_entries=True) for _ in range(bench.sizes.rounds)]
        with_entries[label], aged[label] = compare(passes[True], passes[False]), compare(later, passes[True])
        bench.tell(f"  {label}: {with_entries[label][1]}; after five years {aged[label][1]}")
    yield worst("example_entries_vs_none", with_entries)
    yield worst("example_books_5_years_vs_1", aged)


def memory(bench, row, has_books):
    cases = {}
    for label, framework, server in cases_of(bench):
        megabytes = []
        for sellers in (sellers_of(bench) // 10, sellers_of(bench)):
            with shop_without_sales(bench, framework, server, sellers, has_minimum=has_books) as shop:
                add_sales(shop, SALES_OF_A_SELLER)
                if has_books:
                    add_entries(shop, "", 10)
                megabytes.append(settle_anew(shop, start_program(shop), "settle").megabytes)
        small, large = megabytes
        cases[label] = large / small, f"{large:.0f} MB against {small:.0f}"
    yield worst(row, cases)


def start_slow_bank(shop):
    """Returns a list that gets the time of each payment."""
    times = []

    class SlowHandler(BANK["Handler"]):
        def answer(self, status, value):
            if self.command == "POST":
                times.append(time.monotonic())
            time.sleep(BANK_S)
            super().answer(status, value)

        def log_message(self, *_):
            pass

    bank = shop.ending.enter_context(BANK["Bank"](0))
    bank.RequestHandlerClass = SlowHandler
    threading.Thread(target=bank.serve_forever, daemon=True).start()
    shop.ending.callback(bank.shutdown)
    shop.bank_url = f"http://127.0.0.1:{bank.server_port}"
    return times


def time_transfers(bench, framework, server):
    count = sellers_of(bench) // 10
    with shop_without_sales(bench, framework, server, count) as shop:
        add_sales(shop, 1)
        times, ask = start_slow_bank(shop), start_program(shop)
        if framework == "django":
            shop.launch("workers", shop.command("leasehold_workers"), shop.environment())
        ask("settle")
        ask("send")
        shop.wait_for(lambda: len(times) == count, "all sellers are paid", 1200)
        start_program(shop, **WITHOUT_LEASEHOLD)("send_plainly")
    ours, plain = times[:count], times[count:]
    our_rate, plain_rate = (len(series) / (series[-1] - series[0]) for series in (ours, plain))
    peak = max(bisect.bisect_left(ours, at + 1) - number for number, at in enumerate(ours))
    return plain_rate / our_rate, f"{our_rate:.0f} a second against {plain_rate:.0f}, and {peak} in the busiest second"


def warm_broker(bench):
    """A new broker spends half a core on compiling itself, which only our side would pay for."""
    with contextlib.closing(bench.place()) as place:
        place.make_topics(("bench.one", "bench.two"), 12)
        place.coordinator().start()
        bench.run(place, "latency", "warm-up", rounds=WARM_UP_FACTOR * bench.sizes.pings)


def transfers(bench):
    warm_broker(bench)
    cases = {}
    for label, framework, server in cases_of(bench):
        cases[label] = time_transfers(bench, framework, server)
        bench.tell(f"  {label}: {cases[label][1]}")
    yield worst("example_transfers_vs_none", cases)


@contextlib.contextmanager
def shop_with_two_months(bench, framework, server, payees):
    """Each payee's amount has changed since the earlier month. That month has the copy that its release would leave."""
    with shop_without_sales(bench, framework, server, payees) as shop:
        query, month = shop.database.admin.query, shop.month
        add_sales(shop, 1)
        query("UPDATE sale SET amount = amount + 10 + MOD(seller_id, 89)")
        shop.month = earlier = f"{datetime.date.fromisoformat(f'{month}-01') - datetime.timedelta(days=1):%Y-%m}"
        add_sales(shop, 1)
        start_program(shop)("settle")
        shop.month = month
        seal = f"(SELECT min(seal) FROM leasehold_account WHERE run = 'settlement/royalties/{earlier}')"
        rows = f"SELECT 'settlement/royalties/{earlier}', {seal}, seller_id, amount FROM payout WHERE period = %s"
        query(f"INSERT INTO leasehold_due (run, seal, payee, amount) {rows}", [earlier])
        analyze(shop, "payout, leasehold_due, leasehold_account")
        if framework == "django":
            shop.manage("add_staff")
        yield shop


def serve_page(shop, tree):
    """Starts the example and the client of that source tree on the shop's database. Returns its reader and process."""
    host = copy.copy(shop)
    host.port, host.source = free_port(), tree / "examples" / shop.source.name
    host.url = f"http://127.0.0.1:{host.port}"
    if isinstance(shop, example_spring.Example):
        command = ["java", "-Xmx256m", "-jar", example_spring.build(host.source, tree / "clients/java")]
    else:
        python = [word for word in shop.python() if not str(word).startswith("PYTHONPATH=")]
        command = ["env", f"PYTHONPATH={tree}/clients/python/src", *python, host.source / "manage.py"]
        command += ["runserver", "--noreload", f"127.0.0.1:{host.port}"]
        host.approval_url = lambda month: f"{host.url}/admin/shop/approval/add/?period={month}"
    child = shop.launch(f"web-{host.port}", command, host.environment() | {"SHOP_CRON": "-"})
    approver = Approver(host)
    approver.wait_for_list(shop.month)
    return approver, child.process


def time_page(bench, framework, server):
    """Each of --contracts is a payee, in the page's month and in the one before it."""
    with shop_with_two_months(bench, framework, server, bench.sizes.contracts) as shop:
        trees = {"now": release.ROOT, "released": release.source(release.VERSIONS["0.9.0"])}
        approvers = {side: serve_page(shop, tree)[0] for side, tree in trees.items()}
        seconds = {side: [] for side in trees}
        for number in range(bench.sizes.rounds):
            for side in in_turn(seconds, number):
                began = time.monotonic()
                page = approvers[side].read(shop.month)
                seconds[side].append(time.monotonic() - began)
                assert page.number("payees") == bench.sizes.contracts and "Previous (" in page.text
    ratio, spread = ratio_of(seconds["now"], seconds["released"])
    now_s, released_s = map(statistics.median, seconds.values())
    return ratio, f"{spread}, {now_s:.2f} s against {released_s:.2f}"


def approval_page(bench):
    cases = {}
    for label, framework, server in cases_of(bench):
        cases[label] = time_page(bench, framework, server)
        bench.tell(f"  {label}: {cases[label][1]}")
    yield worst("approval_page_vs_0_9_0", cases)


def page_megabytes(bench, server, payees):
    with shop_with_two_months(bench, "django", server, payees) as shop:
        approver, process = serve_page(shop, release.ROOT)
        page = approver.read(shop.month)
        assert approver.open(f"{page.url}&download={page.hidden_fields()['seal']}").text.count("\n") == payees + 1
        return peak_rss_mb(process.pid)


def approval_page_memory(bench):
    """A JVM's size follows its heap's limit, and not its data, so only Django is measured."""
    cases = {}
    for label, framework, server in cases_of(bench):
        if framework == "django":
            small, large = (page_megabytes(bench, server, bench.sizes.contracts // part) for part in (10, 1))
            cases[label] = large / small, f"{large:.0f} MB against {small:.0f}"
    if cases:
        yield worst("approval_page_memory_10x_vs_1x", cases)


PARTS = {
    "example": lambda bench: jobs_of(bench, release.ROOT, "example"),
    "example-watch": lambda bench: jobs_of(bench, release.source(release.VERSIONS["0.7.0"]), "watch"),
    "example-transfers": transfers,
    "example-books": books,
    "example-books-memory": lambda bench: memory(bench, "example_books_memory_10x_vs_1x", has_books=True),
    "example-memory": lambda bench: memory(bench, "example_memory_10x_vs_1x", has_books=False),
    "example-page": approval_page,
    "example-page-memory": approval_page_memory,
}
