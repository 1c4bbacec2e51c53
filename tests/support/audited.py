"""A place with a running coordinator, for a whole file of tests, that is audited at the end."""

import contextlib

from audit import Books
from fixtures import folder_of
from harness import Place
from leasectl import small_topics


@contextlib.contextmanager
def audited_place(request, postgres, kafka, build, statements=()):
    with contextlib.closing(Place(postgres, kafka, build, folder_of(request, build))) as place:
        place.ctl("migrate")
        for statement in statements:
            place.database.query(statement)
        small_topics(place).coordinator().start()
        yield place
        place.wait_idle()
        found = Books(place).audit()
        assert found.code == 0, found
