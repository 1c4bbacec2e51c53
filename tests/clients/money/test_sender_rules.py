# ctest: LABEL clients TIMEOUT 900 TAKES 60
"""rules/transfers.txt through both Senders, with the real coordinator and outbox, on each server."""

import decimal
import hashlib
import uuid

from bank import ACCOUNT
from rule_tables import rows
from waiting import eventually

RULES = rows("transfers", 7)
ENDINGS = """SELECT DISTINCT ON (j.subject) j.subject,
                    concat_ws(' ', CASE j.state WHEN 'ready' THEN 'later' ELSE j.state END, (l.health).code)
               FROM lease.journal j JOIN lease.lease l ON (l.kind, l.lease) = (j.kind, j.subject)
              WHERE j.kind = %s AND j.event IN ('finished', 'failed', 'released') ORDER BY j.subject, j.number"""


def payee_of(number, rule):
    return f"{number:02}.{'blind' if rule[2] == '-' else 'asks'}.{rule[3]}"


def key_of(number, reference):
    return str(uuid.UUID(bytes=hashlib.sha256(f"{number} {reference}".encode()).digest()[:16], version=4))


def prepare(month):
    """Returns the reference of each rule's transfer."""
    references = {}
    for month.period in ("redone", "2026-06"):
        own = {
            payee_of(*pair): pair[1]
            for pair in enumerate(RULES)
            if (pair[1][1] == "redone") == (month.period == "redone")
        }
        month.earn({one: rule[1].replace("redone", "70") for one, rule in own.items() if rule[1] != "unsent"})
        assert (month.compute(), month.release()) == ("finished", "finished")
        for payee, (record, due, *_) in own.items():
            references[payee] = f"{month.run}/{payee}"
            if due == "unsent":
                (events := month.place.events()).send(month.kind, "request", references[payee], {})
                events.flush()
            if record != "-":
                values = (
                    month.run,
                    payee,
                    record.split()[0],
                    "60" if "other" in record else "-5" if "negative" in record else "70",
                    25 * ("spent" in record),
                    int("earlier" not in record),
                )
                month.app.query(
                    "INSERT INTO leasehold_transfer (run, payee, state, amount, sends, generation, fence, key_number, "
                    "failures) VALUES (%s, %s, %s, %s, %s, %s, 0, 0, 0)",
                    *values,
                )
    month.app.query(
        "UPDATE leasehold_job SET state = 'mixed' WHERE run = %s AND part = ''", month.run.replace("2026-06", "redone")
    )
    return [references[payee_of(*pair)] for pair in enumerate(RULES)]


def observe(month, reference, due):
    keys = {"find": "find", key_of(0, reference): "send", key_of(1, reference): "send+"}
    calls = [keys[call] for call in month.bank.calls[reference]]
    calls += ["write"] * len(month.app.query("SELECT 1 FROM booked WHERE reference = %s", reference))
    found = month.app.query(
        "SELECT state, amount FROM leasehold_transfer WHERE run = %s AND payee = %s", *reference.rsplit("/", 1)
    )
    after = [state + " other" * (decimal.Decimal(amount) != decimal.Decimal(due)) for state, amount in found]
    return [" ".join(calls) or "-", *(after or "-")]


def test_each_rule(month):
    references = prepare(month)
    by_reference = dict(zip(references, RULES, strict=True))
    month.bank.fate = lambda reference: by_reference[reference][3].replace("broken", "ok")
    month.bank.lookup = lambda reference: by_reference[reference][2]
    month.payer.work(month.kind, "payee", True)
    query = month.place.database.query
    eventually(lambda: len(query(ENDINGS, [month.kind])) == len(RULES), 90, "each has had an attempt", every=0.2)
    endings = dict(query(ENDINGS, [month.kind]))
    assert [
        [*rule[:4], *observe(month, reference, rule[1] if rule[1][-1].isdigit() else "70"), endings[reference]]
        for reference, rule in by_reference.items()
    ] == RULES
    assert query("SELECT 1 FROM lease.journal j WHERE strpos(j::text, %s) > 0", [ACCOUNT]) == []
    assert month.app.query("SELECT 1 FROM leasehold_transfer WHERE detail LIKE %s", f"%{ACCOUNT}%")
