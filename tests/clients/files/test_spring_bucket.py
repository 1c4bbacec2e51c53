"""The starter's S3Store before moto: a file is private in the quarantine, and gets its access back."""

import contextlib
import http.client
import re
from pathlib import Path
from xml.etree import ElementTree

import pytest

import throttle
from emulators import emulator, listens
from file_service import HOSTS, IMPORTS
from java_client import JAVA
from kafka import JVM_QUICK, jars
from pages import snippet
from processes import Child, free_port, run
from spring_builds import compile_java, join, libraries, starter
from waiting import eventually

HIDDEN = ".quarantine/~/{}/9f86d081884c7d659a2feaa0c55ad015"
SIGNED = {"Authorization": "AWS4-HMAC-SHA256 Credential=x/20260101/us-east-1/s3/aws4_request, Signature=x"}
FILES = {
    "private": {},
    "public": {
        "x-amz-acl": "public-read",
        "Content-Type": "image/png",
        "Cache-Control": "max-age=60",
        "Content-Disposition": "attachment; filename*=UTF-8''%EA%B0%80.png",
        "Expires": "Wed, 21 Oct 2099 07:28:00 GMT",
        "x-amz-meta-author": "ann",
    },
    "shared": {"x-amz-grant-read": 'id="partner"', "x-amz-grant-read-acp": 'id="auditor"'},
    "managed": {"x-amz-grant-write-acp": 'id="admin"', "x-amz-grant-full-control": 'id="partner"'},
    "cold": {"x-amz-storage-class": "STANDARD_IA", "Content-Type": "image/png"},
    "secret": {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "own-key"},
}
KEPT = re.compile("x-amz-(storage-class|server-side|meta)|content-(type|disposition)|cache-control|expires", re.I)


class Buckets(throttle.Handler):
    """What moto leaves out. The bucket's name says how the bucket treats ACLs."""

    def decide(self, body):
        bucket, is_acl = self.path.split("/")[1], self.path.endswith("?acl")
        has_grants = any(name.lower().startswith(("x-amz-grant-", "x-amz-acl")) for name in self.headers)
        if is_acl and self.command == "PUT":
            return 503, [], throttle.SLOW_DOWN  # as if the worker had died after the copy
        if bucket == "disabled" and has_grants:
            return 400, [], b"<Error><Code>AccessControlListNotSupported</Code></Error>"
        if bucket == "blocked" and "AllUsers" in self.headers.get("x-amz-grant-read", ""):
            return 403, [], throttle.DENIED
        if bucket == "silent" and self.command == "PUT":
            return 200, [], b""  # S3 has given the copy up
        if "list-type" in self.path and "encoding-type=url" not in self.path:
            return 200, [], b"<ListBucketResult><Contents><Key>&#x8;</Key></Contents></ListBucketResult>"
        if bucket == "unimplemented" and (is_acl or has_grants):
            return 501, [], b"<Error><Code>NotImplemented</Code></Error>"
        if bucket == "denied" and is_acl:
            return 403, [], throttle.DENIED
        if bucket == "absent" and self.command == "HEAD":
            return 404, [], b""  # S3 does not say what is missing
        return self.ask(body)


