"""Packed journal rows read the same as whole ones."""

from rules import claim, command, over, request

ENVELOPE = "subject, source, message_id, traceparent, origin_topic, holder"
TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def envelopes(lane, event):
    """Also checks that the relay, reading a row at a time or all at once, gets what the timeline shows."""
    shown = lane.query(
        f"SELECT {ENVELOPE} FROM lease.timeline WHERE event = %s AND changes_lease ORDER BY number", (event,)
    )
    epoch = lane.value("SELECT epoch FROM lease.relay_take('test')")
    for rows in (
        "lease.relay_read(%s, 0, 1000, 1000000)",
        "(SELECT number - 1 AS after FROM lease.journal) j, lease.relay_read(%s, after, 1, 1)",
    ):
        read = f"SELECT {ENVELOPE} FROM {rows} WHERE event = %s AND changes_lease ORDER BY number"
        assert lane.query(read, (epoch, event)) == shown
    return shown


def with_envelope(lane, event):
    stored = """SELECT array_agg(subject ORDER BY number) FROM lease.journal
                 WHERE event = %s AND changes_lease AND source IS NOT NULL"""
    return lane.value(stored, (event,))


def grant_to_two_workers(lane):
    lane.decide(*[request(name) for name in "abcdefg"], at=0)
    lane.decide(claim("w1", 5, id="c1", traceparent=TRACE), claim("w2", 5, id="c2"), at=1)
    return lane.grants_after(0)


def test_grants__share_the_envelope_of_their_own_claim(lane):
    grant_to_two_workers(lane)
    assert envelopes(lane, "granted") == [
        *[(name, "/tests/sql", "c1", TRACE, None, "w1") for name in "abcde"],
        *[(name, "/tests/sql", "c2", None, None, "w2") for name in "fg"],
    ]
    assert with_envelope(lane, "granted") == ["e", "g"]


def test_items__share_an_envelope_across_refused_ones(lane):
    said = [grant.says("finish", token_fits=grant.subject not in "be") for grant in grant_to_two_workers(lane)]
    lane.decide(over(*said[:5], id="f1"), request("h"), over(*said[5:], id="f2"), at=2)
    assert envelopes(lane, "finished") == [
        *[(name, "/tests/sql", "f1", None, "cleanup.events", "w1") for name in "acd"],
        *[(name, "/tests/sql", "f2", None, "cleanup.events", "w2") for name in "fg"],
    ]
    assert with_envelope(lane, "finished") == ["d", "g"]


def test_bulk_request__keeps_its_envelope_when_older_rows_are_dropped(lane):
    lane.decide(command("cleanup", "request", "list", id="r", names=list("abc"), payloads=[None] * 3))
    lane.query("DELETE FROM lease.journal WHERE number < (SELECT number FROM lease.journal WHERE subject = 'b')")
    assert envelopes(lane, "requested") == [(name, "/tests/sql", "r", None, "cleanup.events", None) for name in "bc"]
    assert with_envelope(lane, "requested") == ["c"]


def test_expiry__continues_the_trace_of_a_packed_grant(lane):
    grant_to_two_workers(lane)
    lane.reap(at=100)
    assert sorted(row[0] for row in envelopes(lane, "lapsed") if row[3] == TRACE) == list("abcde")


def test_finished_item__stores_no_columns_of_runs_or_live_grants(lane):
    lane.decide(lane.claim_one("a").says("finish"))
    assert lane.query("SELECT ttl_ms, covered FROM lease.lease") == [(None, None)]
    assert lane.lease("cleanup", "a")["resources_covered"] == 0
