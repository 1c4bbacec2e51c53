"""A release's deployment with guarded tables, recurring runs and bundles, which its own programs have filled."""

import contextlib
from pathlib import Path

import release
from client_probes import ClientProbes
from leasectl import Leasectl
from postgres import program_folder
from processes import run
from rolling import released_deployment
from snapshot import Snapshot

LANGUAGES = ("python", "java")
BUNDLE = 10
GUARDED = """
CREATE TABLE contract (id text PRIMARY KEY, rate int NOT NULL);
CREATE TABLE share (contract_id text REFERENCES contract, payee text);
INSERT INTO contract VALUES ('python', 70), ('java', 70), ('free', 70);
SELECT lease.add_guard('contract', 'contract', '{rate}', p_children => '{share}');
SELECT lease.allow_edits('contract');
"""


def accepted(probe, line):
    answer = probe.ask(line)
    assert answer["status"] == "accepted", answer
    return answer


def send(site, *words):
    done = Leasectl.of(site.programs)("send", *words, "--wait=60", "-o", "json")
    assert done.code in (0, 1), done
    return done.json["outcome"]


def claim_bundle(site, name):
    grant = Path(site.new.folder) / f"{name}.grant"
    claim = ("credit_total=1", "refresh=1", "bundles:=true", "ttl_ms=600000")
    send(site, "sweep.claim", name, *claim, "--grant-to", grant)
    return grant


def item_states(site):
    states = """SELECT b.lease, coalesce(l.state, b.state) FROM lease.bundled_items b
                  LEFT JOIN lease.leases l USING (kind, lease)"""
    return dict(site.database.query(states))


def fill_bundles(site):
    """Of three bundles, one is finished, one is held and one waits."""
    site.old.ctl("kind", "add", "sweep", "--mode", "pool", "--bundle", BUNDLE, "--backoff", "1ms")
    for name in ("finished", "held", "waiting"):
        assert accepted(site.runs["python"], f"bulk sweep {name} {BUNDLE}")["refused"] == {}
    assert send(site, "sweep.finish", "--grant", claim_bundle(site, "a"), 'result:={"failed": []}') == "finished"
    site.held_bundle = claim_bundle(site, "b")


def fill_generations(language, probe):
    for generation in (1, 2):
        assert accepted(probe, f"again nightly-{language} 0")["generation"] == generation
        assert accepted(probe, "once pay commit")["new"]
        accepted(probe, "finish 60000")


def migrate_a_copy(site):
    """The live database changes with each renewal, so the migration is compared on a backup."""
    copy = site.new.postgres.create_database()
    try:
        dump = Path(site.new.folder) / "backup.dump"
        run([f"{program_folder()}/pg_dump", "-Fc", "-f", dump, site.database.conninfo])
        run([f"{program_folder()}/pg_restore", "--exit-on-error", "-d", copy.conninfo, dump])
        before = Snapshot(copy, "lease", "lease_gate", "public")
        site.new.ctl("migrate", database=copy.conninfo)
        copy.query((release.ROOT / "sql/gate/gate.sql").read_text(encoding="utf-8"))
        before.assert_preserved()
    finally:
        copy.drop()


def start_clients(site, cleanup, programs, tree):
    """From now on, the tests use that version's leasectl and clients."""
    site.programs, folder = programs, Path(site.new.folder) / tree.name
    folder.mkdir()
    site.probes = {one: ClientProbes(programs, one, folder / one, tree, tree) for one in LANGUAGES}
    for probes in site.probes.values():
        cleanup.callback(probes.end)
    site.runs = {language: probes.run() for language, probes in site.probes.items()}


@contextlib.contextmanager
def filled_site(place, commit, cleanup):
    """`cleanup` is an ExitStack, which ends the clients."""
    with released_deployment(place, commit) as site, cleanup:
        site.database.query(GUARDED)
        start_clients(site, cleanup, site.old, site.released)
        fill_bundles(site)
        for language, probe in site.runs.items():
            fill_generations(language, probe)
        yield site
