"""A coordinator's console, asked without a browser."""
import contextlib
import functools
import http.client
import json
import time
import urllib.parse

TOKEN = "correct horse battery staple"
NAMES = ("leases.example.org", "lease-proxy")
HOSTILE = "</td><script>alert(1)</script>\u202e\x1b[31m'\"&"


class Answer:
    def __init__(self, answer, body):
        self.status = answer.status
        self.headers = answer.headers
        self.text = body.decode()

    @property
    def json(self):
        return json.loads(self.text)

    def __repr__(self):
        return f"<{self.status} {self.text[:2000]}>"


class Console:
    def __init__(self, coordinator):
        self.coordinator = coordinator
        self.address = coordinator.child.env["LEASE_CONSOLE"]
        self.token = coordinator.child.env["LEASE_CONSOLE_TOKEN"]

    @functools.cached_property
    def cookie(self):
        """What a browser sends after its login."""
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request("POST", "/login", f"token={self.token}")
            return connection.getresponse().headers["Set-Cookie"].partition(";")[0]

    def log_in(self, browser):
        browser.open(self.url("/"))
        browser.find("#login [name=token]").send_keys(self.token + "\n")
        browser.wait_text("nav", "Overview")
        browser.complaints()      # which forgets the status 401
        return browser

    def url(self, path="/"):
        return f"http://{self.address}{path}"

    def open(self, method, path, headers=None, body=None):
        """The connection and its answer, whose body is still to be read. It has the cookie, unless `headers` has another."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        connection.request(method, path, body, {"Cookie": self.cookie} | (headers or {}))
        return connection, connection.getresponse()

    def ask(self, path, method="GET", headers=None, body=None, **arguments):
        connection, answer = self.open(method, path + ("?" + urllib.parse.urlencode(arguments) if arguments else ""), headers, body)
        try:
            return Answer(answer, answer.read())
        finally:
            connection.close()

    def rows(self, report, **arguments):
        answer = self.ask(f"/api/v1/{report}", **arguments)
        assert answer.status == 200, answer
        return answer.json

    def resolve(self, lease, token=TOKEN, kind="cleanup", **data):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        word = dict({"actor": "ann", "reason": "seen on the disk", "verdict": "done", "fence": None}, **data)
        return self.ask("/api/v1/resolve", "POST", headers, json.dumps(word), kind=kind, lease=lease)


class Listener:
    """One who listens to /api/v1/live; `close` it."""

    def __init__(self, console, after=None, last_event_id=None):
        headers = {"Last-Event-ID": str(last_event_id)} if last_event_id is not None else {}
        self.connection, self.answer = console.open("GET", "/api/v1/live" + (f"?after={after}" if after is not None else ""), headers)

    def event(self):
        """The next event, as a dictionary of its fields; comments are passed over."""
        fields, until = {}, time.monotonic() + 60
        while True:
            assert time.monotonic() < until, "no event came, but comments do"
            line = self.answer.readline().decode().rstrip("\n")
            if not line and "data" in fields:
                return dict(fields, data=json.loads(fields["data"]))
            name, colon, value = line.partition(": ")
            if colon and name:
                fields[name] = value

    def close(self):
        self.answer.close()      # which has the socket to itself by now
        self.connection.close()
