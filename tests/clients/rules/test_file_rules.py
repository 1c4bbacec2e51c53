# ctest: LABEL client-rules TIMEOUT 600 TAKES 5
"""Both Deleters follow every row of deletions.txt, mentions.txt and places.txt, in their kits and on a real folder."""

import functools
import json
import re
import sqlite3

import pytest

from frameworks import leasehold
from java_client import JAVA
from kafka import JVM_QUICK
from processes import run
from rule_tables import HERE, rows
from spring_builds import compile_java, join, kit, libraries, starter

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


@pytest.fixture(scope="module")
def java(tmp_path_factory):
    new_folder = functools.partial(tmp_path_factory.mktemp, "files")
    questions = {"catalog": ["catalog"]} | {tuple(row): ["mention", *row[:2]] for row in MENTIONS}
    questions |= {tuple(row): ["deletion", *row[:3], str(fill(new_folder(), row[3]))] for row in DELETIONS}
    questions |= {tuple(row): ["places", *row[:2]] for row in PLACES}
    asked, answered = new_folder() / "asked.json", new_folder() / "answered.json"
    asked.write_text(json.dumps(list(questions.values())))
    classpath = starter() + kit() + libraries(3)
    classpath.insert(0, compile_java("file-rules", [HERE / "FileRulesProbe.java"], classpath))
    run([*JAVA, *JVM_QUICK, "-cp", join(classpath), "leasehold.FileRulesProbe", asked, answered])
    answers = json.loads(answered.read_text(encoding="utf-8"))
    return {row: (question[-1], answer) for (row, question), answer in zip(questions.items(), answers, strict=True)}


def delete_in_python(folder, database, quarantine, item, check):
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
@pytest.mark.parametrize("client", ["python", "java"])
def test_deletion(request, tmp_path, client, row):
    if client == "java":
        folder, (outcome, fate, events) = request.getfixturevalue("java")[tuple(row)]
    else:
        (folder := tmp_path / "store").mkdir()
        outcome, fate, events = delete_in_python(fill(folder, row[3]), tmp_path / "db", *row[:3])
    assert [outcome, contents_of(tmp_path / folder), fate, " ".join(events) or "-"] == row[4:]


@pytest.mark.parametrize("row", MENTIONS, ids=lambda row: row[1])
@pytest.mark.parametrize("client", ["python", "java"])
def test_mention(request, client, row):
    name, text, answer = row
    if client == "java":
        _, (found, pattern, passes) = request.getfixturevalue("java")[tuple(row)]
    else:
        found, pattern = files.mentions.Mentions([name, "other.pdf"]).find(text), files.mentions.like_pattern(name)
        (sieve := files.mentions.Sieve()).add(stem := files.mentions.stem_of(name))
        passes = stem in sieve.find(text)
    assert list(found) == [name] * (answer == "yes") and passes == (answer == "yes")
    assert answer == "no" or re.fullmatch(".*".join(map(re.escape, pattern.split("%"))), text)


def select_in_python(settings, schemas):
    found = [
        files.catalog.Place(f"{one.strip('!')}.t.c", "", "", "hidden" if "!" in one else None, one.startswith("own"))
        for one in schemas.split()
    ]
    try:
        places = files.scope.Scope(("backup.*", "own.*"), settings == "strict").select("t.c", found)
    except leasehold.LeaseError as refusal:
        return str(refusal)
    return " ".join(place.label for place in places if not place.obstacle)


@pytest.mark.parametrize("row", PLACES, ids=lambda row: " ".join(row[:2]))
@pytest.mark.parametrize("client", ["python", "java"])
def test_places(request, client, row):
    said = request.getfixturevalue("java")[tuple(row)][1] if client == "java" else select_in_python(*row[:2])
    cause = re.match(r"no file is deleted, because (?:this login sees )?(no column|\w+)", said)
    assert (f"stopped by {cause[1]}" if cause else said.replace(".t.c", "")) == row[2]


def test_catalog__gets_the_same_statements(java):
    own = files.catalog
    assert java["catalog"][1].split() == (own.POSTGRESQL + own.MYSQL_SELECT + own.MYSQL_NAMED + own.MYSQL_TEXTS).split()
