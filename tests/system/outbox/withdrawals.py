"""Withdraws deletions from an outbox, and counts the rows that this reads."""

import secrets

from forwarding import WHO, record, stuck
from leasectl import Leasectl
from waiting import eventually


def outbox(place, app, *words):
    return Leasectl.of(place, app_database=app.url)("outbox", *words, "-o", "json")


def names(done):
    return sorted(name for name, _ in done)


def count_rows_read(app):
    """By all sessions of MySQL. PostgreSQL publishes its counts too late."""
    return sum(int(one) for _, one in app.query("SHOW GLOBAL STATUS LIKE 'Handler_read%%'")) if app.is_mysql else 0


def check_withdrawal(place, app, client, count, has_bundles):
    kind, keys = f"files-{secrets.token_hex(3)}", [f"파일 {n:05}" for n in range(count)]
    place.ctl("kind", "add", kind, "--mode", "pool", "--budget", *[500, "--bundle", 100] if has_bundles else [5])
    session, forwarder = app.session(), app.forwarder(place)
    session.ask("enqueue_all", kind, keys, None, None)
    session.enqueue(kind, "trash", delay=3600).commit()
    eventually(lambda: len(app.keys("serial IS NOT NULL")) == min(len(keys), 20000), 120)
    done = record(client, kind)
    eventually(lambda: any((row["problem"], row["subject"]) == ("paused", kind) for row in place.ctl_json("stuck")), 60)
    eventually(lambda: len(app.keys()) == len(keys) + 1 - len(done) and done, 120)
    saved = sorted({*keys, "trash"} - set(names(done)))
    if has_bundles:
        assert forwarder.stop()
    assert "outbox withdraw" in Leasectl.of(place)("cancel", "--kind", kind, "--dry-run").err

    for words in ["--dry-run"], WHO, WHO:
        before = count_rows_read(app)
        assert sorted(row["key"] for row in outbox(place, app, "withdraw", kind, *words).check(0).json) == saved
        assert words is WHO or not has_bundles or count_rows_read(app) - before < 2 * count + 2000
    assert app.keys("serial IS NULL AND due_at > '5000-01-01'") == saved
    assert stuck(place, app)["outbox_withdrawn"]["detail"].startswith(f"{len(saved)} rows")
    assert (
        f"outbox withdraw {kind} --dry-run"
        in next(row for row in place.ctl_json("stuck") if (row["problem"], row["subject"]) == ("paused", kind))[
            "detail"
        ]
    )
    app.forwarder(place)
    place.ctl("kind", "set", kind, "--budget", 100000)
    place.ctl("resume", kind, *WHO)
    undeleted = saved[2:][:200]
    assert {session.withdraw(kind, key) for key in undeleted} == {"withdrawn"}
    session.enqueue(kind, "new").commit()
    eventually(lambda: "new" in names(done), 60)
    assert not set(saved) & set(names(done))

    if has_bundles:
        outbox(place, app, "withdraw", kind, "--discard", *WHO).check(0)
        eventually(lambda: not app.keys(), 60)
        assert not set(saved) & set(names(done))
    else:
        outbox(place, app, "withdraw", kind, "--requeue", *WHO).check(0)
        eventually(lambda: app.keys() == ["trash"], 60)
        assert names(done) == sorted({*keys, "new"} - set(undeleted)) and app.keys("due_at < '5000-01-01'") == ["trash"]
