"""The current clients and C headers offer everything that those of the latest release did."""

import json
from pathlib import Path

import release
from applications import python_environment
from c_api import declarations
from client_probes import java_library, java_probe
from processes import run
from signatures import java_members
from spring_builds import kit, starter

# The changelog has the upgrade step for each of these.
SAFER_DEFAULTS = {"Client.run": {"require_guarded": "None"}, "Deleter": {"quarantine": str(30 * 86400)}}


def python_api(tree):
    script = Path(__file__).with_name("python_api.py")
    return json.loads(
        run([python_environment() / "bin/python", "-B", script], env={"PYTHONPATH": f"{tree}/clients/python/src"})
    )


def reachable(members):
    """Without the internal packages, and the types that are nested in one that is not public."""
    offered = {(owner, member) for owner, member in members if ".internal." not in f"{owner} {member}"}
    return {(owner, member) for owner, member in offered if (owner.split("$")[0], "exists") in members}


def accepts_the_same_calls(old, new):
    """Parameters are (name, kind, default). New ones must be optional, and must not move a positional one."""
    required = {name for name, _, default in old if default is None}
    new = [[name, kind, None if name in required else default] for name, kind, default in new]  # it may gain one
    positional = [one for one in old if one[1] != "KEYWORD_ONLY"]
    added = [one for one in new if one not in old]
    is_kept = new[: len(positional)] == positional and all(one in new for one in old)
    return is_kept and all(default is not None or kind.startswith("VAR_") for _, kind, default in added)


def test_python_client_keeps_its_names_and_parameters():
    old, new = python_api(release.source(release.LATEST)), python_api(release.ROOT)
    assert "Client.run" in old
    assert old.keys() - new.keys() == set()
    for name, changed in SAFER_DEFAULTS.items():
        old[name] = [[parameter, kind, changed.get(parameter, default)] for parameter, kind, default in old[name]]
    assert {name: new[name] for name in old if not accepts_the_same_calls(old[name], new[name])} == {}


def test_java_client_keeps_its_public_members():
    old = java_members(java_library(release.source(release.LATEST)))
    assert ("leasehold.RunBuilder", "public leasehold.Run start()") in old
    assert reachable(old) - java_members(java_library(release.ROOT)) == set()


def test_starter_and_test_kit_keep_their_public_members():
    trees = (release.source(release.LATEST) / "clients/java", release.ROOT / "clients/java")
    old, new = (java_members(starter(modules)[0]) | java_members(kit(modules)[0]) for modules in trees)
    assert ("leasehold.TestLeasehold", "public void reset()") in old
    assert reachable(old) - new == set()


def test_c_headers_keep_their_declarations():
    old = declarations(release.source(release.LATEST))
    assert any("lease_worker_start(" in declaration for declaration in old)
    assert old - declarations(release.ROOT) == set()


def test_released_java_program_compiles_against_the_current_client():
    assert (java_probe(release.source(release.LATEST), release.ROOT) / "ClientProbe.class").exists()
