"""A Deleter with a quarantine, behind a real forwarder on each server, and what an operator can learn of its files."""

import contextlib
import threading
import time
import unicodedata

import pytest

from file_service import lock_waits
from folders import DAY, Folder
from frameworks import client_of, leasehold
from leasectl import USAGE, Leasectl
from outboxes import SERVERS, app_on
from waiting import eventually

KOREAN = unicodedata.normalize("NFD", "문서/계약서 100%'😀.pdf")
WHO = ("--actor", "ann", "--reason", "a test")


@pytest.fixture(params=SERVERS)
def site(request, place, tmp_path):
    with app_on(request.param, request, Leasectl.of(place)) as app:
        site = Folder(app, tmp_path)
        place.ctl("kind", "add", site.kind, "--mode", "pool", "--backoff", "100ms", "--bundle", "100")
        site.ctl = lambda *words: Leasectl.of(place, app_database=app.url)("outbox", *words, "-o", "json")
        yield site


@contextlib.contextmanager
def working(place, site, deleter):
    forwarder = site.app.forwarder(place)
    with client_of(place) as client:
        client.worker(site.kind, deleter)
        yield
    assert forwarder.stop()


def fates(site, *words):
    rows = site.ctl("fate", site.kind, *words).check(0).json
    return {row["key"]: (row["fate"], row.get("reason", "").partition(".")[2], "due_at" in row) for row in rows}


def test_a_file__is_quarantined_and_then_purged_or_brought_back(place, site):
    keys, deleted = [KOREAN, "missed", "reverted", "shared"], []
    site.put(*keys), site.use("shared"), site.call("enqueue_all", keys)
    assert fates(site, KOREAN) == {KOREAN: ("queued", "", True)}
    with working(place, site, deleter := site.deleter(after=deleted.append)):
        site.wait_for(*keys[:3])
        assert site.files() == sorted(["shared", *(f".quarantine/{key}" for key in keys[:3])]) and deleted == []
        assert (site.path / ".quarantine").stat().st_mode & 0o777 == 0o700
        assert fates(site, "--fate", "quarantined") == dict.fromkeys(keys[:3], ("quarantined", "", True))
        with pytest.raises(leasehold.TooLate):
            site.call("withdraw", "reverted")

        site.use("reverted", "missed")
        assert site.call("reference", "reverted")
        site.wait_for(*keys[:2])
        assert (site.path / "reverted").read_text() == "reverted" and not (site.path / "missed").exists()

        site.app.make_due()
        site.wait_for()
    assert site.files() == keys[1:] and deleted == [KOREAN]
    assert deleter.counts == {"quarantined": 3, "restored": 2, "kept": 1, "deleted": 1}
    assert fates(site) == {
        KOREAN: ("deleted", "", False),
        "missed": ("restored", "document.file", False),
        "reverted": ("restored", "document.file", False),
        "shared": ("kept", "document.file", False),
    }
    own_leases = "SELECT lease FROM lease.lease WHERE kind = %s AND items IS NULL"
    assert place.database.query(own_leases, (site.kind,)) == []


@pytest.mark.default_for("postgresql")
def test_no_quarantine__needs_a_survey_that_is_newer_than_the_key(place, site, monkeypatch):
    monkeypatch.setattr(leasehold._files.alias_cache, "_LIFETIME_FACTOR_MIN", 1e9)
    site.put("a", "b")
    site.call("enqueue", "a")
    with working(place, site, site.deleter(quarantine=None)):
        site.wait_for()
        site.use("./b")
        site.call("enqueue", "b")
        site.wait_for()
    assert site.files() == ["b"]


def test_restore__brings_back_what_is_named_or_in_use(place, site):
    keys = ["in a column", "in the code", "named", "unused"]
    site.put(*keys), site.call("enqueue_all", keys)
    with working(place, site, site.deleter()):
        site.wait_for(*keys)
        site.use("in a column")
        found = site.deleter(keep=["* code"]).restore(site.kind, ["named", "unknown", "../outside"])
        assert [(one.type, one.subject) for one in found] == [
            ("restored", "named"),
            ("failed", "unknown"),
            ("failed", "../outside"),
            ("restored", "in a column"),
            ("restored", "in the code"),
        ]
        site.wait_for("unused")
    assert site.files() == [".quarantine/unused", *keys[:3]] and fates(site, "named")["named"][0] == "restored"
    list(site.deleter().report(site.kind, queue=""))
    assert site.app.keys() == ["in the code", "unused"]


