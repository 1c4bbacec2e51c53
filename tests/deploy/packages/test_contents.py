"""What is in the packages: the right files with the right modes, configuration that is known as such, confined services, a true bill of materials."""
import hashlib
import json
import pathlib
import re
import subprocess
import zipfile

import jsonschema
import pytest

import kafka
from debian import PACKAGES, ROOT
from processes import run
from schemas import registry_of

pytestmark = [pytest.mark.long, pytest.mark.needs("packages")]

# What each package is there for, and what it needs to do that.
EXPECTED = {
    "leasehold-coordinator": ({"/usr/bin/lease-coordinator", "/usr/lib/systemd/system/lease-coordinator.service", "/etc/leasehold/coordinator.conf"},
                              {"adduser", "libc6", "libpq5", "librdkafka1", "libjansson4", "libmicrohttpd12"}),
    "leasehold-worker": ({"/usr/bin/lease-worker", "/usr/bin/lease-royalty", "/usr/lib/systemd/system/lease-worker@.service",
                          "/etc/leasehold/worker-cleanup.conf", "/etc/leasehold/worker-delivery.conf"}, {"adduser", "libcurl4", "libpq5", "librdkafka1"}),
    "leasehold-tools": ({"/usr/bin/leasectl", "/usr/share/leasehold/sql/gate/gate.sql", "/usr/share/leasehold/sql/fileserver/fileserver.sql",
                         "/usr/share/leasehold/sql/guard.sql", "/usr/share/leasehold/sql/mysql/gate.sql", "/usr/share/leasehold/sql/mysql/effects.sql",
                         "/usr/share/leasehold/sql/royalty/royalty.sql", "/usr/share/leasehold/schemas/result.json", "/usr/share/leasehold/asyncapi.yaml"}, {"libcsv3", "libmariadb3", "libpq5", "librdkafka1"}),
    "leasehold-audit": ({"/usr/bin/lease-audit", "/usr/share/leasehold/audit/lease-audit.jar"}, set()),
    "liblease-worker0": ({"*/liblease-worker.so.0"}, {"libc6", "librdkafka1", "libjansson4"}),
    "liblease-worker-dev": ({"/usr/include/lease_worker.h", "*/liblease-worker.so", "*/liblease-worker.a", "*/pkgconfig/lease-worker.pc",
                             "*/cmake/lease-worker/lease-worker-config.cmake"}, {"liblease-worker0", "librdkafka-dev", "libjansson-dev", "libssl-dev"}),
}
UNITS = {"leasehold-coordinator": "lease-coordinator.service", "leasehold-worker": "lease-worker@.service", "leasehold-tools": "lease-forwarder@.service"}
MOST_EXPOSURE = 20      # tenths, of systemd's own scale to 10


def names_in(wishes):
    return set(re.findall(r"(?:^|, )([a-z0-9.+-]+)", wishes))


def test_each_package_has_what_it_is_there_for(packages):
    assert set(packages) == set(EXPECTED)
    for name, (files, needs) in EXPECTED.items():
        there = packages[name].files()
        missing = {wish for wish in files if not any(path == wish or wish[0] == "*" and path.endswith(wish[1:]) for path in there)}
        assert not missing, name
        assert needs <= names_in(packages[name].fields.get("Depends", "")), name
    assert "libutf8proc" in packages["leasehold-tools"].fields["Depends"]      # its number depends on the release


def test_no_file_is_in_two_packages(packages):
    files = [path for package in packages.values() for path in package.files()]
    assert len(files) == len(set(files))


def test_each_package_keeps_the_house_rules(packages):
    for name, package in packages.items():
        assert {f"/usr/share/doc/{name}/copyright", f"/usr/share/doc/{name}/changelog.gz"} <= package.files()
        assert package.conffiles() == {path for path in package.files() if path.startswith("/etc/")}, name
        synopsis, _, text = package.fields["Description"].partition("\n")
        assert len(synopsis) < 80 and text.strip(), name
        for path, member in package.members().items():
            is_program = path.startswith("/usr/bin/")
            assert (member.uid, member.gid) == (0, 0), path
            assert member.issym() or member.mode & 0o7777 == (0o755 if member.isdir() or is_program else 0o644), path
            assert "/man/" not in path or member.isdir() or path.endswith(".gz"), path


