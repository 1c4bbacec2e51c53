"""The random race, with results that go to a fenced table on connections that no client sees."""

import contextlib
import functools
from types import SimpleNamespace

import pytest

from frameworks import client_of, leasehold
from holders import ScriptHolder, StoppedError
from races import Race, begin, levels_of, new_chance
from shops import run_on

CONFLICTS = ("40001", "40P01", 1020, 1213)


class BareWriter:
    """leasectl holds the run. Its results are written at any isolation level, without a call of verify."""

    def __init__(self, place, shop):
        self.holder, self.shop = ScriptHolder(place, shop), shop

    @contextlib.contextmanager
    def run(self, name, resources, chance, **terms):
        with self.holder.run(name, resources, chance, **terms) as run:
            yield SimpleNamespace(fence=run.fence, transaction=functools.partial(self._transaction, chance))

    @contextlib.contextmanager
    def _transaction(self, chance):
        with contextlib.closing(self.shop.connect()) as connection:
            try:
                begin(self.shop, connection, chance.choice(levels_of(self.shop)))
                yield functools.partial(run_on, connection)
                run_on(connection, "COMMIT")
            except connection.Error as error:
                code = getattr(error, "pgcode", None) or error.args[0]
                if code not in ("LE101", 1644, *CONFLICTS) or leasehold.RowLeased.find(error):
                    raise
                raise StoppedError("conflict" if code in CONFLICTS else "LeaseLost", error) from error


@pytest.fixture
def race(place, shop):
    with client_of(place) as operator:
        yield Race(BareWriter(place, shop), operator, shop, new_chance())


@pytest.mark.parametrize("claims", [20, 300])
def test_fenced_table__takes_no_result_over_changed_rows(place, shop, race, claims):
    place.ctl("guard", "fence", "payout", "--app-database", shop.url)
    try:
        race.play(lambda race: race.has_seen(claims)).check()
    finally:
        place.ctl("guard", "remove", "--fenced", "payout", "--app-database", shop.url)


def test_checker__finds_wrong_results_in_a_table_that_is_not_fenced(race):
    assert race.play(Race.wrong_claims).wrong_claims()
