"""The code of the trash pages does not deadlock with its workers."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from file_service import ACCOUNTS, GONE, Service, django, site_of, spring


@pytest.mark.parametrize("server", ["postgresql", "mariadb", "mysql"])
@pytest.mark.parametrize("framework", [django, spring])
def test_lock_order(request, framework, server):
    """Four hosts replace and undelete the same few files, while their workers delete bundles of them."""

    def use(number, host):
        answers = []
        for turn in range(150):
            account = ACCOUNTS[(number + turn // 7) % 2]
            answers.append(host.call(f"upload {account} name-{turn % 2} 1"))
            if keys := site.keys(f"NOT live AND account_id = {account}"):
                site.end_delay(keys[0])
                verb = "undelete" if turn % 2 else "trash"
                answer = host.call(f"{verb} {account} {keys[0]}")
                answers.append(re.sub(f".*({GONE}|TooLate|FileExists|DuplicateKey).*", "ok", answer))
                site.end_delay(keys[-1])
        return answers

    with site_of(Service, framework, server, request) as site:
        site.place.ctl("kind", "set", "files", "--bundle", "20")
        site.app.forwarder(site.place)
        with ThreadPoolExecutor(4) as threads:
            hosts = [site.host() for _ in range(4)]
            assert {answer for answers in threads.map(use, range(4), hosts) for answer in answers} == {"ok"}
        site.settle()
        assert len(site.keys()) <= 4
        with open(site.log.name, encoding="utf-8") as log:
            assert "deadlock" not in log.read().lower()
