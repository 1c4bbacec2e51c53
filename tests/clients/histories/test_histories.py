"""No order of events pays a payee twice, or after a stop. README.md says how to run one history alone."""

import os
import secrets

import pytest

import history_events
from accounts import Bank
from deployment import Deployment
from outboxes import app_on
from search import Search

pytestmark = [pytest.mark.early, pytest.mark.timeout(5400)]

STACKS = ["python on postgresql", "java on mysql", "python on mysql", "java on postgresql"]
EXAMPLE = "python on postgresql: plain release backup cancel restore work"
SHORT_ENOUGH = 3
SAMPLES = [
    ("restored", "python on postgresql", 5),
    ("adopted", "java on mariadb", 5),
    ("older-backup", "python on mariadb", 0),
    ("merged", "python on postgresql", 0),
    ("undecided-and-dismissed", "python on mariadb", 0),
    ("adopted-and-restored", "python on postgresql", 40),
    ("restored-and-adopted", "java on postgresql", 0),
    ("repeated-and-adopted", "python on postgresql", 0),
    ("upgraded-and-restored", "python on mysql", 0),
    ("returned-and-restored", "java on mariadb", 0),
    ("purged-and-restored", "java on postgresql", 0),
    ("both-restored", "python on postgresql", 0),
    ("jumped", "python on mariadb", 5),
    ("redo-forgotten", "python on postgresql", 0),
    ("paused", "python on postgresql", 0),
    ("both-lost", "python on postgresql", 0),
    ("both-lost-after-a-redo", "python on mariadb", 0),
    ("both-lost-when-sealed", "java on mariadb", 0),
    ("paid-by-hand-in-a-redo", "java on postgresql", 0),
    ("cancelled-and-dismissed", "python on postgresql", 0),
    ("closed", "python on mariadb", 0),
    ("closed-when-sealed", "python on postgresql", 0),
    ("unbooked-and-adopted", "python on mariadb", 0),
    ("retried-before-a-verdict", "python on postgresql", 0),
    ("rechecked", "java on postgresql", 0),
    ("short-restore", "python on postgresql", 0),
    ("short-older-backup", "python on mariadb", 0),
    ("short-both-restored", "python on postgresql", 0),
    ("short-jump", "python on mariadb", 0),
]


@pytest.fixture
def check(request, postgres, kafka, build, folder):
    def live_through(month, stack):
        client, _, server = stack.split()
        (own := folder / secrets.token_hex(3)).mkdir()
        with (
            app_on(server, request) as app,
            Bank() as bank,
            Deployment((postgres, kafka, build), own, app, client, bank) as deployment,
        ):
            deployment.set_up(is_released="upgrade" in month.steps)
            failures = Search(deployment, month).run()
        lines = (f"{rule} ({account}): {month.describe(one)}\n" for one, rule, account in failures)
        (own / "failures.txt").write_text("".join(lines))
        return failures

    def check(month, stack):
        failures = live_through(month, stack)
        summary = f"{len(failures)} failures in {len(month.histories)} histories"
        print(summary)
        if not failures:
            return
        if len(failures[0][0]) > SHORT_ENOUGH and len(month.histories) > 1:
            failures = live_through(history_events.shortenings(month, failures[0][0]), stack) or failures
        shortest, rule, _ = failures[0]
        pytest.fail(f"{summary}. {rule}\nLEASE_TEST_HISTORY='{stack}: {month.describe(shortest)}'", pytrace=False)

    return check


def test_one_history(check):
    stack, _, text = os.environ.get("LEASE_TEST_HISTORY", EXAMPLE).partition(":")
    check(history_events.parse(text), stack)


@pytest.mark.default_for(
    "repeated-and-adopted",
    "redo-forgotten",
    "unbooked-and-adopted",
    "short-restore",
    "short-older-backup",
    "short-both-restored",
    "short-jump",
)
@pytest.mark.parametrize(("name", "stack", "more_payees"), SAMPLES, ids=[name for name, *_ in SAMPLES])
def test_sample(check, seeded, name, stack, more_payees):
    check(history_events.known_month(name, seeded, more_payees), stack)


def test_purge(check, seeded):
    check(history_events.known_month("purged", seeded, 60), "python on postgresql")


@pytest.mark.parametrize("number", range(len(STACKS)))
def test_each_pair_of_a_payees_events(check, seeded, number):
    check(history_events.payee_pairs(seeded, has_opening=number >= 2, half=number % 2), STACKS[number])


@pytest.mark.parametrize("order", history_events.month_orders(), ids="-".join)
def test_each_pair_of_the_months_events(check, seeded, order):
    stack = STACKS[history_events.month_orders().index(order) % len(STACKS)]
    check(history_events.random_month(history_events.steps_around(order, seeded), seeded, 80), stack)


@pytest.mark.parametrize("order", history_events.loss_orders(), ids="-".join)
def test_each_order_of_three_losses(check, seeded, order):
    """Each stack meets each loss in each position."""
    losses = sorted({loss for one in history_events.loss_orders() for loss in one})
    stack = STACKS[sum(map(losses.index, order)) % len(STACKS)]
    check(history_events.random_month(history_events.steps_around(order, seeded), seeded, 40), stack)


@pytest.mark.parametrize("loss", history_events.MORE_LOSSES)
def test_another_loss_after_a_redo(check, seeded, loss):
    stack = STACKS[history_events.MORE_LOSSES.index(loss) % len(STACKS)]
    check(history_events.random_month(history_events.steps_around(["redo", loss], seeded), seeded, 60), stack)
