"""The printed migration, in a test database whose login is an ordinary one, and where production's login is unknown."""

import psycopg2.extensions

from adopters import other_than_in_place
from leasectl import YES, Leasectl
from pages import ROOT, snippet
from processes import run


def migrate(shop, folder):
    database = shop.admin.database
    if shop.is_mysql:
        pom, url = "tests/sql/mysql/migration_tools/pom.xml", database.jdbc_url()
    else:
        login = psycopg2.extensions.parse_dsn(database.conninfo)
        pom, url = "tests/support/flyway/pom.xml", f"jdbc:postgresql://{login['host']}:{login['port']}/{database.name}"
    settings = {"url": url, "user": shop.owner_login, "password": shop.password, "folder": folder, "schema": "public"}
    words = [f"-Dlease.{name}={value}" for name, value in settings.items()] + ["-Dflyway.baselineOnMigrate=true"]
    run(["mvn", "-B", "-q", "-f", ROOT / pom, "flyway:migrate", *words])


def test_flyway__applies_it_twice_and_apply_completes_it(place, shop, tmp_path):
    shop.edit(shop.login, "production_only")
    command, name = snippet("setup-file.md", "migration").split(" > ")
    words = command.replace("postgresql", "mysql" if shop.is_mysql else "postgresql").split()[3:]
    text = Leasectl(place.program("leasectl"))("apply", shop.file, *words).check(YES).out
    for file in (name.strip(), "V8__leasehold.sql"):
        (tmp_path / file).write_text(text, encoding="utf-8")
    migrate(shop, tmp_path)

    shop.owner.session().enqueue(shop.files, "a.png", delay=3600).commit()
    assert shop.owner.keys() == ["a.png"] and shop.owner.query("SELECT * FROM leasehold_transfer") == []
    shop.edit("production_only", shop.login)
    made = {step for step, _ in other_than_in_place(shop.apply(place, by=shop.admin).check(YES))}
    assert shop.is_mysql or made == {"kind", "privileges"}
    shop.apply(place, "--check", by=shop.admin).check(YES)
    assert shop.user.keys() == ["a.png"]
