"""The report, the restore and the erasure follow their rule tables, and a Deleter refuses what it cannot do safely."""

import pytest
import sqlalchemy
from file_site import DAY, PlainStore, words

import leasehold
from leasehold._files.catalog import TableColumn
from leasehold._files.short_report import shorten
from leasehold._files.usage import find_used
from rule_tables import rows


@pytest.mark.parametrize(("files", "names", "queued", "lines", "result"), rows("reports", 5))
def test_report(site, files, names, queued, lines, result):
    site.put(*words(files))
    site.use(*words(names))
    site.enqueue(*words(queued))
    found = []
    if result.isdigit():
        found.extend(site.deleter.report("files", queue="", delay=DAY))
        assert found[-1].detail == result
        assert len(list(site.kit._outboxes.keys(None, "files"))) == len(words(queued)) + int(result)
    else:
        with pytest.raises(leasehold.LeaseError, match=result):
            found.extend(site.deleter.report("files", queue="", delay=DAY))
    listed = [f"{line.type}:{line.subject}" for line in found if line.type not in ("total", "folder")]
    assert sorted(listed) == words(lines)


def test_report__queues_only_under_its_prefix_and_after_a_yes(site):
    site.put("docs/a", "docs/b", "backup/c")
    site.use("docs/a")
    for answer, queued in (False, []), (True, ["docs/b"]):
        list(site.deleter.report("files", queue="docs/", confirm=lambda _, answer=answer: answer))
        assert list(site.kit._outboxes.keys(None, "files")) == queued


def with_undeclared_column(site, monkeypatch, texts):
    """SQLite has no catalog that the search could ask."""
    monkeypatch.setattr("leasehold._files.column_search.text_columns", lambda _: [TableColumn("page", "page", "body")])
    with site.connect() as connection:
        connection.execute("CREATE TABLE page (body text)")
        connection.executemany("INSERT INTO page VALUES (?)", [[text] for text in texts])


@pytest.mark.parametrize(
    ("texts", "verdict"),
    [
        (["a.png", "a.png", "b (1)", None], "column: holds 2"),
        (["a.png", "see a.png", "a.png"], "column: contains 1"),
        (["abc", "12345", "c.png"], "none"),
    ],
)
def test_search__tells_whole_values_from_texts(site, monkeypatch, texts, verdict):
    site.put("a.png", "b (1)", "abc", "12345")
    with_undeclared_column(site, monkeypatch, texts)
    assert site.report().get("page", "none").startswith(verdict)


def test_search__looks_for_every_name_in_use(site, monkeypatch):
    names = [f"{number}.png" for number in range(10_100)]
    site.put(names[0])
    site.use(*names)
    monkeypatch.setattr(site.store, "_can_open", bool)
    with_undeclared_column(site, monkeypatch, [" ".join(names)])
    assert site.report()["page"].startswith("column: contains 10100 of the names")


def test_search__protects_the_orphans_that_a_column_names(site, monkeypatch):
    site.put("used", "a.png")
    site.use("used")
    with_undeclared_column(site, monkeypatch, ["a.png", "more"])
    assert ("skipped", "a.png") in [line[:2] for line in site.deleter.report("files", queue="")]
    monkeypatch.setattr("leasehold._files.column_search.ROWS_MAX", 1)
    with pytest.raises(leasehold.LeaseError, match="page names orphans"):
        list(site.deleter.report("files", queue=""))


def test_search__names_what_it_has_not_read_and_still_lets_orphans_be_queued(site, monkeypatch):
    site.put("used", "a.png", "None")
    site.use("used")
    with_undeclared_column(site, monkeypatch, ["used", None, "more"])
    monkeypatch.setattr("leasehold._files.column_search.ROWS_MAX", 2)
    lines = site.report(queue="")
    assert (lines["page"], lines["newly queued"]) == ("unsearched: only its first 2 rows were read", "total: 2")
    site.connect().execute("DROP TABLE page")
    assert site.report()["page"] == "unsearched: no such table: page"
    monkeypatch.setattr("leasehold._files.column_search._TOTAL_S", -1)
    assert site.report()["page"].startswith("unsearched: the search has used")


@pytest.mark.parametrize("ignore", ["page", ["page"]], ids=repr)
def test_search__leaves_an_ignored_column_out(site, monkeypatch, ignore):
    site.put("a.png")
    with_undeclared_column(site, monkeypatch, ["a.png"])
    site.deleter = site.new_deleter(leasehold.Columns("document.file", ignore=ignore))
    assert "page" not in site.report()


def test_short_report__lists_ten_derived_files_and_every_other_line():
    findings = [leasehold.Finding(name, "a", 1, "") for name in ["derived"] * 12 + ["orphan"]]
    assert [line.type for line in shorten(findings, "--all")] == ["derived"] * 10 + ["omitted", "orphan"]


@pytest.mark.parametrize(("command", "files", "names", "line", "detail", "afterwards"), rows("repairs", 6))
def test_repair(site, command, files, names, line, detail, afterwards):
    site.put(*words(files))
    site.use(*words(names))
    if command.startswith("restore"):
        found = site.deleter.restore("files", ["a"] if command == "restore" else [])
    else:
        deleter = site.new_deleter(after=int if command == "erase-badly" else str)
        found = [deleter.erase("files", "a", actor="ann", reason="a leak")]
    assert [finding.type for finding in found] == words(line)
    assert all(detail in finding.detail for finding in found)
    assert site.files() == words(afterwards)


