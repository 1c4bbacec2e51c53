"""The guards, generations and bundles that each release from 0.2.0 on has stored, under the current clients.

The tests share one upgraded deployment. The audit comes last so that it covers what the others did.
"""

import contextlib
import json

import psycopg2
import pytest

import release
from audit import Books
from fixtures import folder_of
from place import Place
from stored_site import BUNDLE, LANGUAGES, accepted, filled_site, item_states, migrate_a_copy, send, start_clients
from waiting import eventually


@pytest.fixture(scope="module", params=release.since("0.2.0"))
def site(request, postgres, kafka, build):
    folder, clients = folder_of(request, build) / request.param[:7], contextlib.ExitStack()
    folder.mkdir()
    with filled_site(Place(postgres, kafka, build, folder), request.param, clients) as site:
        clients.close()
        migrate_a_copy(site)
        site.upgrade()
        site.load_gate(release.ROOT)
        start_clients(site, clients, site.new, release.ROOT)
        yield site


def test_guard_goes_on(site):
    assert accepted(site.runs["python"], "guarded live 0 contract/python")["unguarded"] == []
    with pytest.raises(psycopg2.Error) as refused:
        site.database.query("INSERT INTO share VALUES ('python', 'Bo')")
    assert refused.value.pgcode == "LE010"
    site.database.query("INSERT INTO share VALUES ('free', 'Bo')")
    accepted(site.runs["python"], "finish 60000")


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
