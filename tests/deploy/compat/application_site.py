"""The application of release 0.7.0 or later, which stores its data under that release and is then upgraded."""

import contextlib
import secrets
from types import SimpleNamespace

import release
from bank import Bank
from fixtures import folder_of
from job_programs import PROGRAMS, money_program
from job_site import SERVERS
from leasectl import YES, Leasectl
from outboxes import app_on
from place import Place
from rolling import released_deployment

CLIENTS = ("python", "java")
WHO = ("--actor", "ann", "--reason", "a test")
COLUMNS = "period varchar(20), contract_id varchar(20), amount decimal(12, 2), currency char(3)"
TABLES = {
    "contract": "id int PRIMARY KEY, rate int",
    "earning": f"{COLUMNS}, page int",
    "payout": f"{COLUMNS}, label char(3)",
    "approval": "seal char(64)",
    "on_hold": "payee varchar(20)",
    "ledger": "payee varchar(20), amount decimal(12, 2)",
    "document": "file text",
}


def reference(period, payee):
    return f"settlement/royalties/{period}/{payee}/KRW"


def operate(site, command, period, payee, *options):
    return site.ctl(*command.split(), f"transfers/{reference(period, payee)}", *options, *WHO)


def write_setup_file(version, app, folder):
    """Logins belong to the whole server, so each site has its own."""
    login = f"shop_{secrets.token_hex(4)}"
    app.query(f"CREATE USER {login}")
    path = folder / "leasehold.ini"
    path.write_text((PROGRAMS / version / "leasehold.ini").read_text().replace("shop_app", login))
    return str(path)


def sites_of(*versions):
    return [f"{version}-{server}-{client}" for version in versions for server in SERVERS for client in CLIENTS]


@contextlib.contextmanager
def upgraded_application(request, *stores):
    """Each of `stores` gets the site and the released program. Afterwards `site.new` has the present client."""
    postgres, kafka, build = map(request.getfixturevalue, ("postgres", "kafka", "build"))
    (version, server, client), folder = request.param.split("-"), folder_of(request, build, variant=request.param)
    with contextlib.ExitStack() as stack:
        app, bank = stack.enter_context(app_on(server, request)), stack.enter_context(Bank())
        place = Place(postgres, kafka, build, folder)
        rolling = stack.enter_context(released_deployment(place, release.VERSIONS[version]))
        site = SimpleNamespace(app=app, bank=bank, store=request.getfixturevalue("tmp_path_factory").mktemp("store"))
        site.place, site.new = place, None
        site.has_fast_digests = server == "postgresql" and version != "0.7.0"
        site.ctl, bank.forgets = Leasectl.of(rolling.old, app_database=app.url), True
        for table, columns in TABLES.items():
            app.query(f"CREATE TABLE {table} ({columns})")
        site.file = write_setup_file(version, app, folder)
        site.ctl("apply", site.file, "--scripts", str(folder)).check(YES)
        forwarder = app.forwarder(rolling.old)
        with money_program(version, client, rolling.released, rolling.old, app, bank, site.store) as old:
            old("work")
            for store in stores:
                store(site, old)
        assert forwarder.stop()

        rolling.upgrade()
        site.ctl, bank.fate = Leasectl.of(rolling.new, app_database=app.url), lambda _: "ok"
        site.ctl("apply", site.file, "--scripts", str(folder)).check(YES)
        app.forwarder(rolling.new)
        site.new = stack.enter_context(money_program(version, client, release.ROOT, rolling.new, app, bank, site.store))
        site.new("work")
        yield site
