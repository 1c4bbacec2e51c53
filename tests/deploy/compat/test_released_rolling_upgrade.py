"""A rolling upgrade from each release since 0.2.0, while programs on its clients hold leases with the default TTL.

The tests share one upgraded deployment. The audit comes last so that it covers what the others did.
"""

import contextlib
import json
from pathlib import Path

import psycopg2
import pytest

import release
from audit import Books
from client_probes import ClientProbes
from fixtures import folder_of
from leasectl import Leasectl
from place import Place
from postgres import program_folder
from processes import run
from rolling import released_deployment
from snapshot import Snapshot
from waiting import eventually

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
    done = Leasectl.of(site.old)("send", *words, "--wait=60", "-o", "json")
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


def fill_runs(site, language, probe):
    for generation in (1, 2):
        assert accepted(probe, f"again nightly-{language} 0")["generation"] == generation
        assert accepted(probe, "once pay commit")["new"]
        accepted(probe, "finish 60000")
    assert accepted(probe, f"guarded live-{language} 0 contract/{language}")["unguarded"] == []
    assert accepted(probe, "once pay commit")["new"]
    site.database.query("""SELECT lease.ask_edit(%s, '{"rate": 60}', '{"rate": 70}')""", (f"contract/{language}",))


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


@pytest.fixture(
    scope="module",
    params=[pytest.param(commit, id=version) for version, commit in release.VERSIONS.items() if version != "0.1.0"],
)
def site(request, postgres, kafka, build):
    folder = folder_of(request, build) / request.param[:7]
    folder.mkdir()
    with (
        released_deployment(Place(postgres, kafka, build, folder), request.param) as site,
        contextlib.ExitStack() as cleanup,
    ):
        site.database.query(GUARDED)
        site.probes = {
            language: ClientProbes(site.old, language, folder / language, site.released, site.released)
            for language in LANGUAGES
        }
        for probes in site.probes.values():
            cleanup.callback(probes.end)
        site.runs = {language: probes.run() for language, probes in site.probes.items()}
        fill_bundles(site)
        for language, probe in site.runs.items():
            fill_runs(site, language, probe)
        migrate_a_copy(site)

        def is_served(step):
            for language, probe in site.runs.items():
                accepted(probe, f"request delivery {step}-{language}")

        site.upgrade(is_served)
        site.load_gate(release.ROOT)
        site.upgraded_at = site.database.value("SELECT clock_timestamp()")
        yield site


def test_released_clients_renew_with_the_new_coordinators(site):
    renewed = """SELECT count(*) FROM lease.leases
                  WHERE starts_with(lease, 'live-') AND lease_until - interval '30 seconds' > %s"""
    eventually(lambda: site.database.value(renewed, (site.upgraded_at,)) == 2, 30, "both are renewed", every=0.1)
    assert site.expired() == []
    assert not [event for probe in site.runs.values() for event in probe.find("lost")]


@pytest.mark.parametrize("language", LANGUAGES)
def test_side_rows_guard_until_the_run_finishes_and_the_parked_edit_is_applied(site, language):
    for edit in ("UPDATE contract SET rate = 1 WHERE id = %s", "INSERT INTO share VALUES (%s, 'Bo')"):
        with pytest.raises(psycopg2.Error) as refused:
            site.database.query(edit, (language,))
        assert refused.value.pgcode == "LE010"
        site.database.query(edit, ("free",))
    assert site.database.value("SELECT has_side_rows AND is_sound FROM lease.guarded_tables WHERE type = 'contract'")
    assert not accepted(site.runs[language], "once pay commit")["new"]
    accepted(site.runs[language], "finish 60000")
    rate = "SELECT rate FROM contract WHERE id = %s"
    eventually(lambda: site.database.value(rate, (language,)) == 60, 60, "the parked edit is applied")
    assert accepted(site.runs[language], f"guarded next-{language} 0 contract/{language}")["unguarded"] == []
    accepted(site.runs[language], "finish 60000")


@pytest.mark.parametrize("language", LANGUAGES)
def test_generations_go_on(site, language):
    probe, name = site.runs[language], f"nightly-{language}"
    assert probe.ask(f"start {name} 0")["outcome"] == "final"
    assert accepted(probe, f"again {name} 0")["generation"] == 3
    assert accepted(probe, "once pay commit")["new"]
    assert probe.ask("throw")["message"] == "thrown" if language == "python" else accepted(probe, "throw")
    assert accepted(probe, f"again {name} 0")["generation"] == 4
    accepted(probe, "finish 60000")


def test_bundles_in_every_state_go_on(site):
    has_brakes = site.commit not in (release.V0_2_0, release.V0_3_0)
    brake_after = 10 if has_brakes else 0  # as that release added the kind
    assert site.database.value("SELECT brake_after FROM lease.kinds WHERE kind = 'sweep'") == brake_after
    assert send(site, "sweep.request", "finished-3") == "final"
    assert send(site, "sweep.request", "waiting-3") == "requested"
    failed = json.dumps({"failed": [{"items": [1], "reason": "busy", "retry": True}]})
    assert send(site, "sweep.finish", "--grant", site.held_bundle, f"result:={failed}") == "finished"
    worker = site.probes["python"].pool("sweep", batches=1)
    # The probe fails names that end with 0 or 5 for good.
    expected = {f"{name}-{n}": "finished" for name in ("finished", "held", "waiting") for n in range(BUNDLE)}
    expected |= {"waiting-0": "dead", "waiting-5": "dead"}
    eventually(lambda: item_states(site) == expected, 60, "every item has ended", every=0.1)
    eventually(lambda: "held-1" in [name for batch in worker.find("batch") for name in batch["written"]])


def test_audit_passes_over_the_history_of_both_versions(site):
    site.new.wait_idle()
    assert site.expired() == []
    books = Books(site.new)
    site.database.query(f'GRANT lease_gate_user TO "{psycopg2.extensions.parse_dsn(books.conninfo)["user"]}"')
    found = books.audit()
    assert found.code == 0 and not found.broken, found
