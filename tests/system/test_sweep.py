"""examples/python/sweep.py against a real S3-compatible server."""

import re
import sys
import unicodedata
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote_plus

from pages import ROOT, snippet
from processes import Child
from waiting import eventually


def test_sweep__deletes_the_requested_objects_in_bundles(small_place, store, folder):
    place, keys = small_place, [f"2019/정산 <{number}> & co.pdf" for number in range(150)]
    store.create_bucket(Bucket="archive")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda key: store.put_object(Bucket="archive", Key=key, Body=b"x"), [*keys, "keep"]))
    place.database.query("UPDATE lease.kind SET bundle_max = 100 WHERE kind = 'delivery'")
    place.coordinator().start()
    place.events().place_of("delivery", "request", "all", {"items": [{"lease": key} for key in keys]})
    results = place.reader("lease.results")

    def finished():
        return [record.value["result"]["finished"] for record in results.read_all() if record.outcome == "finished"]

    command = [ROOT / "examples/python/sweep.py", "delivery", "archive", "--endpoint", store.meta.endpoint_url]
    sweep = Child("sweep", [sys.executable, *command], folder / "sweep.log", env=place.environment()).start()
    try:
        eventually(lambda: sweep.must_run() or sorted(sum(finished(), [])) == sorted(keys), 60, "all are finished")
    finally:
        sweep.stop()
    assert len(finished()) == 2
    assert [found["Key"] for found in store.list_objects_v2(Bucket="archive")["Contents"]] == ["keep"]


def test_sweep__deletes_the_named_version_and_hides_nothing(small_place, store, folder):
    place = small_place
    store.create_bucket(Bucket="archive")
    store.put_bucket_versioning(Bucket="archive", VersioningConfiguration={"Status": "Enabled"})
    old, new, bare = (store.put_object(Bucket="archive", Key=key, Body=b"x")["VersionId"] for key in "aab")
    place.database.query("UPDATE lease.kind SET bundle_max = 100 WHERE kind = 'delivery'")
    place.coordinator().start()
    items = [{"lease": "a", "payload": {"version": old}}, {"lease": "b"}]
    place.events().place_of("delivery", "request", "all", {"items": items})

    command = [ROOT / "examples/python/sweep.py", "delivery", "archive", "--endpoint", store.meta.endpoint_url]
    sweep = Child("sweep", [sys.executable, *command], folder / "sweep.log", env=place.environment()).start()
    try:
        result = place.reader("lease.results").wait_for(lambda record: record.outcome == "finished").value["result"]
    finally:
        sweep.stop()
    left = store.list_object_versions(Bucket="archive")
    assert sorted(one["VersionId"] for one in left["Versions"]) == sorted([new, bare]) and "DeleteMarkers" not in left
    assert result == {"finished": ["a"], "failed": ["b"]}


def test_inventory__deletes_every_version_and_undeletes_nothing(small_place, store, folder):
    place, key = small_place, unicodedata.normalize("NFD", "계약서 1.pdf")
    store.create_bucket(Bucket="archive")
    store.put_bucket_versioning(Bucket="archive", VersioningConfiguration={"Status": "Enabled"})
    versions = [store.put_object(Bucket="archive", Key=key, Body=b"x")["VersionId"] for _ in range(2)]
    versions.append(store.delete_object(Bucket="archive", Key=key)["VersionId"])
    (folder / "inventory.csv").write_text("".join(f'"archive","{quote_plus(key)}","{one}"\n' for one in versions[::-1]))
    place.database.query("UPDATE lease.kind SET bundle_max = 100 WHERE kind = 'delivery'")
    place.coordinator().start()
    command = [ROOT / "examples/python/sweep.py", "delivery", "archive", "--endpoint", store.meta.endpoint_url]
    sweep = Child("sweep", [sys.executable, *command], folder / "sweep.log", env=place.environment()).start()
    try:
        options = re.search(r"inventory\.csv\.gz (.*)", snippet("import.md", "inventory"))[1].split()
        place.ctl("request", "delivery", folder / "inventory.csv", *options, "--until-done")
    finally:
        sweep.stop()
    assert not {"Versions", "DeleteMarkers"} & set(store.list_object_versions(Bucket="archive"))
