"""A proxy before an S3 server on this machine, which answers some requests with 503 SlowDown."""

import contextlib
import http.client
import http.server
import threading
from collections.abc import Callable
from urllib.parse import unquote, urlsplit

SLOW_DOWN = b"<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>"
DENIED = b"<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Throttle

    def relay(self) -> None:
        body = self.rfile.read(size := int(self.headers.get("Content-Length", 0)))
        if len(body) < size:
            return
        self.server.open_requests.add(self)
        try:
            status, headers, reply = self.decide(body)
        finally:
            self.server.open_requests.discard(self)
        self.send_response_only(status)
        for name, value in [*headers, ("Content-Length", str(len(reply)))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply)

    do_GET = do_PUT = do_HEAD = do_DELETE = relay  # noqa: N815

    def decide(self, body: bytes) -> tuple[int, list[tuple[str, str]], bytes]:
        if self.command == "DELETE" and not self.server.may_delete(unquote(urlsplit(self.path).path).split("/", 2)[2]):
            return 403, [], DENIED
        if self.command not in ("GET", "HEAD") and not self.server.admits(self.command):
            return 503, [], SLOW_DOWN
        return self.ask(body)

    def ask(self, body: bytes) -> tuple[int, list[tuple[str, str]], bytes]:
        with contextlib.closing(http.client.HTTPConnection(self.server.store, timeout=120)) as store:
            store.request(self.command, self.path, body, dict(self.headers))
            reply = store.getresponse()
            kept = [one for one in reply.getheaders() if one[0].lower() not in ("content-length", "transfer-encoding")]
            return reply.status, kept, reply.read()

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # the client was killed
            super().handle()


class Throttle(http.server.ThreadingHTTPServer):
    """`admits` is asked with each write's method, and may block. `may_delete` is asked with the object's key."""

    def __init__(self, store_url: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.store, self.url = urlsplit(store_url).netloc, f"http://127.0.0.1:{self.server_port}"
        self.admits: Callable[[str], bool] = lambda _method: True
        self.may_delete: Callable[[str], bool] = lambda _key: True
        self.open_requests: set[Handler] = set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()