class VersionedStore(leasehold.FolderStore):
    """It cannot delete the file `stuck`, or the versions `locked` and `soft-deleted`."""

    def __init__(self, path, versions):
        super().__init__(path)
        self.versions = versions

    def delete(self, key):
        if key != "stuck":
            super().delete(key)

    def stored_versions(self, prefix):
        return [(key, version) for key, version in self.versions if key.startswith(prefix)]

    def delete_stored_version(self, key, version):
        if version in ("locked", "soft-deleted"):
            raise PermissionError
        self.versions.remove((key, version))


def test_erasure__says_what_remains(site):
    site.store = VersionedStore(site.root, [("a", "1"), (".quarantine/a", "2"), ("ab", "3"), ("b", "locked")])
    site.put("stuck")
    found = [site.new_deleter().erase("files", key, actor="ann", reason="a leak") for key in ("a", "a", "b", "stuck")]
    assert [finding.type for finding in found] == ["erased", "erased", "failed", "failed"]
    assert "b (version locked)" in found[2].detail and "still has it" in found[3].detail
    assert site.store.versions == [("ab", "3"), ("b", "locked")]


def test_erasure__names_soft_deleted_versions_without_failing(site):
    site.use_store(VersionedStore(site.root, [("a", "soft-deleted")]))
    finding = site.erase("a")
    assert finding.type == "erased" and "remain: a (version soft-deleted)" in finding.detail
    assert site.fate("~erased/a") == ("deleted", finding.detail)


def test_erasure__says_that_a_store_lists_no_versions(site):
    site.use_store(PlainStore(site.root))
    site.put("a")
    assert "does not list them: it has no method stored_versions" in site.erase("a").detail and site.files() == []
    assert all("old versions remain" in site.fate(key)[1] for key in ("a", "~erased/a"))


def test_erasure__names_what_remains_rather_than_its_failed_hook(site):
    site.use_store(VersionedStore(site.root, [("a", "locked")]), after=int)
    assert "a (version locked)" in site.erase("a").detail


def test_erasure__names_the_column_whose_row_is_left(site):
    site.put("a")
    site.use("a")
    assert site.erase("a").detail == "document.file still names it: clear that row"


@pytest.mark.parametrize(("used", "form", "kept"), rows("answers", 3))
def test_answer(used, form, kept):
    def in_use(keys):
        exact = [key for key in keys if key in words(used)]
        return {"exact": exact, "first": exact[:1], "upper": map(str.upper, exact), "all": words(used)}[form]

    assert sorted(find_used(list("abcd"), in_use)) == words(kept)


async def asynchronous_check(_connection, keys):
    return keys


def report_with_a_failing_key_function(site):
    site.put("a")
    site.use("a")
    list(site.new_deleter(leasehold.Columns(leasehold.Column("document.file", key=int))).report("files"))


REFUSALS = {
    "needs the database": lambda site: site.new_deleter(database=None),
    "a plain one for an Engine": lambda site: site.new_deleter(
        asynchronous_check, database=sqlalchemy.create_engine("sqlite://")
    ),
    "add quarantine=None": lambda site: leasehold.Deleter(max, str, database=site.connect),
    "pass ignore to the Columns": lambda site: site.new_deleter(ignore=["log.*"]),
    "needs a Deleter with a Store": lambda site: leasehold.Deleter(
        max, str, database=site.connect, quarantine=None
    ).restore("files"),
    "no coroutine function": lambda site: site.new_deleter(asynchronous_check).restore("files"),
    "not one string": lambda site: site.deleter.restore("files", "a"),
    "say who asks": lambda site: site.deleter.erase("files", "a", actor=" ", reason="a leak"),
    "and why": lambda site: site.deleter.erase("files", "a", actor="ann", reason=""),
    "below the folder": lambda site: site.store.delete("../db"),
    "cannot be listed": lambda site: site.root.rmdir() or site.report(),
    "the key function of document.file fails": report_with_a_failing_key_function,
    "invalid column": lambda _: leasehold.Column("file"),
    "either contains or key": lambda _: leasehold.Column("document.file", contains=True, key=str),
    "not NoneType": lambda _: find_used(["a"], lambda _: None),
    "not str": lambda _: find_used(["a"], lambda _: "a"),
}


@pytest.mark.parametrize("message", REFUSALS)
def test_refusal(site, message):
    with pytest.raises((TypeError, ValueError, leasehold.LeaseError), match=message):
        REFUSALS[message](site)


def test_deletion__fails_if_its_function_has_not_done_the_work(site):
    def lazy_delete(key):
        yield key

    site.deleter = leasehold.Deleter(
        lambda *_: [], lazy_delete, database=site.connect, quarantine=None, permanent=(TypeError,)
    )
    site.enqueue("a")
    site.work()
    assert site.deleter.counts == {"failed": 1} and site.kit.lease("files", "a").state == "dead"


def test_key_with_a_new_delay__is_left_to_its_later_item(site, monkeypatch):
    monkeypatch.setattr(site.kit._outboxes, "begin_work", lambda *_: [])
    site.put("a")
    site.enqueue("a")
    site.work()
    assert (site.files(), site.deleter.counts, site.kit._outboxes.fates) == (["a"], {"kept": 1}, {})


def test_erasure__logs_the_method_that_a_store_with_versions_lacks(site, caplog):
    class ListingStore(PlainStore):
        def stored_versions(self, prefix):
            return [("a", "1")]

    site.use_store(ListingStore(site.root))
    assert site.erase("a").type == "failed" and "no method delete_stored_version" in caplog.text
