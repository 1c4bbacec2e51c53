"""Installing the MySQL guard: printed scripts, privileges, dumps, versions, busy tables and connections."""

import contextlib

import pytest

from certificates import Authority
from leasectl import CONFIGURATION, DATA, PERMISSION, UNAVAILABLE, YES
from mysql_fixtures import chosen_flavor, running_server
from mysql_guard import GUARD, SCHEMA, Pin, Shop, leasectl_for, load, run_client

EDIT = "UPDATE contract SET rate = 60 WHERE id = 1"
PASSWORD = "s3cr3t/비밀@:?%"


def test_printed_script__changes_nothing_and_suits_another_database(bare_shop, build):
    script = bare_shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out
    assert bare_shop.sql("SHOW TRIGGERS") == bare_shop.sql("SHOW DATABASES LIKE 'lease%'") == []
    production = bare_shop.database.server.create_database()
    production.script(SCHEMA)
    with contextlib.closing(Shop(production, build)) as shop:
        load(production, script)
        load(production, script)
        pin = shop.pin().take([1])
        assert (shop.findings(), shop.sql.tries(EDIT), bare_shop.sql.tries(EDIT)) == ([], False, True)
        assert pin.close() == "unchanged"
        load(production, shop.leasectl("guard", "remove", "contract", "--print-sql").check(YES).out)
        assert shop.sql("SHOW TRIGGERS") == []


def test_documented_privileges__are_enough_with_binary_logging(build):
    with running_server(chosen_flavor(), "--log-bin=log") as server:
        database = server.create_database()
        database.script(SCHEMA)
        for user in ("owner", "batch", "editor"):
            server.query(f"CREATE USER {user} IDENTIFIED BY %s", (PASSWORD,))
        database.script(f"""
            GRANT ALL ON lease_guard.* TO owner; GRANT ALL ON lease_gate.* TO owner;
            GRANT SELECT, TRIGGER ON {database.name}.* TO owner;
            GRANT SELECT, UPDATE ON {database.name}.* TO editor;
            GRANT SELECT ON {database.name}.* TO batch;
            GRANT SELECT, EXECUTE ON lease_guard.* TO batch; GRANT SELECT, EXECUTE ON lease_gate.* TO batch""")
        owner = leasectl_for(build, database.url("owner", PASSWORD))
        assert "log_bin_trust_function_creators" in owner("guard", "add", *GUARD).check(PERMISSION).err
        server.query("SET GLOBAL log_bin_trust_function_creators = 1")
        owner("guard", "add", *GUARD).check(YES)
        server.query("SET GLOBAL log_bin_trust_function_creators = 0")

        shop = Shop(database, build)
        batch, editor = (shop.session(user=user, password=PASSWORD.encode()) for user in ("batch", "editor"))
        pin = Pin(batch).take([1])
        assert (editor.tries(EDIT), pin.verify(batch)) == (False, "intact")
        assert batch("CALL lease_gate.require('r', %s, %s, 'e')", pin.fence, pin.claim_id) == [("admit",)]
        assert leasectl_for(build, database.url("batch", PASSWORD))("guard", "check").check(YES)
        for call in ("lease_guard.suspend_guard('contract', DATABASE())", "lease_gate.purge(99, NULL, 1)"):
            with pytest.raises(Exception, match="denied"):
                batch(f"CALL {call}")
        assert (pin.close(), editor.tries(EDIT)) == ("unchanged", True)

        server.query("SET GLOBAL binlog_format = STATEMENT")
        assert shop.findings() == ["unsafe_server"]
        assert "binlog_format" in shop.leasectl("guard", "add", *GUARD).check(DATA).err


