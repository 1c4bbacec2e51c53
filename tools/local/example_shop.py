"""What the example applications have in common. The module example_NAME.py adds a framework, as its class `Example`."""

import abc
import contextlib
import datetime
import json
import secrets
import sys
import urllib.error
import urllib.request
import zoneinfo
from collections.abc import Callable, Sequence
from decimal import Decimal
from pathlib import Path
from typing import Any

import application
from example_database import LOGIN, OWNER, ShopDatabase
from place import Place
from processes import Child, free_port
from waiting import eventually

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"
FILE_DELAY_S = 2  # instead of a week
START_S = 180
ZONE, DELAY = "Asia/Seoul", datetime.timedelta(minutes=10)


def last_month(zone: str = ZONE, delay: datetime.timedelta = DELAY) -> str:
    """The latest month that is due by such a calendar."""
    today = datetime.datetime.now(zoneinfo.ZoneInfo(zone)) - delay
    return f"{today.replace(day=1) - datetime.timedelta(days=1):%Y-%m}"


def request(method: str, url: str, body: bytes | None = None, sort: str = "application/json") -> tuple[int, bytes]:
    """The answer's status and body. The status is 0 if nobody listens."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(urllib.request.Request(url, body, {"Content-Type": sort}, method=method), timeout=60) as got:
            return got.status, got.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()
    except urllib.error.URLError:
        return 0, b""


class Shop(abc.ABC):
    """One example application with its bank, database and forwarder. `ending` stops all of them."""

    source: Path
    """The folder with leasehold.ini."""
    new_database: Callable[[Path], ShopDatabase]
    zone, delay = ZONE, DELAY
    """As in the job's calendar."""

    def __init__(self, place: Place, ending: contextlib.ExitStack) -> None:
        self.place, self.ending, self.folder = place, ending, Path(place.folder)
        self.database = self.new_database(self.folder.with_name(f"shop-{secrets.token_hex(2)}"))
        self.files = self.folder / "files"
        self.port, self.bank_port = free_port(), free_port()
        self.url, self.bank_url = f"http://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.bank_port}"
        self.month = last_month(self.zone, self.delay)
        self.password = secrets.token_hex(8)
        """That of the application's logins."""
        self.children: list[Child] = []

    @abc.abstractmethod
    def migrate(self) -> None:
        """Builds the application if necessary, and creates its tables as the owner."""

    @abc.abstractmethod
    def fill(self) -> None:
        """Adds sellers, and their sales of last month.

        The seller 1 must exist. Exactly one seller with sales must have an account that begins with `closed`.
        """

    @abc.abstractmethod
    def start(self) -> None:
        """Starts the application on `port`, its workers and its timer."""

    @abc.abstractmethod
    def approval_url(self, month: str) -> str:
        """The address of the month's approval page."""

    def environment(self, login: str = LOGIN) -> dict[str, str]:
        """The application's settings. The application knows neither the coordinator's database nor its key."""
        settings: dict[str, str] = self.place.environment(database=None, token_key=None)
        return settings | {
            "SHOP_DATABASE": self.database.url(login),
            "SHOP_BANK_URL": self.bank_url,
            "no_proxy": "127.0.0.1",  # the bank
            "SHOP_PASSWORD": self.password,
            "SHOP_FILES": str(self.files),
            "SHOP_FIRST_MONTH": self.month,
            "SHOP_FILE_DELAY": str(FILE_DELAY_S),
        }

    def launch(self, name: str, argv: Sequence[object], environment: dict[str, str] | None = None) -> Child:
        """Starts a process that must run until the end."""
        return self._keep(Child(name, argv, self.folder / f"{name}.log", environment, cwd=self.folder).start())

    def _keep(self, child: Child) -> Child:
        self.ending.callback(child.stop)
        self.children.append(child)
        return child

    def set_up(self) -> None:
        """Everything before `fill`."""
        self.files.mkdir()
        self.launch("bank", [sys.executable, EXAMPLES / "bank.py", self.bank_port])
        self.ending.callback(self.database.server.stop)
        self.database.start()
        self.migrate()
        self.database.grant_tables()
        self.apply()
        self._keep(application.forward(self.place, str(self.source / "leasehold.ini"), self.database.url(LOGIN)))

    def apply(self) -> None:
        file, owner = str(self.source / "leasehold.ini"), self.database.url(OWNER)
        application.apply(self.place, file, owner, str(self.folder), self.database.run_as_administrator)

    def payments(self) -> list[dict[str, Any]]:
        """The bank's statement."""
        return list(json.loads(request("GET", f"{self.bank_url}/transfers")[1], parse_float=Decimal))

    def tend(self) -> None:
        """Called several times a second. Raises if a process has ended."""
        for child in (*self.children, *(one.child for one in self.place.coordinators)):
            child.must_run()

    def wait_for(self, condition: Callable[[], object], what: str, limit: float = START_S) -> None:
        def holds() -> object:
            self.tend()
            return condition()

        eventually(holds, limit, what, every=0.5)
