"""What a release and its Senders cost, in Django and Java, on PostgreSQL and MySQL."""

import contextlib
import itertools
import os
import subprocess
import uuid

import release
from job_costs import Pass, compare, django, fill, servers, spring, worst
from outboxes import forwarding
from rounds import cpu_s, in_turn

CLIENTS = {
    "Django": lambda shop, tree: django(shop, "transfers.py", tree),
    "Java": lambda shop, tree: spring(shop, "Transfers", tree),
}


@contextlib.contextmanager
def payer(place, shop, client, tree=release.ROOT):
    """A function that runs a verb of the client's program, with a new kind."""
    (command, environment), kind = CLIENTS[client](shop, tree), f"k{uuid.uuid4().hex[:8]}"
    place.ctl("kind", "add", kind, "--mode", "pool", "--brake-after", "10", "--keep", "400d")
    place.ctl("outbox", "install", "--app-database", shop.url)
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}

    def ask(verb, period, lookup="-"):
        before = cpu_s(shop.server_pid) + cpu_s(process.pid)
        print(verb, f"{kind}-{period}", lookup, file=process.stdin, flush=True)
        line = next((line for line in process.stdout if line.startswith("done ")), None)
        assert line, f"{client} has ended"
        return Pass(
            float(line.split()[1]), cpu_s(shop.server_pid) + cpu_s(process.pid) - before, float(line.split()[2])
        )

    with subprocess.Popen([*command, kind], env=os.environ | environment | place.environment(), **pipes) as process:
        try:
            yield ask
        finally:
            process.kill()


def transfers(bench):
    """From the release's call to the last transfer's record. The plain loop writes nothing."""
    cases = {"find": {}, "-": {}}
    with servers(bench) as (place, shops):
        for (server, create), client in itertools.product(shops.items(), CLIENTS):
            shop = fill(create(), place, min(bench.sizes.few, bench.sizes.contracts))
            with payer(place, shop, client) as ask, forwarding(place, shop.url):
                for lookup, own in cases.items():
                    passes = {"send": [], "loop": []}
                    for number in range(bench.sizes.rounds):
                        ask("compute", period := f"{lookup}{number}")
                        for verb in in_turn(passes, number):
                            passes[verb].append(ask(verb, period, lookup))
                    own[label := f"{client} on {server}"] = compare(*passes.values())
                    bench.tell(f"  {label}, {'with' if lookup == 'find' else 'without'} find: {own[label][1]}")
    yield worst("transfers_vs_none", cases["find"])
    yield worst("transfers_without_find_vs_none", cases["-"])


def releases_against_the_last(bench):
    """The released client and this one take turns in one database. Each amount differs, and no forwarder runs."""
    cases, released = {}, release.source(bench.sizes.release)
    with servers(bench) as (place, shops):
        for (server, create), client in itertools.product(shops.items(), CLIENTS):
            shop = fill(create(), place, bench.sizes.contracts)
            with payer(place, shop, client) as new, payer(place, shop, client, released) as old:
                passes = {new: [], old: []}
                for number in range(bench.sizes.rounds):
                    for ask in in_turn(passes, number):
                        ask("compute", number)
                        passes[ask].append(ask("release", number))
            cases[label := f"{client} on {server}"] = compare(*passes.values())
            bench.tell(f"  {label}: {cases[label][1]}")
    yield worst("release_vs_released", cases)


def releases(bench):
    """One release of each size, in a new process. Each amount differs, and no forwarder runs."""
    times, memories = {}, {}
    with servers(bench) as (place, shops):
        for server, create in shops.items():
            filled = [fill(create(), place, size) for size in (bench.sizes.contracts, 10 * bench.sizes.contracts)]
            for client in CLIENTS:
                passes = []
                for shop in filled:
                    with payer(place, shop, client) as ask:
                        ask("compute", "june")
                        passes.append(ask("release", "june"))
                (small, large), label = passes, f"{client} on {server}"
                times[label] = large.seconds / small.seconds, f"{large.seconds:.0f} s against {small.seconds:.1f}"
                memories[label] = (
                    large.megabytes / small.megabytes,
                    f"{large.megabytes:.0f} MB against {small.megabytes:.0f}",
                )
                bench.tell(f"  {label}: {times[label][1]}, {memories[label][1]}")
    yield worst("release_10x_vs_1x", times)
    yield worst("release_rss_10x_vs_1x", memories)


PARTS = {"transfers": transfers, "release": releases, "release-against": releases_against_the_last}
