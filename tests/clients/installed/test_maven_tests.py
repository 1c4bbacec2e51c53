"""`mvn test` in a clone runs each of the Java client's own tests, and those of the Spring kit on H2."""

import re

from maven import copy, mvn
from own_suites import java_test_classes

SPRING = ["shop.BatchShapesTest", "shop.EditsTest", "shop.JobKitTest", "shop.LoopShapesTest"]


def test_mvn_test__runs_every_class(tmp_path):
    for folder in ("clients/java", "tests/clients/rules", "tests/clients/jobs/java", "coordinator/cli/appdb/queries"):
        copy(folder, tmp_path)
    mvn(tmp_path / "clients/java", "test")
    reports = [one.read_text() for one in tmp_path.glob("clients/java/tests/target/surefire-reports/*Test.txt")]
    passed = [
        re.search(r"Tests run: [1-9]\d*, Failures: 0, Errors: 0, Skipped: 0, .* in (\S+)", one) for one in reports
    ]
    expected = java_test_classes() + SPRING
    assert sorted(one[1] for one in passed) == sorted(expected)
