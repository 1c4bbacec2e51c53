"""Debian's Prometheus and Alertmanager, with Compose's rules and configuration, at their default times."""

import contextlib
import http.server
import json
import pathlib
import threading

import pytest
import yaml

from compose_services import ROOT, SERVICES
from outboxes import app_on
from payers import TABLES, payer_of
from processes import Child, free_port, run
from prometheus import Prometheus
from shops import postgresql_shop
from waiting import eventually

CONFIGURE = ROOT / "deploy/alertmanager-config"


class Inbox(http.server.ThreadingHTTPServer):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.server.received.append((self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"ok")

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.received, self.url = [], f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def text_at(self, path):
        return json.dumps([body for own, body in self.received if own == path], ensure_ascii=False)


@contextlib.contextmanager
def alertmanager(url, folder):
    folder.mkdir()
    (folder / "config.yml").write_text(run([CONFIGURE, url]))
    address = f"127.0.0.1:{free_port()}"
    words = [f"--config.file={folder}/config.yml", f"--storage.path={folder}", f"--web.listen-address={address}"]
    words.append("--cluster.listen-address=")
    child = Child("alertmanager", ["prometheus-alertmanager", *words], folder / "log", {"NO_PROXY": "*"}).start()
    try:
        yield address
    finally:
        child.kill()


def test_refused_transfer_and_dead_forwarder__reach_a_webhook_and_slack(request, place, bank, tmp_path):
    with contextlib.ExitStack() as ending:
        inbox, app = ending.enter_context(Inbox()), ending.enter_context(app_on("postgresql", request))
        for path in ("/hook", "/slack"):
            address = ending.enter_context(alertmanager(inbox.url + path, tmp_path / path[1:]))
            prometheus = Prometheus(tmp_path / path[1:], [place.coordinators[0].port], alertmanager=address).start()
            ending.callback(prometheus.child.kill)
        for statement in [*TABLES, "INSERT INTO earning VALUES (1, 'closed', '30')"]:
            app.query(statement.format(""))
        (file := tmp_path / "leasehold.ini").write_text("[application]\nname = shop\n[transfers]\n")
        place.ctl("apply", file, app_database=app.url)
        forwarder, bank.fate = app.forwarder(place, app_setup=file), lambda _: "refused"
        payer = ending.enter_context(
            payer_of("driver", postgresql_shop(app.database), bank, place, pathlib.Path(place.folder))
        )
        ending.callback(payer.stop)
        payer.work("transfers", "no")
        assert payer.compute("royalties", "2026-06", {"seal": ["payee", "amount"]}) == "finished"
        assert payer.release("send", "2026-06", "royalties", "transfers", "*") == "finished"
        assert "LeaseError" in payer.outcome(
            payer.client.release, "<!channel>", after="nothing", to="transfers", approved=bool
        )

        def arrives(text, limit):
            eventually(lambda: text in inbox.text_at("/hook") and text in inbox.text_at("/slack"), limit, text, every=1)

        arrives("1 transfers of transfers were refused", 180)
        arrives("LeaseholdPeriodBlocked", 180)
        assert "&lt;!channel&gt; is blocked" in inbox.text_at("/slack") and "<!channel>" not in inbox.text_at("/slack")
        assert "ForwarderStopped" not in inbox.text_at("/hook") and "ItemsDie" not in inbox.text_at("/hook")
        forwarder.kill()
        arrives("No forwarder of transfers is working", 600)


def test_prometheus__names_the_service():
    config = yaml.safe_load((ROOT / "deploy/prometheus/prometheus.yml").read_text())
    (target,) = config["alerting"]["alertmanagers"][0]["static_configs"][0]["targets"]
    service, port = target.split(":")
    assert SERVICES[service]["ports"][0].endswith(f":{port}") and "alerts" in SERVICES["prometheus"]["profiles"]


@pytest.mark.parametrize("url", ["", "hooks.slack.com/x", "https://a/'\nreceivers:"])
def test_bad_address__is_refused(url):
    with pytest.raises(RuntimeError, match="must begin with"):
        run([CONFIGURE, url])
