"""Runs hosts/clouds.py: the storage classes of django-storages, each before an emulator of its cloud."""

from pathlib import Path

import pytest

from emulators import emulated, programs
from processes import run
from python_client import compiled_client


@pytest.mark.default_for("s3-media")
@pytest.mark.parametrize("location", ["", "media"])
@pytest.mark.parametrize("cloud", ["s3", "google", "azure"])
def test_storage(tmp_path, cloud, location):
    with emulated(cloud, tmp_path) as environment:
        environment |= {"PYTHONPATH": str(compiled_client()), "CLOUD": cloud, "LOCATION": location}
        said = run([programs(cloud) / "python", Path(__file__).parent / "hosts/clouds.py"], env=environment)
    assert "Ran 16 tests" in said
