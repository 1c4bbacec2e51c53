"""The programs of the pages for Spring Batch and plain Java, in the application guides/Guided.java."""

import shlex
from pathlib import Path

from adopters import apply_pages
from java_client import JAVA
from kafka import JVM_QUICK
from outboxes import forwarding
from pages import snippet, snippets
from processes import run
from shops import shop_on
from spring_builds import compile_java, join, kit, libraries, run_junit, starter

CONTRACTS = 1100
SALES = (
    "INSERT INTO sale (id, contract_id, amount, booked_at) VALUES "
    "(1, 7, 100, '2026-06-30 23:59:59'), (2, 7, 5000, '2026-07-01 00:00:00'), (3, 1050, 20, '2026-06-01 00:00:00')"
)
SPRING = """beans.factory.annotation context.annotation jdbc.core scheduling.annotation stereotype transaction
transaction.annotation batch.core.job batch.core.job.builder batch.core.job.parameters
batch.core.launch batch.core.repository batch.core.step
batch.core.step.builder batch.infrastructure.item boot.test.context"""
IMPORTS = ["java.io", "java.net", "java.sql", "java.time", "java.util", "org.junit.jupiter.api"]
IMPORTS += ["javax.sql", "leasehold", "leasehold.spring", "static shop.Guided"]
IMPORTS += [f"org.springframework.{name}" for name in SPRING.split()]


def write_pages(folder, batch_job="batch", version=1):
    """Both pages have a job of the same name."""
    programs = snippets("job-plain.md", "job", "rehearsal", "payments")
    for code in snippets("job-spring-batch.md", "job", "rehearsal"):
        programs.append(code.replace('"royalties"', f'"{batch_job}"').replace("version = 1", f"version = {version}"))
    seal = snippet("job-plain.md", "seal")
    programs[0] = programs[0].replace(".execute(", f"{seal}.execute(")
    imports = "".join(f"import {name}.*;" for name in IMPORTS)
    (folder / "Pages.java").write_text(f"package shop; {imports} {' '.join(programs)}")
    return [Path(__file__).parent / "guides/Guided.java", folder / "Pages.java"]


def fill(shop):
    shop.query("DROP TABLE payout")
    shop.query(
        "CREATE TABLE payout (id serial PRIMARY KEY, period varchar(20), contract_id int, amount int, revenue int)"
    )
    shop.query("CREATE TABLE sale (id int PRIMARY KEY, contract_id int, amount int, booked_at datetime(6))")
    shop.query(snippet("job-plain.md", "unique"))
    shop.query(snippet("job-plain.md", "approval"))
    shop.query("INSERT INTO contract (id, rate) VALUES " + ",".join(f"({n + 1}, 70)" for n in range(CONTRACTS)))
    shop.query(SALES)


def run_pages(place, shop, sources, *arguments):
    classpath = starter() + kit() + libraries(4)
    classes = compile_java("guides", sources, classpath)
    settings = [f"--spring.datasource.url={shop.jdbc_url}", "--spring.batch.job.enabled=false"]
    settings += ["--spring.batch.jdbc.initialize-schema=always", "--logging.level.root=WARN"]
    return run([*JAVA, *JVM_QUICK, "-cp", join([classes, *classpath]), *arguments, *settings], env=place.environment())


def test_pages__settle_two_months_and_send_each_payout_once(place, request, tmp_path):
    with shop_on("any_mysql", request) as shop:
        fill(shop)
        apply_pages(place, shop.url, "job-plain.md", "money.md")
        with forwarding(place, shop.url):
            said = run_pages(place, shop, write_pages(tmp_path), "shop.Guided")
        assert shop.query("SELECT count(*) FROM leasehold_transfer WHERE state = 'sent'") == [(2 * CONTRACTS - 2,)]
    for page in ("batch", "plain"):
        assert f"{page} [2026-06 {CONTRACTS}, 2026-07 {CONTRACTS}]" in said
    assert "unapproved 0" in said and f"sent {2 * CONTRACTS - 2} in {2 * CONTRACTS} calls" in said
    warnings = [line for line in said.splitlines() if " WARN " in line and " leasehold " in line]
    warnings = [line for line in warnings if "cannot see which tables" not in line]  # MariaDB's default
    warnings = [line for line in warnings if " will retry: " not in line]  # a busy machine's first lookup in Kafka
    assert len(warnings) == 4 and not any("account-" in line for line in warnings), warnings


def test_batch_check__fails_a_month_whose_last_instant_mysql_rounds_up(place, request, tmp_path):
    revenues = "SELECT period, count(*), SUM(revenue) FROM payout GROUP BY period ORDER BY period"
    with shop_on("mysql", request) as shop:
        fill(shop)
        apply_pages(place, shop.url, "job-plain.md")
        said = run_pages(place, shop, write_pages(tmp_path, "midnight"), "shop.BatchOnly", "--ends-at-max=true")
        assert shop.query(revenues) == [("2026-06", CONTRACTS, 5120)]
        assert "the payouts cover exactly the month's sales" in said.partition("failed: ")[2]

        (problem,) = place.ctl_json("stuck", "--problem", "failed")
        place.ctl(*shlex.split(problem["choices"][0]["command"])[1:])
        assert "failed: " not in run_pages(place, shop, write_pages(tmp_path, "midnight", version=2), "shop.BatchOnly")
        assert shop.query(revenues) == [("2026-06", CONTRACTS, 120), ("2026-07", CONTRACTS, 5000)]


def test_pages__pass_their_rehearsals(tmp_path):
    contracts = f"INSERT INTO contract (id, rate) SELECT x, 70 FROM system_range(1, {CONTRACTS})"
    (tmp_path / "resources").mkdir()
    (tmp_path / "resources/import.sql").write_text(f"{contracts}\n{SALES}")  # Hibernate runs it
    url = "jdbc:h2:mem:pages;DB_CLOSE_DELAY=-1;USER=sa"
    environment = {"SPRING_DATASOURCE_URL": url, "SPRING_BATCH_JOB_ENABLED": "false", "LOGGING_LEVEL_ROOT": "OFF"}
    classes = ["LauncherTest", "SettlementTest"]
    classpath = starter() + kit() + libraries(4)
    assert run_junit(write_pages(tmp_path), classpath, classes, environment, [tmp_path / "resources"]) == len(classes)
