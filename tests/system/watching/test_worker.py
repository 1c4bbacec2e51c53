"""lease-worker tells Prometheus what became of its items, and how often a gate turned it away."""
import urllib.request

from inbox import Inbox
from processes import free_port
from prometheus import promtool
from waiting import eventually
from workers import LeaseWorker


def test_a_worker_s_items_are_counted_by_what_became_of_them(small_place, postgres):
    small_place.coordinator(session_timeout_ms=30000).start()
    port, events = free_port(), small_place.events()

    def metrics():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as answer:
            return answer.read().decode()

    database = postgres.create_database("inbox")
    try:
        with Inbox(database) as inbox:
            inbox.answers.extend([(409, {}), (400, {})])      # a gate that has seen more, and a message that is no good
            worker = LeaseWorker(small_place, "w1", "delivery", delivery_url=inbox.url, metrics=f"127.0.0.1:{port}", concurrency=1, ttl_ms=300000).start()
            for number in range(3):
                events.send("delivery", "request", f"m{number}", {"payload": {"n": number}})
            events.flush()
            eventually(lambda: 'lease_worker_items_total{outcome="finished"} 2\n' in metrics(), 120, "two are delivered")
            told = metrics()
            assert 'lease_worker_items_total{outcome="failed"} 2\n' in told and "lease_worker_effects_refused_total 1\n" in told, told
            assert promtool("check", "metrics", text=told) == (0, "")
            assert worker.child.stop(60) and worker.child.returncode() == 0
    finally:
        database.drop()
