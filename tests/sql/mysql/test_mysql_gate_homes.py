"""One gate for the databases of a server, which may have separate coordinators."""

import contextlib
import uuid
from pathlib import Path

import pytest

from leasectl import YES
from mysql_guard import GUARD, SCHEMA, Shop, leasectl_for, load, run_client
from waiting import eventually

FOREVER = "9000-01-01"
SCRIPTS = Path(__file__).resolve().parents[3] / "sql/mysql"


class Home:
    """Its claim ids are its own, as a separate coordinator's are."""

    def __init__(self, shop):
        self.shop, self.name = shop, shop.database.name

    def install(self):
        self.shop.leasectl("outbox", "install").check(YES)
        return self

    def dump(self):
        return run_client(self.shop.database.server, "mysqldump", self.name)

    def admit(self, fence, effect=None, resource="파일/1", is_named=True, session=None):
        session, claim_id = session or self.shop.sql, uuid.uuid5(uuid.NAMESPACE_OID, f"{self.name} {fence}")
        if is_named:
            session("SET @lease_gate_database = DATABASE()")
        return session("CALL lease_gate.admit(%s, %s, %s, %s)", resource, fence, str(claim_id), effect)[0][0]

    def expire(self, floor, effects_before=None, live="[]"):
        call = "CALL lease_gate.expire_in(DATABASE(), %s, %s, %s, 2)"
        while self.shop.sql(call, floor, live, effects_before) != [(0, 0)]:
            pass


@pytest.fixture
def home(any_mysql_server, build):
    """Makes empty databases."""
    with contextlib.ExitStack() as stack:

        def create():
            database = any_mysql_server.create_database()
            stack.callback(database.drop)
            return Home(stack.enter_context(contextlib.closing(Shop(database, build))))

        yield create


@pytest.mark.parametrize("fence", [3, 500, 900])
def test_homes__have_their_own_fences_and_effects(home, fence):
    first, second = home().install(), home().install()
    for one, own in ((first, 500), (second, fence)):
        assert [one.admit(own, "pay"), one.admit(own, "pay"), one.admit(own - 1)] == ["admit", "duplicate", "stale"]
    for one, own in ((first, 500), (second, fence)):
        assert [one.admit(own), one.admit(own + 1, "pay"), one.admit(own)] == ["admit", "duplicate", "stale"]


def test_scripts__give_a_database_its_own_keys_without_leasectl(home):
    first, second = home(), home()
    first.shop.sql("DROP DATABASE IF EXISTS lease_gate")
    for one, fence in ((first, 500), (second, 3)):
        for script in ("gate.sql", "effects.sql"):
            load(one.shop.database, (SCRIPTS / script).read_text(encoding="utf-8"))
        assert [one.admit(fence, "pay"), one.admit(fence, "pay")] == ["admit", "duplicate"]
        assert one.shop.sql("SELECT fence FROM leasehold_effect WHERE effect = 'pay'") == [(fence,)]


def test_one_fence__writes_in_parallel_in_the_second_home_too(home):
    first, second = home().install(), home().install()
    assert (first.admit(5), second.admit(5)) == ("admit", "admit")
    for number, one in enumerate((first, second, second)):
        assert one.admit(5, f"chunk {number}", session=one.shop.session().begin()) == "admit"


def test_calls_without_a_home__meet_those_with_one(home):
    first, second, unlisted = home().install(), home().install(), home()
    assert [first.admit(5, "a", is_named=False), first.admit(6, "a"), first.admit(4)] == ["admit", "duplicate", "stale"]
    assert [first.admit(6, "b"), first.admit(5, is_named=False)] == ["admit", "stale"]
    assert [first.admit(7, "b", is_named=False), first.admit(6)] == ["duplicate", "stale"]
    assert [second.admit(1, "b"), second.admit(1, is_named=False), unlisted.admit(1)] == ["admit", "stale", "stale"]
    first.shop.sql("""CALL lease_gate.raise_floor('["파일/1"]', '[8]')""")
    assert [first.admit(7), second.admit(7), second.admit(8)] == ["stale", "stale", "admit"]


@pytest.mark.parametrize("is_marked", [True, False])
def test_copy__inherits_the_keys_that_only_the_gate_has(home, is_marked):
    original, copy = home().install(), home()
    original.shop.sql("DROP TABLE leasehold_effect" + ", leasehold_outbox, leasehold_forwarder" * (not is_marked))
    original.shop.sql("CALL lease_gate.add_home(DATABASE())")
    original.admit(5, "before")
    load(copy.shop.database, original.dump())
    copy.install()
    original.admit(5, "after")
    assert [copy.admit(6, effect) for effect in ("before", "after", "first")] == ["duplicate", "admit", "admit"]
    assert original.admit(5, "first") == "admit"


