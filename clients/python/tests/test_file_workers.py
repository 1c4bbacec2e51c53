"""What a Deleter's worker does with a bundle and a failing store, and what it tells operators."""

import asyncio
import concurrent.futures
import logging
from types import SimpleNamespace

import pytest
import sqlalchemy
from file_site import FileSite, PlainStore

import leasehold
from leasehold._files.early_restore import EarlyRestore
from leasehold._files.outage import FAILURES_IN_A_ROW

MANY = [f"bad/{number}" for number in range(FAILURES_IN_A_ROW + 2)]


def test_store_that_is_down__costs_no_attempt(site, caplog):
    site.use_store(PlainStore(site.root, ("delete", "*")), quarantine=None)
    site.delete(*MANY)
    assert site.deleter.counts == {"failed": FAILURES_IN_A_ROW} and "[store_down]" in caplog.text
    assert {site.kit.lease("files", key).attempt for key in MANY} == {0}


def test_permanent_errors__are_no_outage(site):
    site.use_store(PlainStore(site.root, ("delete", "*")), quarantine=None, permanent=(PermissionError,))
    site.delete(*MANY)
    assert {site.kit.state("files", key) for key in MANY} == {"dead"}


def test_failures_between_successes__are_no_outage(site):
    def delete(key):
        tried.append(key)
        if len(tried) % 2:
            raise OSError

    tried, keys = [], [f"{number:02}" for number in range(30)]
    site.deleter = leasehold.Deleter(lambda *_: [], delete, database=site.connect, quarantine=None)
    site.delete(*keys)
    assert site.deleter.counts == {"deleted": 15, "failed": 15}
    assert tried != keys, "after a failure, the worker must not go through a bad folder in order"


def test_coroutine__deletes_only_what_the_check_has_not_found(site):
    async def delete(key):
        site.store.delete(key)

    site.put("a", "b", "c")
    site.use("a")
    site.rename("b", "c")
    site.deleter = leasehold.Deleter(leasehold.Columns("document.file"), delete, database=site.connect, quarantine=None)
    site.delete("a", "b")
    assert (site.files(), site.fate("a"), site.fate("b")) == (["a", "c"], ("kept", "document.file"), ("deleted", None))


def test_hook__may_return_a_cursor_but_no_future(site):
    def forget(connection, _):
        return connection.execute("DELETE FROM document")

    site.deleter = site.new_deleter(quarantine=None, forget=forget, after=lambda _: concurrent.futures.Future())
    site.put("a")
    site.delete("./a")
    assert site.files() == [] and "after must do its work before it returns" in site.kit.lease("files", "./a").reason


def test_answer_with_objects__gives_no_reason(site):
    site.deleter = site.new_deleter(lambda _, keys: dict.fromkeys(keys, 7))
    site.put("a")
    site.delete("a")
    assert site.fate("a") == ("kept", None)


def test_single_item__says_in_its_result_and_in_the_log_why_its_file_is_kept(site, caplog):
    caplog.set_level(logging.INFO)
    site.put("used", "renamed", "unused")
    site.use("used", "new")
    site.rename("renamed", "new")
    site.enqueue("used", "renamed", "unused")
    site.work()
    results = [site.kit.lease("files", key).result for key in ("used", "renamed", "unused")]
    assert results == [{"kept": True}, {"kept": True}, None]
    levels = {record.message: record.levelname for record in caplog.records}
    assert levels["files/used is kept: document.file"] == "INFO"
    assert levels[f"files/renamed is kept: {site.fate('renamed')[1]}"] == "WARNING"


def test_used_files_that_are_gone__are_recorded_as_lost_and_logged_once(site, caplog):
    site.use("a", "b")
    site.delete("a", "b")
    assert site.fate("b")[1].startswith("document.file names it, but") and caplog.text.count("[file_lost]") == 1


def test_purge__waits_for_the_end_of_the_quarantine(site):
    site.put("a")
    site.delete("a")
    assert site.kit.state("files", "a") == "finished"
    site.kit.forward("files")
    assert site.kit.state("files", "a") == "ready"


def test_repeated_move__does_not_say_that_the_file_was_missing(site):
    site.put("~a")
    site.delete("a")
    assert site.fate("a") == ("quarantined", None)


@pytest.mark.parametrize(
    ("columns", "name", "finding"),
    [
        (["document.file"], "a", None),
        (["document.file"], "b", "[wrong_store]"),
        (["document.file"], "logo", None),
        (["document.missing"], "a", "the store is tested later"),
        ([leasehold.Column("document.file", contains=True)], "b", None),
        (None, "b", None),
    ],
)
def test_start__logs_a_store_that_has_none_of_the_files_in_use(tmp_path, caplog, columns, name, finding):
    """The kit's workers test no store, so this runs outside the kit."""
    site = FileSite(tmp_path, kit=None)
    site.put("a")
    site.use(name)
    site.new_deleter(leasehold.Columns(*columns, keep=["logo"]) if columns else pytest.fail)._start("files", None)
    assert [finding in message for message in caplog.messages] == ([True] if finding else [])


