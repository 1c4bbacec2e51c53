"""The printed migration, in a test database whose login is an ordinary one, and where production's login is unknown."""

import psycopg2.extensions

from adopters import other_than_in_place
from leasectl import YES, Leasectl
from pages import ROOT, snippet
from processes import run


def migrate(application, folder):
    database = application.admin.database
    if application.is_mysql:
        pom, url = "tests/sql/mysql/migration_tools/pom.xml", database.jdbc_url()
    else:
        login = psycopg2.extensions.parse_dsn(database.conninfo)
        pom, url = "tests/support/flyway/pom.xml", f"jdbc:postgresql://{login['host']}:{login['port']}/{database.name}"
    settings = {
        "url": url,
        "user": application.owner_login,
        "password": application.password,
        "folder": folder,
        "schema": "public",
    }
    words = [f"-Dlease.{name}={value}" for name, value in settings.items()] + ["-Dflyway.baselineOnMigrate=true"]
    run(["mvn", "-B", "-q", "-f", ROOT / pom, "flyway:migrate", *words])


def test_flyway__applies_it_twice_and_apply_completes_it(place, application, tmp_path):
    application.edit(application.login, "production_only")
    command, name = snippet("setup-file.md", "migration").split(" > ")
    words = command.replace("postgresql", "mysql" if application.is_mysql else "postgresql").split()[3:]
    text = Leasectl(place.program("leasectl"))("apply", application.file, *words).check(YES).out
    for file in (name.strip(), "V8__leasehold.sql"):
        (tmp_path / file).write_text(text, encoding="utf-8")
    migrate(application, tmp_path)

    application.owner.session().enqueue(application.files, "a.png", delay=3600).commit()
    assert application.owner.keys() == ["a.png"] and application.owner.query("SELECT * FROM leasehold_transfer") == []
    application.edit("production_only", application.login)
    made = {step for step, _ in other_than_in_place(application.apply(place, by=application.admin).check(YES))}
    assert application.is_mysql or made == {"kind", "privileges"}
    application.apply(place, "--check", by=application.admin).check(YES)
    assert application.user.keys() == ["a.png"]
