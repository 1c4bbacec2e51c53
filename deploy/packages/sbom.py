"""The bill of materials of Debian packages, as CycloneDX: what they hold is read from their files, and not from a list that somebody keeps.

    sbom.py --build FOLDER PACKAGE.deb ...

In it are the packages, what their programs are linked with and what that is linked with in turn, what they ask to be installed, and what is only
compiled in (headers without a library). Versions and licences are those of this machine's Debian packages. Writes
FOLDER/leasehold_VERSION.cdx.json, the same for the same packages; SOURCE_DATE_EPOCH is its time.
"""
import argparse
import collections
import functools
import glob
import hashlib
import json
import os
import re
import subprocess
import tempfile
import time
import urllib.parse
import uuid

NAMESPACE = uuid.UUID("7a0f6f4e-5d0c-4c58-9f5e-6f1d7b1c2a90")     # of the serial numbers made here
FORMAT = "1.5"
ELF = b"\x7fELF"


def said_by(*words):
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True).stdout


# ---- what this machine knows ----

@functools.lru_cache(maxsize=None)
def libraries():
    """soname → path, as the loader finds it."""
    lines = re.findall(r"^\s+(\S+) \(.*\) => (\S+)$", said_by("/sbin/ldconfig", "-p"), re.MULTILINE)
    return dict(reversed(lines))      # the first of a name is the loader's choice


