"""The console's server: the same rows as leasectl, escaped, bounded, closed without its token; acts that are answered; decisions as they come."""
import json
import os
import pathlib
import re
import socket
import threading

import pytest

from console import HOSTILE, NAMES, TOKEN, Listener
from leasectl import Leasectl
from waiting import eventually

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGES = ("/", "/leases", "/lease?kind=settlement&lease=2026-06", "/stuck", "/jobs", "/workers", "/waiting", "/dead-letters", "/live")
FILES = ("/console.css", "/console.js", "/console.svg")
KIBIBYTE = 1024


@pytest.fixture(scope="module")
def description(console):
    return console.ask("/api/v1/openapi.json").json


# ---- pages ----

@pytest.mark.parametrize("path", PAGES)
def test_a_page_is_whole_and_lets_nothing_else_in(console, path):
    page = console.ask(path)
    assert page.status == 200 and page.headers["Content-Type"] == "text/html; charset=utf-8", page
    policy = page.headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "unsafe" not in policy and "frame-ancestors 'none'" in policy
    assert page.headers["Cache-Control"] == "no-store" and page.headers["Referrer-Policy"] == "no-referrer"
    assert not re.search(r"<style|\sstyle=|\son[a-z]+=|javascript:|<script(?! src=)", page.text)
    assert "Could not load" not in page.text and page.text.count("<h1>") == 1


def test_what_is_served_is_small(console, stage):
    files = sum(len(console.ask(path).text.encode()) for path in FILES)
    empty = len(console.ask("/leases?kind=none").text.encode())
    assert files + empty < 60 * KIBIBYTE


def test_names_cannot_become_markup_or_turn_text_around(console):
    for path in ("/leases?state=dead", "/leases?holder=%3Cscript%3Ealert(1)%3C/script%3E"):
        text = console.ask(path).text
        assert "<script>alert" not in text and "&lt;script&gt;alert(1)" in text
        assert "\u202e" not in text and "\x1b" not in text
    [row] = console.rows("leases", state="dead")
    assert row["lease"] == HOSTILE


def test_the_page_of_a_lease_tells_who_had_it(console):
    text = console.ask("/lease", kind="settlement", lease="2026-06").text
    assert re.search(r'lane0">A</i> run-a', text) and re.search(r'lane1">B</i> run-b', text)
    rows = re.findall(r"<tr>(.*?)</tr>", text.split('class="history"')[1])[1:]
    events = [(re.findall(r'class="lane( lane[0-9])?">(.?)</td>', row), re.search(r'class="word event ([a-z]+)', row).group(1)) for row in rows]
    assert events == [([("", ""), (" lane1", "●")], "granted"), ([(" lane0", "◌"), ("", "")], "lapsed"),
                      ([(" lane0", ""), ("", "✕")], "held"), ([(" lane0", "●"), ("", "")], "granted")]
    assert console.ask("/lease", kind="settlement", lease="none").status == 404


def test_more_leases_than_a_page_shows_go_on_behind_the_last_one(console, stage):
    stage.place.database.query("INSERT INTO lease.lease (kind, lease, state, ready_at) SELECT 'delivery', 'd' || n, 'ready', now() FROM generate_series(1, 250) n")
    seen, path = [], "/leases?kind=delivery"
    while path:
        text = console.ask(path).text
        seen += re.findall(r'">delivery/(d[0-9]+)</a>', text)
        following = re.search(r'rel="next" href="([^"]+)"', text)
        path = following and following.group(1).replace("&amp;", "&")
    assert len(seen) == 250 and len(set(seen)) == 250


def test_a_part_that_cannot_be_told_leaves_the_others(console, stage):
    connection = stage.place.database.connect()
    connection.autocommit = False
    connection.cursor().execute("LOCK TABLE lease.parked_edit IN ACCESS EXCLUSIVE MODE")
    try:
        page = console.ask("/waiting")
        assert page.status == 503 and "Could not load" in page.text and "run-c" in page.text
    finally:
        connection.close()
    assert console.ask("/waiting").status == 200


