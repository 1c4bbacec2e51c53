"""Kinds that are added and changed while coordinators run."""

from leasectl import DATA, PERMISSION, USAGE, YES, Leasectl
from stage import Stage
from waiting import eventually

INSERT = "INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary) VALUES (%s, %s, 60000, 60000, '')"
PROOF = {"holder": "h", "fence": 1, "claim_id": "0b7e7a5c-0000-4000-8000-000000000001", "token": "0" * 64}


def test_kind__reaches_two_running_coordinators_without_losing_a_message(small_place):
    place, ctl, database = small_place, Leasectl.of(small_place), small_place.database
    second = place.coordinator(lanes=1).start(wait=False)
    stage = Stage(place, lanes=1)
    both = [stage.coordinator, second]
    owners = "SELECT count(DISTINCT owner) FROM lease.partitions"
    eventually(lambda: database.value(owners) == 2, 60)

    # These renewals arrive before the next poll of the kinds. The kind has no topic yet.
    database.query(INSERT, ["by-sql", "run"])
    for number in range(20):
        stage.events.send("by-sql", "renew", f"r{number}", PROOF)
    stage.events.flush()
    place.wait_idle()
    assert database.value("SELECT count(*) FROM lease.dead_letters") == 0
    eventually(lambda: all("kind waits for its topic" in one.log_text() for one in both))

    ctl("kind", "add", "thumbnail", "--mode", "pool").check(YES)
    for number in range(50):
        stage.events.send("thumbnail", "request", f"i{number}", {})
    stage.events.flush()
    eventually(lambda: database.value("SELECT count(*) FROM lease.leases WHERE kind = 'thumbnail'") == 50, 60)

    ctl("topics", "apply", "--kind", "by-sql").check(YES)
    ctl("run", "by-sql/a", "--", "true").check(YES)
    eventually(lambda: all(one.is_ready() and one.log_text().count("kind added") == 2 for one in both))
    assert any('lease_answers_total{kind="thumbnail"' in one.get("/metrics")[1] for one in both)
    assert all(one.stop() for one in both)


def test_kind__settings_are_stored_or_refused_with_the_cause(bare_place):
    ctl = Leasectl.of(bare_place)
    ctl("migrate").check(YES)
    for line, code, text in [
        ("add a", USAGE, "--mode"),
        ("add A --mode run", USAGE, "lower-case"),
        ("add a --mode run --ttl 2h", DATA, "--ttl-max"),
        ("add a --mode run --attempts 2", DATA, "only to pool"),
        ("add a --mode run --rate 2", DATA, "only to pool"),
        ("add a --mode pool --bundle 1001", DATA, "1000"),
        ("add a --mode pool --covers B", DATA, "--covers must"),
        ("add cleanup --mode pool", DATA, "already exists"),
        ("set a --ttl 1s", USAGE, "unknown kind"),
        ("set cleanup", USAGE, "no setting"),
    ]:
        assert text in ctl("kind", *line.split()).check(code).err
    reader = Leasectl.of(bare_place, database=bare_place.database.login("lease_reader"))
    assert "lease_owner" in reader("kind", "add", "a", "--mode", "run").check(PERMISSION).err
    assert bare_place.prefix + "a.events" not in bare_place.kafka.topics()

    for line in [
        "add a --mode pool --ttl 2h --ttl-max 3h --keep 90d --covers blob --summary it's",
        "set a --attempts 2 --backoff 2s --backoff-max 1m --covers= --bundle 7",
        "set a --rate 50 --budget 900 --budget-interval 10m",
        "set settlement --require-guarded --finish-after paid",
    ]:
        ctl("kind", *line.split()).check(YES)
    kinds = {row["kind"]: row for row in reader("kind", "ls", "-o", "json").check(YES).json}
    assert kinds["a"] == {
        "kind": "a",
        "mode": "pool",
        "is_paused": False,
        "ttl_ms": 7200000,
        "ttl_max_ms": 10800000,
        "attempts_max": 2,
        "backoff_base_ms": 2000,
        "backoff_max_ms": 60000,
        "keep_final_ms": 90 * 86400000,
        "bundle_max": 7,
        "rate": 50,
        "budget": 900,
        "budget_ms": 600000,
        "brake_after": 10,
        "overdue_after_ms": 12 * 3600000,
        "require_guarded": False,
        "rerun": False,
        "summary": "it's",
    }
    assert (kinds["settlement"]["require_guarded"], kinds["settlement"]["finish_after"]) == (True, "paid")
    assert not ctl("kind", "set", "settlement", "--require-guarded=false", "-o", "json").json[0]["require_guarded"]
