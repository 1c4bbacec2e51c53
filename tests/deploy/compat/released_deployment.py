"""A deployment that the released programs fill with work, and the documented upgrade to the current version."""

import json
import signal
from pathlib import Path

import release
from fileserver import FileServer
from leasectl import Leasectl
from royalty import HALF, LeaseRoyalty, Royalty
from snapshot import Snapshot
from waiting import eventually
from workers import LeaseWorker

HOUR_MS = 3600000
HOLD = ("holder=old", f"ttl_ms={HOUR_MS}")
FILES = ("removed", "half-removed", "ready", "later", "kept")
FILE_BYTES = 100
GUARDED_TABLE = """
CREATE TABLE public.contract (id int PRIMARY KEY, rate int NOT NULL);
INSERT INTO public.contract VALUES (1, 70), (2, 70);
SELECT lease.guard_table('public.contract', 'contract', '{rate}');
SELECT lease.allow_edits('contract');
"""


class Deployment:
    """`old` and `new` are one place with either version's programs. `cleanup` is an ExitStack."""

    def __init__(self, place, cleanup):
        self.new, self.old = place, release.view_of(place)
        self.cleanup = cleanup
        self.database = place.database
        self.ctl = Leasectl.of(self.old)
        self.files = FileServer(self.database, f"{place.folder}/files")
        self.royalty = Royalty(self.database)

    def send(self, *words):
        """Sends a command with the installed leasectl, and returns the outcome."""
        done = self.ctl("send", *words, "--wait=60", "-o", "json")
        assert done.code in (0, 1), done
        return done.json["outcome"]

    def grant_file(self, lease):
        return Path(self.new.folder) / f"{lease}.grant"

    def grant(self, lease):
        return json.loads(self.grant_file(lease).read_text())

    def start_run(self, lease, *words):
        assert self.send("settlement.start", lease, *HOLD, *words, "--grant-to", self.grant_file(lease)) == "granted"

    def as_holder(self, command, lease, *words):
        return self.send(command, "--grant", self.grant_file(lease), *words)

    def states(self):
        return dict(self.database.query("SELECT lease, state::text FROM lease.leases"))

    def wait_state(self, lease, state):
        eventually(lambda: self.states().get(lease) == state, 90, f"{lease} is {state}", every=0.1)

    def admit(self, lease, effect):
        grant = self.grant(lease)
        arguments = (grant["fence"], grant["claim_id"], effect)
        return self.database.value("SELECT lease_gate.admit('ledger', %s, %s, %s)", arguments)

    def file_worker(self, place, name, crash=None):
        worker = LeaseWorker(place, name, "cleanup", self.files, ttl_ms=HOUR_MS, concurrency=1, credit=1)
        self.cleanup.callback(worker.kill)
        return worker.start(crash)

    def settlement(self, place, contract, crash=None):
        settings = {"contracts": f"track-contract/{contract}", "chunk_sales": HALF, "ttl_ms": HOUR_MS}
        run = LeaseRoyalty(place, self.royalty, contract, **settings)
        self.cleanup.callback(run.kill)
        return run.start(crash)

    def fill(self):
        self.old.prepare()
        self._load_scripts(release.source())
        self.database.query(GUARDED_TABLE)
        coordinator = self.old.coordinator().start()
        self._fill_runs()
        self._fill_items()
        self._fill_royalties()
        events = self.old.events()
        events.send_raw("settlement.events", "garbage", b"\xff not an event")
        events.flush()
        self.old.wait_idle()
        self.dead_letters = self.old.ctl_json("dlq", "ls")
        assert coordinator.stop()
        self._leave_backlog(coordinator)

    def upgrade(self):
        before = Snapshot(self.database, "lease", "lease_gate", "fileserver", "royalty", "public")
        self.new.prepare()
        self._load_scripts(release.ROOT)
        before.assert_preserved()
        self.ctl = Leasectl.of(self.new)
        self.new.coordinator().start()
        self.new.wait_idle()

    def _load_scripts(self, tree):
        for name in ("gate", "fileserver", "royalty"):
            self.database.query((tree / "sql" / name / f"{name}.sql").read_text(encoding="utf-8"))

    def _fill_runs(self):
        self.start_run("finished", "--id=first-start")
        assert self.as_holder("settlement.finish", "finished") == "finished"
        self.start_run("live", 'resources:=["contract/1", "album/1"]')
        assert self.admit("live", "post") == "admit"
        assert self.send("settlement.start", "queued", *HOLD, 'resources:=["album/1"]', "wait_ms=600000") == "waiting"
        self.database.query("""SELECT lease.ask_edit('contract/1', '{"rate": 60}', '{"rate": 70}')""")
        eventually(lambda: self.old.ctl_json("edits"), 60, "the edit is parked", every=0.1)

    def _fill_items(self):
        self.database.query("UPDATE lease.kind SET attempts_max = 1 WHERE kind = 'cleanup'")
        assert self.send("cleanup.request", "dead") == "requested"
        self.send("cleanup.claim", "once", "credit_total=1", "refresh=1", "--grant-to", self.grant_file("dead"))
        assert self.as_holder("cleanup.fail", "dead", "reason=broken", "retry:=true") == "failed"
        self.wait_state("dead", "dead")
        self.database.query("UPDATE lease.kind SET attempts_max = 5 WHERE kind = 'cleanup'")

        self.files.open_account("account")
        self.files.add_many([(name, "account", FILE_BYTES) for name in FILES])
        worker = self.file_worker(self.old, "crashing", crash="effect.renamed:2")
        self.send("cleanup.request", "removed")
        self.wait_state("removed", "finished")
        self.send("cleanup.request", "half-removed")
        worker.died_at("effect.renamed")
        self.send("cleanup.request", "by-payload", 'payload:={"file": "ready"}')

    def _fill_royalties(self):
        self.royalty.guard_with_fence_columns()
        self.royalty.story("crashed")
        assert self.settlement(self.old, "crashed", crash="royalty.written:1").wait()[0] == -signal.SIGKILL

    def _leave_backlog(self, coordinator):
        """One command is decided but not published, and another is not yet read."""
        coordinator.start(crash="relay.read:1", wait=False)
        self.ctl("send", "settlement.start", "unpublished", *HOLD).check(0)
        self.wait_state("unpublished", "held")
        assert coordinator.child.wait() == -signal.SIGKILL
        assert self.database.value("SELECT unpublished FROM lease.relay_status") > 0
        self.ctl("send", "settlement.start", "unread", *HOLD).check(0)
        others = "SELECT count(*) FROM pg_stat_activity WHERE datname = %s AND usename ~ '^lease_coordinator'"
        eventually(lambda: self.database.value(others, (self.database.name,)) == 0, 60, "its sessions have ended")
