# ctest: LABEL histories TIMEOUT 5400 TAKES 900 BUSY
"""Over several months, each seller of the examples gets exactly what they have earned. README.md has more."""

import pytest

from earnings_search import EarningsSearch, random_steps
from outboxes import app_on
from shop_deployment import ShopDeployment

STACKS = ["python on postgresql", "java on mysql", "python on mysql", "java on postgresql"]
KNOWN = {
    "changed-before-approval": "month sales:0 pay",
    "corrected-and-redone": "month sales:0 timer correct redo:0 pay",
    "carried-and-redone": "month pay month pay rates redo:1 pay",
    "reworded": "month pay deploy timer sales:0",
    "last-compared-month": "month month month pay sales:2 month",
    "redo-of-an-old-month": "month month month month month pay rates redo:4",
}
SAMPLE = "month approve sales:0 timer correct redo:0 pay advice month backup pay restore pay interrupted rates redo:1"


@pytest.fixture
def check(request, postgres, kafka, build, folder, seeded):
    def check(steps, stack, sellers):
        client, _, server = stack.split()
        with app_on(server, request) as app, ShopDeployment((postgres, kafka, build), folder, app, client) as shop:
            failures = EarningsSearch(shop, steps, seeded, sellers).run()
        (folder / "failures.txt").write_text("\n".join(failures))
        shortest = {line.partition(":")[0]: line for line in sorted(failures, key=len, reverse=True)}
        if failures:
            summary = f"{len(failures)} failures in: {' '.join(steps)}"
            pytest.fail("\n".join([summary, *shortest.values()]), pytrace=False)

    return check


@pytest.mark.parametrize("stack", ["python on postgresql", "java on mariadb"], ids=["django-shop", "spring-shop"])
def test_sample(check, stack):
    check(SAMPLE.split(), stack, sellers=24)


@pytest.mark.slow
@pytest.mark.parametrize("stack", STACKS[:2], ids=["django-shop", "spring-shop"])
@pytest.mark.parametrize("name", KNOWN)
def test_known_order(check, name, stack):
    check(KNOWN[name].split(), stack, sellers=100)


@pytest.mark.slow
@pytest.mark.parametrize("number", range(len(STACKS)))
def test_random_order(check, seeded, number):
    check(random_steps(seeded, months=4), STACKS[number], sellers=100)
