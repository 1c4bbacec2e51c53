"""The services of docker-compose.yml as plain processes: their commands, variables and files, without an engine."""

import os
import pathlib
import re
import subprocess

import pytest
import yaml

from processes import run

ROOT = pathlib.Path(__file__).resolve().parents[2]
SERVICES = yaml.safe_load((ROOT / "docker-compose.yml").read_text(encoding="utf-8"))["services"]
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="the script runs as root, and gives files to another group")


class Project:
    """A checkout as Windows and a strict umask make it. `variables` are those of .env."""

    def __init__(self, folder, **variables):
        self.folder, self.checkout, self.variables, self.volumes = folder, folder / "checkout", variables, {}
        git = ["git", "-c", "core.autocrlf=true", "checkout-index", "--all", f"--prefix={self.checkout}/"]
        subprocess.run(git, cwd=ROOT, umask=0o027, check=True)
        for source, target in self.mounts("secrets"):
            link = folder / "container" / target[1:]
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(self.volume(source))

    def expand(self, text):
        def value(match):
            return self.variables.get(match[1]) or match[2]

        return re.sub(r"(?<!\$)\$\{(\w+):-(.*?)\}", value, str(text)).replace("$$", "$")

    def mounts(self, service):
        return [self.expand(mount).split(":")[:2] for mount in SERVICES[service].get("volumes", [])]

    def volume(self, source):
        self.volumes[source] = self.checkout / source if source[0] in "./" else self.folder / "volumes" / source
        self.volumes[source].mkdir(parents=True, exist_ok=True)
        return self.volumes[source]

    def localize(self, service, text):
        """With the paths that its mounts have outside a container."""
        paths = {target: str(self.volume(source)) for source, target in self.mounts(service)}
        return re.sub(rf"(?<![\w./])({'|'.join(paths)})\b", lambda match: paths[match[1]], self.expand(text))

    def environment(self, service):
        return {name: self.localize(service, value) for name, value in SERVICES[service]["environment"].items()}

    def command(self, service, *words):
        own = SERVICES[service]
        return [self.localize(service, word) for word in own.get("entrypoint", []) + (list(words) or own["command"])]

    def write_secret(self, name, text):
        (self.checkout / "deploy/secrets" / name).write_text(f"{text}\n")

    def share_secrets(self):
        run(
            ["bash", self.checkout / "deploy/share-secrets", self.folder / "container"], env=self.environment("secrets")
        )
