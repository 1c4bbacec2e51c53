"""Configuration and secret files as editors save them give the clean result, or a message that names the cause."""

import subprocess

import pytest

import release
from audit import Books
from leasectl import Leasectl, small_topics
from stage import Stage

BOM = "\ufeff"
CLEAN = "# 설정\nbrokers = 127.0.0.1:1\nlanes = 3\n\nthrowaway = true\nlog_level = info\n[kafka]\nlinger.ms = 7\n"


def save(path, text, encoding="utf-8"):
    path.write_bytes(text.encode(encoding))
    path.chmod(0o600)
    return path


@pytest.fixture
def show(build, tmp_path):
    def run(text, encoding="utf-8", **variables):
        return subprocess.run(
            [
                f"{build}/coordinator/lease-coordinator",
                "--show-config",
                "--config",
                save(tmp_path / "c", text, encoding),
            ],
            env={"LEASE_TOKEN_KEY": "k" * 32, "LEASE_DATABASE": "dbname=x", **variables},
            capture_output=True,
            encoding="utf-8",
            check=False,
        )

    return run


SAME = {
    "BOM": BOM + CLEAN,
    "CRLF": CLEAN.replace("\n", "\r\n"),
    "CR": CLEAN.replace("\n", "\r"),
    "comments": CLEAN.replace("\n", "  # 운영 / prod\n"),
    "tight comments": CLEAN.replace("\n", "\t#prod\n"),
    "no-break spaces": CLEAN.replace(" ", "\u00a0").replace("\n", "\u00a0\n"),
    "ideographic spaces": CLEAN.replace(" ", "\u3000"),
    "upper case": CLEAN.replace("true", "TRUE").replace("info", "INFO"),
}


@pytest.mark.parametrize("variant", SAME)
def test_a_variant_gives_the_clean_result(variant, show):
    shown = show(SAME[variant])
    assert (shown.returncode, shown.stderr) == (0, "")
    assert shown.stdout.lower() == show(CLEAN).stdout.lower()


@pytest.mark.parametrize(
    ("text", "options", "code", "cause"),
    [
        (CLEAN, {"encoding": "utf-16"}, 78, "UTF-16"),
        (CLEAN, {"LEASE_LANES": "2\r"}, 78, "carriage return"),
        (CLEAN.replace(":1", ":1,\u00a0127.0.0.1:2"), {}, 0, "no-break space"),
        (CLEAN.replace(":1", ":1#prod"), {}, 0, "part of brokers"),
        (CLEAN + "sasl.password = canary #1\n", {}, 0, "part of sasl.password"),
        (CLEAN, {"LEASE_LANSE": "canary"}, 0, "LEASE_LANSE; the nearest known one is LEASE_LANES"),
        (CLEAN, {"LEASE_KAFKA_TOPIC": "canary"}, 0, "ignoring LEASE_KAFKA_TOPIC"),
    ],
)
def test_anything_else_is_named(text, options, code, cause, show):
    shown = show(text, **options)
    assert (shown.returncode, cause in shown.stderr, "canary" in shown.stderr) == (code, True, False), shown.stderr


def test_a_path_keeps_a_hash_that_may_be_part_of_it(show):
    shown = show(CLEAN + "ssl.ca.location = /srv/disk #2/ca.pem\nssl.crl.location = /srv/crl.pem # revoked\n")
    assert "= /srv/disk #2/ca.pem  # " in shown.stdout
    assert "= /srv/crl.pem  # " in shown.stdout


def test_a_database_file_may_have_a_byte_order_mark(bare_place, tmp_path):
    secret = save(tmp_path / "database", BOM + bare_place.database.conninfo + "\r\n\r\n")
    Leasectl(bare_place.program("leasectl"), database_file=secret)("migrate").check(0)
    assert bare_place.database.value("SELECT count(*) FROM lease.leases") == 0


def test_a_released_grant_under_a_key_with_a_byte_order_mark_passes_the_audit(bare_place, tmp_path):
    key = {"token_key": "", "token_key_file": save(tmp_path / "key", BOM + bare_place.token_key + "\r\n")}
    old = release.view_of(bare_place)
    old.ctl("migrate")
    stage = Stage(small_topics(old), **key)
    granted = stage.ask("settlement", "start", "run", {"holder": "a", "ttl_ms": 600000})
    holder = stage.as_holder(stage.grant(granted["fence"]))
    assert stage.ask("settlement", "finish", "run", holder)["outcome"] == "finished"
    stage.coordinator.stop()
    bare_place.ctl("migrate")
    bare_place.coordinator(**key).start()
    bare_place.coordinator().start()  # with the same key, saved without the mark
    bare_place.wait_idle()
    found = Books(bare_place).audit()
    assert found.code == 0, found
