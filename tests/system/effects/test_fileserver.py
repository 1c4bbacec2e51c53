"""The file server's tables by themselves: writers and cleanups behind the gate, quota to the byte, names that are never reused."""
import contextlib
from concurrent.futures import ThreadPoolExecutor

import psycopg2
import pytest

from fileserver import claim_of
from waiting import eventually


@pytest.fixture(autouse=True)
def stored(files):
    files.add("f1", "a1", 1000)


def test_fileserver__a_writer_moves_quota_and_name(files):
    assert files.write("f1", 3, 400, "a1/f1.v1") == "written"
    assert files.used("a1") == 400
    assert files.database.value("SELECT physical_name FROM fileserver.file WHERE file = 'f1'") == "a1/f1.v1"
    assert files.write("f1", 3, 400, "a1/f1.v1") == "written", "told again"
    assert files.lifecycle("f1") == [("stored", None, 1000, False), ("written", 3, -600, False)]


@pytest.mark.default
def test_fileserver__a_stale_writer_is_refused(files):
    files.begin("f1", 5)
    before = files.everything()
    assert files.write("f1", 4, 1, "a1/f1.v1") == "stale"
    assert files.write("f1", 5, 1, "a1/f1.v1", claim_of(5, 1)) == "stale"
    assert files.settle("f1", 4)[0] == "stale" and files.begin("f1", 4)[0] == "stale"
    assert files.everything() == before


def test_fileserver__nobody_writes_a_file_whose_deletion_has_begun(files):
    files.begin("f1", 5)
    assert files.write("f1", 6, 1, "a1/f1.v1") == "gone"
    files.settle("f1", 7)
    assert files.write("f1", 8, 1, "a1/f1.v1") == "gone"
    assert files.used("a1") == 0


def test_fileserver__a_writer_that_was_replaced_by_a_writer_is_refused(files):
    assert files.write("f1", 6, 60, "a1/f1.v6") == "written"
    assert files.write("f1", 5, 50, "a1/f1.v5") == "stale"
    assert files.used("a1") == 60


@pytest.mark.default
def test_fileserver__settles_once(files):
    files.begin("f1", 5)
    assert files.settle("f1", 5) == ("settled", 1000, 5, False)
    assert files.settle("f1", 5) == ("already", 1000, 5, False)
    assert files.settle("f1", 6, missing=True) == ("already", 1000, 5, False)
    assert files.used("a1") == 0
    assert [row[:2] for row in files.lifecycle("f1")] == [("stored", None), ("begun", 5), ("settled", 5), ("confirmed", 6)]


def test_fileserver__does_not_settle_what_was_not_begun(files):
    assert files.settle("f1", 5)[0] == "not_begun"
    assert files.used("a1") == 1000


def test_fileserver__tells_a_successor_where_the_file_may_be(files):
    files.write("f1", 2, 10, "a1/f1.v1")
    files.begin("f1", 5)
    files.begin("f1", 7)
    files.begin("f1", 7)
    assert files.begin("f1", 9) == ("deleting", "a1/f1.v1", [5, 7], ["a1/f1.v0"], False)


def test_F32_a_name_is_never_used_again(files):
    files.write("f1", 2, 10, "a1/f1.v1")
    before = files.everything()
    assert files.write("f1", 3, 10, "a1/f1.v0") == "name_taken"
    assert files.database.value("SELECT fileserver.store('f2', 'a1', 5, 'a1/f1.v0')") == "name_taken"
    assert {key: files.everything()[key] for key in ("accounts", "files", "lifecycle")} == {
        key: before[key] for key in ("accounts", "files", "lifecycle")}


def test_fileserver__a_successor_may_repeat_the_write_of_a_dead_predecessor(files):
    assert files.write("f1", 5, 400, "a1/f1.v1") == "written"
    before = files.everything()
    assert files.write("f1", 6, 400, "a1/f1.v1") == "written"
    assert files.write("f1", 7, 300, "a1/f1.v1") == "name_taken", "another content needs another name"
    assert dict(files.everything(), gate=None) == dict(before, gate=None)


def test_fileserver__nobody_is_told_to_remove_what_a_file_consists_of(files):
    """stale, gone and over_quota say: remove what you wrote."""
    files.add("f2", "a1", 500)
    assert files.write("f1", 5, 400, "a1/f1.v1") == "written"
    files.open_account("a1", 900)
    assert files.write("f1", 7, 401, "a1/f1.v2") == "over_quota"
    assert files.write("f1", 5, 400, "a1/f1.v1") == "written", "the answer was lost, and then the lease"
    assert files.write("f1", 5, 400, "a1/f2.v0") == "name_taken"
    assert files.write("f1", 8, 9999, "a1/f2.v0") == "name_taken"
    assert files.write("f1", 5, 1000, "a1/f1.v0") == "stale", "of a former content it may be said"
    files.begin("f1", 9)
    assert files.write("f1", 10, 1, "a1/f2.v0") == "name_taken"
    assert files.write("f1", 10, 400, "a1/f1.v1") == "name_taken", "whoever removes the file would miss it"
    files.settle("f1", 11)
    assert files.write("f1", 12, 400, "a1/f1.v1") == "gone"