def test_programs_are_stripped_and_know_neither_crash_points_nor_where_they_were_built(packages):
    programs = [(package, path) for package in packages.values() for path in package.files()
                if package.members()[path].isreg() and package.read(path)[:4] in (b"\x7fELF", b"!<ar")]
    assert len(programs) >= 6
    for package, path in programs:
        content = package.read(path)
        assert b"LEASE_CRASH=" not in content and b"relay.watermark" not in content, path
        assert str(ROOT).encode() not in content, path
        assert b".debug_info" not in content, path


@pytest.mark.parametrize("package", UNITS)
def test_services_are_confined(packages, package, tmp_path):
    unit = tmp_path / UNITS[package].replace("@", "@one")
    unit.write_bytes(packages[package].read(f"/usr/lib/systemd/system/{UNITS[package]}"))
    text = run(["systemd-analyze", "--no-pager", "security", "--offline=yes", f"--threshold={MOST_EXPOSURE}", unit])
    print(text.splitlines()[-1])
    assert "Unknown" not in text and "Failed" not in text, text


def test_a_worker_waits_for_file_systems_that_come_over_the_network(packages):
    unit = packages["leasehold-worker"].read(f"/usr/lib/systemd/system/{UNITS['leasehold-worker']}").decode()
    assert "remote-fs.target" in re.search(r"^After=(.*)$", unit, re.M).group(1).split()


# ---- the bill of materials ----


@pytest.fixture(name="bill", scope="module")
def fixture_bill():
    path, = PACKAGES.glob("*.cdx.json")
    return json.loads(path.read_text(encoding="utf-8"))


def test_bill_of_materials__is_valid_cyclonedx(bill):
    jar, = pathlib.Path(kafka.jars(print, "cyclonedx")).glob("*.jar")
    with zipfile.ZipFile(jar) as archive:
        schemas = {name: json.loads(archive.read(name)) for name in archive.namelist()
                   if re.fullmatch(r"(bom-1\.5|spdx|jsf-[\d.]+)\.schema\.json", name)}
    schema = schemas["bom-1.5.schema.json"]
    store = {f"http://cyclonedx.org/schema/{name}": text for name, text in schemas.items()}
    validator = jsonschema.Draft7Validator(schema, registry=registry_of(store))
    assert [error.message for error in validator.iter_errors(bill)] == []
    assert next(validator.iter_errors({**bill, "components": [{"name": "no type"}]}), None), "the schema finds nothing"


def test_bill_of_materials__tells_what_is_linked_and_required(bill, packages):
    components = {component["name"]: component for component in bill["components"]}
    for name, package in packages.items():
        assert components[name]["hashes"][0]["content"] == hashlib.sha256(package.path.read_bytes()).hexdigest()
    needs = {row["ref"]: row["dependsOn"] for row in bill["dependencies"]}
    for name, package in packages.items():
        for wish in names_in(package.fields.get("Depends", "")):
            assert components[wish]["bom-ref"] in needs[name], f"{name} needs {wish}"
    # What the libraries need in turn, and what is only compiled in.
    assert components["libssl3"]["bom-ref"] in needs[components["libpq5"]["bom-ref"]]
    assert "uthash-dev" in components
    assert components["kafka-clients"]["purl"].startswith("pkg:maven/org.apache.kafka/kafka-clients@")
    for name in {name for name in components if "group" not in components[name]} - set(packages):
        version = subprocess.run(["dpkg-query", "--show", "--showformat", "${Version}", name], check=True, stdout=subprocess.PIPE, text=True).stdout
        assert (components[name]["version"], bool(components[name]["licenses"])) == (version, True), name
