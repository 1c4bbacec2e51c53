"""The Deleter follows every row of deletions.txt, mentions.txt and places.txt, on a real folder."""

import functools
import re
import sqlite3

import pytest

import leasehold
import leasehold.testing
from rule_tables import HERE, rows

KEY = "docs/a"
PATHS = {"live": KEY, "copy": f".quarantine/{KEY}"}
DELETIONS, MENTIONS, PLACES = rows("deletions", 8), rows("mentions", 3), rows("places", 3)
files = leasehold._files


def fill(folder, before):
    for name, path in PATHS.items():
        if before in (name, "both"):
            (folder / path).parent.mkdir(parents=True)
            (folder / path).write_text(name)
    return folder


def contents_of(folder):
    found = {name: (folder / path).read_text() for name, path in PATHS.items() if (folder / path).exists()}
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


@pytest.mark.parametrize(("name", "text", "answer"), MENTIONS)
def test_mention(name, text, answer):
    found, pattern = files.mentions.Mentions([name, "other.pdf"]).find(text), files.mentions.like_pattern(name)
    (sieve := files.mentions.Sieve()).add(stem := files.mentions.stem_of(name))
    assert list(found) == [name] * (answer == "yes") and (stem in sieve.find(text)) == (answer == "yes")
    assert answer == "no" or re.fullmatch(".*".join(map(re.escape, pattern.split("%"))), text)


def select(settings, schemas):
    found = [
        files.catalog.Place(f"{one.strip('!')}.t.c", "", "", "hidden" if "!" in one else None, one.startswith("own"))
        for one in schemas.split()
    ]
    try:
        places = files.scope.Scope(("backup.*", "own.*"), settings == "strict").select("t.c", found)
    except leasehold.LeaseError as refusal:
        return str(refusal)
    return " ".join(place.label for place in places if not place.obstacle)


@pytest.mark.parametrize(("settings", "schemas", "result"), PLACES)
def test_places(settings, schemas, result):
    said = select(settings, schemas)
    cause = re.match(r"no file is deleted, because (?:this login sees )?(no column|\w+)", said)
    assert (f"stopped by {cause[1]}" if cause else said.replace(".t.c", "")) == result


def test_catalog__gets_the_shared_statements():
    own = files.catalog
    text = own.POSTGRESQL + own.MYSQL_SELECT + own.MYSQL_NAMED + own.MYSQL_TEXTS
    assert text.split() == (HERE / "catalog.txt").read_text(encoding="utf-8").split()
