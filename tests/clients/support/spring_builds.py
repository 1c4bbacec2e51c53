"""Compiles test applications with the starter, for Spring Boot 3 or 4, once per content and without Maven."""

import hashlib
import re
from pathlib import Path

from cache import cached
from java_client import JAVA, ROOT
from kafka import JVM_QUICK, jars
from processes import run

CLIENTS = Path(__file__).resolve().parents[1]
MODULES = ROOT / "clients/java"
# Without these the payout application starts sooner, and shows that the starter does not need them.
OPTIONAL = re.compile(
    "jooq|mybatis|actuator|health|tracing|brave|micrometer-metrics|spring.*kafka|kotlin|test|junit|^h2-|dbcp|tomcat"
)
WEB = re.compile("tomcat(?!-jdbc|-juli)|servlet|webmvc|web-server|http-converter")
# What a user changes when moving to Spring Boot 4 and Spring Batch 6.
BOOT_4 = {
    r"\bLeasedJobListener\b": "LeasedJobListener6",
    r"\bLeasedWriter\b": "LeasedWriter6",
    r"autoconfigure\.batch\.BatchDataSource": "batch.jdbc.autoconfigure.BatchDataSource",
    r"autoconfigure\.batch\.": "batch.autoconfigure.",
    r"autoconfigure\.orm\.jpa": "hibernate.autoconfigure",
    r"core\.JobExecution;": "core.job.JobExecution;",
    r"core\.(JobExecution|StepExecution|ItemWrite)Listener": r"core.listener.\1Listener",
    r"core\.Job;": "core.job.Job;",
    r"launch\.support\.RunId": "job.parameters.RunId",
    r"batch\.support": "batch.infrastructure.support",
    r"batch\.repeat": "batch.infrastructure.repeat",
    r"core\.JobParameters": "core.job.parameters.JobParameters",
    r"core\.(Step|StepExecution);": r"core.step.\1;",
    r"step\.getJobExecutionId\(\), ": "",
    r"batch\.item": "batch.infrastructure.item",
    r"import .*JobExplorer;": "",
    "SimpleStepBuilder": "ChunkOrientedStepBuilder",
    "JobExplorer": "JobRepository",
    "TaskExecutorJobLauncher": "TaskExecutorJobOperator",
    r"launcher\.afterP": "launcher.setJobRegistry("
    "new org.springframework.batch.core.configuration.support.MapJobRegistry()); launcher.afterP",
    r"markFailed\(repository, crashed": "launcher.recover(crashed",
    r"launcher\.run": "launcher.start",
    r">chunk\((\w+), ": r">chunk(\1).transactionManager(",
}


def libraries(boot, is_web=False):
    found = jars_of("spring" if boot == 3 else f"spring-{boot}")
    return [jar for jar in found if is_web or not WEB.search(jar.name)]


def jars_of(name):
    return sorted(Path(jars(name=name)).glob("*.jar"))


def join(paths):
    return ":".join(map(str, paths))


def javac(sources, classpath, target):
    options = [f"-J{JVM_QUICK[0]}", "-encoding", "UTF-8", "-parameters", "-proc:none"]
    run(["javac", *options, "-cp", join(classpath), "-d", target, *sources])


def compile_java(name, sources, classpath):
    content = hashlib.sha256(join(classpath).encode() + b"".join(map(Path.read_bytes, sources))).hexdigest()[:12]
    return cached(f"{name}-{content}", lambda target: javac(sources, classpath, target))


def starter_libraries():
    """The starter is compiled against both versions of Spring Boot, and against its optional libraries."""
    return libraries(3, is_web=True) + jars_of("spring-security") + jars_of("spring-4-api") + jars_of("s3")


def starter(modules=MODULES):
    """The class path entries of the client and the starter."""
    folders = ["client/src/main", "spring-boot-starter/src/main"]
    sources = sorted(source for folder in folders for source in (modules / folder).rglob("*.java"))
    return [compile_java("starter", sources, starter_libraries()), modules / "spring-boot-starter/src/main/resources"]


def kit(modules=MODULES):
    folder = modules / "test-kit/src/main"
    classpath = starter(modules) + libraries(3)
    return [compile_java("kit", sorted(folder.rglob("*.java")), classpath), folder / "resources"]


def migrate(source):
    """A copy of the source for Spring Boot 4."""
    text = source.read_text(encoding="utf-8")
    for old, new in BOOT_4.items():
        text = re.sub(old, new, text)

    def write(folder):
        folder.mkdir()
        (folder / source.name).write_text(text, encoding="utf-8")

    return cached(f"boot4-{hashlib.sha256(text.encode()).hexdigest()[:12]}", write) / source.name


def payouts_classpath(boot):
    sources = [source if boot < 4 else migrate(source) for source in sorted(CLIENTS.glob("attempts/*.java"))]
    classpath = starter() + [jar for jar in libraries(boot) if not OPTIONAL.search(jar.name)]
    return join([compile_java("payouts", sources, classpath), *classpath])


def kotlin_beans():
    """The classes of attempts/Beans.kt, and then Kotlin's libraries."""
    folder, source = Path(jars(name="kotlin")), CLIENTS / "attempts/Beans.kt"
    runtime = [next(folder.glob(f"{name}-*.jar")) for name in ("kotlin-stdlib", "kotlin-reflect", "kotlinx-coroutines")]
    compiler = [*JAVA, "-Xmx1g", *JVM_QUICK, "-cp", f"{folder}/*", "org.jetbrains.kotlin.cli.jvm.K2JVMCompiler"]
    compiler += ["-no-stdlib", "-no-reflect", "-jvm-target", "25", "-cp", f"{payouts_classpath(3)}:{join(runtime)}"]
    name = f"payouts-{folder.name}-{hashlib.sha256(source.read_bytes()).hexdigest()[:12]}"
    return [cached(name, lambda target: run([*compiler, "-d", target, source])), *runtime]


def run_junit(sources, classpath, classes, environment, resources=(), patched=()):
    """Runs the classes of the package `shop`, and returns how many tests passed. Raises if any failed."""
    sources = list(dict.fromkeys([*sources, CLIENTS / "spring/junit/Launch.java"]))
    classpath = [*patched, compile_java("junit", sources, classpath), *classpath, *resources]
    said = run([*JAVA, *JVM_QUICK, "-cp", join(classpath), "shop.Launch", *classes], env=environment)
    failures = re.findall(r"(?m)^junit FAILED.*(?:\n(?!junit ).*){0,12}|^Caused by.*", said)
    assert "junit FAILED" not in said, "\n".join(failures)
    return said.count("junit SUCCESSFUL")


def mysql_jdbc_url(database, driver=None):
    """For the driver `mysql` or `mariadb`; by default, for the server's own."""
    driver = driver or ("mariadb" if database.server.is_mariadb else "mysql")
    return database.jdbc_url().replace("jdbc:mysql:", f"jdbc:{driver}:")
