"""Two builds in different folders, at different times, give the same packages byte for byte: what `./dev package check` says."""
import subprocess

import pytest

from debian import ROOT

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.needs("packages")]


def test_packages_are_the_same_from_another_folder():
    done = subprocess.run([ROOT / "dev", "package", "check"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=2900, check=False)
    print(done.stdout)
    assert done.returncode == 0, done.stdout
