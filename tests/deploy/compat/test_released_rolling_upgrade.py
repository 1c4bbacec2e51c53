"""A rolling upgrade from the latest release, while programs on its clients hold leases with the default TTL.

The tests share one upgraded deployment. The audit comes last so that it covers what the others did.
"""

import contextlib

import psycopg2
import pytest

import release
import test_stored_leases as stored
from fixtures import folder_of
from place import Place
from stored_site import LANGUAGES, accepted, filled_site, migrate_a_copy
from waiting import eventually


def start_live_run(site, language, probe):
    assert accepted(probe, f"guarded live-{language} 0 contract/{language}")["unguarded"] == []
    assert accepted(probe, "once pay commit")["new"]
    site.database.query("""SELECT lease.ask_edit(%s, '{"rate": 60}', '{"rate": 70}')""", (f"contract/{language}",))


@pytest.fixture(scope="module")
def site(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    with filled_site(place, release.LATEST, contextlib.ExitStack()) as site:
        for language, probe in site.runs.items():
            start_live_run(site, language, probe)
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
def test_released_clients_go_on_with_their_generations(site, language):
    stored.test_generations_go_on(site, language)


def test_released_clients_go_on_with_their_bundles(site):
    stored.test_bundles_in_every_state_go_on(site)


def test_audit_passes_over_the_history_of_both_versions(site):
    stored.test_audit_passes_over_the_history_of_both_versions(site)
