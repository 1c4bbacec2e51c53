"""What the tests of Spring's pins share."""

from waiting import eventually

TABLES = [
    "CREATE TABLE contract (name varchar(100) PRIMARY KEY, rate int NOT NULL)",
    "CREATE TABLE payout (name varchar(100), part int, rate int)",
    "CREATE TABLE album (id int PRIMARY KEY, rate int NOT NULL)",
]


def outlasts_renewals(place, app, name, form):
    with app.waiting(name, f"run({form}(pay wait))", ttl=9) as answer:
        expiries = set()
        query = "SELECT lease_until FROM lease.lease WHERE lease = %s"
        eventually(lambda: expiries.add(place.database.value(query, [name])) or len(expiries) > 2, every=0.2)
    assert (answer["error"], app.rates(name)) == (None, [70]), answer
