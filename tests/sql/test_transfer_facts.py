"""What the coordinator remembers of a transfer, for senders and messages that the search of histories lacks."""

import itertools
import json

import pytest

from rules import claim, command, moment, start

pytestmark = pytest.mark.default

KIND, NAME = "delivery", "settlement/pay/2026-06/17"
PAYLOAD = {"amount": "70", "seal": "a" * 64}
numbers = itertools.count(1)


def new_serial():
    return int(moment(0).timestamp()) * 10**6 + next(numbers)


def forward(lane, payload=PAYLOAD, serial=None, at=0):
    """Requests the transfer, by default as new work, and returns the outcome or its reason."""
    serial = serial or new_serial()
    request = command(KIND, "request", "outbox", names=[NAME], payloads=[json.dumps(payload)], serials=[serial])
    (item,) = lane.items_of(lane.decide(request, at=at))
    return item.get("reason", item["outcome"])


def attempt(lane, verb, report=None, at=0, **fields):
    """Returns the payload of its grant."""
    number = lane.last_number()
    lane.decide(claim(f"w{next(numbers)}", 1, kind=KIND), at=at)
    (grant,) = lane.grants_after(number)
    lane.decide(grant.says(verb, retry=False, transfer=report and json.dumps(report), **fields), at=at)
    return lane.value("SELECT payload::json FROM lease.journal WHERE is_grant AND fence = %s", [grant.fence])


def operate(lane, verb, **fields):
    return lane.outcomes(command(KIND, verb, NAME, **fields), at=0)


def restored(lane):
    query = "SELECT state, amount, payment FROM lease.transfer_amounts(%s, %s)"
    return lane.query(query, [KIND, json.dumps([NAME])])[0]


@pytest.mark.parametrize("verb", ["cancel", "dismiss"])
def test_stop_of_a_held_transfer__keeps_the_outbox_from_requesting_it(lane, verb):
    forward(lane)
    attempt(lane, "fail", {"state": "held", "amount": "70", "payment": 1}, code="held")
    assert operate(lane, verb) in ("cancelled", "dismissed")
    assert [forward(lane), forward(lane, PAYLOAD | {"amount": "0"})] == ["not_begun", "final"]
    assert operate(lane, "dismiss", verdict="requeue") == "dismissed"
    assert forward(lane) == "requested"


@pytest.mark.parametrize(("state", "amount"), [("refused", "70"), ("refused", "-5"), ("returned", "70")])
@pytest.mark.parametrize("change", [{}, {"amount": "80"}, {"payment": 3}], ids=str)
def test_dismissed_transfer__is_listed_again_only_if_it_has_changed(lane, state, amount, change):
    record = {"state": state, "amount": amount, "payment": 2}
    forward(lane)
    attempt(lane, "fail", record, code=state)
    assert (operate(lane, "dismiss"), forward(lane)) == ("dismissed", "requested")
    attempt(lane, "fail", record | change, code=state)
    assert lane.query("SELECT state FROM lease.transfers") == [(state if change else "dropped",)]


@pytest.mark.parametrize("is_granted", [False, True])
def test_cancel_of_a_returned_transfer__lets_a_sender_book_the_return_that_a_restore_has_undone(lane, is_granted):
    record, serial = {"state": "returned", "amount": "70", "payment": 2}, new_serial()
    forward(lane, serial=serial)
    attempt(lane, "fail", record, code="returned")
    operate(lane, "dismiss", verdict="restore")
    assert forward(lane, serial=serial + 1) == "requested"
    if is_granted:
        lane.decide(claim("slow", 1, kind=KIND), at=0)
    assert (operate(lane, "cancel"), forward(lane, serial=serial + 1)) == ("cancelled", "requested")
    assert attempt(lane, "fail", record, code="returned")["transfer"]["stopped"]
    assert (lane.value("SELECT state FROM lease.transfers"), forward(lane, serial=serial + 1)) == ("dropped", "final")


@pytest.mark.parametrize(("state", "outcome"), [("returned", "retried"), ("undecided", "out_of_step")])
def test_retry_of_a_stopped_transfer_that_waits__ends_the_stop_unless_it_may_be_paid(lane, state, outcome):
    forward(lane)
    attempt(lane, "fail", {"state": state, "amount": "70", "payment": 2}, code=state)
    assert (operate(lane, "dismiss"), forward(lane)) == ("dismissed", "requested")
    assert operate(lane, "retry", seen="2026-01-01T00:00:00Z") == "out_of_step"
    assert [operate(lane, "retry"), operate(lane, "retry")] == [outcome, "out_of_step"]
    expected = "retried_after" if outcome == "retried" else "stopped"
    assert {"retried_after", "stopped"} & attempt(lane, "release")["transfer"].keys() == {expected}


