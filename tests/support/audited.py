"""A place with a running coordinator, for a whole file or group of tests, that is audited at the end."""

import contextlib

from audit import Books
from fixtures import folder_of
from harness import GivenPostgres, Place
from leasectl import small_topics


def file_or_group(config, **_):
    """A fixture's scope. The files of a default group share a place, whose start and audit take longer than a test."""
    return "session" if config.option.group else "module"


@contextlib.contextmanager
def audited_place(request, postgres, kafka, build, area, statements=()):
    """`area` names the folder of the logs, if a group shares the place."""
    # Closing a place drops every login that its server object has made, so this one gets its own.
    server = GivenPostgres(postgres.conninfo())
    with contextlib.closing(Place(server, kafka, build, folder_of(request, build, area))) as place:
        place.copy_schema()
        for statement in statements:
            place.database.query(statement)
        small_topics(place).coordinator().start()
        yield place
        place.wait_idle()
        found = Books(place).audit()
        assert found.code == 0, found
