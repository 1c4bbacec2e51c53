"""What the Java client sends when a result or a grant is late, and the transaction in its guide."""

import textwrap

import pytest

from java_client import JAVA, classpath, jdbc_url
from kafka import JVM_QUICK
from pages import snippets
from processes import run
from services import LONG, result_of, state_of, wait_for_state
from waiting import eventually

PROGRAM = """
import java.sql.*;
import leasehold.*;

class Guide {
    static void payRoyalties(Connection connection) throws SQLException {
        connection.createStatement().execute("INSERT INTO paid DEFAULT VALUES");
    }

    public static void main(String[] words) throws Exception {
        var dataSource = new org.postgresql.ds.PGSimpleDataSource();
        dataSource.setUrl(words[0]);
        try (var client = Leasehold.builder().build()) {
%s
        }
    }
}"""


@pytest.fixture
def language():
    return "java"


def test_unanswered_finish__is_resent_until_it_arrives(place, services, mirror, name):
    publish = mirror.publish
    mirror.publish = lambda record, *to: record.headers.get("ce_type") == b"settlement.finish" or publish(record, *to)
    service = services.run(ttl_ms=LONG, answer_timeout_ms=8000)
    service.ask(f"start {name} 0")
    assert service.ask("finish 0")["error"] == "Unanswered" and state_of(place, name) == "held"
    mirror.publish = publish
    assert result_of(place, name, "finished")["result"] == {"rows": 3}


def test_unused_grant__is_no_attempt_for_the_basis(place, services, mirror, name):
    place.database.query("CREATE TABLE album AS SELECT 1 AS id, 70 AS rate; ALTER TABLE album ADD PRIMARY KEY (id)")
    place.ctl("guard", "add", "album", "--type", "album", "--columns", "rate")
    mirror.lose_first(lambda record: record.topic == "lease.grants")
    service = services.run(ttl_ms=LONG, answer_timeout_ms=8000)
    assert service.ask(f"start {name} 0 album/1")["error"] == "Unanswered"
    mirror.publish(eventually(lambda: mirror.lost)[0])
    wait_for_state(place, name, "free")
    place.database.query("UPDATE album SET rate = 10")
    service.ask(f"start {name} 0 album/1")
    assert service.ask("finish 0")["status"] == "accepted"
    assert result_of(place, name, "finished")["basis"] == "unchanged"


def test_guide__pays_and_watches(place, tmp_path):
    place.database.query("CREATE TABLE paid (); CREATE TABLE exchange_rate (month text, currency text, rate numeric)")
    programs = snippets("java.md", "transaction", "basis")
    (tmp_path / "Guide.java").write_text(PROGRAM % textwrap.indent("".join(programs), " " * 12))
    java = [*JAVA, *JVM_QUICK, "-cp", classpath(), tmp_path / "Guide.java"]
    run([*java, jdbc_url(place.database.conninfo)], env=place.environment())
    assert place.database.value("SELECT count(*) FROM paid") == 2
    assert state_of(place, "2026-09") == "finished" and result_of(place, "2026-10", "finished")["basis"] == "unchanged"