def test_retry__passes_no_dismissal_that_its_author_has_not_seen(lane):
    forward(lane)
    attempt(lane, "fail", {"state": "refused", "amount": "70", "payment": 1}, code="refused")
    seen = lane.value("SELECT lease.utc(ended_at) FROM lease.leases")
    assert lane.outcomes(command(KIND, "dismiss", NAME), at=1) == "dismissed"
    assert operate(lane, "retry", seen=seen) == "out_of_step"
    assert operate(lane, "retry", seen=lane.value("SELECT lease.utc(dismissed_at) FROM lease.leases")) == "retried"


def test_payment_by_hand__is_remembered_while_the_item_is_open(lane):
    forward(lane)
    record = {"state": "confirmed", "amount": "50", "payment": 1, "verdict": "paid_elsewhere"}
    assert operate(lane, "retry", verdict="paid_elsewhere", transfer=json.dumps(record)) == "retried"
    assert (restored(lane), operate(lane, "cancel")) == (("confirmed", "50", 1), "out_of_step")


def test_stop_that_a_sender_finds_in_the_record__is_remembered(lane):
    forward(lane)
    attempt(lane, "fail", {"state": "unsent", "amount": "0", "payment": 1, "verdict": "stopped"}, code="dropped")
    assert lane.query("SELECT is_stopped FROM lease.transfer_payment") == [(True,)]


def test_retry_of_the_listed_transfers__does_not_end_a_cancel(lane):
    forward(lane)
    attempt(lane, "release")
    assert [operate(lane, "cancel"), operate(lane, "retry")] == ["cancelled", "retried"]
    assert attempt(lane, "release")["transfer"]["stopped"]


@pytest.mark.parametrize("stop", [None, "dismiss"])
def test_verdict_that_the_bank_has_not_paid__asks_for_no_payment(lane, stop):
    record = {"amount": "70", "payment": 1}
    forward(lane)
    attempt(lane, "fail", record | {"state": "undecided"}, code="undecided")
    if stop:
        operate(lane, stop)
    assert operate(lane, "retry", transfer=json.dumps(record | {"state": "refused"})) == "retried"
    assert lane.query("SELECT item_state, state FROM lease.transfers") == [("dead", "dropped" if stop else "refused")]
    assert operate(lane, "retry") == "retried"
    assert {"retried_after", "stopped"} & attempt(lane, "release")["transfer"].keys() == {"retried_after"}


@pytest.mark.parametrize("state", ["undecided", "disputed"])
def test_retry_before_a_verdict__ends_the_stop_but_asks_for_no_payment(lane, state):
    forward(lane)
    attempt(lane, "fail", {"state": state, "amount": "70", "payment": 2}, code="undecided")
    assert [operate(lane, "dismiss"), operate(lane, "retry")] == ["dismissed", "retried"]
    assert not {"retried_after", "stopped"} & attempt(lane, "release")["transfer"].keys()


def test_restore__leaves_listed_what_an_earlier_installation_may_have_paid(lane):
    def is_dismissed_by_a_restore():
        return lane.value("SELECT is_listed FROM lease.transfer_amounts(%s, %s)", [KIND, json.dumps([NAME])])

    lane.query("UPDATE lease.identity SET installed_at = %s", [moment(3600)])
    forward(lane)
    operate(lane, "cancel")
    assert lane.value("SELECT state FROM lease.transfers") == "undecided"
    assert not is_dismissed_by_a_restore()
    operate(lane, "retry")
    attempt(lane, "fail", {"state": "undecided", "amount": "70", "payment": 1}, code="undecided")
    assert is_dismissed_by_a_restore()


def test_payment__is_undone_by_no_cancel_and_by_no_sender_on_a_restored_database(lane):
    forward(lane)
    attempt(lane, "release", {"state": "confirmed", "amount": "60", "payment": 2})
    assert operate(lane, "cancel") == "out_of_step"
    for payment in (1, 2):
        attempt(lane, "release", {"state": "unsent", "amount": "70", "payment": payment})
        assert restored(lane) == ("begun", "60", 2)


@pytest.mark.parametrize(
    ("outcome", "since", "expected"),
    [("finished", str(moment(0)), ("begun", "requested")), ("cancelled", None, ("unsent", "not_begun"))],
)
def test_restore_of_the_coordinator__takes_lost_grants_and_cancels_from_the_topics(lane, outcome, since, expected):
    forward(lane)
    lost = {"number": 9, "kind": KIND, "lease": NAME, "min_fence": 1}
    lost |= {"outcome": outcome, "state": outcome, "since": since}
    lane.query("SELECT lease.add_lost_records(%s), lease.recover(%s)", (json.dumps([lost]), moment(0)))
    assert (restored(lane)[0], forward(lane)) == expected


@pytest.mark.parametrize("value", [None, [], {}, "", "x", -1, 1e99, 2**70, "٣", True])
def test_report_that_is_not_well_formed__fails_no_batch(lane, value):
    forward(lane)
    for field in ("state", "payment", "amount", "key_number", "keyed_at", "currency", "verdict"):
        attempt(lane, "release", {"state": "begun", "amount": "70", "payment": 1, field: value})
    assert restored(lane) == ("begun", "70", 1)


