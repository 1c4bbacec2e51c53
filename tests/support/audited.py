"""A place with a running coordinator, for a whole file or worker, that is audited at the end."""

import contextlib

from audit import Books
from fixtures import folder_of, given_postgres
from harness import Place
from leasectl import small_topics
from selection import is_default_suite


def file_or_worker(config, **_):
    """A fixture's scope. In the default suite, a place's start and audit take longer than the few tests of a file."""
    return "session" if is_default_suite(config) else "module"


@contextlib.contextmanager
def audited_place(request, kafka, build, area, statements=()):
    """`area` names the folder of the logs, if several files share the place."""
    folder = folder_of(request, build, f"{area}-{request.getfixturevalue('worker_id')}")
    with contextlib.closing(Place(given_postgres(), kafka, build, folder)) as place:
        place.copy_schema()
        for statement in statements:
            place.database.query(statement)
        small_topics(place).coordinator().start()
        yield place
        place.wait_idle()
        found = Books(place).audit()
        assert found.code == 0, found
