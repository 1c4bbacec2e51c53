"""How the values of declared columns keep files: as keys, as URLs, as texts and as bytes."""

import sqlite3

import pytest
from file_site import PlainStore

import leasehold
from leasehold._files.scope import warn_once

CDN = "https://cdn.example/media/"
URLS = leasehold.url_key(CDN)


def after_base(value):
    """An application's own key function, which decodes nothing."""
    return value.removeprefix(CDN) if value.startswith(CDN) else None


@pytest.mark.parametrize(
    ("key", "value", "line", "fate"),
    [
        (URLS, f"{CDN}a%20b.png?v=2", "none", "kept"),
        (URLS, f"{CDN}./a%20b.png", "none", "kept"),
        (URLS, f"{CDN}other.png", "orphan", "quarantined"),
        (URLS, "https://forgotten.example/a%20b.png", "mentioned", "kept"),
        (URLS, "https://forgotten.example/A%20B.png?v=2", "skipped", "quarantined"),
        (after_base, f"{CDN}a%20b.png", "mentioned", "kept"),
        (after_base, f"{CDN}thumbnails/a b.png", "mentioned", "quarantined"),
        (after_base, "https://other.example/a b.png", "mentioned", "quarantined"),
        (after_base, "a b.png", "none", "kept"),
    ],
)
def test_key_function(site, key, value, line, fate):
    site.deleter = site.new_deleter(leasehold.Columns(leasehold.Column("document.file", key=key)))
    site.put("a b.png", "used")
    site.use(value, f"{CDN}used")
    assert site.report(queue="").get("a b.png", "none").startswith(line)
    site.delete("a b.png")
    assert site.fate("a b.png")[0] == fate


@pytest.mark.parametrize("count", [1, 1001])
def test_check__gives_the_same_answer_for_any_number_of_keys(site, count):
    site.use("a", "see b?", "<img src='c'>", "")
    columns = leasehold.Columns(
        "main.document.file", leasehold.Column("document.body", contains=True), keep=["d*", "e"]
    )
    found = columns(site.connect(), [*"abcd", *map(str, range(count))])
    assert found == {"a": "document.file", "c": "document.body", "d": "the pattern d*"}


def test_bytes__are_read_as_text_and_stop_the_report_if_they_are_none(site):
    site.put("계약서")
    with site.connect() as connection:
        connection.execute("INSERT INTO document (file) VALUES (?)", ["계약서".encode()])
    assert "계약서" not in site.report()
    with site.connect() as connection:
        connection.execute("UPDATE document SET file = x'1f8b0800'")
    with pytest.raises(leasehold.LeaseError, match="document.file cannot be checked: it has bytes that are not UTF-8"):
        site.report()


def test_text_that_the_driver_cannot_decode__stops_the_check(site):
    connection = site.connect()
    connection.text_factory = bytes.decode
    connection.execute("INSERT INTO document (body) VALUES (CAST(x'61ff' AS text))")
    with pytest.raises(leasehold.LeaseError, match="not UTF-8"):
        leasehold.Columns(leasehold.Column("document.body", contains=True))(connection, ["a"])


@pytest.mark.parametrize("contains", [False, True])
def test_column_that_cannot_be_read__does_not_count_as_empty(site, contains):
    with pytest.raises(sqlite3.OperationalError, match="no such column"):
        leasehold.Columns(leasehold.Column("document.renamed", contains=contains))(site.connect(), ["a"])


def test_lenient_collation__keeps_a_file_without_naming_a_row(site):
    with site.connect() as connection:
        connection.execute("CREATE TABLE scan (file text COLLATE NOCASE)")
        connection.execute("INSERT INTO scan VALUES ('./A')")
    site.deleter = site.new_deleter(leasehold.Columns("scan.file"))
    site.put("a")
    site.delete("a")
    assert site.fate("a") == ("kept", None)


def test_lenient_collation__does_not_end_the_doubt_about_a_renamed_row(site):
    with site.connect() as connection:
        connection.execute("CREATE TABLE scan (file text COLLATE NOCASE)")
        connection.execute("INSERT INTO scan VALUES ('OLD'), ('new')")
    site.deleter = site.new_deleter(leasehold.Columns("scan.file"))
    site.put("old", "OLD")
    site.rename("old", "new")
    site.delete("old")
    line = site.report()["old"]
    assert line.startswith("queued") and line.endswith("[successor_missing]")


def test_text__keeps_the_whole_names_in_it_and_is_no_name_itself(site, caplog):
    warn_once.cache_clear()
    site.put("scan (1)", "can (1)")
    site.use("<a href='scan (1)'>")
    lines = site.report()
    assert (lines["used"], lines["orphan"], lines["missing"]) == ("total: 1", "total: 1", "total: 0")
    site.delete("scan (1)", "can (1)")
    assert site.deleter.counts == {"kept": 1, "quarantined": 1}
    assert [message for message in caplog.messages if not message.startswith("enqueue/")] == []  # That is the kit's.


@pytest.mark.parametrize(
    ("store", "key", "fetched"),
    [(leasehold.FolderStore, "a", {"a"}), (leasehold.FolderStore, "b", set()), (PlainStore, "b", set())],
)
def test_worker__fetches_no_row_that_cannot_name_its_key(site, store, key, fetched):
    def connect():
        connection = site.connect()
        connection.text_factory = lambda value: values.add(value.decode()) or value.decode()
        return connection

    values, names = set(), ["a", "other", "<https://other>"]
    site.use_store(store(site.root), database=connect)
    site.use(*names)
    site.delete(key)
    assert values.intersection(names) == fetched and site.fate(key)


def test_restore__searches_a_column_of_texts_once_for_all_keys(site, monkeypatch):
    def connect():
        connection = site.connect()
        connection.set_trace_callback(statements.append)
        return connection

    statements = []
    monkeypatch.setattr("leasehold._files.context.KEYS_PER_QUESTION", 1)
    site.put("~a", "~b")
    assert site.new_deleter(database=connect).restore("files") == []
    assert sum("`body`" in statement for statement in statements) == 1
