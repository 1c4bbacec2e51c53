"""Compares lease.apply with the reference model, on random commands."""

import pytest

from processes import run


@pytest.mark.default_for("sample")
@pytest.mark.parametrize("options", [("--commands", 10000), ()], ids=["sample", "full"])
@pytest.mark.usefixtures("server")
def test_rules__agree_with_the_model(build, options):
    print(run([f"{build}/tests/sql/model/model_driver", *options]))
