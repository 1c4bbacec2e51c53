"""`./dev example`: runs a whole example application on throwaway servers, and plays a story on it."""

import argparse
import contextlib
import importlib
import os
import shlex
import sys

import system
from example_approver import APPROVER
from example_database import OWNER
from example_shop import Shop
from example_story import Story
from place import Place
from processes import free_port
from story import Teller
from system import tell
from waiting import pause

FRAMEWORKS = ("django", "spring")


def what_next(shop: Shop, refused: str, key_file: str) -> str:
    place, seller = shop.place, refused.rpartition("/")[2]
    settings = place.environment(
        database=place.database.uri(),
        app_database=shop.database.url(OWNER),
        topic_prefix=place.prefix or None,
        token_key=None,
        token_key_file=key_file,
    )
    exports = "\n".join(f"  export {name}={shlex.quote(value)}" for name, value in settings.items())
    return f"""
The approval page is {shop.approval_url(shop.month)}
Log in as {APPROVER}, or as bob, who lacks the permission. The password is {shop.password}.

Everything keeps running until Ctrl-C. The logs are in {shop.folder}. To pay the last seller, paste these
settings into another shell, correct the account, and retry the transfer:

{exports}
  export PATH={shlex.quote(os.path.dirname(place.program("leasectl")))}:"$PATH"

  curl -X PUT -H 'Content-Type: text/plain' --data account-{seller} {shop.url}/sellers/{seller}/account
  leasectl retry {refused} --actor {APPROVER} --reason 'account corrected'
  curl '{shop.bank_url}/transfers?reference={refused.partition("/")[2]}'
"""


def stay_up(shop: Shop) -> None:
    try:
        while True:
            shop.tend()
            pause(0.5)
    except SystemExit:
        tell("stopping")


def show(options: argparse.Namespace) -> int:
    for name in [name for name in os.environ if name.startswith("LEASE_")]:
        if name != "LEASE_CACHE" and not name.startswith("LEASE_TEST_"):
            del os.environ[name]  # the shell may have the settings of an earlier run, or of a real system
    example = importlib.import_module(f"example_{options.framework}").Example
    with contextlib.ExitStack() as ending:
        folder = ending.enter_context(system.temporary_folder())
        servers = ending.enter_context(system.System(folder, options.broker, options.database, quick=False))
        prefix = "" if servers.kafka.is_throwaway else None
        place = Place(servers.postgres, servers.kafka, options.build, f"{folder}/place", prefix)
        ending.callback(place.close)
        try:
            place.prepare()
            key = system.keep_token_key(place)
            coordinator = place.coordinator(console=f"127.0.0.1:{free_port()}", **key).start()
            shop = example(place, ending)
            tell(f"setting examples/{shop.source.name} up: its database, its tables and its leasehold.ini")
            shop.set_up()
            shop.fill()
            shop.start()
            refused = Story(shop, Teller(place, tell)).play()
            tell(f"\nThe console shows the job, its transfers and the refusal: {coordinator.console_link()}")
            if not options.once:
                tell(what_next(shop, refused, key["token_key_file"]))
                stay_up(shop)
        except Exception:
            servers.keep_logs()
            raise
    return 0


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="example.py", description=__doc__)
    parser.add_argument("framework", choices=FRAMEWORKS)
    parser.add_argument("--once", action="store_true", help="exit after the story")
    parser.add_argument("--broker", help="use this broker")
    parser.add_argument(
        "--database",
        default=os.environ.pop("LEASE_DEV_DATABASE", None),
        help="keep the coordinator's data on this server (conninfo of a superuser)",
    )
    parser.add_argument("--build", default="build", help="the folder with the binaries")
    return parser.parse_args(words)


if __name__ == "__main__":
    sys.exit(system.supervise(show, parse(sys.argv[1:])))