def test_start__tests_a_store_again_only_on_another_volume(tmp_path, caplog):
    site = FileSite(tmp_path, kit=None)
    site.put("a")
    site.use("a")
    site.deleter._start("files", None)
    site.store.delete("a")
    site.deleter._start("files", None)
    assert caplog.messages == []
    site.root.rename(tmp_path / "unmounted")
    site.root.mkdir()
    site.deleter._start("files", None)
    assert "[wrong_store]" in caplog.text


def test_start__does_not_pass_a_store_while_no_file_is_in_use(tmp_path, caplog):
    site = FileSite(tmp_path, kit=None)
    deleter = site.new_deleter(quarantine=None)
    deleter._start("files", None)
    site.use("a")
    deleter._start("files", None)
    assert "[wrong_store]" in caplog.text


def test_rows_of_a_query__name_their_keys_without_further_questions(site):
    def in_use(_, keys):
        questions.append(keys)
        return [(key, 7) for key in keys]

    questions = []
    site.deleter = leasehold.Deleter(in_use, pytest.fail, database=site.connect, quarantine=None)
    site.delete("a", "b")
    assert questions == [["a", "b"]]


def test_search_for_files_that_are_wanted_back__is_due_every_two_seconds_of_work(monkeypatch):
    seconds = [0, 1, 2, 3, 4, 60, 61, 62]
    monkeypatch.setattr("leasehold._files.early_restore.time", SimpleNamespace(monotonic=iter([0, *seconds]).__next__))
    search = EarlyRestore()
    assert [second for second in seconds if search.is_due()] == [2, 4, 62]


@pytest.mark.parametrize(
    ("was_moved", "others", "names", "afterwards"),
    [
        (True, "", "a", "a"),
        (False, "", "a", "quarantine/a"),
        (True, "a", "a", "a quarantine/a"),
        (True, "", "a quarantine/a", "quarantine/a"),
    ],
)
def test_file_in_an_earlier_releases_folder__comes_back_only_if_it_is_the_workers(
    site, was_moved, others, names, afterwards
):
    class WithoutLeadingDots(leasehold.FolderStore):
        def _legacy_place(self, key):
            return f"quarantine/{key}"

    if was_moved:
        site.kit._outboxes.fates["files", "a"] = ("quarantined", None)
    site.use_store(WithoutLeadingDots(site.root))
    site.put("quarantine/a", *others.split())
    site.use(*names.split())
    site.delete("a")
    assert site.files() == afterwards.split()


def test_erasure__leaves_the_copy_of_a_key_below_its_own(site):
    site.put("docs/a")
    site.delete("docs/a")
    assert site.erase("docs").detail.startswith("neither the store") and len(site.files()) == 1


def test_coroutine__runs_on_the_callers_loop(site):
    async def delete(_):
        loops.append(asyncio.get_running_loop())

    async def main():
        await site.kit.awork("files", leasehold.Deleter(lambda *_: [], delete, database=site.connect, quarantine=None))
        assert loops == [asyncio.get_running_loop()]

    loops = []
    site.enqueue("a")
    asyncio.run(main())


def test_engine__serves_as_the_database(site):
    site.deleter = site.new_deleter(database=sqlalchemy.create_engine("sqlite://", creator=site.connect))
    site.put("a", "b")
    site.use("a")
    site.delete("a", "b")
    assert site.deleter.counts == {"kept": 1, "quarantined": 1}


def test_bundle_without_a_deletion__still_fails_its_unknown_key(site):
    site.use("a")
    site.enqueue("a")
    site.kit.forward("files")
    site.kit.client.request("files", "b")
    site.kit.work("files", site.deleter, batches=True)
    assert [site.kit.state("files", key) for key in "ab"] == ["finished", "dead"]


def test_kit__needs_no_files_in_the_store(site):
    site.use("used")
    site.delete("a")
    assert site.kit.state("files", "a") == "finished"


def test_kit__sees_a_new_link_at_once(site, monkeypatch):
    monkeypatch.setattr("leasehold._files.alias_cache._LIFETIME_FACTOR_MIN", 10**9)
    site.put("a", "b")
    site.delete("a")
    (site.root / "link").symlink_to("b")
    site.use("link")
    site.delete("b")
    assert "b" in site.files()


def test_start__accepts_a_store_without_probes_and_a_check_for_asyncio(tmp_path, caplog):
    async def in_use(_, keys):
        return keys

    site = FileSite(tmp_path, kit=None)
    site.use_store(PlainStore(site.root))
    site.put("a")
    site.use("a")
    site.deleter._start("files", None)
    site.new_deleter(in_use)._start("files", None)
    assert caplog.messages == []


def test_start__reports_a_store_that_only_pretends_to_bring_a_file_back(tmp_path, caplog):
    class OneWayStore(leasehold.FolderStore):
        def move(self, source, target):
            if target.startswith(".quarantine/"):
                super().move(source, target)

    site = FileSite(tmp_path, kit=None)
    site.use_store(OneWayStore(site.root))
    site.put("a")
    site.use("a")
    site.deleter._start("files", None)
    assert "cannot bring back a probe" in caplog.text
    assert site.files() == ["a"]