@pytest.mark.parametrize("dumps_guard", [False, True])
def test_restored_dump__takes_writes_and_one_command_repairs_it(shop, dumps_guard):
    """mysqldump leaves out procedures unless it is given --routines."""
    server = shop.database.server
    names = [shop.database.name, *(["lease_guard"] if dumps_guard else [])]
    pin = shop.pin().take([1])
    dump = run_client(server, "mysqldump", "--hex-blob", "--databases", *names)
    assert pin.close() == "unchanged"
    for name in ("lease_guard", "lease_gate"):
        server.query(f"DROP DATABASE {name}")
    load(shop.database, dump)
    edits = (EDIT, "INSERT INTO share VALUES (9, 1, 'Cy')", "DELETE FROM line")
    if dumps_guard:  # the pin came back with the guard's tables, and holds only its own rows
        assert [shop.sql.tries(edit) for edit in edits] == [False] * 3
        assert shop.sql.tries("UPDATE contract SET rate = 60 WHERE id = 2")
    else:
        assert all(map(shop.sql.tries, edits))
    assert shop.findings() == ["not_installed"]
    shop.guard()
    if dumps_guard:
        assert (shop.sql.tries(EDIT), pin.close()) == (False, "unchanged")
        assert all(map(shop.sql.tries, edits))
    shop.pin().take([1])
    assert not shop.sql.tries("UPDATE contract SET rate = 50")


def test_older_routines__are_replaced_under_a_live_pin_and_newer_ones_are_kept(shop):
    pin = shop.pin().take([1])
    shop.database.script(
        "UPDATE lease_guard.version SET version = 0; DROP PROCEDURE lease_guard.close_pin;"
        "CREATE PROCEDURE lease_guard.close_pin(a bigint, b text) SELECT 'old', NULL"
    )
    assert (shop.findings(), pin.close()) == (["not_installed"], "old")
    shop.guard(*GUARD, "--beside-runs")
    assert (shop.findings(), shop.sql.tries(EDIT), pin.close()) == ([], False, "unchanged")

    script = shop.leasectl("guard", "add", *GUARD, "--print-sql").out
    shop.sql("INSERT INTO lease_guard.version VALUES (99)")
    assert "newer" in shop.leasectl("guard", "add", *GUARD).check(CONFIGURATION).err
    with pytest.raises(AssertionError, match="LE102"):
        load(shop.database, script)


def test_add__waits_for_an_open_transaction_without_stopping_queries(bare_shop):
    reader = bare_shop.session().begin()
    reader("SELECT * FROM share")
    adding = bare_shop.leasectl.start("guard", "add", *GUARD)
    assert any(b"waiting for open transactions" in line for line in adding.stderr)
    pin = bare_shop.pin()
    assert (pin.open(), pin.rows([1])) == ("intact", "not_guarded")
    bare_shop.sql("UPDATE share SET payee = 'Cy'")
    reader("COMMIT")
    adding.communicate(timeout=120)
    assert (adding.returncode, pin.rows([1])) == (YES, "pinned")


def test_connections__honor_tls_options_and_never_show_the_password(build, tmp_path):
    authority, other = Authority(tmp_path), Authority(tmp_path, "other")
    key, certificate = authority.sign("localhost")
    with running_server(chosen_flavor(), f"--ssl-key={key}", f"--ssl-cert={certificate}") as server:
        server.query("CREATE USER plain IDENTIFIED BY %s", (PASSWORD,))
        server.query("CREATE USER secure IDENTIFIED BY 's3cr3t' REQUIRE SSL")
        plain = server.create_database().url("plain", PASSWORD).rsplit("/", 1)[0]
        secure = f"mariadb://secure:s3cr3t@localhost:{server.port}"
        for url, code in (
            (f"{plain}?ssl-mode=DISABLED", YES),  # on MySQL, caching_sha2_password with the server's RSA key
            (f"{plain}?socket={server.folder}/socket", YES),
            (secure, YES),
            (f"{secure}?ssl-ca={authority.certificate}", YES),
            (f"{secure}?ssl-ca={other.certificate}", UNAVAILABLE),
            (f"{plain}?ssl-ca={authority.certificate}", UNAVAILABLE),  # the certificate has no address
            (f"{secure}?ssl-mode=DISABLED", PERMISSION),
            (f"{secure}?ssl-mode=VERIFY_CA", CONFIGURATION),
            (f"{secure}?password=s3cr3t", CONFIGURATION),
            (f"jdbc:{secure}", CONFIGURATION),
            (f"mysql://plain:{PASSWORD}@127.0.0.1:{server.port}", CONFIGURATION),
            (f"mysql://plain:s3cr3t@127.0.0.1:{server.port}", PERMISSION),
        ):
            assert "s3cr3t" not in leasectl_for(build, url)("guard", "ls").check(code).err
