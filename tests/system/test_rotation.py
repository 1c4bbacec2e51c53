"""A coordinator follows the files of its passwords, and needs no restart."""

from pathlib import Path

import pytest
from psycopg2.extensions import make_dsn, parse_dsn

from harness import Kafka, Place, eventually
from leasectl import small_topics
from rotations import await_reading
from stage import Stage

JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_coordinator="first-secret";'
SASL = {"listener.name.sasl.sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl.plain.sasl.jaas.config": JAAS}


def write_secret(path, text):
    path.touch(0o600)
    path.write_text(f"{text}\n")
    return path


def assert_decides(stage, run):
    assert stage.ask("settlement", "start", run, {"holder": "a"})["outcome"] == "granted"


class Login:
    def __init__(self, place, folder):
        self.database, self.conninfo = place.database, place.database.login("lease_coordinator")
        self.user, self.file = parse_dsn(self.conninfo)["user"], write_secret(folder / "database", self.conninfo)
        self.stage = Stage(place, database=None, database_file=self.file)

    def write(self, **changes):
        write_secret(self.file, make_dsn(self.conninfo, **changes))

    def change_password(self, password):
        self.database.query(f'ALTER ROLE "{self.user}" PASSWORD %s', (password,))
        self.end_sessions()

    def end_sessions(self):
        self.database.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = %s", (self.user,))

    def await_warning(self, text):
        eventually(lambda: text in self.stage.coordinator.log_text(), 60, f"the log says that {text}")


def test_database_password__may_change_before_or_after_its_file(small_place, tmp_path):
    login = Login(small_place, tmp_path)
    login.write(password="second-secret")
    login.end_sessions()
    assert_decides(login.stage, "the-file-is-ahead")
    login.change_password("second-secret")
    assert_decides(login.stage, "both-have-changed")
    login.change_password("third-secret")
    login.await_warning("password authentication failed")
    login.write(password="third-secret")
    assert_decides(login.stage, "the-file-has-followed")
    assert "-secret" not in login.stage.coordinator.log_text()


def test_database_password__is_rotated_twice_without_a_login_between(small_place, tmp_path):
    login = Login(small_place, tmp_path)
    assert_decides(login.stage, "at-first")
    login.write(password="second-secret")
    await_reading(login.file)
    login.database.query(f"ALTER ROLE \"{login.user}\" PASSWORD 'second-secret'")
    login.write(password="third-secret")
    login.end_sessions()
    assert_decides(login.stage, "the-file-is-ahead-again")


def test_earlier_login__is_tried_after_a_refusal_of_any_sort(small_place, tmp_path):
    login = Login(small_place, tmp_path)
    successor = parse_dsn(small_place.database.login("lease_coordinator"))
    login.database.query(f'ALTER ROLE "{successor["user"]}" CONNECTION LIMIT 0')
    login.write(user=successor["user"], password=successor["password"])
    login.end_sessions()
    assert_decides(login.stage, "with-the-first-login")


def test_database_file__that_cannot_be_followed_is_named(small_place, tmp_path):
    login = Login(small_place, tmp_path)
    login.write(password="second-secret", dbname="postgres")
    login.end_sessions()
    assert_decides(login.stage, "in-the-same-database")
    login.change_password("second-secret")
    login.await_warning("changed in more than user and password")
    login.file.chmod(0o666)
    login.await_warning("is open to others")


@pytest.fixture
def sasl_place(postgres, build, folder):
    broker = Kafka(f"{folder}/kafka", properties=SASL, listeners={"SASL": "SASL_PLAINTEXT"})
    try:
        place = Place(postgres, broker.start(), build, folder)
        place.ctl("migrate")
        yield small_topics(place)
        place.close()
    finally:
        broker.stop()


@pytest.mark.parametrize("log_level", [None, 0])
def test_kafka_password__is_read_again_when_the_broker_refuses_it(sasl_place, tmp_path, log_level):
    broker, file = sasl_place.kafka, write_secret(tmp_path / "password", "first-secret")
    stage = Stage(
        sasl_place,
        brokers=f"localhost:{broker.ports['SASL']}",
        kafka_broker_address_family="v4",
        kafka_security_protocol="SASL_PLAINTEXT",
        kafka_sasl_mechanisms="PLAIN",
        kafka_sasl_username="coordinator",
        kafka_sasl_password_file=file,
        kafka_log_level=log_level,
    )
    assert_decides(stage, "before")
    broker.stop()
    write_secret(file, "second-secret")
    Path(broker.config).write_text(Path(broker.config).read_text().replace("first-secret", "second-secret"))
    broker.resume()
    assert_decides(stage, "after")
    sasl_place.ctl("kind", "add", "later", "--mode", "run")  # to begin its topic, an idle client must log in
    assert stage.ask("later", "start", "new", {"holder": "a"})["outcome"] == "granted"
    assert "-secret" not in stage.coordinator.log_text()