def test_what_counts_every_lease_is_asked_seldom(console, stage):
    """It is held up for a moment, and its answer then kept for a hundred times as long."""
    asked = []

    def is_held_up():
        if not asked or not asked[-1].is_alive():
            asked.append(threading.Thread(target=console.ask, args=("/api/v1/kinds",)))
            asked[-1].start()
        return stage.place.database.query("SELECT pid FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE NOT granted AND application_name = 'lease-coordinator console'"
                                          " AND datname = current_database()")

    connection = stage.place.database.connect()
    connection.autocommit = False
    connection.cursor().execute("LOCK TABLE lease.lease IN ACCESS EXCLUSIVE MODE")
    try:
        eventually(is_held_up, 60)
    finally:
        connection.close()
    asked[-1].join()
    before = console.ask("/api/v1/kinds").text
    stage.place.database.query("INSERT INTO lease.lease (kind, lease, state, ready_at) VALUES ('delivery', 'one-more', 'ready', now())")
    assert console.ask("/api/v1/kinds").text == before
    stage.place.database.query("DELETE FROM lease.lease WHERE lease = 'one-more'")


@pytest.fixture
def large_edits(stage):
    """Parked edits of 200 KiB each, of which one is about to expire."""
    stage.place.database.query("INSERT INTO lease.parked_edit (kind, type, id, editor, old, new, source, message_id, asked_at, expires_at)"
                               " SELECT 'contract', 'contract', 'c&' || n, 'ann', '{}', jsonb_build_object('note', repeat('x', 200 * 1024)), '/test', 'large-' || n,"
                               " now() - interval '2 hours', now() + CASE n WHEN 1 THEN interval '10 minutes' ELSE interval '1 day' END FROM generate_series(1, 50) n")
    yield
    stage.place.database.query("DELETE FROM lease.parked_edit")


def test_documents_are_cut_on_pages_and_bounded_in_json(console, large_edits):
    page = console.ask("/waiting").text
    assert "note=xxxx" in page and "x…" in page and len(page) < 100 * KIBIBYTE
    answer = console.ask("/api/v1/edits")
    assert 10 < len(answer.json) < 30 and len(answer.json[0]["new"]["note"]) == 200 * KIBIBYTE and answer.headers["Leasehold-More"] == "true"


def test_a_parked_edit_that_is_stuck_leads_to_its_row(console, large_edits):
    page = console.ask("/stuck").text
    path = re.search(r'href="(/resource[^"]+)">contract/c&amp;1<', page).group(1)
    assert console.ask(path).status == 200


def test_the_newest_decisions_are_shown_behind_a_failover(stage):
    """Numbers go on 2^32 higher then."""
    connection = stage.place.database.connect()
    connection.autocommit = False
    try:
        cursor = connection.cursor()
        cursor.execute("PREPARE latest AS " + (ROOT / "coordinator/report/queries/decisions.sql").read_text(encoding="utf-8"))
        cursor.execute("CREATE TABLE lease.journal_behind PARTITION OF lease.journal FOR VALUES FROM (4294967296) TO (4304967296)")
        cursor.execute("INSERT INTO lease.journal SELECT (jsonb_populate_record(NULL::lease.journal, to_jsonb(j) || jsonb_build_object('number', j.number + 4294967296))).*"
                       " FROM (SELECT * FROM lease.journal ORDER BY number DESC LIMIT 1) j")
        cursor.execute("EXECUTE latest (NULL, 5)")
        numbers = [row[0] for row in cursor.fetchall()]
    finally:
        connection.close()
    assert len(numbers) == 5 and numbers == sorted(numbers) and numbers[-1] > 2**32 > numbers[-2]


def test_a_connection_that_was_cut_is_made_anew(console, stage):
    cut = stage.place.database.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'lease-coordinator console' AND datname = current_database()")
    assert cut
    eventually(lambda: console.ask("/leases").status == 200, 60, "the console has a connection again")


# ---- the API ----

def without_time(rows):
    return [{name: value for name, value in row.items() if name != "remaining_ms"} for row in rows]


ALIKE = [("leases", {"kind": "settlement"}, ("ls", "--kind", "settlement")), ("cases", {}, ("cases",)), ("dead_letters", {}, ("dlq", "ls")),
         ("timeline", {"kind": "settlement", "lease": "2026-06"}, ("timeline", "settlement/2026-06")), ("line", {}, ("line",))]


@pytest.mark.parametrize("report, arguments, words", ALIKE)
def test_reports_are_what_leasectl_prints(console, stage, report, arguments, words):
    printed = Leasectl.of(stage.place)(*words, "-o", "json").check(0).json
    assert printed and without_time(console.rows(report, **arguments)) == without_time(printed)


