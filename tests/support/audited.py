"""A place with a running coordinator, for a whole file or worker, that is audited at the end."""

import contextlib

from audit import Books
from fixtures import folder_of, given_postgres
from harness import Place
from leasectl import small_topics


@contextlib.contextmanager
def audited_place(request, kafka, build, statements=(), **settings):
    folder = folder_of(request, build, request.getfixturevalue("worker_id"))
    with contextlib.closing(Place(given_postgres(), kafka, build, folder)) as place:
        place.copy_schema()
        for statement in statements:
            place.database.query(statement)
        small_topics(place).coordinator(**settings).start()
        yield place
        place.wait_idle()
        found = Books(place).audit()
        assert found.code == 0, found
