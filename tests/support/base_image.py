"""The images debian:RELEASE-slim, made with debootstrap where no registry of images is reached.

How apt reaches its packages is this machine's affair: the mirrors and proxies of its own apt go into the image, and into
nothing that is committed. The archive is cached; another mirror, another proxy or another month makes another one.
"""
import hashlib
import os
import pathlib
import platform
import shutil
import subprocess
import tempfile
import time

import kafka
from processes import run

RELEASES = ("bookworm", "trixie")      # of the stand-ins, and of our own images
HOST_RELEASE = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
AUTHORITIES = "/usr/local/share/ca-certificates"      # those that this machine adds; Maven in a build may need them
# What a slim image leaves out, and what only fills an archive.
LEFT_OUT = ("var/cache/apt", "var/lib/apt/lists", "var/log", "usr/share/doc", "usr/share/man", "usr/share/locale")


def _mirrors(wanted):
    """[(suite, address)] for the release `wanted`, at the mirrors from which this machine's apt fetches its own release."""
    suites = {HOST_RELEASE + suffix: wanted + suffix for suffix in ("", "-updates", "-security")}
    rows = run(["apt-get", "indextargets", "--format", "$(RELEASE) $(REPO_URI) $(COMPONENT)", "Created-By: Packages"])
    fields = [line.split() for line in rows.splitlines()]
    found = {suites[suite]: address for suite, address, component in fields if suite in suites and component == "main"}
    if wanted not in found:
        raise RuntimeError(f"this machine's apt has no Debian mirror from which to make debian:{wanted}-slim; run apt-get update")
    return sorted(found.items())


def _apt_proxies():
    """The lines of this machine's apt settings that name a proxy."""
    lines = run(["apt-config", "dump", "Acquire"]).splitlines()
    return "".join(f"{line}\n" for line in lines if "::proxy" in line.lower() and not line.endswith('"";'))


def proxy_environment():
    """The proxy variables of this process, as build arguments and for debootstrap."""
    names = ("http_proxy", "https_proxy", "no_proxy")
    return {name: os.environ[name] for name in names + tuple(map(str.upper, names)) if name in os.environ}


def _bootstrap(wanted, mirrors, proxies, folder):
    encrypted = any(address.startswith("https") for _, address in mirrors)
    environment = {}
    if proxies and "http_proxy" not in os.environ:
        setting = run(["apt-config", "shell", "proxy", "Acquire::http::Proxy"])
        environment["http_proxy"] = run(["sh", "-c", f'{setting} printf %s "$proxy"'])
    run(["debootstrap", "--variant=minbase"] + (["--include=ca-certificates"] if encrypted else [])
        + [wanted, folder, dict(mirrors)[wanted]], env=environment, limit=900)
    with open(f"{folder}/etc/apt/sources.list", "w", encoding="ascii") as sources:
        sources.writelines(f"deb {address} {release} main\n" for release, address in mirrors)
    with open(f"{folder}/etc/apt/apt.conf.d/90-this-machine", "w", encoding="ascii") as settings:
        settings.write('Acquire::Languages "none";\n' + proxies)
    if encrypted:
        shutil.copy(CERTIFICATES, folder + CERTIFICATES)
    if os.path.isdir(AUTHORITIES):
        shutil.copytree(AUTHORITIES, folder + AUTHORITIES, dirs_exist_ok=True)


def archive(tell, wanted=HOST_RELEASE):
    """(path of the image's tar archive in the cache, its key), made now if it is not there."""
    mirrors, proxies = _mirrors(wanted), _apt_proxies()
    authorities = [path.read_bytes() for path in sorted(pathlib.Path(AUTHORITIES).rglob("*.crt"))]
    key = hashlib.sha256(repr((mirrors, proxies, authorities, LEFT_OUT, time.strftime("%Y-%m"))).encode()).hexdigest()[:12]
    path = os.path.join(kafka.cache_folder(), "compose", f"base-{key}.tar")
    if os.path.exists(path):
        return path, key
    tell(f"making debian:{wanted}-slim with debootstrap, once")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    folder = tempfile.mkdtemp(prefix="base-", dir=os.path.dirname(path))
    try:
        _bootstrap(wanted, mirrors, proxies, f"{folder}/root")
        run(["tar", "--create", "--file", f"{folder}/tar", "--directory", f"{folder}/root", "--one-file-system", "--numeric-owner"]
            + [f"--exclude=./{name}/*" for name in LEFT_OUT] + ["."])
        os.rename(f"{folder}/tar", path)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return path, key


def load(engine, tell):
    for release in RELEASES:
        _load(engine, tell, release)


def _load(engine, tell, release):
    """Gives the engine the image, unless it has this very one."""
    name = f"debian:{release}-slim"
    path, key = archive(tell, release)
    label = engine.try_docker("image", "inspect", "--format", '{{index .Config.Labels "leasehold.base"}}', name)
    if label == key:
        return
    with open(path, "rb") as tar:
        subprocess.run(engine.command("import", "--change", f"LABEL leasehold.base={key}", "--change", 'CMD ["bash"]', "-", name),
                       env=engine.environment, stdin=tar, stdout=subprocess.DEVNULL, check=True, timeout=300)
