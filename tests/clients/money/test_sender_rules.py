"""rules/transfers.txt through both Senders, with the real coordinator and outbox, on each server."""

import transfer_rules
from bank import ACCOUNT
from rule_tables import rows
from waiting import eventually

# `differs` is a report on the period, which the journal does not tie to a transfer. The clients' own tests check it.
RULES = [[*rule[:-1], rule[-1].removesuffix(" differs")] for rule in rows("transfers", 7)]
PAYLOAD = {"amount": "70", "seal": "0" * 64}
REMEMBER = """UPDATE lease.transfer_payment SET is_stopped = %s, is_reopened = %s, retried_after = %s, booked = %s
               WHERE kind = %s AND lease = %s"""
REMEMBER_PAYMENT = """UPDATE lease.transfer_payment
                         SET state = %s, payment = %s, amount = %s, reported_fence = %s,
                             sendable_since = to_timestamp(%s)
                       WHERE kind = %s AND lease = %s"""
ENDINGS = """SELECT DISTINCT ON (j.subject) j.subject,
                    concat_ws(' ', CASE j.state WHEN 'ready' THEN 'later' ELSE j.state END,
                              CASE WHEN p.is_disputed THEN 'disputed' ELSE (l.health).code END)
               FROM lease.journal j JOIN lease.lease l ON (l.kind, l.lease) = (j.kind, j.subject)
               LEFT JOIN lease.transfer_payment p ON (p.kind, p.lease) = (l.kind, l.lease)
              WHERE j.kind = %s AND j.event IN ('finished', 'failed', 'released') ORDER BY j.subject, j.number"""


def payee_of(number, rule):
    return f"{number:03}.{ {'-': 'blind', 'keys': 'keys'}.get(rule[2], 'asks') }.{rule[3]}"


def period_of(rule):
    if rule[1] == "redone":
        return "redone"
    return "gap" if "gap" in rule[0].split() else "2026-06"


def prepare(month):
    """Returns the reference of each rule's transfer."""
    references = {}
    for month.period in ("redone", "gap", "2026-06"):
        own = {payee_of(*pair): pair[1] for pair in enumerate(RULES) if period_of(pair[1]) == month.period}
        month.earn({one: rule[1].replace("redone", "70") for one, rule in own.items() if rule[1] != "unsent"})
        assert (month.compute(), month.release()) == ("finished", "finished")
        for payee, (record, due, *_) in own.items():
            references[payee] = f"{month.run}/{payee}"
            if due == "unsent":
                (events := month.place.events()).send(month.kind, "request", references[payee], {"payload": PAYLOAD})
                events.flush()
            if not record.startswith("-"):
                transfer_rules.store_record(month.app.query, "leasehold_", month.run, payee, record)
    month.app.query(
        "UPDATE leasehold_job SET state = 'mixed' WHERE run = %s AND part = ''", month.run.replace("2026-06", "redone")
    )
    return [references[payee_of(*pair)] for pair in enumerate(RULES)]


def observe(month, reference, due, answer):
    names, own = {"find": "find"} | transfer_rules.sends_of(reference), (reference, f"{reference}/payment-2")
    calls = [names[call] for one in own for call in month.bank.calls[one]]
    for table, call in (("booked", "write"), ("unbooked", "return")):
        calls += [call] * len(month.app.query(f"SELECT 1 FROM {table} WHERE reference IN (%s, %s)", *own))
    found = month.app.query(
        "SELECT state, amount, payment, key_number FROM leasehold_transfer WHERE run = %s AND payee = %s",
        *reference.rsplit("/", 1),
    )
    return [" ".join(calls) or "-", transfer_rules.describe(found, due, answer)]


def test_each_rule(month):
    references = prepare(month)
    by_reference = dict(zip(references, RULES, strict=True))
    month.bank.fate = lambda reference: by_reference[reference.removesuffix("/payment-2")][3]
    month.bank.lookup = lambda reference: by_reference[reference.removesuffix("/payment-2")][2]
    query = month.place.database.query
    arrived = "SELECT count(*) FROM lease.lease WHERE kind = %s"
    eventually(lambda: query(arrived, [month.kind]) == [(len(RULES),)], 60, "each has arrived", every=0.2)
    for reference, rule in by_reference.items():
        facts = transfer_rules.remembered_of(rule[0])
        values = ["stopped" in facts, "reopened" in facts, facts.get("retried_after"), facts.get("booked")]
        query(REMEMBER, [*values, month.kind, reference])
        if "payment" in facts:
            values = [facts.get(name) for name in ("payment", "amount", "reported_fence", "sendable_since")]
            query(REMEMBER_PAYMENT, ["sent" if "spent" in facts else "begun", *values, month.kind, reference])
    month.app.forwarding.kill()  # or a held one would be requested again
    month.payer.work(month.kind, "payee", True)
    eventually(lambda: len(query(ENDINGS, [month.kind])) == len(RULES), 90, "each has had an attempt", every=0.2)
    endings = dict(query(ENDINGS, [month.kind]))
    month.app.forwarding = month.app.forwarder(month.place)
    assert [
        [*rule[:4], *observe(month, reference, rule[1] if rule[1][-1].isdigit() else "70", rule[3]), endings[reference]]
        for reference, rule in by_reference.items()
    ] == RULES
    assert query("SELECT 1 FROM lease.journal j WHERE strpos(j::text, %s) > 0", [ACCOUNT]) == []
    assert month.app.query("SELECT 1 FROM leasehold_transfer WHERE detail LIKE %s", f"%{ACCOUNT}%")
