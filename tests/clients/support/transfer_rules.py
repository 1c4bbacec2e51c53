"""What the words of rules/transfers.txt stand for."""

import decimal
import hashlib
import time
import uuid

KEYS_LAST_S = 86400


def sends_of(reference):
    """The name of a call of `send`, by its key."""
    references = {"send": (0, reference), "send+": (1, reference), "send2": (0, f"{reference}/payment-2")}
    digests = {name: hashlib.sha256("{} {}".format(*parts).encode()).digest() for name, parts in references.items()}
    return {str(uuid.UUID(bytes=digest[:16], version=4)): name for name, digest in digests.items()}


def remembered_of(record):
    """What the coordinator remembers. The record has the fence 1."""
    begun = {"payment": 1, "amount": "70", "sendable_since": int(time.time()) - 60}
    facts = {
        "retried": {"reopened": True, "retried_after": 1},
        "used": {"reopened": True, "retried_after": 0},
        "stopped": {"stopped": True},
        "copied": {"payment": 2, "amount": "60"},
        "uncopied": {"payment": 2},
        "outdated": begun | {"reported_fence": 2},
        "paid": begun | {"reported_fence": 2, "spent": True},
        "current": begun | {"reported_fence": 1},
    }
    return next((facts[word] for word in record.split() if word in facts), {})


def store_record(query, prefix, run, payee, record, fence=1):
    """`prefix` is that of the tables' names."""
    state, *words = record.split()

    def choose(otherwise=None, **values):
        return next((values[word] for word in words if word in values), otherwise)

    def insert(table, **values):
        columns, marks = ", ".join(values), ", %s" * len(values)
        query(
            f"INSERT INTO {prefix}{table} (run, payee, {columns}) VALUES (%s, %s{marks})", run, payee, *values.values()
        )

    payment, now = choose(1, second=2, upheld=2), int(time.time())
    sequel = choose(resent="begun", repaid="confirmed", doubted="disputed")
    insert(
        "transfer",
        state=state,
        amount=choose("70", other="60", negative="-5", lost="0"),
        sends=choose(0, spent=25),
        generation=1,
        fence=fence,
        key_number=choose(0, rekeyed=1),
        failures=0,
        receipt=choose(same="r-notice", own="r-own"),
        payment=payment,
        keyed_at=choose(young=now - 60, old=now - KEYS_LAST_S // 2 - 60, future=now + 3600),
        verdict=choose(elsewhere="paid_elsewhere", upheld="paid_elsewhere", early="stopped"),
        noticed=int(bool(sequel)) or choose(0, second=1, noticed=1, certain=1),
    )
    if "gap" in words:
        note, name = '{"sendable_since": 1780000000}', f"%~released/%/{run.rpartition('/')[2]}"
        query(f"UPDATE {prefix}job SET last_position = %s WHERE run LIKE %s", note, name)
    if payment == 2:
        insert("return", payment=1, receipt="r-returned", reason="", sequel=choose(upheld="sent"))
    if sequel or choose(noticed=True, certain=True):
        noticed_by = "ann" if sequel else choose(certain="ann")
        insert("return", payment=payment, receipt="r-notice", reason="closed", noticed_by=noticed_by, sequel=sequel)


def describe(rows, due, answer):
    """The column `after`, from the record's state, amount, payment and key number."""
    words = (
        state
        + " other" * (decimal.Decimal(amount) != decimal.Decimal(due))
        + {1: "", 2: " second", 3: " third"}[payment]
        + (" rekeyed" if answer == "closed" and key_number else "")
        for state, amount, payment, key_number in rows
    )
    return next(words, "-")
