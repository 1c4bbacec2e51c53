"""A server that is older than Leasehold needs is refused before anything is installed."""

import pytest

from leasectl import CONFIGURATION, Leasectl
from mysql_fixtures import running_server


@pytest.fixture(scope="module")
def old_server():
    with running_server("8.0.28") as server:
        yield server


@pytest.mark.parametrize("command", ["apply FILE", "apply FILE --print-sql", "outbox install", "guard check"])
def test_old_mysql__is_named_with_the_version_that_is_needed(place, old_server, tmp_path, command):
    database = old_server.create_database()
    databases = old_server.query("SHOW DATABASES")
    file = tmp_path / "leasehold.ini"
    file.write_text("[application]\nname = shop\n[transfers]\n", encoding="utf-8")
    words = [file if word == "FILE" else word for word in command.split()]

    done = Leasectl.of(place, app_database=database.url())(*words).check(CONFIGURATION)

    assert "too old (8.0.28): upgrade it to MySQL 8.0.30 or later" in done.err
    assert done.out == ""
    assert old_server.query("SHOW DATABASES") == databases
