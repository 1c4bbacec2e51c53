"""The current version carries on with what release 0.1.0 has stored.

The tests share one upgraded deployment. The audit comes last so that it covers what the others did.
"""

import contextlib

import psycopg2
import pytest

from audit import Books
from fixtures import folder_of
from place import Place
from released_deployment import FILE_BYTES, HOLD, Deployment
from waiting import eventually


@pytest.fixture(scope="module")
def site(request, postgres, kafka, build):
    with contextlib.ExitStack() as cleanup:
        place = Place(postgres, kafka, build, folder_of(request, build))
        cleanup.callback(place.close)
        deployment = Deployment(place, cleanup)
        deployment.fill()
        deployment.upgrade()
        yield deployment


def published_grant(site, lease):
    grants = site.new.reader("lease.grants")
    return grants.wait_for(lambda record: record.value["lease"] == lease, what=f"the grant of {lease}").value


def revoke(site, kind, lease):
    fence = site.database.value("SELECT fence FROM lease.leases WHERE lease = %s", (lease,))
    site.new.ctl("release", f"{kind}/{lease}", "--fence", fence, "--actor", "test", "--reason", "crashed", "--wait", 60)


def test_backlog_is_published_and_fences_keep_growing(site):
    assert (
        site.grant("live")["fence"]
        < published_grant(site, "unpublished")["fence"]
        < published_grant(site, "unread")["fence"]
    )


def test_ended_leases_and_seen_commands_are_remembered(site):
    assert site.send("settlement.start", "finished", *HOLD, "--id=first-start") == "duplicate"
    assert site.send("settlement.start", "finished", *HOLD) == "final"
    assert site.states()["dead"] == "dead"
    assert site.as_holder("cleanup.finish", "dead") == "final"


def test_live_lease_guards_its_row_then_yields_to_the_queue_and_the_parked_edit(site):
    with pytest.raises(psycopg2.Error) as refused:
        site.database.query("UPDATE contract SET rate = 1 WHERE id = 1")
    assert refused.value.pgcode == "LE010"
    site.database.query("UPDATE contract SET rate = 50 WHERE id = 2")
    assert site.send("settlement.start", "rival", *HOLD, 'resources:=["contract/1"]', "--binary") == "held"
    assert site.as_holder("settlement.renew", "live") == "renewed"
    assert site.as_holder("settlement.finish", "live") == "finished"
    assert published_grant(site, "queued")["fence"] > site.grant("live")["fence"]
    rates = "SELECT array_agg(rate ORDER BY id) FROM contract"
    eventually(lambda: site.database.value(rates) == [60, 50], 60, "the parked edit is applied")


def test_released_guard_converts_to_side_rows(site):
    database = site.database
    database.query("SELECT lease.convert_guard('contract')")
    assert database.value("SELECT has_side_rows AND is_sound FROM lease.guarded_tables WHERE type = 'contract'")
    assert database.value("SELECT count(*) FROM lease.side_row") == database.value("SELECT count(*) FROM contract")


def test_dead_letter_is_still_listed(site):
    (before,), (after,) = site.dead_letters, site.new.ctl_json("dlq", "ls")
    assert {field: after[field] for field in before} == before


def test_gate_remembers_fences_and_effects(site):
    assert site.admit("live", "post") == "duplicate"
    assert site.admit("finished", "other") == "stale"
    site.start_run("newer")
    assert site.admit("newer", "other") == "admit"
    assert site.admit("live", "third") == "stale"


def test_worker_completes_the_cleanups(site):
    revoke(site, "cleanup", "half-removed")
    current = site.file_worker(site.new, "current")
    site.wait_state("half-removed", "finished")
    site.wait_state("by-payload", "finished")
    site.send("cleanup.request", "later")
    site.wait_state("later", "finished")
    assert current.stop()
    assert site.files.on_disk() == {"account/kept.v0": FILE_BYTES}
    assert site.files.used("account") == FILE_BYTES


def test_successor_completes_a_half_written_settlement(site):
    revoke(site, "settlement", "crashed")
    successor = site.settlement(site.new, "crashed")
    assert successor.wait()[0] == 0, successor.log()
    assert [lines for _, lines in site.royalty.fences("crashed")] == [500, 500]
    total = site.royalty.right_total(["track-contract/crashed"])
    assert site.royalty.settlement("crashed")[:3] == ("settled", 1000, total)


def test_audit_passes_over_the_history_of_both_versions(site):
    site.new.wait_idle()
    books = Books(site.new)
    auditor = psycopg2.extensions.parse_dsn(books.conninfo)["user"]
    site.database.query(f'GRANT lease_gate_user, fileserver_user TO "{auditor}"')
    found = books.audit("--file-server", books.conninfo, "--root", site.files.root)
    assert found.code == 0 and not found.broken, found
