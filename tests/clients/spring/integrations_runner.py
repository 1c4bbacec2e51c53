"""Runs JUnit tests with the starter and the manual's snippets."""

from pages import snippet, snippets
from spring_builds import CLIENTS, kit, kotlin_beans, libraries, run_junit, starter

SPRING = "beans.factory.annotation boot.test.context jdbc.core jdbc.datasource scheduling.annotation stereotype"
IMPORTS = ["java.sql", "java.util", "javax.sql", "leasehold", "leasehold.spring", "org.junit.jupiter.api"]
IMPORTS += [f"org.springframework.{name}" for name in (*SPRING.split(), "transaction.annotation")]
IMPORTS += ["static org.junit.jupiter.api.Assertions"]
PROPERTIES = "logging.level.root=WARN\nspring.batch.job.enabled=false\nspring.data.jpa.repositories.enabled=false\n"


def junit(boot, folder, classes, environment):
    guides = [snippet("spring.md", "bean"), snippet("shedlock.md", "bean")]
    guides += snippets("testing.md", "spring", "unit")
    (folder / "Guides.java").write_text("".join(["package shop;", *(f"import {it}.*;" for it in IMPORTS), *guides]))
    (folder / "schema.sql").write_text('CREATE TABLE bill ("month" text, id int)')
    (folder / "application.properties").write_text(PROPERTIES)
    sources = [*sorted(CLIENTS.glob("spring/junit/*.java")), folder / "Guides.java"]
    return run_junit(sources, starter() + kit() + libraries(boot), classes, environment, [folder, kotlin_beans()[0]])
