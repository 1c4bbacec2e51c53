"""test_spring_connections.py and the text of watched values, on MySQL itself."""

import pytest

from connections_runner import check
from digest_texts import check_text

pytestmark = pytest.mark.repeats


def test_connections(place, request, mysql_server):
    check(place, mysql_server, 4, request)


@pytest.mark.parametrize("driver", ["mysql", "mariadb"])
def test_watched_values__are_the_servers_text(mysql_server, driver):
    check_text(mysql_server, driver)
