"""A chunk that is marked for rollback, in each line of Spring Batch."""

from pathlib import Path

import pytest

from kafka import jars
from royalties import java_sources
from spring_builds import kit, libraries, run_junit, starter


@pytest.mark.parametrize("batch", ["5", "6.0", "6.1"])
def test_rollback_only(batch):
    boot = 3 if batch == "5" else 4
    older = sorted(Path(jars(name="spring-batch-6.0")).glob("spring-batch-*.jar")) if batch == "6.0" else []
    others = [jar for jar in libraries(boot) if not (older and jar.name.startswith("spring-batch-"))]
    environment = {"DATABASE": "jdbc:h2:mem:shapes;DB_CLOSE_DELAY=-1;USER=sa"}
    assert run_junit(java_sources(boot), starter() + kit() + older + others, ["RollbackOnlyTest"], environment) == 4
