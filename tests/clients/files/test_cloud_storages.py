"""Runs hosts/clouds.py: the storage classes of django-storages, each before an emulator of its cloud."""

from pathlib import Path

import pytest

from emulators import emulated, programs
from java_client import ROOT
from processes import run


@pytest.mark.default_for("s3-media")
@pytest.mark.parametrize("location", ["", "media"])
@pytest.mark.parametrize("cloud", ["s3", "google", "azure"])
def test_storage(tmp_path, cloud, location):
    with emulated(cloud, tmp_path) as environment:
        environment |= {"PYTHONPATH": f"{ROOT}/clients/python/src", "CLOUD": cloud, "LOCATION": location}
        said = run([programs(cloud) / "python", "-B", Path(__file__).parent / "hosts/clouds.py"], env=environment)
    assert "Ran 13 tests" in said
