"""The Deleter follows every row of the rule tables for files, on a real folder."""

import functools
import re
import shutil
import sqlite3
from types import SimpleNamespace

import pytest

import leasehold
import leasehold.testing
from rule_tables import HERE, rows

KEY = "docs/a"
PATHS = {"live": KEY, "copy": f".quarantine/~/{KEY}/{32 * '0'}", "old": f".quarantine/{KEY}"}
DELETIONS, MENTIONS, PLACES = rows("deletions", 8), rows("mentions", 3), rows("places", 2)
files = leasehold._files


def fill(folder, before):
    for name, path in PATHS.items():
        if name in before.replace("both", "live copy").split():
            (folder / path).parent.mkdir(parents=True)
            (folder / path).write_text(name)
    return folder


def contents_of(folder):
    paths = {name: folder.glob(path.replace(32 * "0", 32 * "[0-9a-f]")) for name, path in PATHS.items()}
    found = {name: " and ".join(texts) for name in paths if (texts := [path.read_text() for path in paths[name]])}
    return " ".join(name if name == text else f"{name}={text}" for name, text in found.items()) or "none"


def delete(folder, database, quarantine, item, check):
    events, connect = [], functools.partial(sqlite3.connect, database)
    deleter = leasehold.Deleter(
        lambda _, keys: keys if check == "used" else [],
        leasehold.FolderStore(folder),
        database=connect,
        quarantine=None if quarantine == "off" else 86400,
        forget=lambda *_: events.append("forget"),
        after=lambda _: events.append("after") or 1 / (quarantine != "broken"),
    )
    with leasehold.testing.Kit() as own, connect() as connection:
        if item == "stranger":
            own.client.request("files", KEY)
        else:
            leasehold.Outbox("files").enqueue(connection, KEY, {"leasehold.purge": True} if item == "purge" else None)
            connection.commit()
        has_finished = own.work("files", deleter) == {"finished": 1}
        events += ["retry"] * ("after" in events and not has_finished)
        own.forward("files")
        if has_finished and (record := own.lease("files", KEY)).state == "ready":
            events.append("purge" if record.payload == files.quarantine.PURGE else "other")
        return " ".join(deleter.counts), own._outboxes.fates.get(("files", KEY), "-")[0], events


@pytest.mark.parametrize("row", DELETIONS, ids=lambda row: " ".join(row[:4]))
def test_deletion(tmp_path, row):
    (folder := tmp_path / "store").mkdir()
    outcome, fate, events = delete(fill(folder, row[3]), tmp_path / "db", *row[:3])
    assert [outcome, contents_of(folder), fate, " ".join(events) or "-"] == row[4:]


def test_quarantine__has_a_new_place_each_time_and_leaves_no_folder(tmp_path):
    steps, places = files.quarantine.Quarantine(leasehold.FolderStore(fill(tmp_path, "live"))), set()
    for _ in range(2):
        steps.remove(KEY, False)
        places.update(steps.copies_of(KEY))
        steps.keep(KEY, None, False)
    assert len(places) == 2 and list((tmp_path / ".quarantine/~").iterdir()) == []


def test_move__makes_a_folder_again_that_another_worker_has_removed(tmp_path, monkeypatch):
    def move_after_the_removal(source, target):
        monkeypatch.undo()
        target.parent.rmdir()
        shutil.move(source, target)

    monkeypatch.setattr(shutil, "move", move_after_the_removal)
    leasehold.FolderStore(fill(tmp_path, "live")).move(KEY, PATHS["copy"])
    assert contents_of(tmp_path) == "copy=live"


class Flawed(leasehold.FolderStore):
    def __init__(self, path, flaw):
        super().__init__(path)
        self.flaw = flaw

    def refuse(self, flaw, error=PermissionError):
        if self.flaw == flaw:
            raise error

    def exists(self, key):
        return self.refuse("silent") or super().exists(key)

    def put_probe(self, key):
        self.refuse("no-put", NotImplementedError), self.refuse("denied"), super().put_probe(key)

    def objects(self, folder):
        return self.refuse("no-list", NotImplementedError) or super().objects(folder)

    def move(self, source, target):
        if target.startswith(".quarantine/~/"):
            self.refuse("flat", FileNotFoundError)
        self.refuse("no-back" if source.startswith(".quarantine/") else "no-move"), super().move(source, target)
        if self.flaw == "copies":
            super().put_probe(source)