@pytest.mark.parametrize("target", ["itself", "a copy", "a copy that is set up", "a new gate"])
def test_restore__takes_the_keys_back_with_the_effects(home, target):
    original = home().install()
    original.admit(5, "before")
    dump = original.dump()
    original.admit(5, "after")
    restored = original if target == "itself" else home()
    load(restored.shop.database, dump)
    if target == "a new gate":
        original.shop.sql("DROP DATABASE lease_gate")
    if target in ("a copy that is set up", "a new gate"):
        restored.install()
    assert [restored.admit(6, effect) for effect in ("before", "after", "after")] == ["duplicate", "admit", "duplicate"]
    assert restored.admit(6, "new") == "admit"
    assert original.admit(6, "new") == ("duplicate" if target == "itself" else "admit")


def test_dump_older_than_the_keys__is_noticed(home):
    one = home()
    one.shop.sql("CREATE TABLE payout (amount int)")
    dump = one.dump()
    one.install().admit(5, "pay")
    assert one.admit(5, "pay") == "duplicate"
    ((second,),) = one.shop.sql("SELECT UNIX_TIMESTAMP()")
    eventually(lambda: one.shop.sql("SELECT UNIX_TIMESTAMP(NOW(3) - INTERVAL 50000 MICROSECOND)")[0][0] >= second + 1)
    load(one.shop.database, dump)
    with pytest.raises(Exception, match="After a restore, start the run over"):
        one.install().admit(6, "pay")
    assert one.admit(6, "pay again") == "admit"
    one.shop.sql("ALTER TABLE leasehold_effect FORCE")
    assert one.install().admit(7, "pay") == "duplicate"


@pytest.mark.parametrize("loss", ["DROP", "TRUNCATE"])
def test_lost_keys__are_not_taken_for_a_restore(home, loss):
    one = home().install()
    one.admit(5, "pay")
    one.shop.sql(f"{loss} TABLE leasehold_effect")
    for _ in range(2):
        session = one.shop.session().begin()
        with pytest.raises(Exception, match="that had this key is gone"):
            one.admit(6, "pay", session=session)
        session("COMMIT")
        one.install()


@pytest.mark.parametrize("keys", ["true", "effect = 'pay'"])
def test_key_deleted_only_from_the_gate__is_refused_with_the_remedy(home, keys):
    one = home().install()
    assert [one.admit(5, effect) for effect in ("pay", "send")] == ["admit", "admit"]
    one.shop.sql(f"DELETE FROM lease_gate.effect WHERE resource = '파일/1' AND {keys}")
    for fence in (5, 6, 6):
        session = one.shop.session().begin()
        with pytest.raises(Exception, match="delete it from leasehold_effect too; or start over"):
            one.admit(fence, "pay", session=session)
        session("COMMIT")
    one.shop.sql(f"DELETE FROM leasehold_effect WHERE resource = '파일/1' AND {keys}")
    assert [one.admit(7, "pay"), one.admit(7, "pay")] == ["admit", "duplicate"]


@pytest.mark.parametrize("is_set_up", [True, False])
def test_fence_that_goes_on_at_a_new_gate__is_not_taken_for_a_deletion(home, is_set_up):
    one = home().install()
    assert [one.admit(5, effect) for effect in "ab"] == ["admit", "admit"]
    one.shop.sql("DROP DATABASE lease_gate")
    (one if is_set_up else home()).install()
    assert [one.admit(5, "a"), one.admit(6, "b")] == ["duplicate", "duplicate"]


def test_half_expired_key__is_not_taken_for_a_deletion(home):
    one = home().install()
    one.admit(5, "pay")
    # As when expire_in has skipped the locked rows of the other tables.
    one.shop.sql("UPDATE lease_gate.home SET keys_before = %s WHERE name = DATABASE()", FOREVER)
    one.shop.sql("DELETE FROM lease_gate.effect")
    assert one.admit(6, "pay") == "duplicate"


def test_duplicate__leaves_the_snapshot_open(home):
    one = home().install()
    one.shop.sql("CREATE TABLE payout (amount int)")
    one.admit(5, "pay")
    session = one.shop.session().begin()
    assert one.admit(5, "pay", session=session) == "duplicate"
    one.shop.sql("INSERT INTO payout VALUES (1)")
    assert session("SELECT * FROM payout") == [(1,)]