def test_the_description_is_the_one_in_the_tree(description):
    """LEASE_TEST_WRITE=1 writes it anew."""
    text = json.dumps(description, indent=1, ensure_ascii=False) + "\n"
    file = ROOT / "openapi.json"
    if os.environ.get("LEASE_TEST_WRITE"):
        file.write_text(text, encoding="utf-8")
    assert file.read_text(encoding="utf-8") == text, "run with LEASE_TEST_WRITE=1 to write it anew"


def test_answers_are_as_described(console, description):
    jsonschema = pytest.importorskip("jsonschema")
    told = 0
    for path, methods in description["paths"].items():
        operation = methods.get("get")
        if operation is None or path.endswith(("/live", "/payload")):
            continue
        given = {"kind": "settlement", "lease": "2026-06"} if path.endswith(("/lease", "/timeline")) else {}
        given |= {"kind": "cleanup", "state": "dead"} if path.endswith("/matching") else {}
        answer = console.ask(path, **given)
        jsonschema.validate(answer.json, operation["responses"]["200"]["content"]["application/json"]["schema"])
        told += bool(answer.json)
        names = [parameter.get("name", parameter.get("$ref")) for parameter in operation["parameters"]]
        assert len(names) == len(set(names))
    assert told >= 6


WRONG = [("/api/v1/leases?limit=201", 400), ("/api/v1/leases?limit=x", 400), ("/api/v1/leases?kid=cleanup", 400), ("/api/v1/leases?expiring_ms=soon", 400),
         ("/api/v1/leases?kind=%ff", 400), ("/api/v1/none", 404), ("/api/v1/live?after=x", 400)]


@pytest.mark.parametrize("path, status", WRONG)
def test_a_wrong_question_is_refused(console, path, status):
    assert console.ask(path).status == status


@pytest.mark.parametrize("question, code, says", [
    ("leases?expiring_ms=60s", "expiring_ms", "expiring_ms must be a number of milliseconds"), ("dead_letters?since=yesterday", "since", "such as 2h"),
    ("dead_letters?numbers=1,x", "numbers", "comma-separated"), ("stats?since_ms=3600000&every_ms=1", "steps", "between 1 and 500 steps"), ("stats?since_ms=0", "steps", "steps")])
def test_a_filter_that_is_not_understood_is_named_with_its_form(console, question, code, says):
    answer = console.ask(f"/api/v1/{question}")
    assert (answer.status, answer.json["error"]) == (400, code) and says in answer.json["message"]


def test_a_page_names_a_filter_that_is_wrong_and_shows_nothing(console):
    for path, says in (("/leases?expiring_ms=60s", "expiring_ms must be a number of milliseconds"), ("/leases?kid=cleanup", "no filter called kid")):
        page = console.ask(path)
        assert page.status == 400 and says in page.text and "SQLSTATE" not in page.text and "<tbody" not in page.text


def test_stats_are_of_the_last_hour_unless_asked_otherwise(console):
    rows = console.rows("stats")
    assert {row["event"] for row in rows} >= {"granted", "lapsed"} and {row["every_ms"] for row in rows} == {60000} and len(rows[0]["counts"]) == 60


def test_a_list_that_is_cut_says_so(console):
    assert console.ask("/api/v1/cases", limit=1).headers["Leasehold-More"] == "true"
    assert console.ask("/api/v1/leases", kind="settlement").headers["Leasehold-More"] is None


def test_what_hangs_on_the_login_is_not_told_to_everybody(console):
    assert console.ask("/api/v1/can_edit", resource="album/7").status == 404


def test_names_that_it_was_not_told_are_refused(console, other_console):
    def statuses(who, *hosts):
        return {who.ask("/api/v1/leases", headers={"Host": host}).status for host in hosts}

    for who in (console, other_console):
        port = who.address.split(":")[1]
        assert statuses(who, "evil.example", "127.0.0.1.evil.example", f"evil.example:{port}", "example.org", "lease") == {421}
        assert statuses(who, "localhost", f"localhost:{port}", "127.0.0.1", f"[::1]:{port}", f"10.0.0.1:{port}") == {200}
    assert statuses(console, *NAMES, f"{NAMES[0].upper()}:443") == {200} and statuses(other_console, *NAMES) == {421}


# ---- an operator's word ----

def fence_of(console, lease):
    [case] = console.rows("cases", kind="cleanup", lease=lease)
    return case["fence"]