@pytest.mark.parametrize("row", rows("stores", 6), ids=" ".join)
def test_store(tmp_path, row):
    quarantine, has, named, attempt, flaw, expected = row
    folder, code = tmp_path / "store", "-"
    if has != "gone":
        (folder / ".quarantine" if has == "copy" else folder).mkdir(parents=True)
    if has not in ("gone", "none"):
        (folder / has.replace("copy", ".quarantine/due")).touch()
    before = [path for path in folder.rglob("*") if path.is_file()]
    check = files.store_check.StoreCheck(files.quarantine.Quarantine(Flawed(folder, flaw)), quarantine == "on")
    evidence = SimpleNamespace(sample=lambda _: named.strip("-").split(), have_begun=lambda _: attempt == "begun")
    try:
        check.require("", ["due"], evidence)
    except leasehold.LeaseError as fault:
        code = fault.finding
    assert code == expected and [path for path in folder.rglob("*") if path.is_file()] == before


def test_store_without_a_listing__has_its_file_where_it_finds_it(tmp_path, caplog):
    files.quarantine.Quarantine(Flawed(fill(tmp_path, "live"), "no-list")).remove(KEY, False)
    assert contents_of(tmp_path) == "old=live" and "anybody can guess it" in caplog.text


@pytest.mark.parametrize(("events", "delay"), rows("outages", 2))
def test_outage(events, delay):
    outage = files.outage.OutageDetector()
    for name, second in (event.split("@") for event in events.split()):
        last = outage.note_success(int(second)) if name == "ok" else outage.delay_for(name, int(second))
    assert last == (None if delay == "-" else int(delay))


@pytest.mark.parametrize(("bases", "value", "key"), rows("urls", 3))
def test_url(bases, value, key):
    if key == "refused":
        with pytest.raises(ValueError, match="a base must be a URL"):
            leasehold.url_key(*bases.split())
    else:
        assert (leasehold.url_key(*bases.split())(value) or "-") == key


@pytest.mark.parametrize(("name", "text", "answer"), MENTIONS)
def test_mention(name, text, answer):
    found, pattern = files.mentions.Mentions([name, "other.pdf"]).find(text), files.mentions.like_pattern(name)
    (sieve := files.mentions.NameFilter()).add(stem := files.mentions.stem_of(name))
    assert list(found) == [name] * (answer == "yes") and (stem in sieve.find(text)) == (answer == "yes")
    assert answer == "no" or re.fullmatch(".*".join(map(re.escape, pattern.split("%"))), text)


@pytest.mark.parametrize(("value", "name", "answer"), rows("bytes", 3))
def test_bytes(value, name, answer):
    text = files.mentions.text_in(bytes.fromhex(value), name.isascii())
    assert answer == ("refused" if text is None else "yes" if files.mentions.Mentions([name]).find(text) else "no")


def select(schemas):
    found = [
        files.catalog.TableColumn(
            f"{one.strip('!')}.t.c", "", "", "hidden" if "!" in one else None, one.startswith("own")
        )
        for one in schemas.split()
    ]
    try:
        places = files.scope.Scope(("backup.*", "own.*", "old*")).select("t.c", found)
    except leasehold.LeaseError as refusal:
        return str(refusal)
    return " ".join(place.label for place in places)


@pytest.mark.parametrize(("schemas", "result"), PLACES)
def test_places(schemas, result):
    said = select(schemas)
    cause = re.match(r"no file is deleted, because (?:this login sees )?(no column|the ignore pattern|\w+)", said)
    assert (f"stopped by {cause[1]}" if cause else said.replace(".t.c", "")) == result


def test_catalog__gets_the_shared_statements():
    own = files.catalog
    text = own.POSTGRESQL + own.MYSQL_SELECT + own.MYSQL_NAMED + own.MYSQL_TEXTS
    assert text.split() == (HERE / "catalog.txt").read_text(encoding="utf-8").split()


def test_store_without_folders__is_found_out_once(tmp_path, caplog):
    quarantine = files.quarantine.Quarantine(Flawed(tmp_path, "flat"))
    for key in "ab":
        (tmp_path / key).touch()
        quarantine.remove(key, False)
        assert (tmp_path / ".quarantine" / key).exists()
    assert caplog.text.count("anybody can guess it") == 1


def test_file_that_another_worker_has_just_moved__keeps_its_copy(tmp_path):
    quarantine = files.quarantine.Quarantine(leasehold.FolderStore(fill(tmp_path, "copy")))
    with pytest.raises(FileNotFoundError):
        quarantine.put_away(KEY, quarantine.copies_of(KEY))
    assert contents_of(tmp_path) == "copy"
