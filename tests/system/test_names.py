"""Real names stay the same bytes in SQL, the guard, workers, HTTP, leasectl, the console and the audit."""

import csv
import hashlib
import html
import json
import random
import re
import subprocess
import unicodedata
import urllib.parse

import psycopg2
import pytest

import events
import harness
import release
from audit import Books
from console import TOKEN, Console
from fileserver import FileServer
from fixtures import folder_of
from inbox import Inbox
from leasectl import Leasectl, small_topics
from stage import Stage
from workers import LeaseWorker


def incompressible(size):
    chance = random.Random(size)
    return "".join(chr(chance.randrange(0xAC00, 0xD7A4)) for _ in range(size // 3)) + "x" * (size % 3)


HOSTILE = 'it\'s "$(echo no)" `x` \\ <b>; {a,b} 100%'
HIDDEN = "가족 👨\u200d👩\u200d👧 \u202efdp.exe"
NAMES = [
    "계약서.pdf",
    "계약서.PDF",
    urllib.parse.quote("계약서.pdf"),
    "계약서.pdf ",
    "/a//../b/*",
    "exports/year=2026/a.csv",
    "~mark",
    "NULL",
    HOSTILE,
    HIDDEN,
    incompressible(1024),
]


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = harness.Place(postgres, kafka, build, folder_of(request, build))
    place.copy_schema()
    yield Stage(small_topics(place), console=f"127.0.0.1:{harness.free_port()}", console_token=TOKEN)
    place.close()


@pytest.fixture(scope="module")
def files(stage, postgres):
    server = FileServer(postgres.create_database(), f"{stage.place.folder}/files").load()
    server.open_account("ann")
    server.keep_folder("ann")
    yield server
    server.database.drop()


@pytest.fixture
def leasectl(stage):
    return Leasectl.of(stage.place)


def start(stage, name, holder="run", **data):
    return stage.ask("settlement", "start", name, {"holder": holder, "ttl_ms": 600000, **data})


def pasted(text):
    """The arguments that a shell makes of the leasectl command at the end of the text."""
    script = "printf '%s\\0' " + text[text.index("leasectl ") + len("leasectl ") :]
    return subprocess.check_output(["sh", "-c", script]).decode().split("\0")[:-1]


def store(files, name, physical):
    assert files.database.value("SELECT fileserver.store(%s, 'ann', 10, %s)", (name, physical)) == "stored"
    files.put(physical, 10)


def test_the_guard_protects_exactly_the_named_row(stage, leasectl):
    database = stage.place.database
    database.query("CREATE TABLE label (name text PRIMARY KEY, rate int)")
    database.query("INSERT INTO label SELECT unnest(%s), 70", (NAMES,))
    database.query("SELECT lease.guard_table('label', 'label', ARRAY['rate'])")
    for name in NAMES:
        database.query("UPDATE label SET rate = 71 WHERE name = %s", (name,))
        granted = start(stage, name, name, resources=[f"label/{name}", f"음반/{name}"])
        assert (granted["outcome"], granted["holder"], granted["count"]) == ("granted", name, 2)
        with pytest.raises(psycopg2.Error) as refused:
            database.query("UPDATE label SET rate = 60 WHERE name = %s", (name,))
        assert refused.value.pgcode == "LE010"
        assert leasectl(*pasted(refused.value.diag.message_hint), "-o", "json").check(0).json["lease"] == name
    advice = leasectl("can-edit", f"label/{HOSTILE}").lines[-1]
    assert pasted(advice) == ["show", f"settlement/{HOSTILE}"]
    database.query("SELECT lease.allow_edits('label')")
    database.query("""SELECT lease.ask_edit(%s, '{"rate": "60"}', '{"rate": "71"}')""", (f"label/{NAMES[-1]}",))
    answer = stage.results.wait_for(lambda record: record.value.get("kind") == "contract", what="the edit's result")
    assert answer.outcome == "parked", answer.value
    stage.ask("settlement", "finish", NAMES[-1], stage.as_holder(stage.grant(granted["fence"])))
    applied = stage.results.wait_for(lambda record: record.outcome == "applied", what="the edit is applied")
    assert applied.value["lease"] == f"label/{NAMES[-1]}"
    assert database.query("SELECT name FROM label WHERE rate = 60") == [(NAMES[-1],)]


def test_an_id_that_ends_in_a_star_stays_covered_after_begin(stage):
    holder = stage.as_holder(stage.grant(start(stage, "star", more=True, resources=["prefix/logs/*"])["fence"]))
    assert stage.ask("settlement", "begin", "star", {**holder, "count": 1})["outcome"] == "granted"
    assert start(stage, "rival", resources=["prefix/logs/*"])["outcome"] == "held"


def test_the_longest_names_fit_every_index_at_once(stage, files):
    name = incompressible(1200)
    data = {"holder": name[::-1], "resources": ["ab/" + name[1:]]}
    options = {"message_id": name, "source": name, "mode": "binary"}
    granted = stage.ask("share-ratio", "start", name, data, **options)
    assert stage.ask("share-ratio", "start", name, data, **options)["original"]["outcome"] == "granted"
    arguments = (f"share-ratio/{name}", granted["fence"], granted["claim_id"], incompressible(1300))
    assert files.database.value("SELECT lease_gate.admit(%s, %s, %s, %s)", arguments) == "admit"


@pytest.mark.parametrize("version", ["current", "released"])
def test_a_worker_deletes_the_named_files_and_no_other(version, stage, files):
    names = [version[:3] + name for name in NAMES]
    for number, name in enumerate(names):
        store(files, name, f"ann/{version} {number} " + "표" * (75 if version == "current" else 1))
    kept = names.pop(1)
    place = stage.place if version == "current" else release.view_of(stage.place, release.LATEST)
    worker = LeaseWorker(place, "청소 1" if version == "current" else "old", "cleanup", files).start()
    try:
        for name in names:
            stage.ask("cleanup", "request", name, None)
            finished = stage.event("finished", "cleanup", name)
            assert (finished["result"]["file"], finished["attempt"]) == ("removed", 1)
    finally:
        worker.stop()
    assert files.database.value("SELECT state FROM fileserver.file WHERE file = %s", (kept,)) == "active"
    assert [name.split()[1] for name in files.on_disk() if version in name] == ["1"]


@pytest.mark.parametrize("name", ["정산-7월", "café", "データ"])
def test_a_decomposed_name_does_not_become_a_second_lease(name, stage):
    decomposed = unicodedata.normalize("NFD", name)
    assert start(stage, name)["outcome"] == "granted"
    for answer in (start(stage, decomposed), stage.ask("cleanup", "request", decomposed, None)):
        assert (answer["outcome"], answer["field"], answer["lease"]) == ("malformed", "subject", decomposed)
        assert "NFC" in answer["detail"]


def test_a_file_with_a_decomposed_id_is_deleted_through_the_payload(stage, files):
    decomposed = unicodedata.normalize("NFD", "맥.pdf")
    store(files, "맥.pdf", "ann/mac-nfc")
    store(files, decomposed, "ann/mac-nfd")
    worker = LeaseWorker(stage.place, "mac", "cleanup", files).start()
    try:
        stage.ask("cleanup", "request", "mac-1", {"payload": {"file": decomposed}})
        stage.event("finished", "cleanup", "mac-1")
    finally:
        worker.stop()
    assert [name[-3:] for name in files.on_disk() if "mac-" in name] == ["nfc"]


def test_every_delivery_has_its_own_idempotency_key(stage, postgres):
    database = postgres.create_database()
    with Inbox(database) as inbox:
        worker = LeaseWorker(stage.place, "sender", "delivery", delivery_url=inbox.url).start()
        try:
            for name in NAMES:
                stage.ask("delivery", "request", name, {"payload": {"name": name}})
                stage.event("finished", "delivery", name)
        finally:
            worker.stop()
        received = {urllib.parse.unquote(key): json.loads(row[2])["name"] for key, row in inbox.messages().items()}
    database.drop()
    assert received.pop("delivery/~" + hashlib.sha256(NAMES[-1].encode()).hexdigest()) == NAMES[-1]
    assert received == {f"delivery/{name}": name for name in NAMES[:-1]}


def test_leasectl_sends_any_subject(leasectl):
    for words in (["exports/month=07/보고서 (1).csv"], ["--subject", "year=2026"], ["--subject", "-k3"]):
        sent = leasectl("send", "file-write.start", *words, "holder=정산팀", "--wait", "-o", "jsonl").check(0)
        assert sent.rows[0]["lease"] == words[-1]


def test_output_is_safe_in_terminals_and_spreadsheets(stage, leasectl):
    formulas = ["=1+1", "+1", "-1", "@SUM(A1)", " =1", '"=1"', "'quoted"]
    for name in [*formulas, "a" + HIDDEN]:
        granted = start(stage, name, "sheet")
    rows = csv.DictReader(leasectl("ls", "--holder", "sheet", "-o", "tsv").lines, delimiter="\t")
    assert {row["lease"] for row in rows} > {"'" + name for name in formulas}
    assert start(stage, "a" + HIDDEN)["outcome"] == "held"
    holder = stage.as_holder(stage.grant(granted["fence"]))
    for form in ("table", "wide", "tsv", "json", "jsonl"):
        assert "\u202e" not in leasectl("timeline", f"settlement/a{HIDDEN}", "-o", form).check(0).out
    fields = [f"{name}:={json.dumps(value)}" for name, value in {**holder, "result": {"a": "\x9b2J"}}.items()]
    sent = leasectl("send", "settlement.finish", "a" + HIDDEN, *fields, "--wait", "-o", "jsonl").check(0)
    assert not re.search("[\x9b\u202e]", sent.out)
    assert (sent.rows[0]["lease"], sent.rows[0]["result"]) == ("a" + HIDDEN, {"a": "\x9b2J"})


def test_a_table_aligns_hangul(stage, leasectl):
    for name in ("정산", "abcd", "힣" * 400):
        start(stage, name, "aligned")
    _, latin, hangul, _ = leasectl("ls", "--holder", "aligned").lines
    assert latin.index("aligned") == hangul.index("aligned") + 2 < 80


def test_the_console_links_to_and_resolves_any_name(stage):
    console = Console(stage.coordinator)
    for name in ("c" + HOSTILE, "c" + HIDDEN, incompressible(1200)):
        fence = start(stage, name, ttl_ms=1)["fence"]
        stage.event("lapsed", "settlement", name)
        page = console.ask("/stuck").text
        assert name in map(html.unescape, re.findall('data-lease="([^"]*)"', page))
        link = "/lease?kind=settlement&lease=" + urllib.parse.quote(name, safe="")
        assert html.escape(link) in page
        assert (
            console.ask(
                link, headers={"Referer": console.url(link), "Cookie": f"a={'b' * 1000}; {console.cookie}"}
            ).status
            == 200
        )
        assert console.resolve(name, kind="settlement", fence=fence, actor="김 대리").status == 200


def test_a_refusal_states_the_limit(stage, leasectl):
    assert "1200 bytes" in start(stage, "limits", "h" * 1201)["detail"]
    most = stage.place.database.value("SELECT ttl_max_ms FROM lease.kinds WHERE kind = 'settlement'")
    assert str(most) in start(stage, "limits", ttl_ms=most + 1)["detail"]
    stage.events.place_of("cleanup", "request", "n" * 1201, {})
    assert b"1200 bytes" in stage.dead_letters.wait_for(lambda record: True).headers["lease_dlq_detail"]
    assert "1200 bytes" in leasectl("dlq", "ls").out


def test_the_audit_reads_all_of_it(stage, files):
    grant = stage.grant(start(stage, "framed")["fence"])
    data = stage.as_holder(grant, fence=f"{grant['fence']}.0", reason="CUT")
    value, _ = events.structured("settlement", "fail", "framed", data, "실패 1")
    stage.events.send_raw("settlement.events", None, b"\0\0\0\0\7" + value.replace(b"CUT", b"a\nb \\ud83d \xec"))
    assert stage.event("failed", "settlement", "framed")["reason"] == "a b ? ?"
    stage.place.wait_idle()
    found = Books(stage.place).audit("--file-server", files.database.conninfo, "--root", files.root)
    assert found.code == 0, found.text
