# ctest: LABEL clients,slow TIMEOUT 1800 TAKES 200
"""The file services of the cleanup pages, as printed."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from file_service import QUOTA, django, site_of, spring
from maven import snippets
from waiting import eventually


@pytest.fixture(params=["postgresql", "any_mysql"])
def site(request, framework):
    with site_of(framework, request.param, request) as site:
        yield site


def upload(site, host, name, size=10):
    assert host.call(f"upload 1 {name} {size}") == "ok"
    return site.keys(f"name = '{name}' AND live")[0]


def trash_and_undelete(site, host):
    kept, gone = upload(site, host, "계약서"), upload(site, host, "gone")
    assert [host.call(f"atomic trash {key}") for key in (kept, gone)] == ["ok", "ok"]
    site.end_delay(gone)
    eventually(lambda: site.app.keys() == [kept], 60, "one grace period is over")
    assert "TooLate" in host.call(f"atomic undelete {gone}")
    assert host.call(f"atomic trash {gone}") == "ok"
    assert re.search("DoesNotExist|gone", host.call(f"atomic undelete {gone}"))
    assert host.call(f"atomic undelete {kept}") == "ok"
    site.settle()
    assert site.keys() == [kept]


def upload_to_the_same_name(site, host):
    old, new = upload(site, host, "twice", 20), upload(site, host, "twice", 30)
    assert site.keys("live IS NULL") == [old]
    assert re.search("Integrity|DuplicateKey", host.call(f"atomic undelete {old}"))
    site.settle()
    assert site.keys("name = 'twice'") == [new]
    host.call("upload 1 TWICE 10")  # MySQL's default collation takes it for the same name
    assert site.keys("live IS NULL") == []


def exceed_the_quota(site, host):
    assert "constraint" in host.call(f"upload 2 large {QUOTA + 1}").lower()
    assert QUOTA + 1 in site.objects().values()
    site.settle()


def call_in_the_wrong_transaction(site, host):
    key = upload(site, host, "stays")
    assert all("must share a transaction" in host.call(f"{verb} {key}") for verb in ("trash", "undelete"))
    assert re.search("durable|commits twice", host.call("atomic upload 1 nested 10"))
    assert site.app.keys() == []


def lose_the_store(site, host):
    key, calls = upload(site, host, "throttled"), []
    site.throttle.admits = calls.append
    assert host.call(f"atomic trash {key}") == "ok"
    site.end_delay(key)
    eventually(lambda: len(calls) >= 2, 60, "the deletion is retried")
    assert "TooLate" in host.call(f"atomic undelete {key}")
    assert host.call(f"atomic trash {key}") == "ok" and "TooLate" in host.call(f"atomic undelete {key}")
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
    upload_to_the_same_name(site, host)
    exceed_the_quota(site, host)
    call_in_the_wrong_transaction(site, host)
    lose_the_store(site, host)
    upload_for_over_a_day(site, crash_in_an_upload(site, host))


@pytest.mark.parametrize(("page", "language"), [("cleanup-django.md", "python"), ("cleanup-spring.md", "java")])
def test_service__has_at_most_24_lines_besides_imports_and_braces(page, language):
    lines = snippets(page, language)[-1].splitlines()
    assert len([line for line in lines if re.search(r"\w", line) and not re.match("import |from ", line)]) <= 24
