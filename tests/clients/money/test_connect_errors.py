"""never_connected with the errors of real HTTP libraries. ConnectErrorsTest.java has Java's."""

import asyncio
import importlib
import socket
import sys
import urllib.request

import pytest

import loopback
from applications import python_environment
from cache import cached
from frameworks import leasehold
from processes import run

pytestmark = pytest.mark.default

LIBRARIES = ["aiohttp==3.14.5", "httpx==0.29.0"]


def install(folder):
    run([python_environment() / "bin/pip", "install", "--quiet", "--target", folder, *LIBRARIES])


sys.path.insert(0, str(cached("-".join([*LIBRARIES, sys.implementation.cache_tag]), install)))
aiohttp, httpx, requests, urllib3 = map(importlib.import_module, ["aiohttp", "httpx", "requests", "urllib3"])


async def post_with_aiohttp(url):
    async with aiohttp.ClientSession() as session:
        await session.post(url)


async def post_with_httpx(url):
    async with httpx.AsyncClient(follow_redirects=True) as client:
        await client.post(url)


POSTS = {
    "requests": lambda url: requests.post(url, timeout=30),
    "urllib": lambda url: urllib.request.urlopen(url, b"", timeout=30),
    "urllib3": lambda url: urllib3.request("POST", url),
    "httpx": lambda url: httpx.post(url, follow_redirects=True),
    "httpx-async": lambda url: asyncio.run(post_with_httpx(url)),
    "aiohttp": lambda url: asyncio.run(post_with_aiohttp(url)),
}


class Redirect(loopback.Handler):
    def do_POST(self):
        self.send_response(303)
        self.send_header("Location", self.server.target)
        self.send_header("Content-Length", "0")
        self.end_headers()


@pytest.mark.parametrize("library", POSTS)
def test_bank_that_has_redirected__may_have_paid(library, monkeypatch):
    def never_connected(url):
        with pytest.raises(Exception, match="(?i)connect") as caught:
            POSTS[library](url)
        return leasehold.never_connected(RuntimeError("an SDK's error", caught.value))

    monkeypatch.setenv("no_proxy", "*")
    with socket.socket() as closed, loopback.Server(Redirect) as bank:
        closed.bind(("127.0.0.1", 0))
        bank.target = f"http://127.0.0.1:{closed.getsockname()[1]}/receipt"
        assert never_connected(bank.target)
        assert not never_connected(f"http://127.0.0.1:{bank.server_port}")