def owners(patterns):
    """path → the Debian package that has it. With a merged /usr a file has two names, and dpkg knows one of them: all here are without /usr."""
    names = {name for pattern in patterns for name in (pattern, pattern.removeprefix("/usr"))}
    done = subprocess.run(["dpkg-query", "--search", *sorted(names)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=False)
    lines = [line.split(": ", 1) for line in done.stdout.splitlines() if not line.startswith("diversion ")]
    return {path.removeprefix("/usr"): packages.split(", ")[0].split(":")[0] for packages, path in lines}


@functools.lru_cache(maxsize=None)
def library_owners():
    """Of all libraries at once: dpkg reads every list for each question."""
    return owners(["*.so.*"])


def owner_of(library):
    names = [path.removeprefix("/usr") for path in (library, os.path.realpath(library))]
    return next(library_owners()[name] for name in names if name in library_owners())


def needed_by(path):
    return re.findall(r"\(NEEDED\).*\[(.+)\]", said_by("readelf", "--dynamic", "--wide", path))


def licences(package):
    """The names that the package's own file of copyrights gives them."""
    with open(f"/usr/share/doc/{package}/copyright", encoding="utf-8", errors="replace") as file:
        text = file.read()
    names = re.findall(r"^License:[ \t]*(\S.*?)\s*$", text, re.MULTILINE) or re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", text)
    return sorted(set(names)) or [f"see /usr/share/doc/{package}/copyright"]


def installed(package):
    """A component for a package of this machine."""
    fields = said_by("dpkg-query", "--show", "--showformat", "${Version}\n${Architecture}\n${source:Package}\n${source:Version}", package).split("\n")
    version, architecture, source, source_version = fields
    purl = f"pkg:deb/debian/{package}@{urllib.parse.quote(version, safe='.~-')}?arch={architecture}"
    return {"type": "library", "bom-ref": purl, "name": package, "version": version, "purl": purl,
            "licenses": [{"license": {"name": name}} for name in licences(package)],
            "properties": [{"name": "debian:source", "value": f"{source} {source_version}"}]}


# ---- the bill ----

class Bill:
    def __init__(self):
        self.components = {}                            # name → component
        self.needs = collections.defaultdict(set)       # name → names
        self.seen = set()

    def add_installed(self, package):
        if package not in self.components:
            self.components[package] = installed(package)
        return package

    def add_linked(self, package, path):
        """What a file of `package` is linked with, and so on."""
        for soname in needed_by(path):
            library = libraries()[soname]
            owner = owner_of(library)
            if owner != package:
                self.needs[package].add(self.add_installed(owner))
            if library not in self.seen:
                self.seen.add(library)
                self.add_linked(owner, library)

    def add_package(self, path, fields):
        name = fields["Package"]
        with tempfile.TemporaryDirectory() as folder:
            said_by("dpkg-deb", "--extract", path, folder)
            for file in glob.glob(f"{folder}/usr/**", recursive=True):
                if os.path.isfile(file) and not os.path.islink(file) and is_linked(file):
                    self.add_linked(name, file)
            for jar in glob.glob(f"{folder}/usr/share/leasehold/*/lib/*.jar"):
                self.add_jar(name, jar)

    def add_jar(self, package, path):
        """A bundled library, named GROUP.ARTIFACT-VERSION.jar."""
        group, name, version = re.fullmatch(r"([a-z0-9.]+)\.([a-z][a-z0-9-]*)-(\d.*)\.jar", os.path.basename(path)).groups()
        purl = f"pkg:maven/{group}/{name}@{version}"
        self.components[purl] = {"type": "library", "bom-ref": purl, "group": group, "name": name, "version": version, "purl": purl}
        self.needs[package].add(purl)

    def add_asked_for(self, fields):
        """What the package asks apt for."""
        for wish in re.split(r",\s*", fields.get("Depends", "")):
            package = re.match(r"[a-z0-9.+-]*", wish).group()
            if package:
                self.needs[fields["Package"]].add(self.add_installed(package))

    def add_compiled_in(self, build):
        """Packages of headers that were read and that belong to no library in the bill: their code is in ours."""
        headers = {line.strip() for line in said_by("ninja", "-n", "-C", build, "-t", "deps").splitlines() if line.startswith("    /usr/")}
        for package in sorted(set(owners(headers).values())):
            wishes = said_by("dpkg-query", "--show", "--showformat", "${Depends}", package)
            if not set(re.findall(r"(?:^|, |\| )([a-z0-9.+-]+)", wishes)) & set(self.components):
                self.add_installed(package)
                self.needs["leasehold"].add(package)

    def document(self, version, moment):
        refs = {name: component["bom-ref"] for name, component in self.components.items()}
        refs["leasehold"] = "leasehold"
        body = {"metadata": {"timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment)),
                             "component": {"type": "application", "bom-ref": "leasehold", "name": "leasehold", "version": version}},
                "components": [self.components[name] for name in sorted(self.components)],
                "dependencies": [{"ref": refs[name], "dependsOn": sorted(refs[other] for other in self.needs.get(name, ()))} for name in sorted(refs)]}
        serial = uuid.uuid5(NAMESPACE, json.dumps(body, sort_keys=True))
        return {"bomFormat": "CycloneDX", "specVersion": FORMAT, "serialNumber": f"urn:uuid:{serial}", "version": 1, **body}


def is_linked(path):
    """Is it a program or a shared library?"""
    with open(path, "rb") as file:
        return file.read(4) == ELF


def fields_of(path):
    return dict(line.split(": ", 1) for line in said_by("dpkg-deb", "--field", path).splitlines() if re.match(r"[A-Z]\S*: ", line))


def ours(path, fields):
    with open(path, "rb") as file:
        digest = hashlib.sha256(file.read()).hexdigest()
    return {"type": "application", "bom-ref": fields["Package"], "name": fields["Package"], "version": fields["Version"],
            "description": fields["Description"], "hashes": [{"alg": "SHA-256", "content": digest}]}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", required=True, help="the folder that they were built in, by Ninja")
    parser.add_argument("package", nargs="+")
    options = parser.parse_args()
    bill, packages = Bill(), [(path, fields_of(path)) for path in sorted(options.package)]
    for path, fields in packages:
        bill.components[fields["Package"]] = ours(path, fields)
        bill.needs["leasehold"].add(fields["Package"])
    for path, fields in packages:
        bill.add_package(path, fields)
        bill.add_asked_for(fields)
    bill.add_compiled_in(options.build)
    version = packages[0][1]["Version"]
    with open(os.path.join(options.build, f"leasehold_{version}.cdx.json"), "w", encoding="utf-8") as file:
        json.dump(bill.document(version, int(os.environ["SOURCE_DATE_EPOCH"])), file, indent=1, ensure_ascii=False)
        file.write("\n")


if __name__ == "__main__":
    main()
