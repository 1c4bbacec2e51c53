"""lease.enqueue requests an item exactly once, across kills of the coordinator and the database."""

from place import Place
from postgres import Postgres
from system import temporary_folder
from waiting import eventually

ENQUEUE = "SELECT count(lease.enqueue('delivery', %s || i)) FROM generate_series(1, 500) i"
SERVING_WAITS = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'advisory' AND query LIKE '%serve_enqueued%'"


def test_enqueue__survives_kills_in_the_middle_of_a_decision(kafka, build, folder):
    with temporary_folder(in_memory=True) as data:
        server = Postgres(f"{data}/postgres")
        server.start()
        try:
            place = Place(server, kafka, build, folder).prepare()
            database, coordinator = place.database, place.coordinator().start()
            for victim in (coordinator, server):
                application = database.connect()
                application.autocommit = False
                application.cursor().execute("SELECT pg_advisory_xact_lock(1279611205, 1);" + ENQUEUE, ("uncommitted",))
                database.query(ENQUEUE, (type(victim).__name__,))
                eventually(lambda: database.value(SERVING_WAITS), 60, "requests are taken and wait for the journal")
                victim.kill()
                application.close()
                database.forget_connection()
                victim.start()
                eventually(lambda: database.value("SELECT count(*) FROM lease.enqueued") == 0, 60, "all are decided")
            place.wait_idle()
            results = place.reader("lease.results")
            results.read_all()
            expected = [f"{name}{i}" for name in ("Coordinator", "Postgres") for i in range(1, 501)]
            assert sorted(record.value["lease"] for record in results.records) == sorted(expected)
            place.close()
        finally:
            server.stop()
