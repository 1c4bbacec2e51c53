"""Spring Boot 3 and 4 each have their own job listener."""

import subprocess

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from spring_builds import compile_java, join, libraries, starter

WIRING = """public class Main {
    @org.springframework.context.annotation.Bean leasehold.spring.%s lease() { return null; }
    public static void main(String[] words) { org.springframework.boot.SpringApplication.run(Main.class); }
}"""


@pytest.mark.parametrize(("built_for", "run_on"), [(3, 4), (4, 3)])
def test_listener__of_the_other_version_names_the_right_one(tmp_path, built_for, run_on):
    names = {3: "LeasedJobListener", 4: "LeasedJobListener6"}
    (tmp_path / "Main.java").write_text(WIRING % names[built_for])
    classes = compile_java("wiring", [tmp_path / "Main.java"], starter() + libraries(built_for))
    java = [*JAVA, *JVM_QUICK, "-cp", join([classes, *starter(), *libraries(run_on)]), "Main"]
    done = subprocess.run(java, capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 1 and f"use leasehold.spring.{names[run_on]} with" in done.stdout, done.stdout