class EmulatedS3:
    def __init__(self, port, url, command):
        self.port, self.url, self.command = port, url, command

    def call(self, method, path, headers, body=None):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as moto:
            moto.request(method, path, body, headers)
            answer = moto.getresponse()
            return answer.status, answer.getheaders(), answer.read()

    def fill(self, bucket, *names):
        assert self.call("PUT", f"/{bucket}", SIGNED)[0] == 200
        for name in names:
            assert self.call("PUT", f"/{bucket}/{name}", SIGNED | FILES[name], b"text")[0] == 200

    def describe(self, bucket, key):
        """None for a missing object."""
        status, headers, content = self.call("GET", f"/{bucket}/{key}", SIGNED)
        if status == 404:
            return None
        acl = ElementTree.fromstring(self.call("GET", f"/{bucket}/{key}?acl", SIGNED)[2])
        grants = {
            (grant.findtext(".//{*}URI") or grant.findtext(".//{*}ID"), grant.findtext("{*}Permission"))
            for grant in acl.iterfind(".//{*}Grant")
        }
        is_public = self.call("GET", f"/{bucket}/{key}", {})[0] == 200
        return is_public, grants, {one for one in headers if KEPT.match(one[0])}, content

    def move(self, bucket, pairs):
        settings = {"AWS_ENDPOINT_URL": self.url, "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "x"}
        settings |= {"AWS_EC2_METADATA_DISABLED": "true", "AWS_MAX_ATTEMPTS": "1"}
        return run([*self.command, bucket, *(key for pair in pairs for key in pair)], env=settings)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("bucket"), free_port()
    imports = "".join(f"import {name}.*;" for name in IMPORTS.split())
    (folder / "Page.java").write_text(f"package shop; {imports} {snippet('cleanup-spring.md', 'configuration')}")
    needed = starter() + libraries(4) + sorted(Path(jars(name="s3")).glob("*.jar"))
    classes = compile_java("bucket", [HOSTS / "Buckets.java", HOSTS / "Calls.java", folder / "Page.java"], needed)
    with contextlib.ExitStack() as ending:
        moto = Child("s3", emulator("s3", port), folder / "log", {"AWS_EC2_METADATA_DISABLED": "true"}, cwd=folder)
        ending.callback(moto.start().kill)
        eventually(lambda: listens(port), 120, "moto listens")
        proxy = ending.enter_context(contextlib.closing(throttle.Throttle(f"http://127.0.0.1:{port}")))
        proxy.RequestHandlerClass = Buckets
        yield EmulatedS3(port, proxy.url, [*JAVA, *JVM_QUICK, "-cp", join([classes, *needed]), "shop.Buckets"])


@pytest.mark.parametrize(
    ("bucket", "names"), [("acls", list(FILES)), ("disabled", ["private", "cold"]), ("unimplemented", ["private"])]
)
def test_move__there_and_back_keeps_the_access(site, bucket, names):
    site.fill(bucket, *names)
    before = {name: site.describe(bucket, name) for name in names}
    assert [name for name, (is_public, *_) in before.items() if is_public] == ["public"] * ("public" in names)
    site.move(bucket, [(name, HIDDEN.format(name)) for name in names])
    assert not any(site.describe(bucket, name) for name in names)
    access = {name: site.describe(bucket, HIDDEN.format(name))[:2] for name in names}
    assert access == dict.fromkeys(names, before["private"][:2])
    site.move(bucket, [(HIDDEN.format(name), name) for name in names])
    assert {name: site.describe(bucket, name) for name in names} == before
    assert not any(site.describe(bucket, HIDDEN.format(name)) for name in names)


def test_move__that_may_not_read_the_acl_fails_and_leaves_the_file(site):
    site.fill("denied", "public")
    with pytest.raises(RuntimeError, match="Access Denied"):
        site.move("denied", [("public", HIDDEN.format("public"))])
    assert site.describe("denied", "public")[0] and not site.describe("denied", HIDDEN.format("public"))


def test_move__that_is_not_confirmed_fails_and_leaves_the_file(site):
    site.fill("silent", "private")
    with pytest.raises(RuntimeError, match="has not confirmed the copy"):
        site.move("silent", [("private", HIDDEN.format("private"))])
    assert site.describe("silent", "private")


def test_public_file__comes_back_private_once_such_acls_are_blocked(site):
    site.fill("blocked", "public")
    site.move("blocked", [("public", HIDDEN.format("public")), (HIDDEN.format("public"), "public")])
    is_public, *_, content = site.describe("blocked", "public")
    assert (is_public, content) == (False, b"text")


def test_list__has_keys_with_control_characters(site):
    site.fill("odd")
    assert site.call("PUT", "/odd/%08a%2Bb%20c", SIGNED, b"text")[0] == 200
    assert "found \ba+b c" in site.move("odd", [])


def test_exists__tells_a_missing_file_from_a_missing_bucket(site):
    site.fill("empty")
    site.move("empty", [("private", HIDDEN.format("private"))])
    with pytest.raises(RuntimeError, match="NoSuchBucket"):
        site.move("absent", [("private", HIDDEN.format("private"))])
