"""The cost of a registered Django model, of its report, of a store's outage, and of keys that are sent twice."""

import contextlib
import functools
import json
import tempfile
from pathlib import Path

import release
from job_costs import PROGRAMS, django, servers, worst
from outbox_costs import BUNDLED, items_s
from outboxes import App, forwarding
from pool import Process, our_words
from processes import run
from rounds import in_turn, ratio_of

PER_FOLDER = 1000


def application(place, shop, store, tree=release.ROOT):
    """A function that calls a measure of jobs/files.py."""
    (*python, _), environment = django(shop, tree=tree)

    def call(*words, **more):
        command = [*python, PROGRAMS / "files.py", *map(str, words)]
        said = run(command, env=environment | {"STORE": store} | more, limit=3600)
        return json.loads(said.splitlines()[-1])

    place.ctl("outbox", "install", "--app-database", shop.url)
    call("install")
    return call


def grow(store, shops, first, end):
    """Every tenth file gets no row."""
    for start in range(first, end, PER_FOLDER):
        Path(store, folder := f"documents/{start}").mkdir(parents=True)
        names = [f"{folder}/{number:032x}.pdf" for number in range(start, min(end, start + PER_FOLDER))]
        for name in names:
            Path(store, name).touch()
        rows = ", ".join(f"('title', '{name}')" for number, name in enumerate(names) if number % 10)
        for shop in shops:
            shop.query(f"INSERT INTO leasehold_registered (title, file) VALUES {rows}")


def sent_again(bench, place):
    app = App(bench.postgres.create_database(), False)
    with app.ending:
        place.database.query(f"UPDATE lease.kind SET bundle_max = 1000 WHERE kind = '{BUNDLED}'")
        place.ctl("outbox", "install", "--app-database", app.url)
        app.query("CREATE TABLE digit AS SELECT generate_series(0, 9) AS n")
        app.forwarder(place)
        app.ending.callback((worker := Process([*our_words(bench, place, 16, BUNDLED), "batch"])).end)
        worker.go()
        items_s(place, app, "warm", bench.sizes.few)
        first, again = (items_s(place, app, "twice", bench.sizes.items) for _ in range(2))
    return "outbox_again_vs_first", again / first, f"{again:.1f} s against {first:.1f}"


def outage(bench):
    """The kind has the settings that a set-up file gives it."""
    cases, settings = {}, ["--mode", "pool", "--attempts", "25", "--brake-after", "10", "--bundle", "100"]
    with servers(bench) as (place, new_shops):
        for server, create in new_shops.items():
            place.ctl("kind", "add", kind := f"files-{server.lower()}", *settings)
            call = application(place, shop := create(), bench.folder)
            with forwarding(place, shop.url):
                before, after = call("outage", bench.sizes.items // 5, LEASE_FILES_KIND=kind, **place.environment())
            cases[server] = after / before, f"{after:.1f} s against {before:.1f}"
    yield worst("deletions_after_outage_vs_before", cases)


def files(bench):
    saves, creates, reports, sizes = {}, {}, {}, (bench.sizes.many // 10, bench.sizes.many)
    with servers(bench) as (place, new_shops), tempfile.TemporaryDirectory(dir=bench.folder) as store:
        yield sent_again(bench, place)
        shops = {server: create() for server, create in new_shops.items()}
        calls = {server: application(place, shop, store) for server, shop in shops.items()}
        for server, call in calls.items():
            ours, plain = call("save", 10 * bench.sizes.pings)
            saves[server] = ours / plain, f"{ours:.2f} ms against {plain:.2f}"
            statements, seconds = call("create", 10_000)
            creates[server] = statements, f"{statements} in {seconds:.1f} s"
            shops[server].query("TRUNCATE leasehold_registered")
        yield worst("registered_save_vs_none", saves)
        yield worst("registered_create_statements", creates)
        passes = {server: [] for server in calls}
        for first, end in zip((0, *sizes), sizes, strict=False):
            grow(store, shops.values(), first, end)
            for server, call in calls.items():
                *figures, totals = call("report")
                assert (totals["used"], totals["orphan"]) == (end - end // 10, end // 10)
                passes[server].append(figures)
    for server, ((few_s, few_mb), (many_s, many_mb)) in passes.items():
        reports[server] = many_s / few_s, f"{many_s:.0f} s and {many_mb:.0f} MB against {few_s:.1f} and {few_mb:.0f}"
    yield worst("report_10x_vs_1x", reports)


def files_against_the_last(bench):
    """The released client and this one take turns on one folder, each with a database of its own."""
    sizes, cases, trees = bench.sizes, {}, {"new": release.ROOT, "old": release.source(bench.sizes.release)}
    measures = {"report": [], "save": [sizes.pings], "replace": [sizes.pings], "quarantine": [sizes.items // 10]}
    with servers(bench) as (place, new_shops):
        for server, create in new_shops.items():
            with tempfile.TemporaryDirectory(dir=bench.folder) as store, contextlib.ExitStack() as ending:
                shops, calls = {side: create() for side in trees}, {}
                for side, shop in shops.items():
                    place.ctl("kind", "add", kind := f"{side}-{server.lower()}", "--mode", "pool", "--bundle", "100")
                    call = application(place, shop, store, trees[side])
                    calls[side] = functools.partial(call, LEASE_FILES_KIND=kind, **place.environment())
                    ending.enter_context(forwarding(place, shop.url))
                grow(store, shops.values(), 0, sizes.many // 10)
                for measure, words in measures.items():
                    times = {side: [] for side in trees}
                    for side in (side for number in range(sizes.rounds) for side in in_turn(trees, number)):
                        times[side].append(calls[side](measure, *words)[0])
                    cases[f"{measure} on {server}"] = ratio_of(times["new"], times["old"])
    yield worst("files_vs_released", cases)