def test_item_that_is_no_transfer__keeps_its_payload_and_its_death(lane):
    own = {"amount": "70", "seal": "wax"}
    forward(lane, own)
    assert attempt(lane, "fail", code="waiting") == own
    assert lane.query("SELECT state, dismissed_at FROM lease.lease") == [("dead", None)]


@pytest.mark.parametrize("is_stopped", [False, True])
def test_purge__forgets_a_transfer_unless_an_operator_has_decided_about_it(lane, is_stopped):
    forward(lane)
    if is_stopped:
        operate(lane, "cancel")
    else:
        attempt(lane, "finish")
    lane.query("SELECT lease.purge_leases(1000, %s)", [moment(1000 * 86400)])
    assert lane.query("SELECT state FROM lease.transfers") == [("dropped",)] * is_stopped
    assert lane.value("SELECT count(*) FROM lease.transfer_payment") == is_stopped


def test_hold__counts_as_resting_and_workers_are_told_of_its_stop(lane):
    def stopped(at):
        lane.decide(command(KIND, "report", "holds", holder="w", code="holds"), at=at)
        return lane.value("SELECT basis -> 'stopped' FROM lease.journal ORDER BY number DESC LIMIT 1")

    forward(lane)
    attempt(lane, "fail", {"state": "held", "amount": "70", "payment": 1}, code="held")
    assert (lane.query("SELECT condition, count FROM lease.lease_counts"), stopped(0)) == ([("resting", 1)], [])
    operate(lane, "cancel")
    assert (stopped(1200), stopped(3600)) == ([NAME], [])
    lane.query("UPDATE lease.identity SET jumped_at = %s", [moment(3600)])
    assert stopped(3600) is None


@pytest.mark.parametrize(("released", "after_purge"), [(1, (1, 0, 0)), (2, (0, 0, 2))])
def test_purged_transfer__counts_as_sent_only_if_all_had_arrived(lane, released, after_purge):
    counts = "SELECT sent, waiting, purged FROM lease.transfer_counts"
    result = {"transfers": {"kind": KIND, "prefix": NAME.removesuffix("17"), "count": released, "last": "17"}}
    grant = lane.grant_of(start("send/2026-06", job="send"), at=-1)
    lane.decide(grant.says("finish", payload=json.dumps(result)), at=-1)
    lane.query("SELECT lease.count_arrivals(1000, %s)", [moment(0)])
    assert lane.query("SELECT what FROM lease.open_releases") == [("waiting",)]
    assert lane.query(counts) == [(0, released, 0)]
    forward(lane)
    attempt(lane, "finish")
    lane.query("SELECT lease.count_arrivals(1000, %s), lease.purge_leases(1000, %s)", [moment(1000 * 86400)] * 2)
    assert (lane.query(counts), lane.query("TABLE lease.open_releases")) == ([after_purge], [])


def test_payee_whom_a_redo_has_replaced__does_not_count_for_the_new_one_in_the_outbox(lane):
    forward(lane)
    attempt(lane, "finish")
    result = {"transfers": {"kind": KIND, "prefix": NAME.removesuffix("17"), "count": 1, "last": "18"}}
    grant = lane.grant_of(start("send/2026-06", job="send"), at=10)
    lane.decide(grant.says("finish", payload=json.dumps(result)), at=10)
    assert lane.query("SELECT sent, waiting FROM lease.transfer_counts") == [(0, 1)]


def test_transfer_that_comes_back_after_its_purge__may_be_at_the_bank_since_its_seal(lane):
    grant = lane.grant_of(start("pay/2026-06", job="pay"), at=-100)
    lane.decide(grant.says("finish", payload=json.dumps({"seal": PAYLOAD["seal"]})), at=-100)
    forward(lane)
    attempt(lane, "finish")
    lane.query("SELECT lease.purge_leases(1000, %s)", [moment(1000 * 86400)])
    forward(lane)
    assert attempt(lane, "release")["transfer"]["sendable_since"] == int(moment(-100).timestamp())


@pytest.mark.parametrize("grant", ["stored", "lost"])
@pytest.mark.parametrize(("installed_at", "amount"), [(-3600, "70"), (3600, "0")])
def test_grant_of_a_transfer_that_may_have_left_before__does_not_guess_its_amount(lane, grant, installed_at, amount):
    lane.query("UPDATE lease.identity SET installed_at = %s", [moment(installed_at)])
    forward(lane)
    if grant == "stored":
        attempt(lane, "release")
    else:
        lost = {"number": 9, "kind": KIND, "lease": NAME, "min_fence": 1}
        lost |= {"outcome": "finished", "state": "finished", "since": str(moment(0))}
        lane.query("SELECT lease.add_lost_records(%s), lease.recover(%s)", (json.dumps([lost]), moment(0)))
    assert restored(lane) == ("begun", amount, 1)
