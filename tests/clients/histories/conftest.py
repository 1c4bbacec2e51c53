"""The seed of both searches."""

import os
import random

import pytest


@pytest.fixture
def seeded(request):
    if "LEASE_TEST_HISTORY" in os.environ:
        pytest.skip("LEASE_TEST_HISTORY asks for one history alone")
    seed = os.environ.get("LEASE_TEST_SEED", "1")
    print(f"LEASE_TEST_SEED={seed}")
    return random.Random(f"{seed} {request.node.name}")
