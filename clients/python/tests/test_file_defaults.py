"""What protects the files of an application that sets nothing optional."""

from types import SimpleNamespace

import pytest
from file_site import FileSite, PlainStore, words

import leasehold
from leasehold._files import column_search, purge_search
from leasehold._files.catalog import TableColumn
from leasehold._files.mentions import like_patterns
from leasehold._files.owners import Applicant, StoreOwners
from leasehold._files.quarantine import Quarantine
from rule_tables import rows


@pytest.fixture
def posts(site, monkeypatch):
    """Adds an undeclared column. The catalog is only asked on PostgreSQL and MySQL, so this lists the column."""
    monkeypatch.setattr(column_search, "text_columns", lambda _: [TableColumn("main.post.body", "post", "body")])
    with site.connect() as connection:
        connection.execute("CREATE TABLE post AS SELECT '<img src=\"/media/my%20photo.png\">' AS body")
    site.put("my photo.png", "other.png")
    site.delete("my photo.png", "other.png")
    return site


def test_quarantine__is_the_default(site):
    site.deleter = leasehold.Deleter(leasehold.Columns("document.file"), site.store, database=site.connect)
    site.put("a")
    site.delete("a")
    assert site.deleter.counts == {"quarantined": 1} and len(site.files()) == 1


def test_start__fails_for_a_store_that_cannot_move(tmp_path):
    class DeletingStore(PlainStore):
        def move(self, source, target):
            raise NotImplementedError

    site = FileSite(tmp_path, kit=None)
    site.use_store(DeletingStore(site.root))
    site.put("a")
    site.use("a")
    with pytest.raises(leasehold.LeaseError, match="add quarantine=None"):
        site.deleter._start("files", None)


def test_start__outlasts_a_store_that_throttles(tmp_path, caplog):
    class BusyStore(leasehold.FolderStore):
        is_busy = True

        def move(self, source, target):
            if self.is_busy:
                raise OSError("slow down")
            super().move(source, target)

    site = FileSite(tmp_path, kit=None)
    site.use_store(store := BusyStore(site.root))
    site.put("a")
    site.use("a")
    site.deleter._start("files", None)
    assert "slow down" in caplog.text
    store.is_busy = False
    caplog.clear()
    site.deleter._start("files", None)
    assert "store_unfit" not in caplog.text


def test_purge__spares_a_file_that_an_undeclared_column_names(posts):
    forgotten = []
    posts.deleter = posts.new_deleter(forget=lambda _, keys: forgotten.extend(keys))
    posts.work()
    assert [name.split("/")[1] for name in posts.files()] == ["my photo.png"] and forgotten == ["other.png"]
    assert posts.fate("my photo.png")[1].startswith("main.post.body names it")

    posts.deleter = posts.new_deleter(lambda *_: [], ignore=["*.post.*"])
    posts.work()
    assert posts.files() == []


def test_purge__waits_while_a_column_cannot_be_searched(posts):
    with posts.connect() as connection:
        connection.execute("DROP TABLE post")
    posts.work()
    assert len(posts.files()) == 2 and "could not be searched" in posts.fate("other.png")[1]


def test_purge__of_an_erased_file_is_not_put_off(posts):
    posts.erase("my photo.png")
    posts.work()
    assert posts.fate("my photo.png") == ("deleted", None)


def test_search__serves_later_batches_and_takes_a_bounded_share(tmp_path, monkeypatch):
    clock = SimpleNamespace(now=0)
    searches = []

    def wait(seconds):
        clock.now += seconds

    def query(_):
        searches.append(clock.now)
        wait(10)
        return []

    monkeypatch.setattr(purge_search, "time", SimpleNamespace(monotonic=lambda: clock.now, sleep=wait))
    search = purge_search.PurgeSearch(leasehold.FolderStore(tmp_path), leasehold.Columns(), 86400)
    for second, key in (0, "a.png"), (20, "b.png"), (30, "new.png"), (409, "b.png"), (410, "b.png"):
        clock.now = second
        search.recent([key], lambda: ["b.png"], query, lambda: None)
    assert searches == [0, 100, 410]


@pytest.mark.parametrize(("names", "patterns"), rows("patterns", 2))
def test_patterns(names, patterns):
    expanded = {name.replace("#", str(number)) for name in names.split() for number in range(11)}
    assert like_patterns(expanded) == words(patterns)


def take_step(store, action, database):
    owners = StoreOwners(Quarantine(store), has_quarantine=True)
    place = database[0].lower() * 16
    if action in ("claim", "share"):
        return owners.claim("", place, share=action == "share")
    try:
        owners.require("", Applicant(place, database[1] if action == "work" else None, database.isupper), may_mark=True)
    except leasehold.LeaseError as refusal:
        return "foreign" if "belongs to another" in str(refusal) else "unclaimed"
    return "yes"


@pytest.mark.parametrize(("steps", "answer"), rows("owners", 2))
def test_owners(tmp_path, steps, answer):
    answers = [take_step(leasehold.FolderStore(tmp_path / "store"), *step.split()) for step in steps.split(",")]
    assert answers[-1] == answer


def test_mark__is_private_and_is_neither_reported_nor_queued(site):
    site.put("a")
    site.use("a")
    take_step(site.store, "work", "a1")
    assert (site.root / ".quarantine").stat().st_mode & 0o777 == 0o700
    lines = site.report(queue="")
    assert (lines["quarantined"], lines["newly queued"]) == ("total: 0", "total: 0")


@pytest.mark.parametrize(("prefix", "count"), [("", 1), ("back", 0), ("backup/", 1), ("dump", 1)])
def test_folder_without_a_file_in_use__is_queued_only_by_its_name(site, prefix, count):
    site.put("docs/used", "docs/orphan", "backup/monday", "dump.sql")
    site.use("docs/used")
    assert site.report(queue=prefix)["newly queued"] == f"total: {count}"