def test_expiry__reaches_each_homes_keys(home):
    first, second = home().install(), home().install()
    keys = "SELECT COUNT(*) FROM leasehold_effect WHERE fence > 0"
    assert {one.admit(5, effect) for one in (first, second) for effect in "abc"} == {"admit"}
    first.expire(6)
    assert first.shop.sql(keys) == [(3,)]
    first.expire(6, FOREVER)
    assert (first.shop.sql(keys), second.shop.sql(keys), first.admit(6, "a")) == ([(0,)], [(3,)], "admit")
    first.shop.sql("CALL lease_gate.purge(6, %s, 100)", FOREVER)
    assert (first.shop.sql(keys), second.shop.sql(keys)) == ([(1,)], [(0,)])


@pytest.mark.parametrize("words", [("add", *GUARD), ("fence", "paid")], ids=["add", "fence"])
def test_installer_that_may_not_create_the_table__is_warned(home, build, words):
    shop = home().shop
    shop.database.script(SCHEMA + "CREATE TABLE paid (fence bigint)")
    name = f"installer{uuid.uuid4().hex[:8]}"
    shop.sql(f"CREATE USER {name} IDENTIFIED BY 'secret'")
    for grant in ("ALL ON lease_guard.*", "ALL ON lease_gate.*", "SELECT, TRIGGER ON *", "SUPER ON *.*"):
        shop.sql(f"GRANT {grant} TO {name}")
    leasectl = leasectl_for(build, f"mysql://{name}:secret@127.0.0.1:{shop.database.server.port}/{shop.database.name}")
    assert "leasehold_effect" in leasectl("guard", *words).check(YES).err
    shop.sql(f"GRANT ALL ON leasehold_effect TO {name}")
    assert "leasehold_effect" not in leasectl("guard", *words).check(YES).err
    assert Home(shop).admit(5, "pay") == "admit"
    assert shop.sql("SELECT effect FROM leasehold_effect WHERE fence = 5") == [(b"pay",)]


def test_new_database__inherits_no_effect(home):
    assert [home().install().admit(5, "pay") for _ in range(2)] == ["admit", "admit"]


def test_expire_in__forgets_only_its_home(home):
    first, second = home().install(), home().install()
    assert {first.admit(500, "pay", name) for name in ("both", "first")} == {"admit"}
    assert {second.admit(3, "pay", name) for name in ("both", "second")} == {"admit"}
    first.expire(600, live="[550]")
    assert [first.admit(fence, resource="new") for fence in (549, 550)] == ["stale", "admit"]
    assert [second.admit(3, "pay", "first"), first.admit(600, "pay", "first")] == ["admit", "duplicate"]
    first.expire(700, FOREVER)
    assert [second.admit(3, "pay", name) for name in ("both", "first", "second")] == ["duplicate"] * 3
    second.expire(4, FOREVER)
    left = first.shop.sql("SELECT resource FROM lease_gate.resource ORDER BY 1")
    assert left == [(b"both",), (b"first",), (b"~outbox/server",)]
    assert first.shop.sql("SELECT * FROM lease_gate.effect") == []
    assert "effects.sql" in first.shop.sql.refusal("CALL lease_gate.expire_in('nowhere', 5, '[]', NULL, 1)")


def test_call_without_a_home__is_refused_if_its_fence_may_have_expired(home):
    first, unlisted = home().install(), home()
    assert [first.admit(5), first.admit(6)] == ["admit", "admit"]
    first.expire(10, FOREVER, live="[7]")
    for caller, is_named in ((first, False), (unlisted, True)):
        with pytest.raises(Exception, match="a database has expired this fence"):
            caller.admit(5, is_named=is_named)
    assert [first.admit(fence, is_named=False) for fence in (7, 10)] == ["admit", "admit"]


@pytest.mark.parametrize("is_named", [True, False])
def test_install__waits_for_no_other_databases_effect(home, is_named):
    first = home().install()
    assert first.admit(5, "pay", "open", is_named, first.shop.session().begin()) == "admit"
    assert home().install().admit(5) == "admit"


def test_expire_in__waits_for_no_other_databases_effect(home):
    idle, busy = home().install(), home().install()
    session = busy.shop.session().begin()
    for one, resource in ((idle, "a"), (busy, "b"), (idle, "c")):
        one.admit(5, "old", resource)
    assert [busy.admit(50, "open", resource, session=session) for resource in ("b", "d")] == ["admit", "admit"]
    idle.expire(10, FOREVER)
    assert idle.shop.sql("SELECT resource FROM lease_gate.resource ORDER BY 1") == [(b"b",), (b"~outbox/server",)]
    assert idle.shop.sql("SELECT resource FROM lease_gate.effect") == [(b"b",)]


def test_install__restores_a_missing_procedure_of_the_gate(home):
    first = home().install()
    first.shop.sql("DROP PROCEDURE lease_gate.judge")
    assert first.install().admit(5) == "admit"
