"""The starter and the test kit as Maven installs them: the metadata, and the Spring Boot versions that they fit."""

import json
import re
import subprocess
import zipfile

import pytest

from java_client import JAVA, ROOT
from kafka import JVM_QUICK
from maven import mvn
from pages import snippet

POM = """<project><modelVersion>4.0.0</modelVersion><parent><groupId>org.springframework.boot</groupId>
<artifactId>spring-boot-starter-parent</artifactId><version>{}</version></parent>
<groupId>user</groupId><artifactId>user</artifactId><version>1</version><dependencies>{}</dependencies></project>"""
MAIN = """@org.springframework.boot.autoconfigure.EnableAutoConfiguration public class Main {
    public static void main(String[] words) {
        org.springframework.boot.SpringApplication.run(Main.class).close();
    }
}"""
STARTER = "leasehold-spring-boot-starter"


@pytest.mark.parametrize(
    ("boot", "status", "message"),
    [
        ("2.7.18", 1, "needs Spring Boot 3.5 or later, but this is 2.7.18"),
        ("3.4.0", 1, "needs Spring Boot 3.5 or later, but this is 3.4.0"),
        ("3.5.16", 0, "Started Main"),
        ("4.2.1", 0, "Started Main"),
    ],
)
def test_starter(installed_java_client, tmp_path, boot, status, message):
    client, kit = (snippet(page, "dependency") for page in ("java.md", "testing.md"))
    (tmp_path / "pom.xml").write_text(POM.format(boot, client.replace("leasehold-client", STARTER) + kit))
    mvn(tmp_path, "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies")
    (tmp_path / "Main.java").write_text(MAIN)
    subprocess.run(["javac", "-proc:none", "-cp", "target/dependency/*", "Main.java"], cwd=tmp_path, check=True)
    java = [*JAVA, *JVM_QUICK, "-cp", ".:target/dependency/*", "Main"]
    done = subprocess.run(java, cwd=tmp_path, capture_output=True, text=True, check=False, timeout=300)
    said = done.stdout + done.stderr
    assert done.returncode == status and message in said and "test kit" not in said, said

    with zipfile.ZipFile(next(tmp_path.glob(f"target/dependency/{STARTER}-*.jar"))) as jar:
        properties = json.loads(jar.read("META-INF/spring-configuration-metadata.json"))["properties"]
    documented = re.findall(r"`(leasehold\.[a-z-]+)", (ROOT / "docs/clients/java.md").read_text(encoding="utf-8"))
    assert {one["name"] for one in properties} <= set(documented) and len(properties) == 12
    assert all(one["description"] for one in properties)


@pytest.mark.parametrize(
    ("folder", "module", "public"),
    [
        ("client", "leasehold.client", "leasehold/Run"),
        ("spring-boot-starter", "leasehold.spring.boot.starter", "leasehold/spring/RowLeasedException"),
        ("test-kit", "leasehold.test", "leasehold/TestLeasehold"),
    ],
)
def test_artifact__has_a_module_name_nullness_sources_and_javadoc(installed_java_client, folder, module, public):
    (sources,) = installed_java_client.glob(f"clients/java/{folder}/target/*-sources.jar")
    jar, javadoc = (zipfile.ZipFile(str(sources).replace("-sources", name)) for name in ("", "-javadoc"))
    assert f"Automatic-Module-Name: {module}" in jar.read("META-INF/MANIFEST.MF").decode().splitlines()
    assert b"leasehold/annotation/Nullable" in jar.read(f"{public}.class")
    assert f"{public}.java" in zipfile.ZipFile(sources).namelist()
    assert f"{public}.html" in javadoc.namelist() and not any("internal" in name for name in javadoc.namelist())
