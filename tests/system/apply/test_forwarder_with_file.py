# ctest: LABEL kafka,sanitize,slow TIMEOUT 900 TAKES 120
"""A forwarder that has the set-up file: it purges the gate, and tells the coordinator how its outbox stands."""

import uuid

from leasectl import NO, YES
from waiting import eventually


def listed(place, problem):
    return {row["subject"] for row in place.ctl_json("stuck", "--problem", problem, "-n", "1000", ok=(YES, NO))}


def test_forwarder__is_missed_until_it_runs_and_tells_of_refused_rows(place, shop):
    shop.set_up(place)
    eventually(lambda: listed(place, "no_forwarder") >= {shop.files, shop.transfers}, 60)
    shop.user.forwarder(place, app_setup=shop.file)
    eventually(lambda: not listed(place, "no_forwarder") & {shop.files, shop.transfers}, 60, "its idle kinds are heard")
    shop.user.session().enqueue(shop.files, "a.png", delay=3600).commit()
    shop.admin.query(f"UPDATE {shop.admin.table} SET payload = %s", '{"a": 1, "a": 2}')
    shop.admin.make_due()
    eventually(lambda: shop.files in listed(place, "outbox_refused"), 60)


def test_forwarder__purges_only_effects_below_the_floor_and_past_their_time(place, shop):
    shop.set_up(place)
    table = "leasehold_effect" if shop.is_mysql else "lease_gate.effect"
    call = "CALL lease_gate.`require`" if shop.is_mysql else "SELECT lease_gate.require"
    for key, fence, days in [("old", 5, 401), ("recent", 6, 399), ("above", 2000, 401)]:
        session = shop.user.session()
        session.query("SET @lease_gate_database = DATABASE()" if shop.is_mysql else "SELECT 1")
        session.query(f"{call}(%s, %s, %s, %s)", key, fence, str(uuid.uuid4()), key)
        session.commit()
        shop.admin.query(f"UPDATE {table} SET admitted_at = now() - INTERVAL '{days}' DAY WHERE fence = {fence}")
    place.database.query("SELECT setval('lease.fence', greatest(3000, last_fence)) FROM lease.installation")
    place.database.query("UPDATE lease.retention SET fence_floor = 1000")
    shop.user.forwarder(place, app_setup=shop.file)
    eventually(lambda: sorted(shop.admin.query(f"SELECT fence FROM {table} WHERE fence > 0")) == [(6,), (2000,)], 60)
