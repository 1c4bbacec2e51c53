"""How `./dev example django` installs and starts examples/django."""

import contextlib
import hashlib
import sys
import time
from pathlib import Path

from cache import cached
from downloads import downloading
from example_database import LOGIN, OWNER, OnPostgresql
from example_shop import EXAMPLES, Shop
from place import Place
from processes import Child, run

CLIENT = EXAMPLES.parent / "clients/python"
CRON_S = 5


class Example(Shop):
    source = EXAMPLES / "django"
    new_database = OnPostgresql

    def __init__(self, place: Place, ending: contextlib.ExitStack) -> None:
        super().__init__(place, ending)
        self.cron: Child | None = None
        self.cron_due = 0.0

    def python(self) -> list[object]:
        """The interpreter of a virtual environment. The client's sources come before the installed copy."""
        requirements = self.source / "requirements.txt"

        def install(folder: Path) -> None:
            run([sys.executable, "-m", "venv", folder])
            with downloading("Django and the example's other packages", "PyPI"):
                run([folder / "bin/pip", "install", "--quiet", "--requirement", requirements, CLIENT])

        digest = hashlib.sha256(requirements.read_bytes() + (CLIENT / "pyproject.toml").read_bytes()).hexdigest()[:12]
        folder = cached(f"example-django-{sys.implementation.cache_tag}-{digest}", install)
        return ["env", f"PYTHONPATH={CLIENT}/src", folder / "bin/python", "-B", "-u"]

    def command(self, *words: str) -> list[object]:
        return [*self.python(), self.source / "manage.py", *words]

    def manage(self, *words: str, login: str = LOGIN) -> str:
        return str(run(self.command(*words), env=self.environment(login)))

    def migrate(self) -> None:
        self.manage("migrate", login=OWNER)

    def approval_url(self, month: str) -> str:
        return f"{self.url}/admin/shop/approval/?period={month}"

    def fill(self) -> None:
        self.manage("fill_shop")

    def start(self) -> None:
        self.manage("add_staff")
        # The option --insecure serves the admin's style sheets although DEBUG is off.
        server = self.command("runserver", "--noreload", "--insecure", f"127.0.0.1:{self.port}")
        self.launch("web", server, self.environment())
        self.launch("workers", self.command("leasehold_workers"), self.environment())
        self.cron = Child("pay_royalties", self.command("pay_royalties"), self.folder / "cron.log", self.environment())
        self.ending.callback(self.cron.stop)

    def tend(self) -> None:
        """Also plays cron."""
        super().tend()
        if self.cron and not self.cron.is_running() and time.monotonic() >= self.cron_due:
            if self.cron.returncode():
                print(f"dev: pay_royalties has failed, and runs again:\n{self.cron.log_tail(3)}", flush=True)
            self.cron_due = time.monotonic() + CRON_S
            self.cron.start()
