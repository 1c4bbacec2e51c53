"""Runs the JUnit tests of java/: jobs in Spring, in plain JDBC, around Spring Batch and in the kit."""

import pytest

from royalties import royalty_shop
from spring_job_runner import check, junit


@pytest.mark.default
@pytest.mark.repeats
def test_barriers(place, request, postgres):
    """Those that need Spring, Batch or a server. clients/java/tests has the others."""
    tests = [
        "JobTest#aChangedBasisStartsOver",
        "JobTest#aWatchedChangeDoesNotFinish",
        "JobTest#aRestoredDatabaseIsNotPaidAgain",
        "BatchTest#aStepContinuesWithAnotherChunkSize",
        "BatchTest#aChangedBasisStartsOverOrLaunchesNothing",
        "BatchTest#otherItemsStartOver",
        "BatchTest#aLaunchWithoutTheFenceIsRefused",
    ]
    with royalty_shop("any_mysql", request, place) as shop:
        check(place, request, postgres, shop, 3, tests)


@pytest.mark.parametrize(("server", "boot"), [("postgresql", 4), ("any_mysql", 3)])
def test_jobs_and_batch(place, request, postgres, server, boot):
    with royalty_shop(server, request, place) as shop:
        check(place, request, postgres, shop, boot)


@pytest.mark.parametrize("boot", [3, 4])
def test_kit(boot):
    assert junit(boot, ["JobKitTest"], {}) == 4
