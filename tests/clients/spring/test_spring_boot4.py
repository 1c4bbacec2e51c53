"""All of test_spring_transactions.py on Spring Boot 4, with Spring Batch 6 and Hibernate 7."""

import subprocess

import pytest

from applications import Application
from java_client import JAVA
from kafka import JVM_QUICK
from spring_builds import compile_java, join, libraries, starter
from test_spring_transactions import *  # noqa: F403


@pytest.fixture(scope="module")
def app(place):
    with Application(place, "jpa", boot=4) as app:
        yield app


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