def test_nothing_is_shown_without_the_token(console, other_console, description):
    reports = [path for path, methods in description["paths"].items() if "get" in methods]
    foreign = console.cookie.partition("=")[0] + "=" + other_console.cookie.partition("=")[2]
    for path in (*PAGES, "/job?kind=settlement&job=pay", *reports, "/api/v1/openapi.json"):
        for headers in ({"Cookie": ""}, {"Cookie": foreign}, {"Cookie": "", "Authorization": f"Bearer {other_console.token}"}):
            answer = console.ask(path, headers=headers)
            assert (answer.status, answer.headers["Referrer-Policy"]) == (401, "no-referrer"), path
            assert "settlement" not in answer.text
    assert console.ask("/api/v1/leases", headers={"Cookie": "", "Authorization": f"Bearer {TOKEN}"}).json
    assert console.ask("/login", "POST", body=f"token={other_console.token}").status == 401


@pytest.mark.parametrize("token", [None, "", "correct horse battery stapl", "correct horse battery staples"])
def test_another_token_is_refused(console, token):
    answer = console.resolve("f1", token=token)
    assert answer.status == 401 and answer.headers["WWW-Authenticate"] == "Bearer"


def test_a_word_is_answered_and_the_slower_one_is_told(console, stage):
    fence = fence_of(console, "f1")
    answer = console.resolve("f1", fence=fence)
    assert answer.status == 200 and answer.json["answer"]["event"] == "finished", answer
    assert answer.json["answer"]["operator"]["actor"] == "ann" and answer.json["answer"]["source"] == "/console"
    assert stage.results.wait_for(lambda record: record.value["lease"] == "f1" and record.value["outcome"] == "finished")
    late = console.resolve("f1", fence=fence)
    assert late.status == 409 and late.json["error"] == "final" and "already ended" in late.json["message"]


def test_another_fence_than_the_one_seen_is_a_conflict(console):
    answer = console.resolve("f2", fence=fence_of(console, "f2") + 1)
    assert answer.status == 409 and answer.json["error"] == "stale" and "fence has changed" in answer.json["message"]
    assert console.rows("cases", lease="f2")


def test_a_live_grant_is_not_resolved(console):
    [lease] = console.rows("lease", kind="settlement", lease="2026-06")
    assert console.resolve("2026-06", kind="settlement", fence=lease["fence"]).json["error"] == "held"


def test_a_word_that_lacks_something_is_not_taken(console):
    answer = console.resolve("f3", actor="a\tb")
    assert answer.status == 400 and answer.json["answer"]["field"] == "actor"
    assert console.resolve("f3", actor=" ").json["error"] == "missing"
    assert console.resolve("none").status == 404
    assert console.ask("/api/v1/resolve", "POST", {"Authorization": "Bearer correct horse battery staple"}, "{", kind="cleanup", lease="f3").status == 400
    assert console.ask("/api/v1/resolve", "POST", {}, "x" * 9000).status == 413


# ---- decisions as they are made ----

def test_listeners_hear_what_is_decided_and_go_on_where_they_were(console, stage):
    listener = Listener(console)
    try:
        assert listener.answer.status == 200 and listener.answer.headers["Content-Type"] == "text/event-stream"
        stage.ask("cleanup", "request", "new-1", {})
        first = listener.event()
        assert (first["data"]["event"], first["data"]["lease"], first["id"]) == ("requested", "new-1", str(first["data"]["number"]))
    finally:
        listener.close()
    stage.ask("cleanup", "request", "new-2", {})
    stage.ask("cleanup", "request", "new-3", {})
    again = Listener(console, after=0, last_event_id=first["id"])
    try:
        assert [again.event()["data"]["lease"] for _ in range(2)] == ["new-2", "new-3"]
    finally:
        again.close()


def test_a_listener_hears_when_the_journal_cannot_be_read(console, stage):
    listener = Listener(console)
    connection = stage.place.database.connect()
    connection.autocommit = False
    connection.cursor().execute("LOCK TABLE lease.journal IN ACCESS EXCLUSIVE MODE")
    try:
        assert listener.event()["event"] == "away"
        connection.rollback()
        assert listener.event()["event"] == "back"
    finally:
        connection.close()
        listener.close()


def test_there_is_an_end_to_listeners(console):
    listeners = []
    try:
        for _ in range(8):
            eventually(lambda: _listen(console, listeners), 60, "those of other tests have left")
        assert not _listen(console, listeners)
        assert console.ask("/leases").status == 200
    finally:
        for listener in listeners:
            listener.close()
    eventually(lambda: _listen(console, listeners), 60, "those who left make room")
    listeners[-1].close()