@pytest.mark.parametrize("second", (("a1", "a1/f2.v0"), ("a1", "a1/f2.v1"), ("a2", "a2/f2.v0")))
def test_fileserver__of_two_that_store_a_file_at_once_the_second_is_told_that_it_exists(files, second):
    files.open_account("a2")
    with contextlib.closing(files.database.connect()) as first, first.cursor() as cursor, ThreadPoolExecutor() as pool:
        first.autocommit = False
        cursor.execute("SELECT fileserver.store('f2', 'a1', 5, 'a1/f2.v0')")
        waiting = pool.submit(files.database.value, "SELECT fileserver.store('f2', %s, 7, %s)", second)
        try:
            eventually(lambda: files.database.query("SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%store(%'"),
                       60, "the second waits")
        finally:
            first.commit()
        assert waiting.result(60) == "exists"
    assert (files.used("a1"), files.used("a2")) == (1005, 0)
    assert files.database.value("SELECT count(*) FROM fileserver.physical_name WHERE file = 'f2'") == 1


def test_fileserver__stays_within_the_quota(files):
    files.open_account("a1", 1500)
    assert files.write("f1", 2, 1501, "a1/f1.v1") == "over_quota"
    assert files.database.value("SELECT fileserver.store('f2', 'a1', 501, 'a1/f2.v0')") == "over_quota"
    assert files.database.value("SELECT fileserver.store('f2', 'a1', 500, 'a1/f2.v0')") == "stored"
    assert files.used("a1") == 1500


@pytest.mark.parametrize("call, outcome", (
    ("fileserver.write('f1', 2, '{claim}', 100, 'a1/f2.v0')", "name_taken"), ("fileserver.write('f1', 2, '{claim}', 1001, 'a1/f1.v1')", "over_quota"),
    ("fileserver.store('f3', 'a1', 5, 'a1/f2.v0')", "name_taken"), ("fileserver.store('f3', 'a1', 5, 'a1/f3.v0')", "over_quota")))
def test_fileserver__what_is_refused_moves_no_bytes_beyond_a_lowered_quota(files, call, outcome):
    files.add("f2", "a1", 500)
    files.open_account("a1", 1000)
    before = files.everything()
    assert files.database.value("SELECT " + call.format(claim=claim_of(2))) == outcome
    assert dict(files.everything(), gate=None) == dict(before, gate=None)
    files.open_account("a1", 2000)
    assert files.write("f1", 3, 1001, "a1/f1.v1") == "written", "a name that was refused for its bytes is still free"
    files.begin("f1", 5)
    assert files.settle("f1", 5)[0] == "settled" and files.used("a1") == 500


def test_fileserver__a_lowered_quota_keeps_nobody_from_deleting(files):
    files.add("f2", "a1", 500)
    files.open_account("a1", 10)
    files.begin("f1", 5)
    assert files.settle("f1", 5)[0] == "settled" and files.used("a1") == 500


@pytest.mark.parametrize("name", ("/f", "../f", "a/../f", "a//f", "a/", ".", "a/.", "a/f.~7", pytest.param("x" * 238, id="long"), "a\nb"))
def test_fileserver__refuses_a_name_that_no_worker_would_touch(files, name):
    with pytest.raises(psycopg2.errors.CheckViolation):
        files.database.query("SELECT fileserver.store('f2', 'a1', 5, %s)", (name,))
    assert files.used("a1") == 1000


def test_fileserver__its_users_change_nothing_but_through_the_functions(files):
    conninfo = files.database.login("fileserver_user")
    connection = files.database.connect(conninfo)
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT fileserver.write('f1', 2, %s, 10, 'a1/f1.v1')", (claim_of(2),))
            assert cursor.fetchone() == ("written",)
            for statement in ("UPDATE fileserver.file SET physical_name = 'a1/x'", "UPDATE fileserver.account SET used_bytes = 0",
                              "DELETE FROM fileserver.lifecycle", "SELECT fileserver.use_bytes('a1', -1)",
                              "SELECT lease_gate.admit('file/f1', 99, gen_random_uuid())"):
                with pytest.raises(psycopg2.errors.InsufficientPrivilege):
                    cursor.execute(statement)
    finally:
        connection.close()
        files.database.server.drop_logins()