def test_a_restored_database__gets_its_files_back_and_its_purges(place, site):
    site.put("a", "b"), site.use("a")
    dump = site.app.dump()
    with working(place, site, deleter := site.deleter()):
        site.app.query("DELETE FROM document"), site.call("enqueue_all", ["a", "b"])
        site.wait_for("a", "b")
    site.app.load(dump)

    def held():
        rows = place.ctl_json("stuck", "--problem", "outbox_held", app_database=site.app.url)
        return [row["choices"][0]["command"] for row in rows if row["subject"] == site.kind]

    assert held() == ["leasectl recover --actor NAME --reason TEXT"]
    assert {row["fate"] for row in site.ctl("restored", site.kind, *WHO).check(0).json} == {"no_row"}
    deleter.claim_store()  # On PostgreSQL, the dump has created the tables anew.
    assert held() == [] and [one.subject for one in deleter.restore(site.kind)] == ["a"]
    assert ("quarantined", "b", 1, "no purge is queued") in list(deleter.report(site.kind, queue="", delay=0))
    with working(place, site, deleter):
        site.wait_for("b")
        site.app.make_due()
        site.wait_for()
        assert site.files() == ["a"] and held() == []


def test_withdraw__holds_the_purges_too(place, site):
    site.put("a"), site.call("enqueue", "a")
    with working(place, site, site.deleter()):
        site.wait_for("a")
        assert site.ctl("withdraw", site.kind, *WHO).check(0).json == [{"key": "a"}]
        assert fates(site, "a") == {"a": ("quarantined", "", False)}
        site.ctl("withdraw", site.kind, "--requeue", *WHO).check(0), place.ctl("resume", site.kind, *WHO)
        site.app.make_due()
        site.wait_for()
    assert site.files() == []


def test_confirm__waits_for_the_check_and_knows_of_a_deletion_meanwhile(site):
    worker, editor = site.app.session(), site.app.session()
    editor.query("SELECT count(*) FROM document")  # its snapshot is older than all that follows
    for key in "begun", "sent", "waiting":
        worker.enqueue(site.kind, key, delay=DAY * (key == "waiting")).commit()
    worker.call("take", site.kind, 10, 10)
    worker.ask("begin_work", site.kind, ["begun"])
    worker.ask("remember", site.kind, ["gone", "gone long ago"], "deleted", None)
    table = "leasehold_fate" if site.app.is_mysql else "lease_outbox.fate"
    worker.query(f"UPDATE {table} SET decided_at = '2020-01-01' WHERE name = 'gone long ago'")
    worker.commit()
    keys = ["begun", "gone", "gone long ago", "new", "sent", "waiting"]
    assert sorted(editor.ask("confirm", site.kind, keys, 600)) == ["begun", "gone"]
    editor.commit()
    assert site.app.keys() == ["begun", "sent", "waiting"]

    worker.ask("remember", site.kind, ["held"], "quarantined", None)
    worker.query(f"UPDATE {table} SET decided_at = '2020-01-01' WHERE name = 'held'")
    worker.commit(), worker.call("report", "", "")
    assert fates(site).keys() == {"gone", "held"}


def test_fates__are_recorded_without_a_deadlock_with_a_save(place, site):
    """The save assigns both keys of a bundle whose files have different fates."""
    editor, move = site.app.session(), site.store.move

    def move_during_a_save(*keys):
        if keys[0] == "b":
            editor.ask("confirm", site.kind, ["a"], 0)
        return move(*keys)

    site.store.move = move_during_a_save
    site.put("a", "b"), site.use("a"), site.call("enqueue_all", ["a", "b"])
    with working(place, site, deleter := site.deleter()):
        eventually(lambda: site.app.query(lock_waits(site.app)), 60, "the worker waits for the save", every=0.2)
        assert editor.ask("confirm", site.kind, ["b"], 0) == ["b"]
        editor.rollback()
        site.wait_for("b")
    assert deleter.counts == {"kept": 1, "quarantined": 1}


def reasons(place, site):
    rows = place.database.query("SELECT DISTINCT lease, error FROM lease.errors WHERE kind = %s", (site.kind,))
    return " ".join(error for _, error in rows)


@pytest.mark.parametrize("quarantine", [None, DAY])
def test_a_worker_without_its_volume__waits(place, site, quarantine):
    site.put("volume/dropped", "volume/used"), site.use("used"), site.call("enqueue", "dropped")
    (site.path / "mount").mkdir()
    site.store = leasehold.FolderStore(site.path / "mount")
    with working(place, site, deleter := site.deleter(quarantine=quarantine, keep=["placeholder"])):
        eventually(lambda: "[wrong_store]" in reasons(place, site), 60)
        assert not deleter.counts and not any((site.path / "mount").iterdir())
        (site.path / "volume").replace(site.path / "mount")
        site.wait_for(*["dropped"] * bool(quarantine))
        assert not (site.path / "mount/dropped").exists()

        site.app.query("UPDATE document SET file = 'placeholder'"), (site.path / "mount").replace(site.path / "volume")
        site.call("enqueue", "used")
        eventually(lambda: "has nothing in it" in reasons(place, site), 60)
    assert sum(deleter.counts.values()) == 1


