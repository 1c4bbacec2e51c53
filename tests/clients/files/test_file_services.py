"""The code of the cleanup and trash pages, as printed."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from file_service import GONE, QUOTA, Archive, Service, django, site_of, spring
from folders import without_token
from processes import run
from waiting import eventually


@pytest.fixture(params=["postgresql", "any_mysql"])
def site(request, framework):
    with site_of(Service, framework, request.param, request) as site:
        yield site


def upload(site, host, name, size=10):
    before = site.keys()
    assert host.call(f"upload 1 {name} {size}") == "ok"
    return (set(site.keys()) - set(before)).pop()


def trash_and_undelete(site, host):
    kept, gone = upload(site, host, "계약서"), upload(site, host, "gone")
    assert [host.call(f"trash 1 {kept}"), host.call(f"atomic trash 1 {gone}")] == ["ok", "ok"]
    site.end_delay(gone)
    eventually(lambda: site.app.keys() == [kept], 60, "one grace period is over")
    for call in f"undelete 1 {gone}", f"trash 1 {gone}", f"undelete 2 {kept}":
        assert re.search(GONE, host.call(call))
    assert host.call(f"undelete 1 {kept}") == "ok"
    site.settle()
    assert site.keys() == [kept]


def undelete_what_was_sent(site, host):
    key = upload(site, host, "late")
    site.place.ctl("pause", "files", "--actor", "test", "--reason", "test")
    assert host.call(f"trash 1 {key}") == "ok"
    site.end_delay(key)
    site.app.session().call("take", "files", 10, 10)  # as a forwarder did just before the pause
    eventually(lambda: site.app.keys("serial IS NOT NULL") == [key], 60, "it is sent")
    assert host.call(f"undelete 1 {key}") == "ok"
    site.place.ctl("resume", "files", "--actor", "test", "--reason", "test")
    site.settle()
    assert key in site.keys()


def upload_to_the_same_name(site, host):
    old, new = upload(site, host, "twice", 20), upload(site, host, "twice", 30)
    assert site.keys("NOT live") == [old]
    assert re.search("FileExists|DuplicateKey", host.call(f"undelete 1 {old}"))
    site.settle()
    assert site.keys("name = 'twice'") == [new]
    upload(site, host, "TWICE")  # MySQL's default collation takes it for the same name
    assert site.keys("NOT live") == []


def exceed_the_quota(site, host):
    assert "constraint" in host.call(f"upload 2 large {QUOTA + 1}").lower()
    assert QUOTA + 1 in site.objects().values()
    site.settle()


def upload_in_a_transaction(site, host):
    assert re.search("durable|never", host.call("atomic upload 1 nested 10"))
    assert site.app.keys() == []


def lose_the_store(site, host):
    key, calls = upload(site, host, "throttled"), []
    site.throttle.admits = calls.append
    assert host.call(f"trash 1 {key}") == "ok"
    site.end_delay(key)
    eventually(lambda: len(calls) >= 2, 60, "the deletion is retried")
    assert "TooLate" in host.call(f"undelete 1 {key}")
    site.throttle.admits = bool
    site.settle()


def crash_in_an_upload(site, host):
    site.throttle.admits = lambda method: method != "PUT" or host.kill() or True
    assert host.call("upload 1 abandoned 77") == "killed"
    eventually(lambda: 77 in site.objects().values(), 60, "the store has the object")
    successor = site.host()
    site.settle()
    return successor


def upload_for_over_a_day(site, host):
    goes_on = threading.Event()
    site.throttle.admits = lambda method: method != "PUT" or goes_on.wait(120)
    with ThreadPoolExecutor() as threads:
        answer = threads.submit(host.call, "upload 1 slow 10")
        try:
            eventually(lambda: site.throttle.open_requests, 60, "the upload has begun")
            site.settle()
        finally:
            goes_on.set()
    assert "TooLate" in answer.result() and site.keys("name = 'slow'") == []


@pytest.mark.parametrize("framework", [django, spring])
def test_service(site):
    site.app.forwarder(site.place)
    host = site.host()
    trash_and_undelete(site, host)
    undelete_what_was_sent(site, host)
    upload_to_the_same_name(site, host)
    exceed_the_quota(site, host)
    upload_in_a_transaction(site, host)
    lose_the_store(site, host)
    upload_for_over_a_day(site, crash_in_an_upload(site, host))


@pytest.mark.parametrize("server", ["postgresql", "any_mysql"])
@pytest.mark.parametrize("framework", [django, spring])
def test_existing_application(request, framework, server):
    with site_of(Archive, framework, server, request) as site:
        site.app.forwarder(site.place)
        host = site.host()
        calls = [
            "put 1 replaced",
            "put 1 계약서",
            "put 2 shared",
            "link 3 documents/shared",
            "drop 2",
            "put 4 a",
            "drop 4",
        ]
        assert [host.call(call) for call in calls] == ["ok"] * len(calls)
        # The worker may be testing the store with a file of its own, which must be gone after the deletions.
        stored = sorted(key for key in site.objects() if ".leasehold-probe-" not in key)
        assert stored == ["documents/a", "documents/replaced", "documents/shared", "documents/계약서"]
        site.end_delays()
        assert sorted(site.objects()) == sorted(site.rows().values()) == ["documents/shared", "documents/계약서"]

        backup = site.rows()
        assert host.call("clear") == "ok" and len(site.app.keys()) == 2
        site.put_back(backup)
        site.end_delays()
        assert sorted(site.objects()) == sorted(backup.values())


@pytest.mark.parametrize(("framework", "server"), [(django, "postgresql"), (spring, "any_mysql")])
def test_look_first_and_restore(request, framework, server):
    with site_of(Archive, framework, server, request) as site:
        site.app.query("CREATE TABLE post (body text)")
        site.app.query("""INSERT INTO post VALUES ('<img src="/documents/%EC%82%AC%EC%A7%84">')""")
        for key in "documents/orphan 1+1", "placeholders/face", "thumbnails/a":
            site.store.put_object(Bucket="files", Key=key, Body=b"text", ContentType="image/png")
        host = site.host()
        assert {host.call(call) for call in ("put 1 사진", "put 1 kept")} == {"ok"}
        found = [(kind, subject.rpartition(":")[2], size) for kind, subject, size, _ in site.run_page_command("report")]
        assert {("queued", "documents/사진", "4"), ("orphan", "thumbnails/a", "4"), ("total", "orphan", "8")} < set(
            found
        )
        (column,) = (subject for kind, subject, _ in found if kind == "column" and subject.endswith(".post.body"))

        site.run_page_command("queue", DELAY="0")
        site.app.forwarder(site.place)
        site.end_delays_of_files()
        live, held = {"documents/kept", "placeholders/face", "thumbnails/a"}, ["documents/사진", "documents/orphan 1+1"]
        places = {without_token(key): key for key in site.objects()}
        assert places.keys() == live | {f".quarantine/{key}" for key in held} and places.keys() & site.objects() == live
        assert (
            site.store.head_object(Bucket="files", Key=places[f".quarantine/{held[1]}"])["ContentType"] == "image/png"
        )
        ((verb, key, _, _),) = site.run_page_command("restore", ADVICE=f"contains={column}")
        assert (verb, key) == ("restored", site.key_prefix + held[0])
        site.end_delays()
        assert site.objects().keys() == live | {held[0]}
        assert [line[0] for line in site.run_page_command("erase")] == ["erased"]
        assert "documents/kept" not in site.objects()


def test_the_django_page_s_own_test(request):
    with site_of(Archive, django, "postgresql", request) as site:
        assert "Ran 1 test" in run([*site.command[:2], "-m", "django", "test", "files"], env=site.environment)
