"""How `./dev example spring` builds and starts examples/spring."""

import datetime
import hashlib
import random
import shutil
import tempfile
import zoneinfo
from collections.abc import Callable, Sequence
from decimal import Decimal
from pathlib import Path

from cache import cached
from downloads import building_with_maven
from example_database import LOGIN, NAME, OWNER, OnMariadb, ShopDatabase
from example_shop import EXAMPLES, Shop
from kafka import JVM_QUICK
from processes import run

CLIENT = EXAMPLES.parent / "clients/java"
CLOSED = 17  # the seller whose account the bank refuses
RATES = (Decimal("0.6"), Decimal("0.7"), Decimal("0.725"))
# Builds the application together with the client, so that nothing is installed into the local Maven repository.
BOTH = """<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>leasehold.examples</groupId><artifactId>both</artifactId><version>1</version><packaging>pom</packaging>
  <modules><module>client</module><module>shop</module></modules>
</project>
"""


def build(source: Path, client: Path = CLIENT) -> Path:
    """The application's jar. It is built outside the checkout, and again only after a change."""
    folders = {"client": client, "shop": source}
    digest = hashlib.sha256()
    for folder in folders.values():
        for path in sorted(folder.rglob("*")):
            name = path.relative_to(folder)
            if path.is_file() and "target" not in name.parts and (path.name == "pom.xml" or "main" in name.parts):
                digest.update(f"{name}\0".encode() + path.read_bytes())

    def package(target: Path) -> None:
        with tempfile.TemporaryDirectory() as work:
            for name, folder in folders.items():
                shutil.copytree(folder, Path(work, name), ignore=shutil.ignore_patterns("target"))
            Path(work, "pom.xml").write_text(BOTH, encoding="utf-8")
            words = ["package", "--projects", "shop", "--also-make", "-Dmaven.test.skip", "-Dmaven.javadoc.skip"]
            with building_with_maven("the Spring example"):
                run(["mvn", "--quiet", "--batch-mode", *words], cwd=work, env={"MAVEN_OPTS": " ".join(JVM_QUICK)})
            target.mkdir()
            shutil.copy(Path(work, "shop/target/app.jar"), target)

    return Path(cached(f"example-spring-{digest.hexdigest()[:12]}", package), "app.jar")


class Example(Shop):
    source = EXAMPLES / "spring"
    new_database: Callable[[Path], ShopDatabase] = OnMariadb
    sellers = 2000

    @property
    def driver(self) -> str:
        """The database's name in a JDBC URL."""
        return "mariadb" if getattr(self.database.server, "is_mariadb", False) else self.database.scheme

    def migrate(self) -> None:
        build(self.source)
        script = (self.source / f"schema/{self.database.scheme}.sql").read_text(encoding="utf-8")
        if self.driver == "postgresql":
            self.database.admin.query(f"SET ROLE {OWNER}; {script} RESET ROLE")
        else:
            self.database.admin.script(script)

    def start_of(self, month: str) -> datetime.datetime:
        """In UTC, as the column `booked_at` is."""
        first = datetime.datetime.strptime(month, "%Y-%m").replace(tzinfo=zoneinfo.ZoneInfo(self.zone))
        return first.astimezone(datetime.UTC)

    def fill(self) -> None:
        """Every tenth seller has no sale."""
        chance, start = random.Random(1), self.start_of(self.month)
        sellers, sales = [], []
        for seller in range(1, self.sellers + 1):
            account = f"{'closed' if seller == CLOSED else 'account'}-{seller}"
            sellers.append((f"Seller {seller}", account, chance.choice(RATES)))
            for _ in range(chance.randint(1, 5) if seller % 10 else 0):
                time = start + datetime.timedelta(seconds=chance.randrange(28 * 86400))
                sales.append((seller, Decimal(chance.randint(100, 20000)) / 100, time))
        self.insert("seller (name, account, rate)", sellers)
        self.insert("sale (seller_id, amount, booked_at)", sales)

    def insert(self, table: str, rows: Sequence[tuple[object, ...]]) -> None:
        self.database.admin.query(f"INSERT INTO {table} VALUES {', '.join(['%s'] * len(rows))}", rows)

    def environment(self, login: str = LOGIN) -> dict[str, str]:
        return super().environment(login) | {
            "SPRING_DATASOURCE_URL": f"jdbc:{self.driver}://127.0.0.1:{self.database.server.port}/{NAME}",
            "SPRING_DATASOURCE_USERNAME": login,
            "SPRING_DATASOURCE_PASSWORD": self.database.password,
            "SERVER_PORT": str(self.port),
            "SHOP_CRON": "*/5 * * * * *",
        }

    def command(self, *words: str) -> list[object]:
        return ["java", *JVM_QUICK, "-jar", build(self.source), *words]

    def approval_url(self, month: str) -> str:
        return f"{self.url}/approvals/royalties?period={month}"

    def start(self) -> None:
        self.launch("application", self.command(), self.environment())