def test_a_wrong_store__fails_its_items_after_an_hour(place, site, monkeypatch):
    monkeypatch.setattr(leasehold._files.outage, "_LONGEST_S", 1)
    site.use("used"), site.call("enqueue", "dropped")
    with working(place, site, site.deleter()):
        failed = "SELECT 1 FROM lease.timeline WHERE kind = %s AND event = 'failed' AND reason LIKE '%%[wrong_store]'"
        eventually(lambda: place.database.query(failed, (site.kind,)), 60)


def test_an_outage__splits_no_bundle_but_bad_files_fail_alone(place, site):
    keys, move, is_down = [f"{number:03}" for number in range(300)], site.store.move, threading.Event()

    def failing_move(source, target):
        if source[0] != "." and ".leasehold" not in target and (is_down.is_set() or source < "012"):
            raise OSError("the store is down")
        move(source, target)

    site.store.move = failing_move
    site.put(*keys), is_down.set(), site.call("enqueue_all", keys)
    own_leases = "SELECT lease FROM lease.lease WHERE kind = %s AND items IS NULL ORDER BY 1"
    with working(place, site, site.deleter()):
        eventually(lambda: reasons(place, site).count("[store_down]") == 3, 60)
        is_down.clear()
        eventually(lambda: sum(name[0] == "." for name in site.files()) == 288, 60)
        eventually(lambda: place.database.query(own_leases, (site.kind,)) == [(key,) for key in keys[:12]], 60)


def test_a_file_that_is_wanted_back__passes_the_backlog(place, site):
    keys, move, is_back = [f"{number:04}" for number in range(3000)], site.store.move, (site.path / "wanted").exists

    def slow_move(source, target):
        time.sleep(0.05 * (source.isdigit() and not is_back()))
        move(source, target)

    site.store.move = slow_move
    site.put("wanted", *keys), site.call("enqueue", "wanted")
    with working(place, site, deleter := site.deleter()):
        site.wait_for("wanted"), site.call("enqueue_all", keys)
        eventually(lambda: deleter.counts["quarantined"] > 1, 60)
        site.use("wanted"), site.call("reference", "wanted")
        eventually(is_back, 60, every=0.02)
        assert deleter.counts["quarantined"] < 2000


def test_erase__removes_a_file_and_its_copy_and_says_who_asked(place, site):
    site.put("leak", "other"), site.call("enqueue", "leak")
    events = []
    deleter = site.deleter(after=events.append, forget=lambda _, keys: events.append(keys))
    with working(place, site, deleter):
        site.wait_for("leak"), site.put("leak", ".quarantine/leak"), site.use("leak")
        with pytest.raises(ValueError, match="who asks"):
            deleter.erase(site.kind, "leak", actor=" ", reason="a test")
        assert deleter.erase(site.kind, "Leak", actor="ann", reason="a test").type == "failed"
        found = deleter.erase(site.kind, "leak", actor="김안나", reason="it's private")
        assert (found.type, site.files(), events) == (
            "erased",
            ["other"],
            ["leak"],
        ) and "still names it" in found.detail
        site.app.query("DELETE FROM document"), site.app.make_due(), site.wait_for()
    rows = site.ctl("fate", site.kind, "leak").check(0).json
    assert rows[-1]["reason"] == "erased by 김안나: it's private" and ["leak"] in events
    site.ctl("fate", site.kind, "leak", "Leak").check(1)

    site.put("shown"), events.clear()
    broken = site.deleter(after=lambda _: 1 / 0).erase(site.kind, "shown", actor="ann", reason="a test")
    again = deleter.erase(site.kind, "shown", actor="ann", reason="a test")
    assert "run this again" in broken.detail and (broken.type, again.type, events) == ("failed", "erased", ["shown"])

    site.store.delete = lambda _: None
    assert "still has it" in deleter.erase(site.kind, "other", actor="ann", reason="a test").detail
    assert fates(site, "other")["other"][0] == "kept"


def test_fate__names_what_is_wrong(site):
    assert "default:documents" in site.ctl("fate", site.kind, "unknown").check(1).err
    site.ctl("fate", site.kind, "--fate", "lost").check(USAGE)
    site.ctl("fate", "Files").check(USAGE)