def _listen(console, listeners):
    """One more, if there is room."""
    listener = Listener(console, after=0)
    if listener.answer.status == 200:
        listeners.append(listener)
        return True
    assert listener.answer.status == 503
    listener.close()
    return False


def test_a_browser_that_reads_nothing_keeps_nobody_waiting(console, stage):
    host, port = console.address.split(":")
    lazy = []
    for _ in range(4):
        peer = socket.create_connection((host, int(port)))
        peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
        peer.sendall(b"GET /leases?kind=delivery HTTP/1.1\r\nHost: localhost\r\n\r\n")
        lazy.append(peer)
    assert console.ask("/leases").status == 200 and stage.coordinator.is_ready()
    for peer in lazy:
        peer.close()


def test_actions_and_payloads_need_the_token(console, other_console, stage):
    stage.ask("delivery", "request", "private", {"payload": {"card": "canary"}})
    lease, token = {"kind": "delivery", "lease": "private"}, {"Authorization": f"Bearer {TOKEN}"}
    who = json.dumps({"actor": "ann", "reason": "test"})
    for path in ("/lease", "/api/v1/lease", "/api/v1/timeline", "/api/v1/payload"):
        assert "canary" not in console.ask(path, **lease).text
    assert other_console.ask("/api/v1/payload", headers=token, **lease).status == 401
    assert console.ask("/api/v1/payload", headers=token, **lease).json == [{"payload": {"card": "canary"}}]
    for action in ("retry", "cancel", "dismiss", "retire", "pause", "resume", "retry-matching", "cancel-matching", "dismiss-matching"):
        assert console.ask(f"/api/v1/{action}", "POST", {}, who, **lease).status == 401
    assert console.ask("/api/v1/cancel", "POST", token, "{}", **lease).status == 400
    for wrong in (lease, {"kind": "nope"}, {"kind": ""}, {}):
        assert console.ask("/api/v1/pause", "POST", token, who, **wrong).status == 400
    assert console.ask("/api/v1/retry", "POST", token, who, **lease).status == 409
    assert console.ask("/api/v1/cancel", "POST", token, who, **lease).json["answer"]["event"] == "cancelled"


def test_the_answer_warns_that_a_holder_may_still_commit(console, stage):
    def post(action, body, **query):
        body = json.dumps({"actor": "ann", "reason": "test", **body})
        return console.ask(f"/api/v1/{action}", "POST", {"Authorization": f"Bearer {TOKEN}"}, body, kind="settlement", **query).json

    fences = [stage.ask("settlement", "start", f"warned-{n}", {"holder": "a", "ttl_ms": 600000})["fence"] for n in range(3)]
    answers = [post("resolve", {"verdict": "release", "fence": fences[0]}, lease="warned-0"), post("cancel", {}, lease="warned-1"),
               post("cancel-matching", {}, state="held", prefix="warned-", count=1)]
    assert ["next renewal" in answer["notice"] for answer in answers] == [True] * 3
    assert set(post("cancel", {}, lease="warned-0")) == {"answer"}


def test_a_filter_is_acted_on_only_up_to_the_confirmed_count(console, stage):
    stage.place.database.query("UPDATE lease.kind SET bundle_max = 100 WHERE kind = 'delivery'")
    names = [*(f"bulk_{n}" for n in range(450)), "bulky"]
    stage.ask("delivery", "request", "all", {"items": [{"lease": name} for name in names]})
    who = {"actor": "ann", "reason": "wrong list"}

    def post(action, body=who, **changes):
        query = {"kind": "delivery", "state": "ready", "prefix": "bulk_", "count": 450, **changes}
        return console.ask(f"/api/v1/{action}-matching", "POST", {"Authorization": f"Bearer {TOKEN}"}, json.dumps(body), **query)

    def count(state):
        return console.ask("/api/v1/matching", kind="delivery", state=state, prefix="bulk").json["count"]

    refused = [post("cancel", count=449), post("cancel", count=""), post("cancel", prefix=""), post("cancel", holder="w"), post("cancel", kind="nope"),
               post("retry"), post("cancel", {"actor": "ann"}), post("cancel", {**who, "reason": "two\nlines"})]
    assert ([answer.status for answer in refused], count("ready")) == ([409] + [400] * 7, 451)
    assert post("cancel").json == {"outcomes": {"cancelled": 450}, "more": False}
    assert (count("ready"), count("cancelled")) == (1, 450)
    assert post("retry", state="cancelled").json == {"outcomes": {"retried": 450}, "more": False}
    assert count("ready") == 451
