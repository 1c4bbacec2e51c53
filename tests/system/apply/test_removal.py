"""The script of `leasectl apply --print-removal`."""

import re

import pytest

from adopters import application_on
from leasectl import NO, YES, Leasectl
from pages import snippet


def removal(place, shop, *words):
    return Leasectl.of(place, app_database=shop.owner.url)("apply", shop.file, "--print-removal", *words)


def schema_of(shop):
    """The database's dump, and on MySQL the grants and the server's shared objects."""
    lines = [line for line in shop.admin.dump().splitlines() if not re.match(r"--|\\(un)?restrict", line)]
    if shop.is_mysql:
        for login in shop.login, shop.owner_login:
            lines += sorted(shop.admin.query(f"SHOW GRANTS FOR {login}"))
        lines += shop.admin.query(
            "SELECT table_name FROM information_schema.tables WHERE LEFT(table_schema, 7) = 'lease_g' ORDER BY 1"
        )
    return lines


def run_over_contract(place, shop, name):
    place.ctl(
        "run",
        f"settlement/{shop.name}-{name}",
        "--resource",
        "contract/1",
        "--",
        "/bin/true",
        app_database=shop.user.url,
    )


def test_removal__restores_the_schema_and_leaves_another_application_alone(request, folder, place, shop):
    if shop.is_mysql:
        shop.admin.query(f"GRANT SELECT ON `{shop.admin.database.name}`.* TO {shop.login}")
    at_first = schema_of(shop)
    shop.set_up(place)
    with application_on(request.node.callspec.params["shop"], request, folder) as other:
        before = [schema_of(shop), schema_of(other)]
        other.edit("[files", "[fenced statement]\ncolumn = fence\n[files")
        other.set_up(place)
        run_over_contract(place, other, "only")
        other.user.session().enqueue(other.files, "waiting.png", delay=3600).commit()
        script = removal(place, other, "--drop-records").check(YES).out
        with pytest.raises(AssertionError, match="for another database"):
            shop.run_as_administrator(script)
        other.run_as_administrator(script)
        assert [schema_of(shop), schema_of(other)] == before

        shop.apply(place, "--check").check(YES)
        run_over_contract(place, shop, "afterwards")
        shop.run_as_administrator(removal(place, shop, "--drop-records").check(YES).out)
        assert schema_of(shop) == at_first


@pytest.mark.default_for("postgresql")
def test_removal__is_refused_by_the_command_and_by_an_earlier_script(place, shop):
    def assert_refused(cause, undo):
        assert cause in (done := removal(place, shop).check(NO)).err and done.out == ""
        with pytest.raises(AssertionError, match=f"nothing is removed: {cause}"):
            shop.run_as_administrator(script)
        shop.owner.query(undo)

    shop.set_up(place)
    script = removal(place, shop).check(YES).out
    outbox = shop.admin.table_of(shop.is_mysql)
    shop.owner.query(
        "INSERT INTO leasehold_job (run, part, fence, commits, state) VALUES ('settlement/a/1', '', 0, 0, 'working')"
    )
    assert_refused("a period is running", "DELETE FROM leasehold_job")
    shop.owner.query(
        "INSERT INTO leasehold_transfer (run, payee, state, amount, fence, key_number, sends, failures)"
        " VALUES ('settlement/a/1', 'ann', 'returned', '10', 0, 1, 1, 0)"
    )
    assert_refused("a transfer is not recorded as sent", "DELETE FROM leasehold_transfer")
    shop.user.session().enqueue(shop.transfers, "settlement/a/1/ann").commit()
    assert_refused("the outbox has work", f"DELETE FROM {outbox}")
    shop.user.session().enqueue(shop.files, "a.png", {"leasehold.purge": True}, 3600).commit()
    if shop.is_mysql:  # The forwarder marks a waiting purge in this way.
        shop.owner.query(f"UPDATE {outbox} SET serial = 0")
    assert_refused("a file is in quarantine", snippet("removal.md", "purge").replace("lease_outbox.item", outbox))
    assert shop.admin.keys("due_at < '2001-01-01'") == ["a.png"]
    shop.apply(place, "--check").check(YES)

    shop.write("[application]\nname = {name}\n[jobs]\n")
    assert "what the file lacks: guard contract" in removal(place, shop).check(NO).err


def test_removal__spares_the_applications_own_sql(place, shop):
    shop.set_up(place)
    if shop.is_mysql:
        shop.admin.query(
            "CREATE TRIGGER tidy AFTER DELETE ON document FOR EACH ROW"
            " CALL leasehold_enqueue('files', OLD.path, NULL, 0)"
        )
    else:
        shop.owner.query("CREATE VIEW queued AS SELECT * FROM lease_outbox.item")
        with pytest.raises(AssertionError, match="of yours depends"):
            shop.run_as_administrator(removal(place, shop).check(YES).out)
        shop.owner.query(
            "CREATE FUNCTION tidy() RETURNS void LANGUAGE sql AS $$ SELECT lease_outbox.enqueue('files', 'a') $$"
        )
    assert "your own SQL calls Leasehold: tidy" in removal(place, shop).check(NO).err
